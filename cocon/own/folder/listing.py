"""Lists a user's own videos: a folder, and a table with the columns video, label, split and group.

Instead of ``split`` the table may have ``split_1``, ``split_2``, ..., or the configuration says into how many
folds the videos are divided. With ``start`` and ``end`` a row is a range of its file. Without a table, the
folders say what a video shows.
"""

import contextlib
import logging
import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path, PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, UNUSED, Video
from cocon.datasets.pairing import pair_files
from cocon.errors import DatasetError
from cocon.files.videos import left_out_in_words, videos_below
from cocon.own.folder.completion import completed, split_known
from cocon.own.folder.folder_table import clips_in_folder, is_split_by_folders
from cocon.own.folder.following import FollowedTable, follow_folders, is_followed
from cocon.own.folder.paths import path_below, place_of
from cocon.own.folder.unlisted import with_unlabelled
from cocon.own.labels.files import completed_names, has_file
from cocon.own.labels.for_training import TrainingReader
from cocon.own.labels.observers import observer_column
from cocon.own.labels.rows import check_one_label, merge_repeated, spell_alike
from cocon.own.labels.table import need_videos_and_labels
from cocon.own.partners.cameras import without_other_media
from cocon.own.split.folds import UNASSIGNED
from cocon.own.split.steps import in_given_split
from cocon.own.tables.columns import (
    COLUMNS,
    OF_THE_PAGE,
    Row,
    read_rows,
    split_number,
)
from cocon.own.tables.group_column import name_groups
from cocon.own.tables.ranges import with_ranges
from cocon.own.tables.split_column import name_flagged_split, role_in_cell
from cocon.own.tables.time_columns import RangeColumns, range_columns
from cocon.signals.recordings import recording_id, signal_at, signals_below
from cocon.text.messages import report
from cocon.text.tables import SECOND_VIDEO_COLUMN, Table, check_text
from cocon.text.terminal import printable

log = logging.getLogger(__name__)


def list_videos(settings: FolderDataset) -> list[Video]:
    """Return a video for every row of the table or, without a table, for every file of the folder.

    Paths in the column ``video`` are relative to the folder; on Windows they have back-slashes. A table that
    follows its folders counts as it will be once a run has updated it.

    Raises:
        DatasetError: when the folder, the table or a column is missing, columns of splits contradict each
            other or the folds, a split has an unknown name, a test video has no label, a video has several,
            one class is written in two ways, or a range is wrong.
    """
    if not settings.table:
        return _from_folders(settings)
    columns, rows, ranges = in_table(settings, settings.table)
    rows = _naming_files(settings, rows)
    grouped_by = {}
    if is_followed(settings):
        followed = _followed(settings, columns, rows)
        rows = [*followed.rows, *followed.untrained]
        grouped_by = followed.grouped_by
    rows = TrainingReader.of_dataset(settings).of_rows(settings.table, columns, rows, ranges)
    split_columns = columns_of_splits(settings, columns)
    with_role = {where: row["split"] for where, row in rows if row.get("split")}
    if settings.use_unlabelled:
        columns, rows = with_unlabelled(settings, columns, rows, ranges, place_of)
    spell_alike(rows, "group", settings.table)
    videos = [video_of(settings, row, where, split_columns) for where, row in rows]
    if ranges:
        videos = with_ranges(videos, [row for _, row in rows], ranges)
    if settings.is_multi_label:
        videos = merge_repeated(videos)
    else:
        check_one_label(videos, literal=settings.literal_labels)
    if split_columns["1"] in columns and is_followed(settings) and not settings.folds:
        return [
            replace(video, grouped_by=grouped_by.get(video.origin, ()), is_dealt=True) for video in videos
        ]
    with_group = {where for where, row in rows if "group" in columns and row.get("group")}
    return completed(settings, videos, columns, with_group, with_role)


def _from_folders(settings: FolderDataset) -> list[Video]:
    """List a data set that has no table."""
    left_out: list[Path] = []
    clips = clips_in_folder(settings.videos, left_out=left_out)
    is_split = is_split_by_folders(clip.role for clip in clips)
    if settings.folds and is_split:
        raise DatasetError(
            f"folders in {settings.videos} say what is tested, and the dataset has 'folds: {settings.folds}'",
            "leave out the folds, or write a table",
        )
    classes = {clip.video.label for clip in clips} - {""}
    log.info("%s: %s videos; %d folders are classes", settings.videos, f"{len(clips):,}", len(classes))
    if left_out:
        report(log, printable(left_out_in_words(left_out)))
    rows = [(str(clip.video.path), {"label": clip.video.label}) for clip in clips]
    rows = TrainingReader.of_dataset(settings).of_rows(settings.videos, ["video", "label"], rows, None)
    for clip, (where, row) in zip(clips, rows, strict=True):
        clip.video.label = row["label"]
        clip.video.origin = where
        clip.video.splits = {"1": UNASSIGNED}
    return in_given_split(clips) if is_split else split_known(settings, clips)


