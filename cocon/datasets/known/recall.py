"""Lets a user's data set be listed on a machine that has its results, but none of its videos.

The ledger then answers for the names of the files in :mod:`cocon.files.videos`, for their lengths and times
in :mod:`cocon.files.measurements`, and for their hashes. The user's table is read as usual, so its edits
count. A folder that has lost only some videos is not elsewhere: those have been deleted.
"""

import os
from collections.abc import Mapping
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.identity import recorded_fingerprints
from cocon.datasets.known.ledger import read_ledger
from cocon.datasets.known.notes import VideoNotes
from cocon.errors import DatasetError
from cocon.files import measurements
from cocon.files.videos import is_folder, recorded_files, videos_below
from cocon.video import Footage


def place_of_videos(settings: Dataset) -> list[str]:
    """Return the folders that the paths of a data set's videos start from."""
    return [os.getcwd(), os.path.abspath(getattr(settings, "videos", ""))]


def look_for_videos(settings: FolderDataset) -> None:
    """If a data set's folder has no videos, let those of its last run stand in, and those of its cameras.

    Raises:
        DatasetError: there is no such folder, and no run has noted its videos.
    """
    if settings.known_files and not settings.in_place_of_videos:
        folders = [os.path.abspath(folder) for folder in (settings.videos, *settings.second_cameras.values())]
        recorded_files.update(dict.fromkeys(folders, ()))  # the videos may have come back
        notes = read_ledger(settings.known_files).notes
        if notes.videos and not _has_videos(settings.videos):
            _recall(notes, settings, folders)
    if not is_folder(settings.videos):
        raise DatasetError(f"there is no folder {settings.videos}", "correct 'videos:' of this dataset")


def _recall(notes: VideoNotes, settings: FolderDataset, folders: list[str]) -> None:
    """Let the notes answer for those of some folders that have no videos, under today's paths."""
    moves = dict(zip(notes.place, place_of_videos(settings), strict=False))
    fingerprints = {_moved(note.path, moves): note.fingerprint for note in notes.videos.values()}
    recorded_fingerprints.update(fingerprints)
    for path, values in notes.measured.items():
        measurements.answers[_moved(path, moves)].update(values)
    files = {file for video in fingerprints for file in Footage.of(video).files}
    for folder in [folder for folder in folders if not _has_videos(Path(folder))]:
        recorded_files[folder] = {str(file) for file in files if file.is_relative_to(folder)}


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
