"""Completes tables that label only some videos of a folder."""

import os
from collections.abc import Callable, Sequence
from pathlib import Path, PurePath

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, role_of
from cocon.files.videos import video_id, videos_below
from cocon.own.tables.columns import ACCEPTED_LABEL, Row, is_total
from cocon.own.tables.split_column import role_of_empty_cells
from cocon.own.tables.time_columns import RangeColumns
from cocon.signals.recordings import signals_below
from cocon.text.tables import SECOND_VIDEO_COLUMN

#: If a smaller share of the videos is labelled, they may have been selected, and are no fair test set.
NEARLY_ALL = 0.9


def with_unlabelled(
    settings: FolderDataset,
    columns: Sequence[str],
    rows: Sequence[Row],
    ranges: RangeColumns | None,
    place_of: Callable[[Path, str], tuple[str, Path]],
) -> tuple[list[str], list[Row]]:
    """Add the folder's unlisted videos to a table, as unlabelled training videos.

    Every table of a folder thus gives the same videos with the same ids. An unlabelled test video is not
    used. Empty split cells mean "train", unless another cell says so explicitly. Without a split column, test
    videos are chosen only with ``auto_split`` or if nearly all videos are labelled. A table with times or
    second videos gets no rows.

    Args:
        settings: the data set's section of the configuration.
        columns: the table's column names.
        rows: its rows.
        ranges: its columns of times, if any.
        place_of: resolves a cell of the column ``video`` within a folder to a name and a path.

    Returns:
        The new columns and rows. An added row has its video's path in place of a file and line.
    """
    folder = settings.videos
    last = rows[-1][1]["video"]
    if is_total(last) and not os.path.lexists(folder / last):
        rows = rows[:-1]
    if ranges and any(row[ranges.start] or row[ranges.end] for _, row in rows):
        return list(columns), list(rows)
    if SECOND_VIDEO_COLUMN in columns:  # nothing says which of the other files are second videos
        return list(columns), list(rows)
    name_by_path = {
        os.path.abspath(path): path.relative_to(folder).as_posix()
        for path in signals_below(folder) or videos_below(folder)
    }
    renamed = []
    for where, row in rows:
        _, path = place_of(folder, row["video"])
        name = name_by_path.get(os.path.abspath(path), row["video"])
        renamed.append((where, row | {"video": name}))
    rows = _without_repeats(renamed)
    listed = {_id(folder, row["video"]) for _, row in rows}
    added = [
        (str(folder / name), dict.fromkeys(columns, "") | {"video": name})
        for name in name_by_path.values()
        if _id(folder, name) not in listed
    ]
    split_columns = [column for column in columns if column.rstrip("_- 0123456789").lower() == "split"]
    if not split_columns and not settings.auto_split:
        labelled = sum(bool(row["label"]) for _, row in rows)
        split_columns = ["split"] if labelled < NEARLY_ALL * (len(rows) + len(added)) else []
    if not settings.folds:
        for column in split_columns:
            _complete_split(column, [row for _, row in rows], [row for _, row in added])
    return list(dict.fromkeys([*columns, *split_columns])), [*rows, *added]


def _id(folder: Path, name: str) -> str:
    return video_id(PurePath(name), folder / name) if PurePath(name).name not in ("", "..") else name


def _without_repeats(rows: Sequence[Row]) -> list[Row]:
    """Drop duplicate rows, and unlabelled rows of labelled videos. Users paste tables together."""
    labelled = {row["video"] for _, row in rows if row["label"]}
    kept: dict[tuple[str, ...], Row] = {}
    for where, row in rows:
        if row["label"] or row["video"] not in labelled:
            kept.setdefault(tuple(row.values()), (where, row))
    return list(kept.values())


def _complete_split(column: str, rows: Sequence[dict[str, str]], added: Sequence[dict[str, str]]) -> None:
    """Fill in a split column in place, for the table's own rows and for the added ones."""
    roles = [role_of(row[column]) if row.get(column) else None for row in rows]
    empty_means_train = role_of_empty_cells(row.get(column, "") for row in rows) == TRAIN
    for row, role in zip(rows, roles, strict=True):
        if role == TEST and not row["label"]:
            row[column] = TRAIN if row.get(ACCEPTED_LABEL) else "none"  # withdrawn, as on a page
        elif empty_means_train and not row.get(column):
            row[column] = TRAIN
    for row in added:
        row[column] = TRAIN
