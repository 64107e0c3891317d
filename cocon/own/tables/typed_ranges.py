"""Reads a range that is written after the name of a video, as in ``clip.mp4@12-15.5``."""

import math
import os
from dataclasses import replace
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.files.videos import VIDEO_SUFFIXES
from cocon.text.times import parse_time
from cocon.video import Footage, Span


def parse_range(times: str, name: str) -> Span:
    """Return the range of the video ``name`` that is written as ``12-15.5``, ``1:02-1:05`` or ``12-``.

    An open end may also be written as in our results: ``12.000-end``.

    Raises:
        ConfigError: it is malformed or empty.
    """
    try:
        start, end = times.split("-")
        span = Span(parse_time(start or "0"), math.inf if end in ("", "end") else parse_time(end))
    except ValueError:
        span = Span(0, 0)
    if span.end <= span.start:
        raise ConfigError(f"'{times}' is not a range of {name}", "write it as @12-15.5 or @1:02-1:05")
    return span


def without_range(path: Path) -> Path:
    """Return the path of a video without its range. An ``@`` in the name of a file begins none."""
    name, _, times = path.name.rpartition("@")
    if not name or os.path.lexists(_first_file(path)) or _has_video_suffix(Path(times)):
        return path
    whole = path.parent / name
    return whole if _has_video_suffix(whole) or os.path.exists(_first_file(whole)) else path


def with_typed_range(video: Video) -> Video:
    """Return a video with the range that its path ends in, if any. Raises as :func:`parse_range` does."""
    whole = without_range(video.path)
    if whole == video.path or video.span:
        return video
    times = video.path.name.rpartition("@")[2]
    return replace(video, location=whole, span=parse_range(times, str(whole)))


def _first_file(path: Path) -> Path:
    return Footage.of(path).files[0]


def _has_video_suffix(path: Path) -> bool:
    return _first_file(path).suffix.lower() in VIDEO_SUFFIXES
