"""Cuts recordings into chunks, which are extracted in parallel and do not depend on any label."""

import contextlib
import math
from dataclasses import replace
from functools import lru_cache, partial
from itertools import pairwise
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.files.measurements import measured
from cocon.shards.format import FileState
from cocon.signals.recordings import signal_at
from cocon.video import Span, VideoError, duration, picture_delay, picture_start
from cocon.video.reading import current_reading

#: The seconds of a chunk, a multiple of what a pretrained model sees at once. Stored ids depend on it.
CHUNK = 48
#: The seconds of a stretch, which holds two clips of the default recipes.
STRETCH = 4.8


def extent_of(path: Path) -> Span | None:
    """Return when a file's picture begins and ends, s, or None if it cannot be read."""
    if file := signal_at(path):
        return file.extent
    measure = partial(_extent, path.absolute(), FileState.of(path), current_reading())
    ends = measured(path, "length", measure, by_rate=True)
    return Span(*ends) if ends else None


@lru_cache(maxsize=1 << 16)
def _extent(path: Path, *state: object) -> Span | None:
    """Read the extent of a video; ``state`` only makes the cache notice a changed file or rate."""
    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        end = duration(path)
        # Only a decoded frame tells for sure, and only a file that is cut needs to know.
        return Span(picture_start(path) if end > CHUNK else picture_delay(path), end)
    return None


def chunks_of(video: Video, extent: Span | None) -> list[Video]:
    """Cut a video or a range into chunks of about :data:`CHUNK` seconds; a short one stays whole.

    The first and the last chunk are open to the ends of the video, which may differ from its header's.
    """
    whole = video.span or Span(0.0, math.inf)
    if extent is None or not math.isfinite(extent.end):
        return [video]
    start = max(whole.start, extent.start)
    end = min(whole.end, extent.end)
    cuts = range(math.ceil(start / CHUNK + 0.25) * CHUNK, math.ceil(end - CHUNK / 4), CHUNK)
    if not cuts:
        return [video]
    spans = [Span(*ends) for ends in pairwise([whole.start, *map(float, cuts), whole.end])]
    return [replace(video, id=range_id(video.id, span, "{:.0f}"), span=span) for span in spans]


def stretches_of(recording: str, chunk: Video, extent: Span) -> list[Video]:
    """Cut a chunk into equal ranges of about :data:`STRETCH` seconds, the "videos" of pretraining.

    So recordings are sampled by their duration, and a single one fills a batch.

    Args:
        recording: the id of the recording.
        chunk: one of its chunks.
        extent: when the recording begins and ends.
    """
    start, end = within(chunk, extent)
    count = max(1, round((end - start) / STRETCH))
    ends = [round(start + (end - start) * step / count, 3) for step in range(count + 1)]
    return [replace(chunk, id=range_id(recording, Span(*both)), span=Span(*both)) for both in pairwise(ends)]


def within(video: Video, extent: Span) -> Span:
    """Return the span of a video or a range, cut to the extent of its file."""
    start, end = video.span or extent
    return Span(min(max(start, extent.start), extent.end), max(min(end, extent.end), extent.start))


def range_id(recording: str, span: Span, form: str = "{:.3f}") -> str:
    """Return the id under which shards give a range of a recording; ``form`` formats its seconds."""
    return f"{recording}@{form.format(span.start)}-{'end' if span.end == math.inf else form.format(span.end)}"
