"""Rows of a table that are ranges of a recording: their columns, their times, and their faults."""

from __future__ import annotations

import contextlib
import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.text.tables import Table, check_text
from cocon.text.times import parse_time

if TYPE_CHECKING:
    import numpy as np

    from cocon.video import Span

#: in the column of ends of a table of events
END = "end"
_START, _END, _DURATION = "start", "end", "duration"
_SECONDS, _MILLISECONDS, _MINUTES, _FRAMES = "seconds", "milliseconds", "minutes", "frames"
_SECONDS_OF = {_SECONDS: 1.0, _MILLISECONDS: 0.001, _MINUTES: 60.0}
#: Names of columns are compared by their letters: "Begin Time (s)" is begin + time + s.
_BESIDE = (
    "(?:time|timestamp|stamp|t|ts|at|point|clip|segment|seg|event|action|video|number|num|no|nr|index|idx|id|"
    "in|hhmmss|hmmss|mmss|hhmmssms|ssmsec|s|secs?|seconds?|(?P<milliseconds{0}>ms|msec|millis|milliseconds)|"
    "(?P<minutes{0}>mins?|minutes)|(?P<frames{0}>f|frames?))*?"
)
_COLUMN = re.compile(
    _BESIDE.format(1)
    + "(?:(?P<start>start|starting|begin|beginning|onset|from|first(?=frame)|in(?=point|$))|"
    "(?P<end>end|ending|stop|finish|offset|to|until|last(?=frame)|out)|(?P<duration>duration|dur|length))"
    + _BESIDE.format(2)
)
#: a decimal comma, or one between thousands
_UNCLEAR = re.compile(r"[1-9]\d{0,2},\d{3}")
#: s; an end that is rounded to whole seconds may lie so far behind the last frame
_ROUNDING = 0.5


@dataclass(frozen=True)
class RangeColumns:
    """The two columns of a table that give ranges.

    Attributes:
        start: name of the first.
        end: name of the second.
        is_duration: the second is the length of the range.
        units: what a bare number counts in each of them.
    """

    start: str
    end: str
    is_duration: bool
    units: tuple[str, str]

    def __str__(self) -> str:
        frames = " in frames, counted from 0 and without the end" if _FRAMES in self.units else ""
        return f"'{self.start}' and '{self.end}' give ranges{frames}"


def range_columns(table: Table) -> RangeColumns | None:
    """The columns with start and end, or start and duration; of times and frames, the times. None: no pair.

    Raises:
        DatasetError: several columns may be meant.
    """
    found: dict[str, dict[str, str]] = {_START: {}, _END: {}, _DURATION: {}}
    for column in table.columns:
        if len(column) < 40 and (match := _COLUMN.fullmatch(re.sub("[^a-z]", "", column.lower()))):
            parts = [name.rstrip("12") for name, text in match.groupdict().items() if text]
            side = next(part for part in parts if part in found)
            found[side][column] = next((part for part in parts if part not in found), _SECONDS)
    if not found[_START] and found[_DURATION]:  # offset and duration
        found[_START] = {column: unit for column, unit in found[_END].items() if "offset" in column.lower()}
        found[_END] = {}
    starts, ends = found[_START], found[_END] or found[_DURATION]
    pairs = [(a, b) for a in starts for b in ends if (starts[a] == _FRAMES) == (ends[b] == _FRAMES)]
    pairs = [(a, b) for a, b in pairs if starts[a] != _FRAMES] or pairs
    pairs = [(a, b) for a, b in pairs if (a.lower(), b.lower()) == (_START, _END)] or pairs
    if len(pairs) > 1 or (starts and ends and not pairs):
        raise DatasetError(
            f"{table.path} has the columns {', '.join(map(repr, [*starts, *ends]))}, which are not one pair",
            "keep 'start' and 'end', or 'start_frame' and 'end_frame', and rename or delete the others",
        )
    for start, end in pairs:
        return RangeColumns(start, end, not found[_END], (starts[start], ends[end]))
    return None


def with_ranges(
    videos: Sequence[Video],
    rows: Sequence[Mapping[str, str]],
    columns: RangeColumns,
    *,
    from_picture: bool = False,
    points: bool = False,
) -> list[Video]:
    """The videos with the ranges of their rows, which are appended to their ids.

    An empty start is the beginning of the file, an empty end its end. Times are those that a player
    shows; with ``from_picture`` they count from where the picture begins, as in projects up to 0.5.0. Only
    this and frame numbers need the files. With ``points``, a labelled row whose end is empty or equals its
    start is a moment, and :data:`END` stands for the end of the file.

    Raises:
        DatasetError: with the line of a cell that is no time, or of an end that is not after its start.
    """
    from cocon.video import Span

    names = columns.start, columns.end
    written = {row[name] for row in rows for name in names} - {"", "0"}
    commas = {cell for cell in written if "," in cell}
    # Beside 12,5 or among its like, 1,234 has a decimal comma; beside 987 it may have none.
    unclear = commas if commas != written and all(map(_UNCLEAR.fullmatch, commas)) else set()
    times_of, delay_of = cache(_frame_times), cache(_delay)
    found = []
    for video, row in zip(videos, rows, strict=True):
        first, second = (row[name] for name in names)
        if not (first or second):
            found.append(video)
            continue
        start = _value(first or "0", columns.start, columns.units[0], video.origin, unclear)
        if points and second.lower() == END:
            end = math.inf
        elif second:
            end = _value(second, columns.end, columns.units[1], video.origin, unclear)
        else:
            end = (0.0 if columns.is_duration else start) if points and video.label else math.inf
        start, end = round(start, 3), round(end + start * columns.is_duration, 3)
        if end < start or (end == start and not points):
            fault = (
                "leaves nothing" if columns.is_duration else f"is not after '{columns.start}' ({first or 0})"
            )
            raise DatasetError(f"{video.origin}: '{columns.end}' ({second}) {fault}", "correct the line")
        form = "f{:.0f}" if _FRAMES in columns.units else "{:.3f}"
        name = f"{video.id}@{form.format(start)}-{form.format(end) if second else 'end'}"
        if _FRAMES in columns.units:
            start, end = _in_seconds(start, end, times_of(video.path), video)
        elif from_picture:
            start, end = start + delay_of(video.path), end + delay_of(video.path)
        found.append(replace(video, id=name, span=Span(start, end)))
    return found


