"""Cuts a long video into chunks and joins their windows again, so that a stopped command can resume."""

from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from cocon.datasets.chunks import chunks_of, extent_of
from cocon.datasets.manifest import OK, REPAIRED, SKIPPED, Video
from cocon.inference.views.kept_chunks import EncodedChunk, reasons_of
from cocon.inference.views.windows import Windows

#: A video of up to this many chunks, about five minutes, is extracted as a whole.
_MOST_WHOLE = 6
#: Begins the names of the features among the arrays of a chunk.
_FEATURES = "features."


def chunks_if_long(video: Video) -> list[Video]:
    """Return the chunks of a long video, and a shorter one as it is."""
    chunks = chunks_of(video, extent_of(video.path))
    return chunks if len(chunks) > _MOST_WHOLE else [video]


def as_chunk(windows: Windows) -> EncodedChunk:
    """Return the windows of a chunk in the form in which they are kept."""
    if not windows.usable:
        return EncodedChunk({}, windows.reason)
    arrays = {"status": np.array(windows.status), "frames": windows.frames, "times": windows.times}
    arrays |= {_FEATURES + view: x_WD for view, x_WD in windows.features.items()}
    return EncodedChunk(arrays, windows.reason)


def as_windows(chunk: EncodedChunk) -> Windows:
    """Return the argument of :func:`as_chunk`, without its id."""
    arrays, reason = chunk
    if not arrays:
        return Windows("", SKIPPED, reason)
    names = [name for name in arrays if name.startswith(_FEATURES)]
    features = {name.removeprefix(_FEATURES): arrays[name] for name in names}
    return Windows("", str(arrays["status"]), reason, arrays["frames"], arrays["times"], features)


def joined_chunks(video_id: str, chunks: Sequence[Video], encoded: Iterable[EncodedChunk]) -> Windows:
    """Return the windows of a video, given its consecutive chunks and what was computed of each."""
    parts = list(map(as_windows, encoded))
    reason = reasons_of(chunks, [part.reason for part in parts])
    usable = [part for part in parts if part.usable]
    if not usable:
        return Windows(video_id, SKIPPED, reason)
    status = OK if all(part.status == OK for part in parts) else REPAIRED
    frames_F2 = np.concatenate([part.frames for part in usable])
    times_W2 = np.concatenate([part.times for part in usable])
    features = concatenated(*(part.features for part in usable))
    return Windows(video_id, status, reason, frames_F2, times_W2, features)


def concatenated(*chunks: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    """Join the features of consecutive chunks. An observed view is NaN in those that it does not reach."""
    widths = {view: x_WD.shape[1] for chunk in chunks for view, x_WD in chunk.items()}

    def rows_of(chunk: Mapping[str, np.ndarray], view: str) -> np.ndarray:
        count = len(next(iter(chunk.values())))
        return chunk[view] if view in chunk else np.full((count, widths[view]), np.nan, np.float32)

    return {view: np.concatenate([rows_of(chunk, view) for chunk in chunks]) for view in widths}