def table_after_following(settings: FolderDataset) -> tuple[list[Row], FollowedTable]:
    """Return the rows of a table that follows its folders, and what they become today.

    Raises:
        DatasetError: the table cannot be read or cannot follow the folders.
    """
    assert settings.table is not None
    columns, rows, _ = in_table(settings, settings.table)
    rows = _naming_files(settings, rows)
    return rows, _followed(settings, columns, rows)


def _followed(settings: FolderDataset, columns: Sequence[str], rows: Sequence[Row]) -> FollowedTable:
    return follow_folders(settings, columns, rows, partial(path_below, settings.videos))


def _naming_files(settings: FolderDataset, rows: list[Row]) -> list[Row]:
    """Let a row that names only its take mean that take's file: ``a`` is ``a_color.mp4``.

    Where tracks or a sensor stand in the place of videos, ``a.mp4`` likewise means ``a.csv``.
    """
    folder = settings.videos
    view = settings.in_place_of_videos
    if not view:
        rows = _with_completed_names(settings, rows)
    cells = [row["video"] for _, row in rows]
    places = {cell: place_of(folder, cell)[1] for cell in cells if view or not os.path.splitext(cell)[1]}
    exists = os.path.isfile if view else os.path.lexists
    takes = [path for cell, path in places.items() if cell and not (exists(path) or signal_at(path))]
    if not takes:
        return rows
    present = signals_below(folder) if view else without_other_media(list(videos_below(folder)))
    unnamed = sorted(set(present) - {place_of(folder, cell)[1] for cell in cells})
    files, _ = pair_files(takes, unnamed, folder, view or "color", home=folder)
    names = {
        cell: files[path].relative_to(folder).as_posix() for cell, path in places.items() if path in files
    }
    return [(where, row | {"video": names.get(row["video"], row["video"])}) for where, row in rows]


def _with_completed_names(settings: FolderDataset, rows: list[Row]) -> list[Row]:
    """Let an id mean the file of that name. If no row has its file, they may all lie further down."""
    folder = settings.videos
    names = {row["video"] for _, row in rows} - {""}
    incomplete = {name for name in names if not os.path.splitext(name)[1]}
    if not settings.follow_folders and not any(has_file(folder, name) for name in names):
        incomplete = names
    missing = [name for name in incomplete if not has_file(folder, name)]
    completed = completed_names(missing, folder)
    return [(where, row | {"video": completed.get(row["video"], row["video"])}) for where, row in rows]


def in_table(settings: FolderDataset, path: Path) -> tuple[list[str], list[Row], RangeColumns | None]:
    """Read a table, and return its column names, its rows, and the columns of its time ranges."""
    with open_labels(settings, path) as table:
        require_columns(settings, table)
        ranges = select_columns(settings, table)
        if settings.follow_folders:
            table.tell_unread_apart()
        return table.columns, read_rows(table, literal=settings.literal_labels), ranges


@contextlib.contextmanager
def open_labels(settings: FolderDataset, path: Path) -> Iterator[Table]:
    """Open a table, and rename its columns of videos and labels to "video" and "label".

    Raises:
        DatasetError: the file, or a column that the user has named, is missing.
    """
    if not path.is_file():
        raise DatasetError(
            f"there is no table {path}",
            "write a CSV file with the header 'video,label,split' and one line per video, or leave out "
            "'table:' if the folders are the classes",
        )
    with TrainingReader.of_dataset(settings).open(path, [settings.videos]) as table:
        need_videos_and_labels(table)
        name_groups(table, but=settings.columns.names)
        if not (settings.folds or settings.follow_folders):
            name_flagged_split(table)
        yield table


def has_several_splits(settings: FolderDataset, table: Table) -> bool:
    """Return whether folds or numbered columns take the place of the column "split"."""
    return bool(settings.folds) or any(map(split_number, table.columns))


