"""Detects point events, which have no duration, as the peaks of their class's score."""

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.files import Record

#: A predicted point has found an event if it is off by at most so many seconds.
NEAR_SECONDS = 0.5


class Peaks(Record):
    """The peak detector of one class of point events."""

    threshold: float = Field(description="the score that a peak must exceed")
    apart: float = Field(description="a peak is dropped if a higher event lies within this many seconds")

    def events(self, times_N: np.ndarray, p_N: np.ndarray, threshold: float | None = None) -> np.ndarray:
        """Return the events as equal starts and ends, (E, 2), in seconds.

        Args:
            times_N: the times of uninterrupted time steps.
            p_N: the class's score at each.
            threshold: overrides the detector's threshold.
        """
        before_N = np.r_[0, p_N[:-1]]
        after_N = np.r_[p_N[1:], 0]
        high_N = p_N > (self.threshold if threshold is None else threshold)
        rows = np.flatnonzero(high_N & (p_N > before_N) & (p_N >= after_N))
        # The vertex of the parabola through three scores lies between the time steps.
        rise_P = (p_N - before_N)[rows]
        fall_P = (p_N - after_N)[rows]
        vertices_P = rows + (rise_P - fall_P) / (rise_P + fall_P) / 2
        times_P = np.interp(vertices_P, np.arange(len(p_N)), times_N)

        # Non-maximum suppression, from the highest peak down.
        near_P2 = np.searchsorted(times_P, times_P[:, None] + [-self.apart, self.apart])
        kept_P = np.zeros(len(rows), bool)
        for peak in np.argsort(-p_N[rows], kind="stable"):
            kept_P[peak] = not kept_P[slice(*near_P2[peak])].any()
        return np.repeat(times_P[kept_P, None], 2, axis=1)
