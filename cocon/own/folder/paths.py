"""Finds the file that a cell of a table's column ``video`` names."""

import os
import unicodedata
from pathlib import Path

from cocon.files.videos import lexists
from cocon.text.decoding import from_latin_1


def place_of(folder: Path, name: str) -> tuple[str, Path]:
    """Return a table's video name with Windows' backslashes converted, and the path of its file.

    Kaggle's tables begin with ``/`` a path that starts from the folder.
    """
    if "\\" in name and not lexists(folder / name):
        name = name.replace("\\", "/")
    if name.startswith("/") and not lexists(name) and lexists(_find_file(folder, name[1:])):
        name = name[1:]
    return name, _find_file(folder, name)


def path_below(folder: Path, name: str) -> str:
    """Return the path, from a folder and with ``/``, of the file that a table's video name means."""
    _, path = place_of(folder, name)
    return Path(os.path.relpath(path, folder)).as_posix()


def _find_file(folder: Path, name: str) -> Path:
    """Return the path of a file whose name may be stored in another Unicode form or encoding."""
    path = folder / name
    if name.isascii():
        return path
    plain = from_latin_1(name)
    forms = {unicodedata.normalize(form, plain) for form in ("NFC", "NFD")} - {name}
    if not forms or lexists(path):
        return path
    for form in sorted(forms):
        if lexists(folder / form):
            return folder / form
    return path
