"""Converts the numbers of frames in a table to seconds."""

import math
from functools import cached_property
from pathlib import Path

import numpy as np

from cocon.errors import DatasetError
from cocon.signals.recordings import frame_times
from cocon.video import VideoError
from cocon.video.whole import USUAL_FPS


class FrameNumbers:
    """The frames of a ``video``, counted from 0. It is opened once, when the first range is converted."""

    def __init__(self, video: Path) -> None:
        self._video = video

    @cached_property
    def _times(self) -> np.ndarray | None:
        """The seconds at which each frame begins and the last one ends; None for an unreadable file."""
        try:
            return frame_times(self._video)
        except VideoError:  # reported with the other missing and damaged files
            return None

    def in_seconds(self, start: float, end: float, where: str) -> tuple[float, float]:
        """Convert a range of frames to seconds. An unreadable video is taken to have the usual frame rate.

        Args:
            start: the first frame.
            end: the frame after the last one, or ``math.inf`` for the end of the video.
            where: the file and line of the range, for errors.

        Raises:
            DatasetError: the video has no such frame.
        """
        if self._times is None:
            return start / USUAL_FPS, end / USUAL_FPS
        count = len(self._times) - 1
        is_open = end == math.inf
        if start >= count or (end > count and not is_open):
            raise DatasetError(
                f"{where}: frame {start if is_open else end:.0f} is beyond the end of "
                f"{self._video}, which has {count:,} frames",
                "correct the line",
            )
        return float(self._times[int(start)]), end if is_open else float(self._times[int(end)])
