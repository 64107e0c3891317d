"""Reads a table of videos. A row may be a range or a region of its file; rows with one id are joined."""

import contextlib
import logging
import math
import os
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from cocon.config.schema import Columns
from cocon.datasets.chunks import extent_of
from cocon.datasets.label_sets import cell_of, labels_in
from cocon.datasets.manifest import UNUSED, Video
from cocon.datasets.ranges import check_ends
from cocon.errors import DatasetError
from cocon.files.file_managers import is_hidden
from cocon.files.videos import refuse_url
from cocon.grouping import lists_by_key
from cocon.own.folder.levels import role_in_name
from cocon.own.folder.paths import place_of
from cocon.own.labels.files import completed_names, is_video
from cocon.own.labels.reader import LabelReader
from cocon.own.labels.rows import spell_alike
from cocon.own.labels.table import name_asked_labels, open_videos
from cocon.own.tables.columns import Row, is_total, named, read_rows, to_type
from cocon.own.tables.cut_columns import (
    RegionColumns,
    open_range_columns,
    refuse_packed_region,
    region_columns,
)
from cocon.own.tables.group_column import name_groups
from cocon.own.tables.ranges import with_ranges
from cocon.own.tables.split_column import role_in_cell, roles_in, split_column
from cocon.own.tables.time_columns import RangeColumns
from cocon.own.tables.typed_ranges import with_typed_range, without_range
from cocon.text.messages import log_once
from cocon.text.tables import Table
from cocon.text.terminal import printable
from cocon.text.words import counted, listed
from cocon.video import Footage, VideoError, open_video
from cocon.video.opening import per_file

log = logging.getLogger(__name__)

#: The names of a column that numbers the files of a recording.
_PART_COLUMNS = ("part", "part number", "order", "chapter", "segment", "file number")
#: A duration within this many seconds of the file's length describes the file, and cuts nothing.
_DURATION_TOLERANCE = 1.0
#: So many files of a table are looked for in each folder beside it, of which there may be hundreds.
_SAMPLED_NAMES = 10


def read_videos(
    path: Path,
    root: Path | None = None,
    columns: Columns | None = None,
    labels: LabelReader | None = None,
    *,
    completes_names: bool = False,
) -> list[Video]:
    """Read the videos of a table, in the order of their first rows.

    Args:
        path: a CSV file, a workbook, JSON or a list.
        root: the folder that relative paths start from; see :func:`cocon.own.tables.inputs.videos_from`.
        columns: the names of the columns, where they are not the usual ones.
        labels: the reader of the labels, if these matter. The rows that the column ``split`` does not use are
            then left out. Otherwise a column "label" is kept as it is.
        completes_names: whether the files of ids, and of lists without a header, are looked for at any depth.

    Raises:
        DatasetError: the table is missing or has a fault, with its line.
    """
    if not path.is_file():
        raise DatasetError(f"there is no table {path}", "correct its name")
    columns = columns or Columns()
    folders = [root] if root else [path.with_suffix(""), path.parent]
    open_table = labels.open if labels else partial(open_videos, columns=columns)
    with open_table(path, folders, also=["id"]) as table:
        table.need("video", hint=f"it needs video; or add {to_type('video', 'NAME')}")
        if not labels:
            name_asked_labels(table, columns)
            table.find("label")
        split = ""
        if labels:
            name_groups(table, but=columns.names)
            split = split_column(table)
        ranges, regions = _cutting_columns(table, columns, split)
        keys = _keys_of_clips(table, ranges, regions, labels)
        rows = labels.read(table, keys) if labels else _rows_to_predict(table, keys)
    shown = {"label", "group", split, *table.unread}
    user_columns = [column for column in table.columns if column and column in shown]
    for where, row in rows:
        if not row["video"]:
            raise DatasetError(f"{where}: the column 'video' is empty", "give a path, or delete the line")
        refuse_url(row["video"], f"{where}: ")
        if not regions:
            refuse_packed_region(row, where)
    folder = root or _folder_of_paths(path, {row["video"] for _, row in rows})
    if completes_names:
        folder = _complete_names(table, rows, folder, folders)
    if labels and "label" in table.columns:
        rows = labels.of_rows(path, table.columns, _named_alike(rows, folder), ranges)
        spell_alike(rows, "group", path)
        rows = _row_for_each_clip(rows, keys, split, labels)
    part_column = next(iter(named(user_columns, _PART_COLUMNS).values()), "")
    rows_by_video = _rows_by_video(rows, part_column)
    merged = [_merge_cells(video_rows, ranges) for video_rows in rows_by_video]
    videos = [
        _make_video(folder, video_rows, cells, regions, user_columns)
        for video_rows, cells in zip(rows_by_video, merged, strict=True)
    ]
    if split:
        videos, merged = _used_by_split(videos, merged, split, path)
    _check_regions(videos)
    if ranges:
        videos = _apply_ranges(videos, merged, ranges)
    videos = list(map(with_typed_range, videos))
    return [replace(video, id=row.get("id") or video.id) for video, row in zip(videos, merged, strict=True)]


