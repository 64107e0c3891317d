"""A tracked person: their number, and their boxes over time."""

import math
from dataclasses import dataclass, field

import numpy as np

from cocon.video import Region, Span


@dataclass(frozen=True, eq=False)
class Person:
    """One person of a video.

    Attributes:
        number: counts the persons of a video from 1, as they appear and then from left to right.
        span: when they are in view, in seconds from the beginning of the file.
        times: the seconds of the T frames in which they were detected, (T,).
        boxes: their box in each as x1, y1, x2, y2, (T, 4), in px of the whole frame as a player shows it.
    """

    number: int
    span: Span
    times: np.ndarray = field(repr=False)
    boxes: np.ndarray = field(repr=False)

    def box_at(self, seconds: float) -> Region | None:
        """Return their box at a time as x, y, width and height; None while they are not in view.

        It is interpolated between detections.
        """
        if self.span.place(seconds):
            return None
        return region_of(self._interpolated(seconds))

    def box(self, start: float = -math.inf, end: float = math.inf) -> Region:
        """Return their median box as x, y, width and height, by default over all their time in view."""
        return region_of(np.median(self.boxes_between(start, end), axis=0))

    def boxes_between(self, start: float, end: float) -> np.ndarray:
        """Return the boxes that were detected between two times, (N, 4), or else an interpolated one."""
        first, stop = np.searchsorted(self.times, [start, end])
        if first == stop:
            return self._interpolated((start + end) / 2)[None]
        return self.boxes[first:stop]

    def _interpolated(self, seconds: float) -> np.ndarray:
        return np.array([np.interp(seconds, self.times, side_T) for side_T in self.boxes.T])


def region_of(box_4: np.ndarray) -> Region:
    """Round a box of x1, y1, x2, y2 to a region of at least one pixel."""
    left, top, right, bottom = (round(side) for side in box_4.tolist())
    return Region(left, top, max(right - left, 1), max(bottom - top, 1))