def _value(cell: str, column: str, unit: str, where: str, unclear: set[str]) -> float:
    """Seconds, or the number of a frame."""
    check_text(cell, f"'{column}'", where)
    if unit == _FRAMES:
        if not (whole := re.fullmatch(r"(\d{1,12})(?:[.,]00?)?", cell, re.ASCII)):
            raise DatasetError(
                f"{where}: '{cell}' in the column '{column}' is not the number of a frame",
                "write a whole number without separators, counted from 0",
            )
        return float(whole[1])
    if cell in unclear:
        raise DatasetError(
            f"{where}: '{cell}' in the column '{column}' may be {cell.replace(',', '.')} or "
            f"{cell.replace(',', '')}",
            "write the one that is meant",
        )
    try:
        return parse_time(cell, _SECONDS_OF[unit])
    except ValueError:
        raise DatasetError(
            f"{where}: '{cell}' in the column '{column}' is not a time in the recording",
            "write seconds from its beginning (62.5) or h:mm:ss (0:01:02.5); if the column means something "
            "else, rename it",
        ) from None


def _frame_times(path: Path) -> np.ndarray | None:
    from cocon.video import VideoError, frame_times

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return frame_times(path)
    return None


def _delay(path: Path) -> float:
    from cocon.video import VideoError, picture_delay

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return picture_delay(path)
    return 0.0


def _in_seconds(start: float, end: float, times: np.ndarray | None, video: Video) -> tuple[float, float]:
    """The times of two frames; of a file that cannot be read, at the usual rate."""
    from cocon.video.decoder import USUAL_FPS

    if times is None:
        return start / USUAL_FPS, end / USUAL_FPS
    if start >= len(times) - 1 or len(times) <= end < math.inf:
        raise DatasetError(
            f"{video.origin}: frame {start if end == math.inf else end:.0f} is beyond the end of "
            f"{video.path}, which has {len(times) - 1:,} frames",
            "correct the line",
        )
    return float(times[int(start)]), end if end == math.inf else float(times[int(end)])


def check_ends(videos: Iterable[Video]) -> None:
    """Check that ranges lie within their files, of which only the headers are read.

    Raises:
        DatasetError: with the line of the first range that does not.
    """
    lengths: dict[Path | str, float] = {}
    for video in videos:
        if video.span is None:
            continue
        if video.location not in lengths:
            lengths[video.location] = _duration(video.path)
        (start, end), length = video.span, lengths[video.location]
        if length <= start < end or length + _ROUNDING <= end < math.inf:
            raise DatasetError(
                f"{video.origin}: {start if end == math.inf else end:g} s is beyond the end of {video.path}, "
                f"which lasts {round(length, 3):g} s",
                "correct the line; name columns of frame numbers 'start_frame' and 'end_frame', and of "
                "milliseconds 'start_ms' and 'end_ms'; if the files are already cut, delete the columns",
            )


def _duration(path: Path) -> float:
    from cocon.video import VideoError, duration

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return duration(path)
    return math.inf


def by_file(videos: Iterable[Video]) -> dict[str, list[Video]]:
    """The videos by the path of their file."""
    found: dict[str, list[Video]] = {}
    for video in videos:
        found.setdefault(str(video.location), []).append(video)
    return found


def overlapping(videos: Iterable[Video], others: Iterable[Video]) -> Iterator[tuple[Video, Video]]:
    """Those videos of one recording that share some time with one of the others, each with that one."""

    def span(video: Video) -> Span | tuple[float, float]:
        return video.span or (0.0, math.inf)

    waiting = sorted(others, key=lambda other: span(other)[0])[::-1]
    longest: Video | None = None  # of the others that begin before the video ends, the one that ends last
    for video in sorted(videos, key=lambda video: span(video)[1]):
        while waiting and span(waiting[-1])[0] < span(video)[1]:
            other = waiting.pop()
            longest = other if longest is None or span(other)[1] > span(longest)[1] else longest
        if longest is not None and span(longest)[1] > span(video)[0]:
            yield video, longest
