"""The scores of time steps, and the smooth curve through them that is decoded."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines.intervals import runs_of
from cocon.features.steps.presence import MOVING

#: a score below all others, between the tracks of a curve
NEVER = -1.0


class TrackScores(NamedTuple):
    """The scores ``p_TC`` of the time steps at ``times_T`` of a track from ``start`` to ``end``, s.

    For ``presence_T`` see :mod:`cocon.features.steps.presence`; None: something always moves.
    ``boundaries_T2C`` are the scores of each class's onset and offset, float16; None: there are none.
    """

    start: float
    end: float
    times_T: np.ndarray
    p_TC: np.ndarray
    presence_T: np.ndarray | None = None
    boundaries_T2C: np.ndarray | None = None

    def part(self, rows: slice) -> "TrackScores":
        """Those of some consecutive steps."""
        times_T = self.times_T[rows]
        end = float(self.times_T[rows.stop]) if rows.stop < len(self.times_T) else self.end
        others = (None if each is None else each[rows] for each in (self.presence_T, self.boundaries_T2C))
        return TrackScores(float(times_T[0]), end, times_T, self.p_TC[rows], *others)


class Curve(NamedTuple):
    """Smoothed scores, float32 (N, C), and the other arrays of :class:`TrackScores`; from :meth:`of`."""

    times_N: np.ndarray
    p_NC: np.ndarray
    presence_N: np.ndarray
    boundaries_N2C: np.ndarray

    @classmethod
    def of(cls, tracks: Sequence[TrackScores], smoothing: float) -> Self:
        """Smooth tracks that follow each other with a Gaussian of ``smoothing`` steps, and join them."""
        times: list[np.ndarray] = []
        scores, presences, boundaries = [], [], []
        for start, end, times_T, p_TC, presence_T, boundaries_T2C in tracks:
            p_TC, never_1C = smoothed(p_TC, smoothing), np.full((1, p_TC.shape[1]), NEVER, np.float32)
            times += [np.full(2, start), times_T, np.full(2, end)]
            scores += [never_1C, p_TC[:1], p_TC, p_TC[-1:], never_1C]
            presence_T = np.full(len(p_TC), MOVING, np.int8) if presence_T is None else presence_T
            presences.append(np.pad(presence_T, 2, "edge"))
            if boundaries_T2C is None:
                boundaries_T2C = np.zeros((len(p_TC), 2, p_TC.shape[1]), np.float16)
            none_22C = np.zeros((2, *boundaries_T2C.shape[1:]), np.float16)
            boundaries += [none_22C, boundaries_T2C, none_22C]
        return cls(*map(np.concatenate, (times, scores, presences, boundaries)))

    def tracks(self) -> Iterator["Curve"]:
        """Its uninterrupted parts; the first and the last time of each are its start and its end."""
        for first, stop in runs_of(self.p_NC[:, 0] > NEVER):
            yield Curve(*(values[first:stop] for values in self))

    def between(self, start: float, end: float) -> slice:
        """Its points in a time; at least one."""
        first, stop = np.searchsorted(self.times_N, [start - 1e-9, end + 1e-9])
        return slice(min(first, stop - 1), stop)

    def mean(self, start: float, end: float) -> np.ndarray:
        """The mean scores of a time, (C,), between 0 and 1; of a point, the highest beside it."""
        rows = self.between(start, end)
        if start == end and rows.stop and self.times_N[rows.start] < start - 1e-9:
            return np.asarray(self.p_NC[rows.start : rows.stop + 1].max(0).clip(0))
        real_N = self.p_NC[rows, 0] > NEVER
        return np.asarray(self.p_NC[rows][real_N].sum(0, float) / max(1, real_N.sum()))


def smoothed(p_TC: np.ndarray, steps: float) -> np.ndarray:
    """Filtered along time by a Gaussian of this standard deviation, float32; the ends are continued."""
    reach = int(np.ceil(3 * steps))
    weights_W = np.exp(-0.5 * (np.arange(-reach, reach + 1) / max(steps, 1e-3)) ** 2)
    columns = (
        np.convolve(np.pad(p_T, reach, "edge"), weights_W / weights_W.sum(), "valid") for p_T in p_TC.T
    )
    return np.stack([p_T.astype(np.float32) for p_T in columns], axis=1)
