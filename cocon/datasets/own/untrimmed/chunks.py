"""Cuts recordings into chunks, which are extracted in parallel and do not depend on any label."""

import contextlib
import math
from dataclasses import replace
from functools import lru_cache
from itertools import pairwise
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.shards.format import FileState
from cocon.signals.recordings import signal_at
from cocon.video import Span, VideoError, duration, picture_delay, picture_start

#: s; a multiple of what a pretrained model sees at once. Stored chunks are named after it.
CHUNK = 48
#: s; two clips of the default recipes
STRETCH = 4.8


def extent_of(path: Path) -> Span | None:
    """When a file's picture begins and ends, s; None if it cannot be read."""
    return file.extent if (file := signal_at(path)) else _extent(path.absolute(), FileState.of(path))


@lru_cache(maxsize=1 << 16)
def _extent(path: Path, state: FileState) -> Span | None:
    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        end = duration(path)
        # Only a decoded frame tells for sure, and only a file that is cut needs to know.
        return Span(picture_start(path) if end > CHUNK else picture_delay(path), end)
    return None


def chunks_of(video: Video, extent: Span | None) -> list[Video]:
    """A video, or a range, as consecutive chunks of about :data:`CHUNK` seconds; a short one as it is.

    The first and the last chunk are open to the ends of the video, which may differ from its header's.
    """
    whole = video.span or Span(0.0, math.inf)
    if extent is None or not math.isfinite(extent.end):
        return [video]
    start, end = max(whole.start, extent.start), min(whole.end, extent.end)
    cuts = range(math.ceil(start / CHUNK + 0.25) * CHUNK, math.ceil(end - CHUNK / 4), CHUNK)
    if not cuts:
        return [video]
    spans = [Span(*ends) for ends in pairwise([whole.start, *map(float, cuts), whole.end])]
    return [replace(video, id=range_id(video.id, span, "{:.0f}"), span=span) for span in spans]


def stretches_of(recording: str, chunk: Video, extent: Span) -> list[Video]:
    """A chunk as equal ranges of about :data:`STRETCH` seconds, which pretraining takes for videos.

    So recordings are sampled by their duration, and a single one fills a batch.
    """
    start, end = within(chunk, extent)
    count = max(1, round((end - start) / STRETCH))
    ends = [round(start + (end - start) * step / count, 3) for step in range(count + 1)]
    return [replace(chunk, id=range_id(recording, Span(*both)), span=Span(*both)) for both in pairwise(ends)]


def within(video: Video, extent: Span) -> Span:
    """The time of a video or a range that its file has."""
    start, end = video.span or extent
    return Span(min(max(start, extent.start), extent.end), max(min(end, extent.end), extent.start))


def range_id(recording: str, span: Span, form: str = "{:.3f}") -> str:
    """The id by which shards give a range of a recording."""
    return f"{recording}@{form.format(span.start)}-{'end' if span.end == math.inf else form.format(span.end)}"