def require_columns(settings: FolderDataset, table: Table) -> None:
    """Raise DatasetError unless a table of clips has videos, labels and, if the settings need it, a split."""
    if has_several_splits(settings, table):
        table.need("video", "label")
    elif settings.auto_split and not table.find("split"):
        table.need("video", "label")
        table.notes.append("no column split: a quarter of the groups is tested")
    elif settings.use_unlabelled and not table.find("split"):
        table.need("video", "label")
    else:
        table.need(
            "video",
            "label",
            "split",
            hint="it needs video,label,split; or split_1, split_2, ... for several splits; or no split, "
            "and 'folds: 5' or 'auto_split: true' in the settings of the dataset",
        )


def select_columns(settings: FolderDataset, table: Table) -> RangeColumns | None:
    """Mark the columns that mean nothing to us as unread, and return those of time ranges, if any."""
    read = [*COLUMNS, *filter(split_number, table.columns), *_columns_of_views(settings, table.columns)]
    if settings.columns.observer or settings.columns.reference:
        read.append(observer_column(table.columns, settings.columns))
    ranges = range_columns(table, settings.columns)
    if ranges:
        table.notes.append(str(ranges))
        read += [ranges.start, ranges.end]
    table.read_only([*read, *OF_THE_PAGE])
    return ranges


def columns_of_splits(settings: FolderDataset, columns: Sequence[str]) -> dict[str, str]:
    """Return the name of each split's column, by the name of the split.

    Raises:
        DatasetError: splits defined in two ways, or columns that are not counted from split_1 on.
    """
    numbered = [column for column in columns if split_number(column)]
    by_split = {split_number(column): column for column in numbered}
    if not by_split:
        return {"1": "split"}
    table = settings.table
    first = min(by_split.values())
    if settings.folds:
        raise DatasetError(
            f"{table} has the column '{first}', and the dataset has 'folds: {settings.folds}'",
            "leave out one or the other",
        )
    if "split" in columns:
        raise DatasetError(
            f"{table} has the columns 'split' and '{first}'", "rename 'split', or delete one of them"
        )
    if len(by_split) < len(numbered):
        raise DatasetError(
            f"{table} has two columns of one split: {', '.join(columns)}", "delete one of them"
        )
    last = max(map(int, by_split))
    for number in range(1, last + 1):
        if str(number) not in by_split:
            raise DatasetError(
                f"{table} has the column '{by_split[str(last)]}' and no column 'split_{number}'",
                "number the splits 1, 2, 3, ... without a gap",
            )
    if "0" in by_split:
        raise DatasetError(f"{table} has the column '{by_split['0']}'", "number the splits from 1 on")
    return {str(number): by_split[str(number)] for number in range(1, last + 1)}


def video_of(
    settings: FolderDataset, row: Mapping[str, str], where: str, column_of: Mapping[str, str]
) -> Video:
    """Convert a row of the table to a video, without its time range.

    Args:
        settings: the data set's section of the configuration.
        row: the cells by column.
        where: the row's file and line, for messages.
        column_of: the column of each split.

    Raises:
        DatasetError: a cell is invalid.
    """
    hint = "give the path of the file, or delete the line"
    if not row["video"]:
        raise DatasetError(f"{where}: the column 'video' is empty", hint)
    if PurePosixPath(row["video"]).name in ("", ".."):
        raise DatasetError(f"{where}: {row['video']!r} is not a file name", hint)
    for column in ("label", "group"):
        check_text(row.get(column, ""), column, where)
    roles = {}
    for split, column in column_of.items():
        if not (cell := row.get(column)):
            roles[split] = UNASSIGNED if settings.folds else UNUSED
        else:
            roles[split] = role_in_cell(cell, where)
    if TEST in roles.values() and settings.folds:
        raise DatasetError(
            f"{where}: the column 'split' says 'test', and the dataset has 'folds: {settings.folds}', "
            "which test every video once",
            "empty or delete the column, or leave out the folds; 'train' keeps a video out of the test of "
            "every fold, 'none' out of all",
        )
    if TEST in roles.values() and not row["label"]:
        raise DatasetError(
            f"{where}: the test video {row['video']} has no label",
            "give it one, or the split 'train': videos without a label are used for pretraining only",
        )
    name, path = place_of(settings.videos, row["video"])
    video_id = recording_id(PurePosixPath(name), path)
    cells = {column: row[column] for column in _columns_of_views(settings, row)}
    return Video(video_id, path, row["label"], row.get("group") or video_id, roles, origin=where, cells=cells)


def _columns_of_views(settings: FolderDataset, columns: Collection[str]) -> list[str]:
    """Return the columns of a table of clips that name their second videos, or give a view's offset."""
    if settings.untrimmed or not settings.observed:
        return []
    known = [SECOND_VIDEO_COLUMN, *(f"{view}_offset" for view in settings.observed)]
    return [column for column in known if column in columns]
