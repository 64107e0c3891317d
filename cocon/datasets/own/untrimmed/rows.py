"""Reads a table of events, or what an annotation tool has exported, as rows of recordings."""

import math
from dataclasses import replace
from typing import NamedTuple

from cocon.annotations import NONE, VideoNames, read_annotations
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video
from cocon.datasets.own import folder
from cocon.datasets.own.labels import combined_labels
from cocon.datasets.own.ranges import END, RangeColumns, check_ends, with_ranges
from cocon.video import Span

#: in the column label, like an empty cell
_UNKNOWN = "not annotated"


class Rows(NamedTuple):
    """The rows, with the ids of their recordings; and whether the table names splits, and groups."""

    rows: list[Video]
    has_split: bool
    has_groups: bool


def read_table(settings: FolderDataset) -> Rows:
    """The rows of a data set's table. One of a whole file has no span, and a moment ends when it starts.

    Raises:
        DatasetError: the table is missing or has a fault, with its line.
    """
    if not settings.table:
        return Rows([], False, False)
    columns, cells, ranges = _cells(settings)
    column_of = folder.columns_of_splits(settings, columns)
    for _, row in cells:
        row["label"] = {NONE: NONE, _UNKNOWN: ""}.get(row["label"].lower(), row["label"])
    for column in ("label", "group"):
        folder.spell_alike(cells, column, settings.table)
    names, rows = VideoNames(settings.videos), []
    for where, row in cells:
        roles = {column: row.get(column) or TRAIN for column in column_of.values() if not settings.folds}
        name = names.match(row["video"], where) or row["video"]
        # Unlike a clip, a row may be one to test and have no label.
        video = folder.video_of(
            settings, row | roles | {"video": name, "label": row["label"] or NONE}, where, column_of
        )
        rows.append(replace(video, label=row["label"], splits=_roles(settings, video)))
    if ranges:
        timed = with_ranges(rows, [row for _, row in cells], ranges, points=True)
        check_ends(timed)
        rows = [
            replace(row, span=None if v.span == Span(0, math.inf) else v.span)
            for row, v in zip(rows, timed, strict=True)
        ]
    several = {} if settings.literal_labels else combined_labels(row.label for row in rows)
    rows = [replace(row, label=label) for row in rows for label in several.get(row.label, [row.label])]
    return Rows(rows, column_of["1"] in columns and not settings.folds, "group" in columns)


def has_times(settings: FolderDataset) -> bool:
    """Whether a data set's table says when something happens; errors as of :func:`read_table`."""
    if not settings.table:
        return False
    _, cells, ranges = _cells(settings)
    return ranges is not None and any(row[ranges.start] or row[ranges.end] for _, row in cells)


def _cells(settings: FolderDataset) -> tuple[list[str], list[folder.Row], RangeColumns | None]:
    assert settings.table
    annotations = read_annotations(settings.table, settings.videos)
    if annotations is None:
        return folder.in_table(settings.model_copy(update={"untrimmed": True}), settings.table)
    cells = [
        (
            origin,
            {
                "video": video,
                "start": f"{start:.3f}",
                "end": END if end == math.inf else f"{end:.3f}",
                "label": label,
            },
        )
        for video, start, end, label, origin in annotations
    ]
    return (
        ["video", "start", "end", "label"],
        cells,
        RangeColumns("start", "end", False, ("seconds", "seconds")),
    )


def _roles(settings: FolderDataset, video: Video) -> dict[str, str]:
    tested = {VALIDATION: TEST, TEST: UNUSED} if settings.evaluate_on == VALIDATION else {}
    return {split: tested.get(role, role) for split, role in video.splits.items()}
