"""Lets a user's data set be listed on a machine that has its results, but none of its videos.

A folder that has lost only some videos is not elsewhere: those have been deleted.
"""

import os
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.ledger import has_ledger, read_notes
from cocon.datasets.known.notes import VideoNotes
from cocon.files.absent_videos import FINGERPRINT, StandIns
from cocon.files.videos import videos_below
from cocon.video import Footage


def place_of_videos(settings: Dataset) -> list[str]:
    """Return the folders that the paths of a data set's videos start from."""
    return [os.getcwd(), os.path.abspath(getattr(settings, "videos", ""))]


def stand_ins_of(settings: Dataset, results: Path) -> StandIns:
    """Return the videos of the last run, and those of its cameras, if a data set's folder has none.

    Args:
        settings: the data set.
        results: the folder of its results.
    """
    if not isinstance(settings, FolderDataset) or settings.in_place_of_videos:
        return StandIns({}, {})
    folders = [os.path.abspath(folder) for folder in (settings.videos, *settings.second_cameras.values())]
    if not has_ledger(results) or _has_videos(settings.videos):
        return StandIns(dict.fromkeys(folders, ()), {})

    notes = read_notes(results)
    moves = dict(zip(notes.place, place_of_videos(settings), strict=False))
    videos = {_moved(note.path, moves) for note in notes.videos.values()}
    files = {file for video in videos for file in Footage.of(video).files}
    files_by_folder = {folder: _absent_files(Path(folder), files) for folder in folders}
    return StandIns(files_by_folder, _measurements(notes, moves))


def _absent_files(folder: Path, noted: set[Path]) -> set[str]:
    """Return the noted files below a folder, or none if it has videos."""
    if _has_videos(folder):
        return set()
    return {str(file) for file in noted if file.is_relative_to(folder)}


def _measurements(notes: VideoNotes, moves: Mapping[str, str]) -> dict[str, dict[str, Any]]:
    """Return all that the notes say about the content of each video, by its path of today."""
    measurements: dict[str, dict[str, Any]] = defaultdict(dict)
    for note in notes.videos.values():
        measurements[_moved(note.path, moves)][FINGERPRINT] = note.fingerprint
    for path, values in notes.measured.items():
        measurements[_moved(path, moves)].update(values)
    return measurements


def _has_videos(folder: Path) -> bool:
    if not folder.is_dir():
        return folder.exists()
    try:
        videos = videos_below(folder, only_on_disk=True)
        return any(map(os.path.exists, videos))  # a copy may hold links that lead nowhere
    except OSError:  # a table may name the videos of folders that cannot be listed
        return True


def _moved(path: str, moves: Mapping[str, str]) -> str:
    """Return where a path is today, given the new place of some folders. The last one that fits counts."""
    for former, today in reversed(list(moves.items())):
        if Path(path).is_relative_to(former):
            return os.path.normpath(os.path.join(today, os.path.relpath(path, former)))
    return path
