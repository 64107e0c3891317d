"""Turns the files, folders and tables of a command line or a Python call into a list of videos."""

import contextlib
import logging
import os
import tempfile
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from cocon.config.schema import Columns
from cocon.datasets.manifest import LAYOUTS, Video
from cocon.errors import ConfigError, DatasetError
from cocon.files.videos import (
    VIDEO_SUFFIXES,
    is_picture_folder,
    left_out_in_words,
    refuse_incomplete_address,
    refuse_url,
    videos_below,
)
from cocon.own.labels.reader import LabelReader
from cocon.own.labels.values import as_list
from cocon.own.partners.offsets import Offsets
from cocon.own.tables.columns import known_names, usual_column
from cocon.own.tables.layout import other_files, read_layout
from cocon.own.tables.typed_ranges import with_typed_range, without_range
from cocon.own.tables.video_table import read_videos
from cocon.signals.recordings import files_in
from cocon.text.json_rows import JSON_SUFFIXES
from cocon.text.tables import open_table
from cocon.text.terminal import printable
from cocon.video import Footage

log = logging.getLogger(__name__)

PathLike = str | os.PathLike[str]
Videos = PathLike | Iterable[PathLike]

_TABLE_SUFFIXES = (".csv", ".tsv", ".txt", ".xlsx", ".xlsm", ".xls")
#: A larger table among tracks is assumed to hold samples, and is not opened to check that.
_MAX_LIST_BYTES = 1 << 20


def videos_from(
    paths: Iterable[str | os.PathLike[str]],
    *,
    root: Path | None = None,
    columns: Columns | None = None,
    signals: bool = False,
    labels: LabelReader | None = None,
) -> list[Video]:
    """Return the videos of files, folders and tables, in the order given. Their files need not exist.

    The id of a video is its path as given, or as the table has it, followed by its range, if any:
    ``new/a.mp4@12.000-15.500``. A table may have a column ``id`` instead; rows with one id are the files of
    one recording. ``x``, ``y``, ``width`` and ``height`` give a region. A folder may hold such a table as
    ``layout.csv``.

    Args:
        paths: videos, folders of videos or of numbered pictures, and tables with a column ``video``. A
            video's name may end in a range, as ``a.mp4@12-15.5`` does.
        root: where relative paths of tables start; default: the working folder, the table's, or the one
            beside the table that has its name, whichever has the most of them. If none has any, it is
            the only other folder beside the table that has them.
        columns: the names of the tables' columns, where they are not the usual ones.
        signals: whether the recordings are files of a tracker or a sensor instead of videos.
        labels: the reader of the tables' labels, if these matter. Its ``columns`` then count.

    Raises:
        CoConError: there is no video, one is given twice, or a range or a table has a fault.
    """
    columns = labels.columns if labels else columns
    by_id: dict[str, Video] = {}
    for given in paths:
        refuse_url(os.fspath(given))
        refuse_incomplete_address(os.fspath(given))
        path = Path(given)
        if without_range(path) != path:
            videos = [with_typed_range(Video(os.fspath(given), path, "", "", {}))]
        elif signals and not _names_recordings(path, columns):
            videos = _signal_files(path)
        elif os.path.isdir(path) and not is_picture_folder(path):
            videos = _videos_in_folder(path)
        elif path.suffix.lower() in (*_TABLE_SUFFIXES, *JSON_SUFFIXES):
            videos = read_videos(path, root, columns, labels, completes_names=not signals)
            if not (root or signals):  # a table of tracks may name the videos that were tracked
                _refuse_if_all_are_missing(path, videos)
        else:
            videos = [Video(os.fspath(given), path, "", "", {})]
        for video in videos:
            if by_id.setdefault(video.id, video) is not video:
                where = f"{video.origin}: " if video.origin else ""
                raise DatasetError(f"{where}the video '{video.id}' is given twice", "leave out one of them")
    if not by_id:
        raise DatasetError("no video is given", "name files, folders of videos, or a table")
    return list(by_id.values())