def _cutting_columns(
    table: Table, columns: Columns, split: str
) -> tuple[RangeColumns | None, RegionColumns | None]:
    """Return the columns of ranges and of regions, and mark those that mean nothing to us as unread."""
    read = ["id", "video", "label", "group", split]
    if ranges := open_range_columns(table, columns):
        side = "begin" if ranges.start else "end"
        one_sided_note = f"'{ranges.start or ranges.end}' says when the videos {side}, in {ranges.units[0]}"
        table.notes.append(str(ranges) if ranges.start and ranges.end else one_sided_note)
        read += [ranges.start, ranges.end]
    if regions := region_columns(table):
        table.notes.append(f"{listed(regions.names)} give regions")
        read += regions.names
    table.read_only(read)
    if table.unread:
        table.notes.append(f"your own columns: {', '.join(table.unread)}")
    return ranges, regions


def _keys_of_clips(
    table: Table, ranges: RangeColumns | None, regions: RegionColumns | None, labels: LabelReader | None
) -> list[str]:
    """Return the columns whose cells together name a clip."""
    keys = ["video"]
    if ranges:
        keys += filter(None, [ranges.start, ranges.end])
    if regions:
        keys += regions.names
    if "id" in table.columns:
        rows = table.peek().values()
        # A database numbers its rows, also the several of one clip.
        numbers_rows = len({row["id"] for row in rows}) == len(rows)
        if not (numbers_rows and labels):
            keys.append("id")
    return keys


def _rows_to_predict(table: Table, keys: Sequence[str]) -> list[Row]:
    """Return the rows of a table whose labels do not matter. A clip may have a row for each."""
    rows = read_rows(table)
    if "label" not in table.columns:
        return rows
    distinct = {tuple(row[column] for column in (*keys, "label")) for _, row in rows}
    if len(distinct) < len(rows):  # a repeated row is reported
        return rows
    first_rows: dict[tuple[str, ...], Row] = {}
    for where, row in rows:
        _, first = first_rows.setdefault(tuple(row[key] for key in keys), (where, row))
        if first is not row and row["label"]:
            first["label"] = cell_of(labels_in(first["label"], row["label"]))
    return list(first_rows.values())


def _named_alike(rows: Sequence[Row], folder: Path) -> list[Row]:
    """Give the rows of one file, such as ``a.mp4`` and ``./a.mp4``, its first name. Drop a row of sums."""
    last = rows[-1][1]["video"]
    if len(rows) > 1 and is_total(last) and not os.path.lexists(folder / last):
        rows = rows[:-1]
    names_by_path: dict[str, str] = {}
    renamed = []
    for where, row in rows:
        _, path = place_of(folder, row["video"])
        renamed.append(
            (where, row | {"video": names_by_path.setdefault(os.path.abspath(path), row["video"])})
        )
    return renamed


def _row_for_each_clip(
    rows: Sequence[Row], keys: Sequence[str], split: str, labels: LabelReader
) -> list[Row]:
    """Return the first row of each clip, which its cells in the columns ``keys`` name, with all labels."""
    clips = []
    for where, row in rows:
        name = ", ".join(row[key] for key in keys)
        roles = {"1": role_in_cell(row[split], where)} if split and row[split] else {}
        clips.append(Video(name, name, row["label"], row.get("group", ""), roles, origin=where))
    cells_by_place = dict(rows)
    return [
        (clip.origin, cells_by_place[clip.origin] | {"label": clip.label}) for clip in labels.of_clips(clips)
    ]


def _used_by_split(
    videos: Sequence[Video], rows: Sequence[dict[str, str]], column: str, table: Path
) -> tuple[list[Video], list[dict[str, str]]]:
    """Return the videos that have a role in the column of the split, each with it, and their rows.

    Raises:
        DatasetError: there is none.
    """
    roles = roles_in([(video.origin, row) for video, row in zip(videos, rows, strict=True)], column)
    used = [number for number, role in enumerate(roles) if role != UNUSED]
    if not used:
        raise DatasetError(f"the column '{column}' of {table} leaves out every row", "write train or test")
    if unused := len(videos) - len(used):
        sentence = f"{table.name}: the column '{column}' leaves out {counted(unused, 'video')}"
        log_once(log, logging.INFO, table.absolute(), sentence)
    with_roles = [replace(videos[number], splits={"1": roles[number]}) for number in used]
    return with_roles, [rows[number] for number in used]


def _folder_of_paths(table: Path, names: Collection[str]) -> Path:
    """Return the folder that the relative paths of a table start from."""

    def files_in(folder: Path, wanted: Iterable[str] = names) -> int:
        return sum(os.path.exists(without_range(place_of(folder, name)[1])) for name in wanted)

    usual = max((Path(), table.parent, table.with_suffix("")), key=files_in)
    if files_in(usual):
        return usual
    # A training is told the folder of its videos, which commonly lies beside the table.
    sample = sorted(names)[:_SAMPLED_NAMES]
    beside = (folder for folder in table.parent.glob("*/") if not is_hidden(folder.name))
    holders = [folder for folder in beside if files_in(folder, sample)]
    if len(holders) != 1 or files_in(holders[0]) <= len(names) / 2:
        return usual
    log.info("the videos of %s are taken from %s", printable(table), printable(holders[0]))
    return holders[0]


