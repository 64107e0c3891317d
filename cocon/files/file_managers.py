"""Recognises the files that a file manager drops into a folder. They are nobody's work."""

from pathlib import Path

from cocon.system import SYSTEM_FOLDERS

#: Those of the Finder, of Windows' Explorer and of KDE's Dolphin, in lower case.
_NAMES = {".ds_store", ".localized", "icon\r", "desktop.ini", "thumbs.db", "ehthumbs.db", ".directory"}
#: Where a drive cannot store the attributes of NAME, macOS puts them into ._NAME.
_ATTRIBUTES = "._"


def is_of_file_manager(name: str) -> bool:
    """Return whether a file of this name only holds thumbnails, attributes or the look of its folder."""
    return name.lower() in _NAMES or name.startswith(_ATTRIBUTES)


def is_hidden(name: str) -> bool:
    """Return whether a name begins with a dot, or is one that only a file manager or a server hides."""
    return name.startswith(".") or name.lower() in SYSTEM_FOLDERS or is_of_file_manager(name)


def entries_of(folder: Path) -> list[Path]:
    """Return the sorted entries of a folder, without the files of file managers."""
    return sorted(path for path in folder.iterdir() if path.is_dir() or not is_of_file_manager(path.name))
