"""Lets a user's data set be listed on a machine that has its results, but none of its videos.

A folder that has lost only some videos is not elsewhere: those have been deleted.
"""

import os
from collections.abc import Mapping
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.ledger import has_ledger, read_known_files, read_notes
from cocon.files import absent_videos
from cocon.files.videos import videos_below
from cocon.video import Footage


def place_of_videos(settings: Dataset) -> list[str]:
    """Return the folders that the paths of a data set's videos start from."""
    return [os.getcwd(), os.path.abspath(getattr(settings, "videos", ""))]


def stand_in_for_absent_videos(settings: Dataset, results: Path) -> None:
    """If a data set's folder has no videos, let those of the last run stand in, and those of its cameras.

    Args:
        settings: the data set.
        results: the folder of its results.
    """
    if not isinstance(settings, FolderDataset) or settings.in_place_of_videos:
        return
    folders = [settings.videos, *settings.second_cameras.values()]
    for folder in folders:
        absent_videos.files_by_folder[os.path.abspath(folder)] = ()
    if not has_ledger(results) or _has_videos(settings.videos):
        return

    notes = read_notes(results)
    moves = dict(zip(notes.place, place_of_videos(settings), strict=False))
    files: set[str] = set()
    for note in notes.videos.values():
        path = _moved(note.path, moves)
        absent_videos.measurements[path]["fingerprint"] = note.fingerprint
        files.update(map(str, Footage.of(path).files))
    for path, values in notes.measured.items():
        absent_videos.measurements[_moved(path, moves)].update(values)
    # Up to release 0.15.0, the notes also hold the clips that have left.
    files -= _files_that_have_left(settings)

    for folder in folders:
        prefix = os.path.abspath(folder)
        own_files = {file for file in files if Path(file).is_relative_to(prefix)}
        if own_files and not _has_videos(folder):
            absent_videos.files_by_folder[prefix] = own_files


def _has_videos(folder: Path) -> bool:
    if not folder.is_dir():
        return folder.exists()
    try:
        return any(map(os.path.exists, videos_below(folder)))  # a copy may hold links that lead nowhere
    except OSError:  # a table may name the videos of folders that cannot be listed
        return True


def _moved(path: str, moves: Mapping[str, str]) -> str:
    """Return where a path is today, given the new place of some folders. The last one that fits counts."""
    for former, today in reversed(list(moves.items())):
        if Path(path).is_relative_to(former):
            return os.path.normpath(os.path.join(today, os.path.relpath(path, former)))
    return path


def _files_that_have_left(settings: FolderDataset) -> set[str]:
    known = read_known_files(settings)
    names = {former.file.video for former in known.gone} - {last.file.video for last in known.last}
    return {os.path.abspath(settings.videos / name) for name in names}