def listed_videos(videos: Videos, signals: bool = False, labels: LabelReader | None = None) -> list[Video]:
    """Return the videos of a path, of several paths, or of a ``DataFrame``, which is read like a table.

    Unlike on the command line, a path may be given twice. With ``signals``, they are tracks or channels.
    ``labels`` reads those of tables.

    Raises:
        CoConError: there is no video, or something else than a path.
    """
    frame: Any = videos
    if hasattr(frame, "to_csv") and len(getattr(frame, "columns", ())) > 1:
        with tempfile.TemporaryDirectory(prefix="cocon-") as folder:
            table = Path(folder, "DataFrame.csv")
            frame.to_csv(table, index=False)
            return videos_from([table], root=Path(), signals=signals, labels=labels)
    is_collection = np.iterable(frame) or hasattr(frame, "__array__")
    paths = as_list(frame) if is_collection and not isinstance(frame, str | os.PathLike) else [frame]
    if wrong := [path for path in paths if not isinstance(path, str | os.PathLike)]:
        raise ConfigError(f"a video is given by its path, not as {type(wrong[0]).__name__}")
    paths = [os.fspath(path) if isinstance(path, os.PathLike) else str(path) for path in paths]
    if not paths:
        return videos_from([])  # raises the usual error
    return [video for path in paths for video in videos_from([path], signals=signals, labels=labels)]


def unique_videos(videos: Sequence[Video]) -> list[Video]:
    """Remove repeated videos. Raise DatasetError if two different videos have the same id."""
    by_id: dict[str, Video] = {}
    for video in videos:
        if by_id.setdefault(video.id, video) != video:
            raise DatasetError(f"two different videos have the id '{video.id}'", "give one table at a time")
    return list(by_id.values())


def _refuse_if_all_are_missing(table: Path, videos: Iterable[Video]) -> None:
    if not any(os.path.exists(file) for video in videos for file in Footage.of(video.path).files):
        raise DatasetError(
            f"no file of {printable(table)} exists",
            "its paths start from its own folder or the working folder",
        )


def _signal_files(path: Path) -> list[Video]:
    files = [file.path for file in files_in(path, None)] if path.is_dir() else [path]
    files = [file for file in files if file.suffix.lower() not in VIDEO_SUFFIXES]
    files = [file for file in files if not _names_recordings(file, None)]
    if not files:
        raise DatasetError(
            f"{path} has no tracks or channels, and the model reads no videos",
            "give files like those that it was trained on",
        )
    found_in = str(path) if path.is_dir() else ""
    return [Video(str(file), file, "", "", {}, found_in=found_in) for file in files]


def _names_recordings(path: Path, columns: Columns | None) -> bool:
    """Return whether a file is a table of recordings or events, that is, has a column of videos."""
    if (
        not path.is_file()
        or path.suffix.lower() not in _TABLE_SUFFIXES
        or path.stat().st_size > _MAX_LIST_BYTES
    ):
        return False
    with contextlib.suppress(DatasetError), open_table(path, known_names(columns or Columns())) as table:
        return bool(usual_column(table, "video"))
    return False


def _videos_in_folder(folder: Path) -> list[Video]:
    left_out: list[Path] = []
    videos = [replace(video, id=str(folder / video.id)) for video in read_layout(folder)]
    files = other_files(videos_below(folder, left_out=left_out), videos)
    if videos or Offsets(folder):
        left_out = [path for path in left_out if path.name not in LAYOUTS]
    videos += [Video(str(path), path, "", "", {}, found_in=str(folder)) for path in files]
    if not videos:
        raise DatasetError(f"{folder} has no videos", left_out_in_words(left_out) or "it is empty")
    if left_out:
        log.info("%s: %s", folder, left_out_in_words(left_out))
    return videos
