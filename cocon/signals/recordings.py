"""Lets the files of a tracker or a sensor stand in the place of videos.

Tables of events name their recordings and count in their frames. Whoever reads one asks this module, and
need not know whether the recordings are videos.
"""

import contextlib
import os
from collections.abc import Iterable, Iterator, Mapping
from contextvars import ContextVar
from pathlib import Path, PurePath

import numpy as np

from cocon import video
from cocon.errors import DatasetError
from cocon.files import measurements
from cocon.files.videos import video_id
from cocon.signals.clock import SignalFile
from cocon.signals.finding import files_but_videos, recording_name, signal_files
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions

_files: ContextVar[Mapping[str, SignalFile] | None] = ContextVar("files", default=None)


def files_in(
    folder: Path, rate: float | None, table: Path | None = None, options: ReadOptions = DEFAULT_OPTIONS
) -> list[SignalFile]:
    """Return the files of a folder that are recordings.

    Args:
        folder: holds the files of one tracker or sensor.
        rate: the samples per second of files without times.
        table: a file or a folder of events. It is left out, unless the recordings are their own table.
        options: how the files are read.

    Raises:
        DatasetError: two files belong to one recording.
    """
    paths = signal_files(folder)
    if table and table.resolve() != folder.resolve():
        paths = [path for path in paths if not path.resolve().is_relative_to(table.resolve())]
    by_recording: dict[Path, Path] = {}
    for path in paths:
        other = by_recording.setdefault(path.parent / recording_name(path), path)
        if other != path:
            raise DatasetError(
                f"{other} and {path} both belong to the recording '{recording_name(path)}'",
                "move one of them out of the folder",
            )
    return [SignalFile(path, rate, options=options) for path in paths]


@contextlib.contextmanager
def as_recordings(files: Iterable[SignalFile]) -> Iterator[None]:
    """Let these files count as recordings within the block."""
    by_path = dict(_files.get() or {})
    by_path.update((os.path.realpath(file.path), file) for file in files)
    token = _files.set(by_path)
    try:
        yield
    finally:
        _files.reset(token)


def signal_at(path: Path) -> SignalFile | None:
    """Return the tracker's or sensor's file that is the recording at a path, or None if that is a video."""
    files = _files.get()
    return files.get(os.path.realpath(path)) if files else None


def signals_below(folder: Path) -> list[Path]:
    """Return the recordings below a folder that are no videos."""
    if not _files.get():
        return []
    files = files_but_videos(folder)
    folders = {path.parent for path in files}  # landmarks may have a file per frame
    return sorted(filter(signal_at, [*files, *folders]))


def recording_id(name: PurePath, path: Path) -> str:
    """Return the id of the recording at ``path``, given its ``name`` below the folder of recordings."""
    return (name.parent / recording_name(path)).as_posix() if signal_at(path) else video_id(name, path)


def duration(path: Path) -> float:
    """Return the second at which a recording ends; see :func:`cocon.video.duration`."""
    return file.extent.end if (file := signal_at(path)) else video.duration(path)


def frame_times(path: Path) -> np.ndarray:
    """Return the seconds at which a recording's N frames or samples begin and the last ends, (N + 1,)."""
    return file.times() if (file := signal_at(path)) else measurements.frame_times(path)
