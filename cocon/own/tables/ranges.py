"""Parses the rows of a table that are time ranges of a recording."""

import logging
import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache

from cocon.datasets.manifest import Video
from cocon.own.tables.frame_numbers import FrameNumbers
from cocon.own.tables.time_columns import FRAMES, RangeColumns, value_of
from cocon.video import Span

log = logging.getLogger(__name__)


def with_ranges(
    videos: Sequence[Video], rows: Sequence[Mapping[str, str]], columns: RangeColumns
) -> list[Video]:
    """Return the videos with the time ranges of their rows, which are also appended to their ids.

    An empty start or end means that of the file. Files are opened only for frame numbers.

    Args:
        videos: one video per row.
        rows: the cells of each row, by column.
        columns: the columns that hold the times.

    Raises:
        DatasetError: a cell is not a time, or an end is not after its start.
    """
    unclear = columns.unclear(rows)
    frames_of = cache(FrameNumbers)
    ranged = []
    without_start = []
    for video, row in zip(videos, rows, strict=True):
        start_cell = row[columns.start]
        end_cell = row[columns.end]
        if not (start_cell or end_cell):
            ranged.append(video)
            continue
        if columns.start and not start_cell:
            without_start.append(video.origin)
        start = value_of(start_cell or "0", columns.start, columns.units[0], video.origin, unclear)
        end = math.inf
        if end_cell:
            end = value_of(end_cell, columns.end, columns.units[1], video.origin, unclear)
        if columns.is_duration:
            end += start
        start = round(start, 3)
        end = round(end, 3)
        if end <= start:
            raise columns.not_after(start_cell, end_cell, video.origin)
        form = "f{:.0f}" if FRAMES in columns.units else "{:.3f}"
        name = f"{video.id}@{form.format(start)}-{form.format(end) if end_cell else 'end'}"
        if FRAMES in columns.units:
            start, end = frames_of(video.path).in_seconds(start, end, video.origin)
        ranged.append(replace(video, id=name, span=Span(start, end)))
    if without_start:
        log.warning("%s: '%s' is empty, so the range begins with the file", without_start[0], columns.start)
    return ranged
