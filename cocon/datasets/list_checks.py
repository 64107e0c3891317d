"""Checks of a list of videos, made before hours are spent on it."""

from __future__ import annotations

import os
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video, videos_of
from cocon.errors import DatasetError
from cocon.text.words import from_latin_1


def check_ids(videos: Sequence[Video]) -> None:
    """Two videos must not have the same id (``a.mp4`` and ``a.avi`` do)."""
    if not videos:
        raise DatasetError("the data set has no videos", "add rows to its table, or files to its folder")
    for video_id, count in Counter(video.id for video in videos).items():
        if count > 1:
            paths = ", ".join(str(video.path) for video in videos if video.id == video_id)
            raise DatasetError(
                f"{count} videos have the id '{video_id}': {paths}", "rename or remove all but one of them"
            )


def check_classes(videos: Sequence[Video], split: str, *, folds: bool = False) -> None:
    """Every class must have a video to learn from and one to be tested on.

    Args:
        videos: those of the lists.
        split: name of the split.
        folds: it is one fold of several: it need not test every class, another one does.
    """
    learned = Counter(video.label for video in videos_of(videos, split, TRAIN, labelled=True))
    tested = Counter(video.label for video in videos_of(videos, split, TEST, labelled=True))
    if not learned or not tested:
        role = TEST if learned else TRAIN
        hint = "give some videos a label and the split value 'train', and others 'test'"
        if role == TEST and videos_of(videos, split, VALIDATION, labelled=True):
            hint = "set 'evaluate_on: validation' of this data set, or write 'test' in place of 'validation'"
        raise DatasetError(f"split '{split}' has no labelled {role} video", hint)
    for label in sorted(learned.keys() | tested.keys()):
        if folds and tested[label] and not learned[label]:
            raise DatasetError(
                f"fold '{split}' tests all videos of the class '{label}' ({tested[label]}), none is left to "
                "train on",
                "a class needs videos of two groups at least: add some, or empty its label to use it for "
                "pretraining only",
            )
        if not folds and not (learned[label] and tested[label]):
            have, lack = (TRAIN, TEST) if learned[label] else (TEST, TRAIN)
            count = learned[label] + tested[label]
            raise DatasetError(
                f"class '{label}' has {count} {have} video{'s' * (count > 1)} and no {lack} video "
                f"in split '{split}'",
                f"add a {lack} video of this class, or empty its label to use it for pretraining only",
            )


def check_same_classes(videos: Sequence[Video], splits: Sequence[str]) -> None:
    """Every split must test the same classes: otherwise their accuracies cannot be averaged."""
    tested = {
        split: {video.label for video in videos_of(videos, split, TEST, labelled=True)} for split in splits
    }
    for label in sorted(set().union(*tested.values())):
        lacking = [split for split in splits if label not in tested[split]]
        if lacking:
            raise DatasetError(
                f"class '{label}' is tested in split '{next(s for s in splits if s not in lacking)}' and not "
                f"in split '{lacking[0]}'",
                "give some of its videos the values 'train' and 'test' there, or leave the split out of "
                "'splits:'",
            )


def check_files(videos: Sequence[Video], allowed_missing: float, advice: str) -> None:
    """Some videos of a public data set are always missing; most of them must be there.

    Args:
        videos: the videos of the list.
        allowed_missing: fraction that may be missing.
        advice: where to get the videos and where to put them.
    """
    missing = without_file(videos)
    if len(missing) > allowed_missing * len(videos):
        examples = "\n".join(f"    {with_likely_file(video.path)}" for video in missing[:3])
        raise DatasetError(
            f"{len(missing):,} of {len(videos):,} videos are missing, the first of them:\n{examples}", advice
        )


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
    folders: dict[str, dict[str, int]] = {}
    found = {}
    for video in videos:
        folder, name = os.path.split(video.location)
        if folder not in folders:
            folders[folder] = _files_in(folder or os.curdir)
        if name in folders[folder]:
            found[video.id] = folders[folder][name]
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
