"""Uninterrupted runs of time steps, and what the classifier sees of the time around each step."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, Self

import numpy as np

from cocon.features.steps.presence import MOVING

#: steps that are described together: memory does not grow with a recording
_BATCH = 2048
#: a longer time between two steps, in seconds and in usual steps, interrupts a recording
_GAP_SECONDS, _GAP_STEPS = 1.0, 5


class Windows(NamedTuple):
    """Odd numbers of steps: averaged around a step; compared after and before it; whose deviation counts."""

    means: tuple[int, ...]
    changes: tuple[int, ...]
    deviations: tuple[int, ...]

    @property
    def reach(self) -> int:
        """Steps to either side that count."""
        return max(max(self.means) // 2, *self.changes, max(self.deviations) // 2)


#: of new classifiers: 0.2 to 6 s
WINDOWS = Windows((1, 5, 13, 31), (3, 7, 15), (7,))


class Track(NamedTuple):
    """The steps of a recording, or of a part of it between two interruptions.

    Attributes:
        times_T: when they are, s; the track begins with the first.
        end: of the track, s.
        components: (T, K) by view.
        presence_T: see :mod:`cocon.features.steps.presence`; None: something always moves.
    """

    times_T: np.ndarray
    end: float
    components: Mapping[str, np.ndarray]
    presence_T: np.ndarray | None = None

    def rows_of(self, start: float, end: float) -> slice:
        """Its steps between two times, s; at least one."""
        first, stop = np.searchsorted(self.times_T, [start - 1e-6, end - 1e-6]).tolist()
        return slice(min(first, max(stop, 1) - 1), max(stop, 1))

    def presence(self, rows: slice) -> np.ndarray:
        """The presence at some steps."""
        return np.full(rows.stop - rows.start, MOVING) if self.presence_T is None else self.presence_T[rows]

    def with_centred(self, steps: int) -> Self:
        """With twice the components: also these less their mean over an odd number of steps; 0: as it is.

        What is the same for minutes, as the camera's place or a person's build, cancels in the second half.
        """
        if not steps:
            return self
        rows_T = np.arange(len(self.times_T))
        first_T, stop_T = (rows_T - steps // 2).clip(0), (rows_T + steps // 2 + 1).clip(None, len(rows_T))
        components = {}
        for view, z_TK in self.components.items():
            sums_LK = np.pad(z_TK.cumsum(0, float), ((1, 0), (0, 0)))
            means_TK = (sums_LK[stop_T] - sums_LK[first_T]) / (stop_T - first_T)[:, None]
            components[view] = np.hstack([z_TK, z_TK - means_TK], dtype=np.float16)
        return self._replace(components=components)

    def joined(self, views: Sequence[str]) -> np.ndarray:
        """The components of some views side by side, (T, D)."""
        return np.hstack([self.components[view] for view in views])

    def contexts(
        self, views: Sequence[str], part: slice = slice(None), windows: Windows = WINDOWS
    ) -> Iterator[tuple[slice, dict[str, np.ndarray]]]:
        """Batches of its steps, or of a part of them, with the result of :func:`context` by view."""
        start, stop, _ = part.indices(len(self.times_T))
        for first in range(start, stop, _BATCH):
            rows = slice(first, min(first + _BATCH, stop))
            yield rows, {view: context(self.components[view], rows, windows) for view in views}


def tracks_of(pieces: Iterable[tuple[np.ndarray, Mapping[str, np.ndarray], np.ndarray]]) -> list[Track]:
    """Join the chunks of one recording, in order: each has T + 1 times, components by view, and presence."""
    pieces = list(pieces)
    if not pieces:
        return []
    times, of_views, presences = zip(*pieces, strict=True)
    times_T, ends_T = np.concatenate([own[:-1] for own in times]), np.concatenate([own[1:] for own in times])
    components = {view: np.concatenate([own[view] for own in of_views]) for view in of_views[0]}
    presence_T = np.concatenate(presences)
    usual = float(np.quantile(ends_T - times_T, 0.5, method="lower"))
    longest = max(_GAP_SECONDS, _GAP_STEPS * usual)
    ends_T = np.where(ends_T - times_T > longest, times_T + usual, ends_T)
    stops = np.flatnonzero(np.append(np.diff(times_T) > longest, True)) + 1
    return [
        Track(
            times_T[first:stop],
            float(ends_T[stop - 1]),
            {v: z[first:stop] for v, z in components.items()},
            presence_T[first:stop],
        )
        for first, stop in zip([0, *stops], stops, strict=False)
    ]


def context(z_TK: np.ndarray, rows: slice, windows: Windows = WINDOWS) -> np.ndarray:
    """Means, changes and deviations of the components around some steps, float32 (B, P, K).

    A track is continued by its first and last step.
    """
    count, reach = rows.stop - rows.start, windows.reach
    z_LK = z_TK[np.arange(rows.start - reach, rows.stop + reach).clip(0, len(z_TK) - 1)].astype(float)
    sums_LK, squares_LK = (np.pad(x_LK.cumsum(0), ((1, 0), (0, 0))) for x_LK in (z_LK, z_LK**2))

    def mean(length: int, shift: int = 0, of_LK: np.ndarray = sums_LK) -> np.ndarray:
        first = reach + shift - length // 2
        return np.asarray(of_LK[first + length :][:count] - of_LK[first:][:count]) / length

    parts = [mean(length) for length in windows.means]
    parts += [mean(length, length // 2 + 1) - mean(length, -(length // 2) - 1) for length in windows.changes]
    parts += [
        np.sqrt((mean(length, 0, squares_LK) - mean(length) ** 2).clip(0)) for length in windows.deviations
    ]
    return np.stack(parts, axis=1, dtype=np.float32)
