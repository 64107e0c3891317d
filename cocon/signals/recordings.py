"""The files of a tracker or a sensor in the place of videos.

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
from cocon.files.videos import video_id
from cocon.signals.clock import SignalFile
from cocon.signals.matching import recording_name, signal_files

_files: ContextVar[Mapping[str, SignalFile] | None] = ContextVar("files", default=None)


def files_in(folder: Path, rate: float | None, table: Path | None = None) -> list[SignalFile]:
    """The files of a folder that are recordings; its ``table`` of events, a file or a folder, is none.

    Raises:
        DatasetError: two are of one recording.
    """
    found: dict[Path, Path] = {}
    for path in signal_files(folder):
        if table and path.resolve().is_relative_to(table.resolve()):
            continue
        if (other := found.setdefault(path.parent / recording_name(path), path)) != path:
            raise DatasetError(
                f"{other} and {path} both belong to the recording '{recording_name(path)}'",
                "move one of them out of the folder",
            )
    return [SignalFile(path, rate) for path in found.values()]


@contextlib.contextmanager
def as_recordings(files: Iterable[SignalFile]) -> Iterator[None]:
    """In this block, these files are recordings too."""
    token = _files.set({**(_files.get() or {}), **{os.path.realpath(file.path): file for file in files}})
    try:
        yield
    finally:
        _files.reset(token)


def signal_at(path: Path) -> SignalFile | None:
    """The recording at a path; None if it is a video."""
    return files.get(os.path.realpath(path)) if (files := _files.get()) else None


def signals_below(folder: Path) -> list[Path]:
    """The recordings of a folder that are no videos."""
    return [path for path in signal_files(folder) if signal_at(path)] if _files.get() else []


def recording_id(name: PurePath, path: Path) -> str:
    """The id of the recording at ``path``, from its ``name`` below the folder."""
    return (name.parent / recording_name(path)).as_posix() if signal_at(path) else video_id(name, path)


def duration(path: Path) -> float:
    """When a recording ends, s; see :func:`cocon.video.duration`."""
    return file.extent.end if (file := signal_at(path)) else video.duration(path)


def frame_times(path: Path) -> np.ndarray:
    """When its frames or samples begin, and the last one ends; see :func:`cocon.video.frame_times`."""
    return file.times() if (file := signal_at(path)) else video.frame_times(path)