def _complete_names(table: Table, rows: Sequence[Row], folder: Path, others: Sequence[Path]) -> Path:
    """Give the rows the paths of their files, in place, and return the folder that these start from.

    That is ``folder``, unless it has no file of the table, and one of the ``others`` has some further down.
    """
    names = {row["video"] for _, row in rows}
    missing = {name for name in names if not os.path.exists(without_range(place_of(folder, name)[1]))}
    incomplete = {name for name in missing if not is_video(without_range(Path(name)).name)}
    if missing == names and (table.is_list or not table.titles):
        incomplete = missing
    candidates = [folder]
    if missing == names:  # a working folder that is unrelated to the table is not searched
        candidates = (
            [*others, folder] if table.path.absolute().is_relative_to(folder.absolute()) else list(others)
        )
    for candidate in dict.fromkeys(candidates):
        if completed := completed_names(incomplete, candidate, role_in_name(table.path.stem) or ""):
            for _, row in rows:
                row["video"] = completed.get(row["video"], row["video"])
            return candidate
    return folder


def _rows_by_video(rows: Sequence[Row], part: str) -> list[list[Row]]:
    """Group rows by id. Each group is sorted by the column ``part`` if that holds numbers."""
    groups = lists_by_key((row.get("id") or number, (where, row)) for number, (where, row) in enumerate(rows))
    for group in groups.values():
        if part and len(group) > 1 and all(re.fullmatch(r"\d+(\.0)?", row[part]) for _, row in group):
            group.sort(key=lambda row: float(row[1][part]))
            # The numbers are cleared, or they would conflict when the rows are merged.
            group[:] = [(where, row | {part: ""}) for where, row in group]
    return list(groups.values())


def _merge_cells(rows: Sequence[Row], ranges: RangeColumns | None) -> dict[str, str]:
    """Merge the rows of one recording's files into one.

    Conflicting cells are an error, because the id may then name an animal and not a recording.
    """
    _, first_row = rows[0]
    cells = dict(first_row)
    files = {first_row["video"]}
    for where, row in rows[1:]:
        if row["video"] in files:
            raise DatasetError(f"{where}: the video '{row['id']}' is given twice", "give each row its own id")
        files.add(row["video"])
        context = f"{where}: the rows with the id '{row['id']}' are the files of one recording"
        for column, cell in row.items():
            if not cell or column in ("", "video"):
                continue
            if ranges and column in (ranges.start, ranges.end):
                raise DatasetError(
                    f"{context}, so only the first may have '{column}'",
                    "write it there, counted from the start of the first file; or give each row its own id",
                )
            if cells[column] not in ("", cell):
                raise DatasetError(
                    f"{context}, but have '{cells[column]}' and '{cell}' in the column '{column}'",
                    "empty one of the cells, or give each row its own id",
                )
            cells[column] = cell
    return cells


def _make_video(
    folder: Path,
    rows: Sequence[Row],
    cells: Mapping[str, str],
    regions: RegionColumns | None,
    user_columns: Sequence[str],
) -> Video:
    where = rows[0][0]
    names, files = zip(*(place_of(folder, row["video"]) for _, row in rows), strict=True)
    path = Footage(files, regions.region(cells, where) if regions else None).path
    name = names[0] + path.name.removeprefix(files[0].name)
    user_cells = {column: cells[column] for column in user_columns}
    return Video(
        name, path, cells.get("label", ""), cells.get("group", ""), {}, origin=where, cells=user_cells
    )


def _apply_ranges(
    videos: Sequence[Video], rows: Sequence[dict[str, str]], ranges: RangeColumns
) -> list[Video]:
    # A side without a column has the empty name, and so reads an empty cell.
    cut = with_ranges(videos, [row | {"": ""} for row in rows], ranges)
    if ranges.is_duration and not ranges.start:
        cut = [whole if _is_whole(part) else part for whole, part in zip(videos, cut, strict=True)]
    check_ends(cut)
    return cut


def _is_whole(video: Video) -> bool:
    extent = extent_of(video.path)
    return not (video.span and extent) or math.isclose(
        video.span.end, extent.end, abs_tol=_DURATION_TOLERANCE
    )


def _check_regions(videos: Sequence[Video]) -> None:
    for video in videos:
        files, region, _ = Footage.of(video.path)
        misfit = ""
        with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
            misfit = region.misfit(*_displayed_size(files[0])) if region else ""
        if misfit:
            raise DatasetError(
                f"{video.origin}: {misfit}", "correct the line; x and y are its top left corner"
            )


@per_file
def _displayed_size(file: Path) -> tuple[int, ...]:
    with open_video(file, as_displayed=True) as video:
        return next(iter(video)).shape[:2]
