"""Checks and compares videos that are time ranges of a recording."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterable, Iterator
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.grouping import grouped

#: An end that was rounded to whole seconds may lie this many seconds after the last frame.
_ROUNDING = 0.5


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
    return grouped(videos, lambda video: str(video.location))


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
