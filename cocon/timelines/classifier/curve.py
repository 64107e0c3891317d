"""The class scores of a track's time steps, and the joined curve of scores that decoders read."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple, Self

import numpy as np

from cocon.timelines.classifier.intervals import runs_of
from cocon.timelines.features.presence import MOVING

#: A score below all real ones, which separates the tracks in a curve.
NEVER = -1.0


class TrackScores(NamedTuple):
    """The scores of C classes at the T time steps of one track, an uninterrupted part of a recording.

    Attributes:
        start: when the track starts, in seconds.
        end: when it ends, in seconds.
        times_T: the time of each step, in seconds.
        p_TC: the scores, between 0 and 1.
        presence_T: a code of :mod:`cocon.timelines.features.presence`; None if something always moves.
        boundaries_T2C: the scores of each class's onset and offset, float16, if the classifier has them.
    """

    start: float
    end: float
    times_T: np.ndarray
    p_TC: np.ndarray
    presence_T: np.ndarray | None = None
    boundaries_T2C: np.ndarray | None = None

    def part(self, rows: slice) -> "TrackScores":
        """Return the scores of a slice of the time steps."""
        times_T = self.times_T[rows]
        end = float(self.times_T[rows.stop]) if rows.stop < len(self.times_T) else self.end
        presence_T = None if self.presence_T is None else self.presence_T[rows]
        boundaries_T2C = None if self.boundaries_T2C is None else self.boundaries_T2C[rows]
        return TrackScores(float(times_T[0]), end, times_T, self.p_TC[rows], presence_T, boundaries_T2C)


class Curve(NamedTuple):
    """The arrays of several :class:`TrackScores`, concatenated, with smoothed float32 scores.

    Each track gains two points at its start and two at its end. The inner one repeats the nearest scores, and
    the outer one has the score ``NEVER``.
    """

    times_N: np.ndarray
    p_NC: np.ndarray
    presence_N: np.ndarray
    boundaries_N2C: np.ndarray

    @classmethod
    def of(cls, tracks: Sequence[TrackScores], smoothing: float, delay: float = 0.0) -> Self:
        """Smooth tracks that follow each other with a Gaussian of ``smoothing`` steps, and join them.

        The scores move ``delay`` seconds later, while each track keeps its start and its end.
        """
        times: list[np.ndarray] = []
        scores = []
        presences = []
        boundaries = []
        for start, end, times_T, p_TC, presence_T, boundaries_T2C in tracks:
            p_TC = smoothed(p_TC, smoothing)
            separator_1C = np.full((1, p_TC.shape[1]), NEVER, np.float32)
            times += [np.full(2, start), np.minimum(times_T + delay, end), np.full(2, end)]
            scores += [separator_1C, p_TC[:1], p_TC, p_TC[-1:], separator_1C]
            if presence_T is None:
                presence_T = np.full(len(p_TC), MOVING, np.int8)
            presences.append(np.pad(presence_T, 2, "edge"))
            if boundaries_T2C is None:
                boundaries_T2C = np.zeros((len(p_TC), 2, p_TC.shape[1]), np.float16)
            padding_22C = np.zeros((2, *boundaries_T2C.shape[1:]), np.float16)
            boundaries += [padding_22C, boundaries_T2C, padding_22C]
        return cls(*map(np.concatenate, (times, scores, presences, boundaries)))

    def tracks(self) -> Iterator["Curve"]:
        """Yield the curve of each track, whose first and last times are the track's start and end."""
        for first, stop in runs_of(self.p_NC[:, 0] > NEVER):
            yield Curve(*(values[first:stop] for values in self))

    def between(self, start: float, end: float) -> slice:
        """Return the slice of the points between two times, or the previous point if there are none."""
        first, stop = np.searchsorted(self.times_N, [start - 1e-9, end + 1e-9])
        return slice(min(first, stop - 1), stop)

    def mean(self, start: float, end: float) -> np.ndarray:
        """Return the mean scores between two times, (C,), from 0 to 1.

        A point event between two time steps gets the higher of their scores.
        """
        rows = self.between(start, end)
        if start == end and rows.stop and self.times_N[rows.start] < start - 1e-9:
            return np.asarray(self.p_NC[rows.start : rows.stop + 1].max(0).clip(0))
        real_N = self.p_NC[rows, 0] > NEVER
        return np.asarray(self.p_NC[rows][real_N].sum(0, float) / max(1, real_N.sum()))


def smoothed(p_TC: np.ndarray, steps: float) -> np.ndarray:
    """Filter the scores along time with a Gaussian whose standard deviation is ``steps``.

    The first and last score are repeated as padding. The result is float32.
    """
    reach = int(np.ceil(3 * steps))
    weights_W = np.exp(-0.5 * (np.arange(-reach, reach + 1) / max(steps, 1e-3)) ** 2)
    columns = (
        np.convolve(np.pad(p_T, reach, "edge"), weights_W / weights_W.sum(), "valid") for p_T in p_TC.T
    )
    return np.stack([p_T.astype(np.float32) for p_T in columns], axis=1)
