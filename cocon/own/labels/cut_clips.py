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
from cocon.errors import DatasetError
from cocon.files import from_spreadsheet_cell
from cocon.files.videos import videos_below
from cocon.own.tables.columns import known_names, named, usual_column
from cocon.text.tables import Table, cell_text, open_sheets

TIMES = ("time_start", "time_end")
_CUT_NAME = re.compile(r"(.+)_(\d+)_(\d+)")
#: So many files that are named by the id alone are opened, to see whether they are cut.
_SAMPLED = 3


def table_of_cut_clips(path: Path, folder: Path, columns: Columns) -> Table | None:
    """Return such a table with the names of the files in place of ids and times.

    Args:
        path: a table, or any other annotations.
        folder: the folder of the videos, which may lie at any depth.
        columns: the columns that the user has named.

    Returns:
        None for another format, or unless the folder has cut files and none of the videos that they are from.
    """
    if not path.is_file() or not folder.is_dir() or columns.start or columns.end:
        return None
    try:
        with open_sheets(path) as sheets:
            table = sheets[0].table(known_names(columns))
            if len(sheets) > 1 or not set(TIMES) <= set(table.columns):
                return None
            return _with_cut_files(table, folder, columns)
    except DatasetError:  # the reader of its real format reports any fault
        return None


def _with_cut_files(table: Table, folder: Path, columns: Columns) -> Table | None:
    named_column = named(table.columns, [columns.video]).get(columns.video)
    id_column = named_column or usual_column(table, "video") or "youtube_id"
    if id_column not in table.columns:
        return None
    rows = {line: dict(zip(table.columns, map(cell_text, row), strict=True)) for line, row in table.rows()}
    ids = {row[id_column] for row in rows.values()} - {""}
    if any(os.path.isfile(folder / name) for name in ids):
        return None
    files = _files_by_name(folder)
    names = {line: _cut_name(row, id_column) for line, row in rows.items()}
    if files.keys().isdisjoint(names.values()) and _are_cut(rows.values(), id_column, folder, files):
        names = {line: from_spreadsheet_cell(row[id_column]) for line, row in rows.items()}
    elif files.keys() & ids or files.keys().isdisjoint(names.values()):
        return None

    header = [column for column in table.columns if column not in TIMES]
    if "group" not in header and not table.find("split"):  # the clips of one video then stay together
        header.append("group")
    new_rows = []
    for line, row in rows.items():
        row.setdefault("group", row[id_column])
        row[id_column] = files.get(names[line], f"{names[line]}.mp4")
        new_rows.append((line, [row[column] for column in header]))
    form = "each a file that is cut already, as in Kinetics"
    cut_table = Table(table.path, table.names, table.first_line - 1, header, iter(new_rows), form)
    if not named_column:
        cut_table.rename(id_column, "video")
    return cut_table


def _are_cut(rows: Iterable[Mapping[str, str]], column: str, folder: Path, files: Mapping[str, str]) -> bool:
    """Return whether the files that are named by the id alone last no longer than their rows."""
    times = {row[column]: [row[title].removesuffix(".0") for title in TIMES] for row in rows}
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
    start, end = (row[column].removesuffix(".0") for column in TIMES)
    return _padded(from_spreadsheet_cell(row[id_column]), start, end)


def _padded(video_id: str, start: str, end: str) -> str:
    return f"{video_id}_{start.zfill(6)}_{end.zfill(6)}"
