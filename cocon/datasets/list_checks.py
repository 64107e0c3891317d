"""The files of a list of videos: which are missing, which may be meant instead, and which are the same."""

import os
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path

from cocon.datasets.manifest import Video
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


def without_file(videos: Sequence[Video]) -> list[Video]:
    """Those whose file is missing."""
    there = _files_of(videos)
    return [video for video in videos if video.id not in there]


def same_files(videos: Sequence[Video]) -> list[list[Video]]:
    """Videos that are one file under several paths, by links or as ``a/../a/b.mp4``."""
    files: dict[tuple[int, ...], list[Video]] = defaultdict(list)
    inodes = _files_of(videos)
    several = {inode for inode, count in Counter(inodes.values()).items() if count > 1}
    for video in videos:
        if inodes.get(video.id) in several:  # perhaps on two disks
            state = os.stat(video.location)
            files[state.st_dev, state.st_ino].append(video)
    return [found for found in files.values() if len(found) > 1]


def _files_of(videos: Sequence[Video]) -> dict[str, int]:
    """The inodes of those that have a file, by id.

    Every folder is read once: over a network that is far faster than a look at every file.
    """
    files_in = cache(_files_in)
    found = {}
    for video in videos:
        folder, name = os.path.split(video.location)
        if (inode := files_in(folder or os.curdir).get(name)) is not None:
            found[video.id] = inode
    return found


def _files_in(folder: str) -> dict[str, int]:
    try:
        with os.scandir(folder) as entries:
            return {entry.name: inode for entry in entries if (inode := _inode(entry)) is not None}
    except (OSError, ValueError):
        return {}


def _inode(entry: os.DirEntry[str]) -> int | None:
    """That of a file, or of the file that a link leads to."""
    try:
        if entry.is_file():
            return entry.stat().st_ino if entry.is_symlink() else entry.inode()
    except OSError:  # a link that leads to itself
        pass
    return None
