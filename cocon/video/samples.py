"""A few frames from all over a video, at a cost that hardly grows with its length."""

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
from cocon.video.source import duration, frames_from

#: a seek costs about as much as decoding so many frames
_SEEK = 10
#: that are decoded, at most, on the way from a keyframe to a time
_PIXELS = 10_000_000
#: of whole frames that the regions of a video share: 32 of Full HD
_KEPT_BYTES = 200_000_000

T = TypeVar("T")


def spread_frames(
    path: Path, count: int, shrink: Callable[[np.ndarray], np.ndarray], *, as_displayed: bool = False
) -> list[np.ndarray]:
    """Up to about ``count`` frames of a file, in order: of a long one keyframes, if it has half as many.

    Args:
        path: of the video.
        count: frames that are wanted.
        shrink: from an RGB frame to what is kept of it. Dark frames are amplified before.
        as_displayed: see :func:`cocon.video.open_video`.

    Raises:
        VideoError: not one frame can be decoded.
    """
    footage = Footage.of(path)
    if footage.region and (whole := _for_regions(footage.uncropped, count)):
        return [shrink(each.cropped(footage.region).brightened().frame) for each in whole]
    return _spread(path, count, lambda each: shrink(each.brightened().frame), as_displayed)


def _for_regions(path: Path, count: int) -> list[Instant]:
    """The whole frames, which the next region needs too; none if they would take too much memory."""
    return _whole(path.absolute(), count, check_file(path), *map(os.path.getmtime, Footage.of(path).files))


@functools.lru_cache(maxsize=1)
def _whole(path: Path, count: int, *state: float) -> list[Instant]:
    fits = count * frame_near(path, 0).nbytes <= _KEPT_BYTES
    return _spread(path, count, lambda each: each, as_displayed=True) if fits else []


def _spread(path: Path, count: int, kept: Callable[[Instant], T], as_displayed: bool) -> list[T]:
    seconds = duration(path)
    with open_video(path, as_displayed=as_displayed) as video:
        by_time = {}
        if seconds * (video.rate or USUAL_FPS) > _SEEK * count:
            for start in np.linspace(0, seconds, count).tolist():
                # From the keyframe before it. The end of a file may be missing.
                with contextlib.suppress(VideoError), frames_from(path, start) as source:
                    first = next(VideoReader(path, source, as_displayed=as_displayed).instants())
                    by_time[first.time] = kept(first)
        if 2 * len(by_time) >= count:
            return list(by_time.values())
        instants = video.instants(count / seconds if seconds else 0)
        # A header may understate the length.
        return list(map(kept, itertools.islice(instants, 2 * count)))


def frame_near(path: Path, seconds: float) -> np.ndarray:
    """The RGB frame at a time, as displayed and amplified if dark; an earlier one if that is much cheaper.

    Raises:
        VideoError: no frame can be decoded there.
    """
    with frames_from(path, seconds) as source:
        video = VideoReader(path, source, as_displayed=True)
        for instant in video.instants(fps=5):
            if instant.time >= seconds or video.frames * video.height * video.width > _PIXELS:
                break
        return instant.brightened().frame
