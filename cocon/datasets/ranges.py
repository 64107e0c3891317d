"""Parses and checks the rows of a table that are time ranges of a recording."""

from __future__ import annotations

import contextlib
import logging
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.own.tables.time_columns import FRAMES, RangeColumns, in_seconds, times_of_frames, value_of

log = logging.getLogger(__name__)

#: An end that was rounded to whole seconds may lie this many seconds after the last frame.
_ROUNDING = 0.5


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
    from cocon.video import Span

    unclear = columns.unclear(rows)
    frame_times = cache(times_of_frames)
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
            start, end = in_seconds(start, end, frame_times(video.path), video.path, video.origin)
        ranged.append(replace(video, id=name, span=Span(start, end)))
    if without_start:
        log.warning("%s: '%s' is empty, so the range begins with the file", without_start[0], columns.start)
    return ranged


def check_ends(videos: Iterable[Video]) -> None:
    """Check that ranges lie within their files, of which only the headers are read.

    Raises:
        DatasetError: a range reaches beyond the end of its file.
    """
    lengths: dict[Path | str, float] = {}
    for video in videos:
        if video.span is None:
            continue
        if video.location not in lengths:
            lengths[video.location] = _duration(video.path)
        start, end = video.span
        length = lengths[video.location]
        if length <= start < end or length + _ROUNDING <= end < math.inf:
            raise DatasetError(
                f"{video.origin}: {start if end == math.inf else end:g} s is beyond the end of {video.path}, "
                f"which lasts {round(length, 3):g} s",
                f"{_hint_on_rate(video.path)}correct the line; name columns of frame numbers 'start_frame' "
                "and 'end_frame', and of milliseconds 'start_ms' and 'end_ms', or add --column unit=frames "
                "or --column unit=ms; if the files are already cut, delete the columns",
            )


def _hint_on_rate(path: Path) -> str:
    """Return a hint to check the rate or the guessed unit on which a file's length depends, or ""."""
    from cocon.signals.options import read_as_option
    from cocon.signals.recordings import signal_at

    file = signal_at(path)
    if not file:
        return "give the frame rate of its images, as --rate video=10, or " if path.is_dir() else ""
    column = file.outline.details.time_column
    if not column:
        return f"check --rate {file.rate:g}, or "
    if not column.alternative:
        return ""
    option = read_as_option(column.name, column.alternative)
    return f"its column '{column.name}' is read as {column.unit}, which {option} changes; or "


def _duration(path: Path) -> float:
    from cocon.signals.recordings import duration
    from cocon.video import VideoError

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return duration(path)
    return math.inf


def by_file(videos: Iterable[Video]) -> dict[str, list[Video]]:
    """Group videos by the path of their file."""
    groups: dict[str, list[Video]] = {}
    for video in videos:
        groups.setdefault(str(video.location), []).append(video)
    return groups


def overlapping(videos: Iterable[Video], others: Iterable[Video]) -> Iterator[tuple[Video, Video]]:
    """Yield each of a recording's videos that overlaps one of ``others`` in time, with that one."""

    def start(video: Video) -> float:
        return video.span[0] if video.span else 0.0

    def end(video: Video) -> float:
        return video.span[1] if video.span else math.inf

    waiting = sorted(others, key=start)[::-1]
    latest: Video | None = None  # of the others that begin before the video ends, the one that ends last
    for video in sorted(videos, key=end):
        while waiting and start(waiting[-1]) < end(video):
            other = waiting.pop()
            if latest is None or end(other) > end(latest):
                latest = other
        if latest is not None and end(latest) > start(video):
            yield video, latest
