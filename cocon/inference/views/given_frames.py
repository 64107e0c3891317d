"""Prepares frames in memory for the student as the extraction would, so that they need no file."""

import weakref
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Self

import numpy as np

from cocon.datasets.manifest import Video
from cocon.shards.codecs import decode, encode
from cocon.student.features import Pictures
from cocon.video import Instant, Region
from cocon.video.borders import picture_in
from cocon.video.decoder import EARLY_SIDE, period_of
from cocon.video.halving import resized
from cocon.video.unchanged import with_repeats


class FrameCache:
    """Prepares each frame once. Overlapping videos for one model may share it, if no frame changes."""

    def __init__(self) -> None:
        self._frames: weakref.WeakValueDictionary[int, np.ndarray] = weakref.WeakValueDictionary()
        self._stored: dict[int, np.ndarray] = {}

    def stored(self, instant: Instant, parameters: Mapping[str, Any]) -> np.ndarray:
        """Return a frame as shards of ``mobilenet`` with these ``parameters`` would hold it."""
        key = id(instant.frame)
        if key not in self._frames:
            frame = instant.brightened().frame if parameters.get("brighten") else instant.frame
            side = parameters["side"]
            # The network and the flow have learned with the faint patterns of JPEG.
            coded = encode(resized(frame, side, side), parameters["jpeg_quality"])
            self._stored[key] = decode(coded, channels=3)
            self._frames[key] = instant.frame
        return self._stored[key]

    def prune(self) -> None:
        """Forget the frames that no longer exist."""
        self._stored = {key: stored for key, stored in self._stored.items() if key in self._frames}


@dataclass(slots=True, eq=False)
class GivenFrames(Video):
    """A video without a file: ``uint8`` RGB frames (H, W, 3) of one size, and their rate per second."""

    pictures: Sequence[np.ndarray] | np.ndarray = ()
    fps: float = 0.0
    cache: FrameCache = field(default_factory=FrameCache)

    def without_borders(self) -> Self:
        """Return the video between its constant borders, without copying any frame."""
        region = picture_in(self.pictures)
        if region is None:
            return self
        x, y, width, height = region
        return replace(self, pictures=[frame[y : y + height, x : x + width] for frame in self.pictures])


def stored_pictures(video: GivenFrames, parameters: Mapping[str, Any]) -> tuple[Pictures, np.ndarray]:
    """Return the pictures that shards of ``mobilenet`` with these ``parameters`` would hold of a video.

    The second result has the seconds at which each of them begins, and the last one ends.
    """
    instants = _sampled(video, parameters.get("fps", 0), EARLY_SIDE if parameters.get("scale_early") else 0)
    if parameters.get("skip_unchanged"):
        instants = with_repeats(instants, prepared=lambda instant: instant)
    kept = list(instants)
    pictures_THWC = np.array([video.cache.stored(instant, parameters) for instant in kept])
    video.cache.prune()
    seconds = len(video.pictures) / video.fps
    times = np.array([*(instant.time for instant in kept), seconds])
    return Pictures(pictures_THWC.__getitem__, len(kept), len(kept) / seconds), times


def _sampled(video: GivenFrames, fps: float, short_side: int) -> Iterator[Instant]:
    """Yield the first frame of every ``1 / fps`` seconds, no larger than ``short_side``; 0 is no limit."""
    height, width = video.pictures[0].shape[:2]
    former_period = -1
    for number, frame in enumerate(video.pictures):
        time = number / video.fps
        period = period_of(time, fps) if fps else number
        if period != former_period:
            instant = Instant(np.ascontiguousarray(frame), time=time)
            if 0 < short_side < min(height, width):
                instant = instant.cropped(Region(0, 0, width, height), short_side)
            yield instant
        former_period = period
