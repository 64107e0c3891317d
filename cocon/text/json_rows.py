"""Reads a JSON list of objects as the rows of a table, whose columns are their keys."""

import json
from pathlib import Path
from typing import Any

from cocon.errors import DatasetError

JSON_SUFFIXES = (".json", ".jsonl")
JSON_HINT = 'write a list like [{"video": "a.mp4", "label": "walk"}], or a CSV file with these columns'


def json_rows(path: Path, text: str) -> list[tuple[int, list[str]]]:
    """Return the keys as row 0, and then each object's number and cells.

    Args:
        path: the file, for messages. With the suffix ``.jsonl``, each line is an object.
        text: its content.

    Raises:
        DatasetError: it is malformed, or is other JSON.
    """
    if path.suffix.lower() == ".jsonl":
        lines = [line for line in text.split("\n") if line.strip()]
        text = "[" + ",\n".join(lines) + "]"
    try:
        entries = json.loads(text)
    except json.JSONDecodeError as error:
        raise DatasetError(f"{path}, line {error.lineno}: not valid JSON ({error.msg})", JSON_HINT) from None
    except (RecursionError, ValueError):
        raise DatasetError(f"{path} is nested too deeply, or has too long a number", JSON_HINT) from None
    if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
        raise DatasetError(f"{path} is no list with an object for each video", JSON_HINT)
    keys = list(dict.fromkeys(key for entry in entries for key in entry))
    rows = [[_cell(entry.get(key)) for key in keys] for entry in entries]
    return list(enumerate([keys, *rows]))


def _cell(value: Any) -> str:
    """Return a value as text. A list with a single item is that item."""
    if isinstance(value, list) and len(value) == 1:
        (value,) = value
    if value is None:
        return ""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
