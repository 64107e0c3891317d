"""Names the file that a table may mean where it has a path without one."""

import unicodedata
from itertools import pairwise
from pathlib import Path

from cocon.text.words import from_latin_1


def with_likely_file(path: Path) -> str:
    """A path without a file, and the file that may be meant: of another suffix, or written otherwise."""
    folder, parts = path.parent, path.parts
    if folder.is_dir():
        near = [other for other in _entries(folder) if _folded(other.stem) == _folded(path.stem)]
        return (
            f"{path} (there is {near[0].name}{_difference(near[0].stem, path.stem)})" if near else str(path)
        )
    # A table may have the name of the folder of videos in front of every path.
    twice = [number for number, pair in enumerate(pairwise(parts)) if pair[0] == pair[1]]
    for other in (Path(*parts[:number], *parts[number + 1 :]) for number in twice):
        if other.is_file():
            return f"{path} (there is {other})"
    for other in _entries(folder.parent):
        if _folded(other.name) == _folded(folder.name):
            return f"{path} (there is the folder {other}{_difference(other.name, folder.name)})"
    return str(path)


def _folded(name: str) -> str:
    """What two names have in common that differ in capitals, Unicode form or encoding only."""
    return unicodedata.normalize("NFC", from_latin_1(name)).casefold()


def _difference(there: str, wanted: str) -> str:
    """How two names differ that look the same; empty if it can be seen."""
    if there == wanted:
        return ""
    if (from_latin_1(there), from_latin_1(wanted)) != (there, wanted):
        return ", in another encoding: write both in UTF-8"
    if unicodedata.normalize("NFC", there) == unicodedata.normalize("NFC", wanted):
        form = "NFC" if unicodedata.is_normalized("NFC", there) else "NFD"
        return f", which looks the same: its letters are written in the Unicode form {form}"
    return ""


def _entries(folder: Path) -> list[Path]:
    return sorted(folder.iterdir()) if folder.is_dir() else []
