"""Reads and writes text, JSON and CSV as UTF-8."""

import csv
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from cocon.files.atomic import atomic_text


def write_text(path: Path, text: str) -> None:
    """Write ``text`` atomically."""
    with atomic_text(path) as handle:
        handle.write(text)


def write_json(path: Path, value: Any) -> None:
    """Write ``value`` as indented JSON, atomically. NaN is refused: it is not valid JSON."""
    write_text(path, json.dumps(value, indent=2, ensure_ascii=False, allow_nan=False) + "\n")


def read_json(path: Path) -> Any:
    """Read a JSON file."""
    return json.loads(Path(path).read_text(encoding="utf-8", errors="surrogateescape"))


def write_csv(path: Path, rows: Iterable[Mapping[str, Any]], columns: list[str]) -> None:
    """Write ``rows`` as CSV with the given columns, atomically; missing values stay empty."""
    with atomic_text(path) as handle:
        writer = csv.DictWriter(handle, columns, restval="", extrasaction="ignore")
        writer.writeheader()
        writer.writerows(rows)
