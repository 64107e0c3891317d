"""The typed configuration, and helpers for the documents (nested dictionaries) that it is read from.

- ``load`` is the entry point. It merges the files, and ``defaults`` applies those that a project has stored.
- ``reading`` parses YAML, and records the line of each key.
- ``typed`` converts the text of a value to the type of its key.
- ``schema`` validates the result, and ``problems`` turns its errors into sentences.
- ``keys_read`` picks the keys that each job depends on, and ``ignored`` reports those that none reads.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

#: Folder with the Snakefile, config.yaml, config/ and profiles/; in a clone it has links to them.
PROGRAM = Path(__file__).resolve().parents[1] / "program"


def merged(*documents: Mapping[str, Any]) -> dict[str, Any]:
    """Merge documents recursively. If several have a key, the last value wins."""
    result: dict[str, Any] = {}
    for document in documents:
        for key, value in document.items():
            existing = result.get(key)
            if isinstance(value, Mapping) and isinstance(existing, Mapping):
                result[key] = merged(existing, value)
            else:
                result[key] = value
    return result


def flat(document: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Flatten a document to dotted keys, so that ``{"a": {"b": 1}}`` becomes ``{"a.b": 1}``."""
    values: dict[str, Any] = {}
    for key, value in document.items():
        if isinstance(value, Mapping):
            values |= flat(value, f"{prefix}{key}.")
        else:
            values[f"{prefix}{key}"] = list(value) if isinstance(value, tuple) else value
    return values


def nested(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document with some dotted keys, so that ``{"a.b": 1}`` becomes ``{"a": {"b": 1}}``."""
    document: dict[str, Any] = {}
    for key, value in values.items():
        section = document
        *parents, last = key.split(".")
        for parent in parents:
            section = section.setdefault(parent, {})
        section[last] = value
    return document
