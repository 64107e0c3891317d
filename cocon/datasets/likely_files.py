"""Suggests the file that a user may have meant when a path in a table does not exist."""

import unicodedata
from itertools import pairwise
from pathlib import Path

from cocon.text.decoding import from_latin_1


def with_likely_file(path: Path) -> str:
    """Return a missing path as text, followed by any existing file of a similar name or other suffix."""
    folder = path.parent
    parts = path.parts
    if folder.is_dir():
        for other in _entries(folder):
            if _folded(other.stem) == _folded(path.stem):
                return f"{path} (there is {other.name}{_difference(other.stem, path.stem)})"
        return str(path)
    # A table may have the name of the folder of videos in front of every path.
    doubled = [index for index, (part, following) in enumerate(pairwise(parts)) if part == following]
    for index in doubled:
        other = Path(*parts[:index], *parts[index + 1 :])
        if other.is_file():
            return f"{path} (there is {other})"
    for other in _entries(folder.parent):
        if _folded(other.name) == _folded(folder.name):
            return f"{path} (there is the folder {other}{_difference(other.name, folder.name)})"
    return str(path)


def _folded(name: str) -> str:
    """Normalise a name's case, Unicode form and encoding."""
    return unicodedata.normalize("NFC", from_latin_1(name)).casefold()


def _difference(existing: str, wanted: str) -> str:
    """Explain an invisible difference between two names. Return "" if there is none or it is visible."""
    if existing == wanted:
        return ""
    if (from_latin_1(existing), from_latin_1(wanted)) != (existing, wanted):
        return ", in another encoding: write both in UTF-8"
    if unicodedata.normalize("NFC", existing) == unicodedata.normalize("NFC", wanted):
        form = "NFC" if unicodedata.is_normalized("NFC", existing) else "NFD"
        return f", which looks the same: its letters are written in the Unicode form {form}"
    return ""


def _entries(folder: Path) -> list[Path]:
    return sorted(folder.iterdir()) if folder.is_dir() else []
