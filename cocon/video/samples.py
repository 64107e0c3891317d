"""Samples a few frames from all over a video, at a cost that hardly grows with its length."""

import contextlib
import functools
import itertools
import os
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import numpy as np

from cocon.video.decoder import USUAL_FPS, Instant, VideoReader, open_video
from cocon.video.footage import Footage
from cocon.video.opening import VideoError, check_file
from cocon.video.reading import current_reading
from cocon.video.source import duration, frames_from

#: A seek costs about as much as decoding this many frames.
_FRAMES_PER_SEEK = 10
#: At most this many pixels are decoded on the way from a keyframe to a requested time.
_MAX_DECODED_PIXELS = 10_000_000
#: The limit for the uncropped frames that the regions of a video share. It holds 32 frames of Full HD.
_MAX_CACHED_BYTES = 200_000_000

T = TypeVar("T")


def spread_frames(
    path: Path, count: int, shrink: Callable[[np.ndarray], np.ndarray], *, as_displayed: bool = False
) -> list[np.ndarray]:
    """Return about ``count`` frames spread over a video, in order.

    A long video is sampled at keyframes, provided that this gives at least half as many.

    Args:
        path: the video.
        count: the number of frames to aim for.
        shrink: reduces an RGB frame to what is returned. Dark frames are brightened first.
        as_displayed: see :func:`cocon.video.open_video`.

    Raises:
        VideoError: not one frame can be decoded.
    """
    footage = Footage.of(path)
    if footage.region and (uncropped := _uncropped_sample(footage.uncropped, count)):
        return [shrink(instant.cropped(footage.region).brightened().frame) for instant in uncropped]
    return sample_instants(path, count, lambda instant: shrink(instant.brightened().frame), as_displayed)


def _uncropped_sample(path: Path, count: int) -> list[Instant]:
    """Return uncropped frames, cached for the next region, or none if they need too much memory."""
    return _cached_sample(
        path.absolute(),
        count,
        current_reading(),
        check_file(path),
        *map(os.path.getmtime, Footage.of(path).files),
    )


@functools.lru_cache(maxsize=1)
def _cached_sample(path: Path, count: int, *state: object) -> list[Instant]:
    """Sample a video. ``state`` is only a key of the cache, which changes when the files do."""
    fits = count * frame_near(path, 0).nbytes <= _MAX_CACHED_BYTES
    return sample_instants(path, count, lambda instant: instant, as_displayed=True) if fits else []


def sample_instants(path: Path, count: int, convert: Callable[[Instant], T], as_displayed: bool) -> list[T]:
    """Return what ``convert`` makes of the frames of :func:`spread_frames`, which are not brightened."""
    seconds = duration(path)
    with open_video(path, as_displayed=as_displayed) as video:
        by_time = {}
        if seconds * (video.rate or USUAL_FPS) > _FRAMES_PER_SEEK * count:
            for start in np.linspace(0, seconds, count).tolist():
                # This gives the keyframe before ``start``. It fails if the end of the file is missing.
                with contextlib.suppress(VideoError), frames_from(path, start) as source:
                    first = next(VideoReader(path, source, as_displayed=as_displayed).instants())
                    by_time[first.time] = convert(first)
        if 2 * len(by_time) >= count:
            return list(by_time.values())
        instants = video.instants(count / seconds if seconds else 0)
        # A header may understate the length.
        return list(map(convert, itertools.islice(instants, 2 * count)))


def frame_near(path: Path, seconds: float) -> np.ndarray:
    """Return the displayed, brightened RGB frame at a time, or an earlier one if that is much cheaper.

    Raises:
        VideoError: no frame can be decoded there.
    """
    with frames_from(path, seconds) as source:
        video = VideoReader(path, source, as_displayed=True)
        for instant in video.instants(fps=5):
            if instant.time >= seconds or video.frames * video.height * video.width > _MAX_DECODED_PIXELS:
                break
        return instant.brightened().frame
