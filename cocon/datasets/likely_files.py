"""Suggests the file that a user may have meant when a path in a table does not exist."""

import unicodedata
from pathlib import Path

from cocon.text.decoding import from_latin_1


def with_likely_file(path: Path) -> str:
    """Return a missing path as text, followed by any existing file of a similar name or other suffix."""
    folder = path.parent
    if folder.is_dir():
        for other in _entries(folder):
            if _folded(other.stem) == _folded(path.stem):
                return f"{path} (there is {other.name})"
        return str(path)
    for other in _entries(folder.parent):
        if _folded(other.name) == _folded(folder.name):
            return f"{path} (there is the folder {other})"
    return str(path)


def _folded(name: str) -> str:
    """Normalise a name's case, Unicode form and encoding."""
    return unicodedata.normalize("NFC", from_latin_1(name)).casefold()


def _entries(folder: Path) -> list[Path]:
    return sorted(folder.iterdir()) if folder.is_dir() else []
