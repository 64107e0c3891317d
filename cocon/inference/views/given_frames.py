"""Prepares frames in memory for the student as the extraction would, so that they need no file."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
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


@dataclass(slots=True, eq=False)
class GivenFrames(Video):
    """A video without a file: ``uint8`` RGB frames (H, W, 3) of one size, and their rate per second."""

    pictures: Sequence[np.ndarray] | np.ndarray = ()
    fps: float = 0.0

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

    def prepared(instant: Instant) -> Instant:
        return instant.brightened() if parameters.get("brighten") else instant

    kept = list(
        with_repeats(instants, prepared) if parameters.get("skip_unchanged") else map(prepared, instants)
    )
    side = parameters["side"]
    # The network and the flow have learned with the faint patterns of JPEG.
    coded = [encode(resized(instant.frame, side, side), parameters["jpeg_quality"]) for instant in kept]
    pictures_THWC = np.array([decode(picture, channels=3) for picture in coded])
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
            yield instant.cropped(Region(0, 0, width, height), short_side)
        former_period = period
