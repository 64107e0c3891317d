"""The videos that a command is given: files, folders, and tables with or without labels and ranges."""

import contextlib
import logging
import os
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from cocon.annotations.columns import known_names, usual_column
from cocon.config.schema import Columns
from cocon.datasets.manifest import Video
from cocon.datasets.own.layout import LAYOUTS, other_files, read_layout
from cocon.datasets.video_table import read_videos
from cocon.errors import DatasetError
from cocon.files.videos import VIDEO_SUFFIXES, is_picture_folder, left_out_in_words, refuse_url, videos_below
from cocon.signals.recordings import files_in
from cocon.text.tables import open_table

log = logging.getLogger(__name__)

_TABLES = (".csv", ".tsv", ".txt", ".xlsx", ".xlsm", ".xls")
#: bytes; a larger table among tracks holds samples, and is not opened to find that out
_LONGEST_LIST = 1 << 20


def videos_from(
    paths: Iterable[str | os.PathLike[str]],
    *,
    root: Path | None = None,
    columns: Columns | None = None,
    signals: bool = False,
) -> list[Video]:
    """The videos of files, folders and tables, in the order given. Missing video files are no error.

    The id of a video is its path as given, or as the table has it, followed by its range, if any:
    ``new/a.mp4@12.000-15.500``. A table may have a column ``id`` instead; rows with one id are the files of
    one recording. ``x``, ``y``, ``width`` and ``height`` give a region. A folder may hold such a table as
    ``layout.csv``.

    Args:
        paths: videos, folders of videos or of numbered pictures, and tables with a column ``video``.
        root: where relative paths of tables start; default: the working folder, the table's, or the one
            beside the table that has its name, whichever has the most of them.
        columns: of tables, where they have no usual names.
        signals: whether the recordings are files of a tracker or a sensor, and no videos.

    Raises:
        DatasetError: there is no video, one is given twice, or a table has a fault, with its line.
    """
    found: dict[str, Video] = {}
    for given in paths:
        refuse_url(os.fspath(given))
        path = Path(given)
        if signals and not _names_recordings(path, columns):
            videos = _signals(path)
        elif os.path.isdir(path) and not is_picture_folder(path):
            videos = _in_folder(path)
        elif path.suffix.lower() in _TABLES:
            videos = read_videos(path, root, columns)
        else:
            videos = [Video(os.fspath(given), path, "", "", {})]
        for video in videos:
            if found.setdefault(video.id, video) is not video:
                where = f"{video.origin}: " if video.origin else ""
                raise DatasetError(f"{where}the video '{video.id}' is given twice", "leave out one of them")
    if not found:
        raise DatasetError("no video is given", "name files, folders of videos, or a table")
    return list(found.values())


def _signals(path: Path) -> list[Video]:
    files = [file.path for file in files_in(path, None)] if path.is_dir() else [path]
    files = [file for file in files if file.suffix.lower() not in VIDEO_SUFFIXES]
    if not (files := [file for file in files if not _names_recordings(file, None)]):
        raise DatasetError(
            f"{path} has no tracks or channels, and the model reads no videos",
            "give files like those that it was trained on",
        )
    return [Video(str(file), file, "", "", {}) for file in files]


def _names_recordings(path: Path, columns: Columns | None) -> bool:
    """Whether a file is a table of recordings or of their events: its first line has a column for them."""
    if not path.is_file() or path.suffix.lower() not in _TABLES or path.stat().st_size > _LONGEST_LIST:
        return False
    with contextlib.suppress(DatasetError), open_table(path, known_names(columns or Columns())) as table:
        return bool(usual_column(table, "video"))
    return False


def _in_folder(folder: Path) -> list[Video]:
    left_out: list[Path] = []
    videos = [replace(video, id=str(folder / video.id)) for video in read_layout(folder)]
    files = other_files(videos_below(folder, left_out=left_out), videos)
    left_out = [path for path in left_out if not (videos and path.name in LAYOUTS)]
    videos += [Video(str(path), path, "", "", {}) for path in files]
    if not videos:
        raise DatasetError(f"{folder} has no videos", left_out_in_words(left_out) or "it is empty")
    if left_out:
        log.info("%s: %s", folder, left_out_in_words(left_out))
    return videos
