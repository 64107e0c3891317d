"""Point events are the peaks of their class's score."""

import numpy as np
from pydantic import Field

from cocon.classifiers.timelines.files import Record


class Peaks(Record):
    """How the events of one class of points are found."""

    threshold: float = Field(description="a lower peak is no event")
    apart: float = Field(description="nor is one that has a higher event within so many seconds")

    def events(self, times_N: np.ndarray, p_N: np.ndarray, threshold: float | None = None) -> np.ndarray:
        """The events in uninterrupted time, (E, 2), s; they last no time. ``threshold`` is a user's."""
        before_N, after_N = np.r_[0, p_N[:-1]], np.r_[p_N[1:], 0]
        high_N = p_N > (self.threshold if threshold is None else threshold)
        rows = np.flatnonzero(high_N & (p_N > before_N) & (p_N >= after_N))
        # The vertex of the parabola through three scores lies between the time steps.
        rise_P, fall_P = (p_N - before_N)[rows], (p_N - after_N)[rows]
        times_P = np.interp(rows + (rise_P - fall_P) / (rise_P + fall_P) / 2, np.arange(len(p_N)), times_N)
        near_P2 = np.searchsorted(times_P, times_P[:, None] + [-self.apart, self.apart])
        kept_P = np.zeros(len(rows), bool)
        for peak in np.argsort(-p_N[rows], kind="stable"):
            kept_P[peak] = not kept_P[slice(*near_P2[peak])].any()
        return np.repeat(times_P[kept_P, None], 2, axis=1)
