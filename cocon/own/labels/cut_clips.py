"""Reads tables in the format of Kinetics, whose times say where each file was cut from a longer video.

The row ``youtube_id=ID, time_start=10, time_end=20`` means the whole file ``ID_000010_000020.mp4``, or
``ID.mp4`` if that lasts ten seconds.
"""

import os
import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.chunks import extent_of
from cocon.files import from_spreadsheet_cell
from cocon.files.videos import is_folder, videos_below
from cocon.own.tables.columns import named, usual_column
from cocon.text.tables import Table

_TIMES = ("time_start", "time_end")
_CUT_NAME = re.compile(r"(.+)_(\d+)_(\d+)")
#: So many files that are named by the id alone are opened, to see whether they are cut.
_SAMPLED = 3


def name_cut_files(table: Table, folder: Path, columns: Columns) -> bool:
    """Give such a table the names of the files in place of its ids and times, and return whether it is one.

    It is only if the folder has cut files, and none of the videos that they are from.

    Args:
        table: any open table.
        folder: the folder of the videos, which may lie at any depth.
        columns: the columns that the user has named.
    """
    if not set(_TIMES) <= set(table.columns) or not is_folder(folder) or columns.start or columns.end:
        return False
    named_column = named(table.columns, [columns.video]).get(columns.video)
    id_column = named_column or usual_column(table, "video") or "youtube_id"
    if id_column not in table.columns:
        return False
    rows = table.peek().values()
    ids = {row[id_column] for row in rows} - {""}
    if any(os.path.isfile(folder / name) for name in ids):
        return False
    files = _files_by_name(folder)
    are_named_by_id = files.keys().isdisjoint(_cut_name(row, id_column) for row in rows)
    are_cut = _are_cut(rows, id_column, folder, files) if are_named_by_id else ids.isdisjoint(files)
    if not are_cut:
        return False

    def file_of(row: Mapping[str, str]) -> str:
        name = from_spreadsheet_cell(row["video"]) if are_named_by_id else _cut_name(row, "video")
        return files.get(name, f"{name}.mp4")

    table.rename(id_column, "video")
    if "group" not in table.columns and not table.find("split"):  # the clips of one video then stay together
        table.derive("group", lambda row: row["video"], [])
    table.derive("video", file_of, [])
    table.drop(["Video", *_TIMES])  # the ids have given their title to the files
    table.notes.append("as in Kinetics, each row is a file that is cut already")
    return True


def _are_cut(rows: Iterable[Mapping[str, str]], column: str, folder: Path, files: Mapping[str, str]) -> bool:
    """Return whether the files that are named by the id alone last no longer than their rows."""
    times = {row[column]: [row[title].removesuffix(".0") for title in _TIMES] for row in rows}
    fit: list[bool] = []
    for name, (start, end) in times.items():
        # A row that starts at 0 proves nothing, since it may span an uncut video.
        if name in files and (start + end).isdecimal() and start.strip("0") and len(fit) < _SAMPLED:
            extent = extent_of(folder / files[name])
            fit.append(extent is not None and extent.end < int(end or 0) - int(start) + 1)
    return bool(fit) and all(fit)


def _files_by_name(folder: Path) -> dict[str, str]:
    """Return the videos' paths below a folder, by their names without a suffix and with padded times."""
    files: dict[str, str] = {}
    for path in videos_below(folder):
        match = _CUT_NAME.fullmatch(path.stem)
        name = _padded(*match.groups()) if match else path.stem
        files.setdefault(name, path.relative_to(folder).as_posix())
    return files


def _cut_name(row: Mapping[str, str], id_column: str) -> str:
    start, end = (row[column].removesuffix(".0") for column in _TIMES)
    return _padded(from_spreadsheet_cell(row[id_column]), start, end)


def _padded(video_id: str, start: str, end: str) -> str:
    return f"{video_id}_{start.zfill(6)}_{end.zfill(6)}"
