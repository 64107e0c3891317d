"""Lets a new page find the answers that pages of 0.19.0 and earlier have left in a browser."""

import json
from pathlib import Path

from cocon.files import fingerprint


def script_for_labels(title: str, page: Path) -> str:
    """Return JavaScript that defines ``migrateAnswers()`` for the labelling page at a path."""
    return _script("migrateLabels", fingerprint([title, str(page.resolve().parent)]))


def script_for_marks(shards: Path) -> str:
    """Return JavaScript that defines ``migrateAnswers()`` for the marking page of a project's shards."""
    return _script("migrateMarks", fingerprint(str(shards.resolve())))


def _script(function: str, project: str) -> str:
    functions = Path(__file__).with_suffix(".js").read_text(encoding="utf-8")
    store = json.dumps(f"cocon project {project}")
    return f"{functions}const migrateAnswers = () => migrateStore({store}, {function});\n"
