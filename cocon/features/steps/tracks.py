"""Uninterrupted runs of instants, and what the classifier sees of the time around each instant."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

#: instants that are averaged around an instant; that are compared after and before it; whose deviation counts
_MEANS, _CHANGES, _DEVIATIONS = (1, 5, 13, 31), (3, 7, 15), (7,)
#: weight of each of these parts in a distance; and where events are so brief that long means drown them
PART_WEIGHTS, BRIEF_PART_WEIGHTS = (1, 1, 1, 1, 0.7, 0.7, 0.7, 0.7), (2.5, 1, 0.7, 0.7, 1, 0.7, 0.7, 1)
#: instants to either side that count
REACH = max(_MEANS) // 2
#: instants that are described together: memory does not grow with a recording
_BATCH = 2048
#: a longer time between two instants, in seconds and in usual steps, interrupts a recording
_GAP_SECONDS, _GAP_STEPS = 1.0, 5


class Track(NamedTuple):
    """The instants of a recording, or of a part of it between two interruptions.

    Attributes:
        times_T: when they are, s; the track begins with the first.
        end: of the track, s.
        components: (T, K) by view.
    """

    times_T: np.ndarray
    end: float
    components: Mapping[str, np.ndarray]

    def contexts(
        self, views: Sequence[str], part: slice = slice(None)
    ) -> Iterator[tuple[slice, dict[str, np.ndarray]]]:
        """Batches of its instants, or of a part of them, with the result of :func:`context` by view."""
        start, stop, _ = part.indices(len(self.times_T))
        for first in range(start, stop, _BATCH):
            rows = slice(first, min(first + _BATCH, stop))
            yield rows, {view: context(self.components[view], rows) for view in views}


def tracks_of(pieces: Iterable[tuple[np.ndarray, Mapping[str, np.ndarray]]]) -> list[Track]:
    """Join the pieces of one recording, each with its T + 1 times and its components by view, in order."""
    pieces = list(pieces)
    if not pieces:
        return []
    times_T = np.concatenate([times[:-1] for times, _ in pieces])
    ends_T = np.concatenate([times[1:] for times, _ in pieces])
    components = {view: np.concatenate([piece[view] for _, piece in pieces]) for view in pieces[0][1]}
    usual = float(np.quantile(ends_T - times_T, 0.5, method="lower"))
    longest = max(_GAP_SECONDS, _GAP_STEPS * usual)
    ends_T = np.where(ends_T - times_T > longest, times_T + usual, ends_T)
    stops = np.flatnonzero(np.append(np.diff(times_T) > longest, True)) + 1
    return [
        Track(times_T[first:stop], float(ends_T[stop - 1]), {v: z[first:stop] for v, z in components.items()})
        for first, stop in zip([0, *stops], stops, strict=False)
    ]


def context(z_TK: np.ndarray, rows: slice) -> np.ndarray:
    """Means, changes and deviations of the components around some instants, float32 (B, P, K).

    A track is continued by its first and last instant. Stored classifiers depend on every number here.
    """
    count = rows.stop - rows.start
    z_LK = z_TK[np.arange(rows.start - REACH, rows.stop + REACH).clip(0, len(z_TK) - 1)].astype(float)
    sums_LK, squares_LK = (np.pad(x_LK.cumsum(0), ((1, 0), (0, 0))) for x_LK in (z_LK, z_LK**2))

    def mean(length: int, shift: int = 0, of_LK: np.ndarray = sums_LK) -> np.ndarray:
        first = REACH + shift - length // 2
        return np.asarray(of_LK[first + length :][:count] - of_LK[first:][:count]) / length

    parts = [mean(length) for length in _MEANS]
    parts += [mean(length, length // 2 + 1) - mean(length, -(length // 2) - 1) for length in _CHANGES]
    parts += [np.sqrt((mean(length, 0, squares_LK) - mean(length) ** 2).clip(0)) for length in _DEVIATIONS]
    return np.stack(parts, axis=1, dtype=np.float32)
