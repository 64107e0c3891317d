"""Rows of a table that are ranges of a recording: their times, and their faults."""

from __future__ import annotations

import contextlib
import logging
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.annotations.time_columns import FRAMES, RangeColumns, in_seconds, times_of_frames, value_of
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError

if TYPE_CHECKING:
    from cocon.video import Span

log = logging.getLogger(__name__)

#: s; an end that is rounded to whole seconds may lie so far behind the last frame
_ROUNDING = 0.5


def with_ranges(
    videos: Sequence[Video],
    rows: Sequence[Mapping[str, str]],
    columns: RangeColumns,
    *,
    from_picture: bool = False,
) -> list[Video]:
    """The videos with the ranges of their rows, which are appended to their ids.

    An empty start is the beginning of the file, an empty end its end. Times are those that a player
    shows; with ``from_picture`` they count from where the picture begins. Only this and frame numbers
    need the files.

    Raises:
        DatasetError: with the line of a cell that is no time, or of an end that is not after its start.
    """
    from cocon.video import Span

    unclear, times_of, delay_of = columns.unclear(rows), cache(times_of_frames), cache(_delay)
    found, without_start = [], []
    for video, row in zip(videos, rows, strict=True):
        first, second = row[columns.start], row[columns.end]
        if not (first or second):
            found.append(video)
            continue
        without_start += [video.origin] * bool(columns.start and not first)
        start = value_of(first or "0", columns.start, columns.units[0], video.origin, unclear)
        end = value_of(second, columns.end, columns.units[1], video.origin, unclear) if second else math.inf
        start, end = round(start, 3), round(end + start * columns.is_duration, 3)
        if end <= start:
            raise columns.not_after(first, second, video.origin)
        form = "f{:.0f}" if FRAMES in columns.units else "{:.3f}"
        name = f"{video.id}@{form.format(start)}-{form.format(end) if second else 'end'}"
        if FRAMES in columns.units:
            start, end = in_seconds(start, end, times_of(video.path), video.path, video.origin)
        elif from_picture:
            start, end = start + delay_of(video.path), end + delay_of(video.path)
        found.append(replace(video, id=name, span=Span(start, end)))
    for where in without_start[:1]:
        log.warning("%s: '%s' is empty, so the range begins with the file", where, columns.start)
    return found


def _delay(path: Path) -> float:
    from cocon.video import VideoError, picture_delay

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return picture_delay(path)
    return 0.0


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
                f"{_hint_on_rate(video.path)}correct the line; name columns of frame numbers 'start_frame' "
                "and 'end_frame', and of milliseconds 'start_ms' and 'end_ms', or add --column unit=frames "
                "or --column unit=ms; if the files are already cut, delete the columns",
            )


def _hint_on_rate(path: Path) -> str:
    """The length of tracks without times rests on the rate that the user has given."""
    from cocon.signals.recordings import signal_at

    file = signal_at(path)
    return f"check --rate {file.rate:g}, or " if file and not file.outline.clock else ""


def _duration(path: Path) -> float:
    from cocon.signals.recordings import duration
    from cocon.video import VideoError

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
