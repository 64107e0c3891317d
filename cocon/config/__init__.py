"""The typed configuration, and the documents (nested dictionaries) that it is made of.

Begin at ``load``. It gets the keys and lines of files from ``reading``, has ``schema`` validate them, with
``typed`` for what a word means, says by ``problems`` what is wrong, and adds the defaults that a project
keeps. ``keys_read`` then picks what each job depends on, and ``ignored`` names the keys that none does.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

#: folder with the Snakefile, config.yaml, config/ and profiles/; in a clone it has links to them
PROGRAM = Path(__file__).resolve().parents[1] / "program"


def merged(*documents: Mapping[str, Any]) -> dict[str, Any]:
    """One document with the keys of all; sections are merged recursively, and the last value counts."""
    result: dict[str, Any] = {}
    for document in documents:
        for key, value in document.items():
            known = result.get(key)
            if isinstance(value, Mapping) and isinstance(known, Mapping):
                result[key] = merged(known, value)
            else:
                result[key] = value
    return result


def flat(document: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """The values of a document by their dotted keys."""
    found: dict[str, Any] = {}
    for key, value in document.items():
        if isinstance(value, Mapping):
            found |= flat(value, f"{prefix}{key}.")
        else:
            found[f"{prefix}{key}"] = list(value) if isinstance(value, tuple) else value
    return found
