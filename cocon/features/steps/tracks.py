"""Uninterrupted runs of time steps, and what the classifier sees of the time around each step."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import NamedTuple, Self

import numpy as np

from cocon.features.steps.presence import MOVING, in_any_view
from cocon.features.steps.sources import by_source, filled, has_views
from cocon.features.steps.thumbnails import thumbnail_rows, with_still_subjects
from cocon.registry.views import shards_of

#: time steps that are described together: memory does not grow with a recording
_BATCH = 4096
#: a longer time between two frames, in seconds and in their usual distance, interrupts a recording
_GAP_SECONDS, _GAP_FRAMES = 3.0, 5


class Windows(NamedTuple):
    """Odd numbers of steps: averaged around a step; compared after and before it; whose deviation counts."""

    means: tuple[int, ...]
    changes: tuple[int, ...]
    deviations: tuple[int, ...]

    @property
    def reach(self) -> int:
        """Steps to either side that count."""
        return max(max(self.means) // 2, *self.changes, max(self.deviations) // 2)


#: 0.2 to 6 s at the usual step
WINDOWS = Windows((1, 5, 13, 31), (3, 7, 15), (7,))


class Chunk(NamedTuple):
    """The T encoded frames of a part of a recording.

    Attributes:
        times: when they are shown, and last when the chunk ends, (T + 1,), s.
        components: (T, K) by view; NaN where it is absent.
        presence_T: see :mod:`cocon.features.steps.presence`.
        thumbnails_SHW: see :mod:`cocon.features.steps.thumbnails`; None: the presence says all.
    """

    times: np.ndarray
    components: Mapping[str, np.ndarray]
    presence_T: np.ndarray
    thumbnails_SHW: np.ndarray | None = None

    @classmethod
    def of_views(
        cls,
        times: np.ndarray,
        components: Mapping[str, np.ndarray],
        presences: Sequence[np.ndarray | None],
        thumbnails: Iterable[np.ndarray | None],
    ) -> Self:
        """From what a classifier's views show, in their order. A person detector needs no thumbnails.

        Frames in which no source is whole are left out, like those that a camera has dropped; maybe all.
        """
        has_detector = "pose" in map(shards_of, components)
        first = None if has_detector else next((own for own in thumbnails if own is not None), None)
        presence_T = in_any_view(presences, len(times) - 1)
        seen_T = np.any([has_views(components, views) for views in by_source(components).values()], axis=0)
        if seen_T.all():
            return cls(times, components, presence_T, first)
        rows = np.flatnonzero(seen_T)
        seen = {view: z_TK[rows] for view, z_TK in components.items()}
        return cls(times[np.r_[rows, rows.max(initial=-1) + 1]], seen, presence_T[rows])


class Track(NamedTuple):
    """The steps of a recording, or of a part of it between two interruptions.

    Attributes:
        times_T: when they are, s; the track begins with the first.
        end: of the track, s.
        components: (T, K) by view; NaN where it is absent.
        presence_T: see :mod:`cocon.features.steps.presence`; None: something always moves.
        frame: the usual seconds between the frames that it was resampled from.
    """

    times_T: np.ndarray
    end: float
    components: Mapping[str, np.ndarray]
    presence_T: np.ndarray | None = None
    frame: float = 0.0

    @property
    def presence(self) -> np.ndarray:
        """At each step, int8 (T,)."""
        return np.full(len(self.times_T), MOVING, np.int8) if self.presence_T is None else self.presence_T

    def part(self, rows: slice) -> "Track":
        """Some consecutive steps."""
        end = float(self.times_T[rows.stop]) if rows.stop < len(self.times_T) else self.end
        components = {view: z_TK[rows] for view, z_TK in self.components.items()}
        presence_T = None if self.presence_T is None else self.presence_T[rows]
        return Track(self.times_T[rows], end, components, presence_T, self.frame)

    def resampled(self, step: float) -> "Track":
        """With a step every so many seconds, whatever the frame rate: linear between the frames."""
        times_N = self.times_T[0] + step * np.arange(max(1, round((self.end - self.times_T[0]) / step)))
        places_N = np.interp(times_N, self.times_T, np.arange(len(self.times_T))).round(2)
        components = {view: between_rows(z_TK, places_N) for view, z_TK in self.components.items()}
        frame = float(np.median(np.diff(self.times_T, append=self.end)))
        return Track(times_N, self.end, components, self.presence[np.rint(places_N).astype(int)], frame)

    def without(self, views: Iterable[str]) -> "Track":
        """As if these views were absent throughout."""
        absent = {view: np.broadcast_to(np.float16("nan"), self.components[view].shape) for view in views}
        return self._replace(components={**self.components, **absent})

    def filled(self) -> "Track":
        """With numbers where a view is absent, so that the steps beside these have a context."""
        return self._replace(
            components={v: filled(z_TK, WINDOWS.reach) for v, z_TK in self.components.items()}
        )

    def pooled(self, steps: int) -> "Track":
        """With the mean of every so many steps as one, and without the presence; 1: as it is."""
        if steps == 1:
            return self
        first_N = np.arange(0, len(self.times_T), steps)
        counts_N = np.diff(first_N, append=len(self.times_T))
        components = {
            view: (np.add.reduceat(z_TK, first_N, dtype=np.float32) / counts_N[:, None]).astype(np.float16)
            for view, z_TK in self.components.items()
        }
        return Track(np.add.reduceat(self.times_T, first_N) / counts_N, self.end, components)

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


def between_rows(z_TK: np.ndarray, places_N: np.ndarray) -> np.ndarray:
    """The rows at fractional indices, by linear interpolation; (N, K), of the same type."""
    before_N, after_N = places_N.astype(int), np.ceil(places_N).astype(int)
    z_NK, between = np.asarray(z_TK[before_N]), np.flatnonzero(after_N > before_N)
    for rows in np.array_split(between, 1 + len(between) // _BATCH):
        z_NK[rows] += places_N[rows, None] % 1 * (z_TK[after_N[rows]] - z_NK[rows])
    return z_NK


def tracks_of(chunks: Sequence[Chunk], step: float) -> list[Track]:
    """The time steps of one recording, ``step`` seconds apart, from its chunks in order."""
    return [track.resampled(step) for track in joined_frames(chunks, _GAP_SECONDS)]


def joined_frames(chunks: Sequence[Chunk], gap: float) -> list[Track]:
    """The frames of chunks as they are, divided where more than ``gap`` seconds are missing."""
    if not (chunks := [chunk for chunk in chunks if len(chunk.presence_T)]):
        return []
    times, of_views, presences, thumbnails = zip(*chunks, strict=True)
    times_T, ends_T = np.concatenate([own[:-1] for own in times]), np.concatenate([own[1:] for own in times])
    components = {view: np.concatenate([own[view] for own in of_views]) for view in of_views[0]}
    presence_T = np.concatenate(presences)
    if all(own is not None for own in thumbnails):
        starts = np.cumsum([0, *map(len, presences[:-1])])
        rows_S = np.concatenate(
            [start + thumbnail_rows(own) for start, own in zip(starts, times, strict=True)]
        )
        presence_T = with_still_subjects(presence_T, rows_S, list(chain(*thumbnails)))
    usual = float(np.quantile(ends_T - times_T, 0.5, method="lower"))
    longest = max(gap, _GAP_FRAMES * usual)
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


def context(z_TK: np.ndarray, rows: np.ndarray, windows: Windows = WINDOWS) -> np.ndarray:
    """Means, changes and deviations of the components around B steps in order, float32 (B, P, K).

    A track is continued by its first and last step.
    """
    if rows[-1] - rows[0] >= _BATCH:
        return np.concatenate([context(z_TK, half, windows) for half in np.array_split(rows, 2)])
    begin, stop = rows[0] - windows.reach, rows[-1] + windows.reach + 1
    z_LK = z_TK[np.arange(begin, stop).clip(0, len(z_TK) - 1)].astype(float)
    sums_LK, squares_LK = (np.pad(x_LK.cumsum(0), ((1, 0), (0, 0))) for x_LK in (z_LK, z_LK**2))

    def mean(length: int, shift: int = 0, of_LK: np.ndarray = sums_LK) -> np.ndarray:
        first_B = rows - begin + shift - length // 2
        return np.asarray(of_LK[first_B + length] - of_LK[first_B]) / length

    parts = [mean(length) for length in windows.means]
    parts += [mean(length, length // 2 + 1) - mean(length, -(length // 2) - 1) for length in windows.changes]
    parts += [
        np.sqrt((mean(length, 0, squares_LK) - mean(length) ** 2).clip(0)) for length in windows.deviations
    ]
    return np.stack(parts, axis=1, dtype=np.float32)
