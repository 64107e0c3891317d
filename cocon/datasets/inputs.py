"""The videos that a command is given: files, folders, and tables with or without labels and ranges."""

import logging
import os
import re
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files.videos import is_picture_folder, left_out_in_words, videos_below

log = logging.getLogger(__name__)

_TABLES = (".csv", ".tsv", ".txt", ".xlsx", ".xlsm", ".xls")
#: a path has one slash where it was given two
_URL = re.compile(r"[a-z][a-z0-9+]+://|(https?|ftp|rtsp|s3|gs):/", re.IGNORECASE)


def videos_from(paths: Iterable[str | os.PathLike[str]], *, root: Path | None = None) -> list[Video]:
    """The videos of files, folders and tables, in the order given. Missing video files are no error.

    The id of a video is its path as given, or as the table has it, followed by its range, if any:
    ``new/a.mp4@12.000-15.500``. A table may have a column ``id`` instead.

    Args:
        paths: videos, folders of videos or of numbered pictures, and tables with a column ``video``.
        root: where relative paths of tables start; default: the working folder, the table's, or the one
            beside the table that has its name, whichever has the most of them.

    Raises:
        DatasetError: there is no video, one is given twice, or a table has a fault, with its line.
    """
    found: dict[str, Video] = {}
    for given in paths:
        refuse_url(os.fspath(given))
        path = Path(given)
        if os.path.isdir(path) and not is_picture_folder(path):
            videos = _in_folder(path)
        elif path.suffix.lower() in _TABLES:
            videos = _in_table(path, root)
        else:
            videos = [Video(os.fspath(given), path, "", "", {})]
        for video in videos:
            if found.setdefault(video.id, video) is not video:
                where = f"{video.origin}: " if video.origin else ""
                raise DatasetError(f"{where}the video '{video.id}' is given twice", "leave out one of them")
    if not found:
        raise DatasetError("no video is given", "name files, folders of videos, or a table")
    return list(found.values())


def refuse_url(name: str, where: str = "") -> None:
    """Raise DatasetError if the name of a video is a URL: nothing is fetched."""
    if _URL.match(name) and not os.path.exists(name):
        raise DatasetError(f"{where}{name} is a URL, not a file", "download the video, and name its file")


def _in_folder(folder: Path) -> list[Video]:
    left_out: list[Path] = []
    videos = [Video(str(path), path, "", "", {}) for path in videos_below(folder, left_out=left_out)]
    if not videos:
        raise DatasetError(f"{folder} has no videos", left_out_in_words(left_out) or "it is empty")
    if left_out:
        log.info("%s: %s", folder, left_out_in_words(left_out))
    return videos


def _in_table(path: Path, root: Path | None) -> list[Video]:
    from cocon.annotations.columns import COLUMNS, read_rows
    from cocon.annotations.time_columns import range_columns
    from cocon.datasets.own.folder import place_of
    from cocon.datasets.own.ranges import check_ends, with_ranges
    from cocon.text.tables import open_table

    if not path.is_file():
        raise DatasetError(f"there is no table {path}", "correct its name")
    with open_table(path, COLUMNS | {"id": ()}) as table:
        table.need("video")
        table.find("label")
        if ranges := range_columns(table):
            table.notes.append(str(ranges))
        table.read_only(["id", "video", "label", "group", *((ranges.start, ranges.end) if ranges else ())])
        if table.unread:
            table.notes.append(f"not read: {', '.join(table.unread)}")
        rows = read_rows(table)
    for where, row in rows:
        if not row["video"]:
            raise DatasetError(f"{where}: the column 'video' is empty", "give a path, or delete the line")
        refuse_url(row["video"], f"{where}: ")
    names = {row["video"] for _, row in rows}
    folder = root or max(
        (Path(), path.parent, path.with_suffix("")),
        key=lambda folder: sum(os.path.exists(place_of(folder, name)[1]) for name in names),
    )
    videos = [
        Video(name, location, row.get("label", ""), row.get("group", ""), {}, origin=where)
        for where, row in rows
        for name, location in [place_of(folder, row["video"])]
    ]
    if ranges:
        videos = with_ranges(videos, [row for _, row in rows], ranges)
        check_ends(videos)
    own = [column for column in table.columns if column in ("group", *table.unread)]
    return [
        replace(video, id=row.get("id") or video.id, cells={column: row[column] for column in own})
        for video, (_, row) in zip(videos, rows, strict=True)
    ]
