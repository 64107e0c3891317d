"""Joins the stored chunks of a recording into tracks, and describes the context of each time step.

A track is an uninterrupted run of time steps. Axes: T time steps, K principal components of a view.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from itertools import chain, pairwise
from typing import NamedTuple, Self

import numpy as np

from cocon.registry.views import shards_of
from cocon.timelines.features.presence import MOVING, in_any_view
from cocon.timelines.features.sources import by_source, filled, has_views
from cocon.timelines.features.thumbnails import thumbnail_rows, with_still_subjects

#: Time steps are processed in batches of this size, so that memory does not grow with the recording.
_BATCH = 4096
#: The surroundings of this many time steps fit into a processor's cache.
_CONTEXT_BATCH = 96
#: A gap between two frames interrupts a track if it exceeds both these seconds and this many usual gaps.
_GAP_SECONDS = 3.0
_GAP_FRAMES = 5


class Windows(NamedTuple):
    """The lengths of the windows that make up the context of a time step, as odd numbers of steps.

    Attributes:
        means: windows centred on the step, whose mean is taken.
        changes: the mean of such a window before the step is subtracted from that of one after it.
        deviations: windows centred on the step, whose standard deviation is taken.
    """

    means: tuple[int, ...]
    changes: tuple[int, ...]
    deviations: tuple[int, ...]

    @property
    def reach(self) -> int:
        """The number of steps to either side that the context depends on."""
        return max(max(self.means) // 2, *self.changes, max(self.deviations, default=0) // 2)


#: These span 0.2 to 6 seconds at the default time step.
WINDOWS = Windows(means=(1, 5, 13, 31), changes=(3, 7, 15), deviations=(7,))


class Chunk(NamedTuple):
    """The T encoded frames of a part of a recording.

    Attributes:
        times: the timestamps of the frames followed by the end of the chunk, (T + 1,), in seconds.
        components: (T, K) for each view, with NaN where the view is absent.
        presence_T: whether anybody is there, as a code of :mod:`cocon.timelines.features.presence`.
        thumbnails_SHW: small pictures in which a still subject is looked for, if that is needed.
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
        """Combine the views of a chunk.

        Frames in which no source has all of its views are dropped, so the result may be empty.

        Args:
            times: the timestamps of the frames followed by the end of the chunk.
            components: (T, K) for each view.
            presences: the presence according to each view, or None if it cannot tell.
            thumbnails: the thumbnails of each view, or None. The first are used, unless the pose view has
                already detected the people.
        """
        has_detector = "pose" in map(shards_of, components)
        thumbnails_SHW = None
        if not has_detector:
            thumbnails_SHW = next((pictures for pictures in thumbnails if pictures is not None), None)
        presence_T = in_any_view(presences, len(times) - 1)
        seen_T = np.any([has_views(components, views) for views in by_source(components).values()], axis=0)
        if seen_T.all():
            return cls(times, components, presence_T, thumbnails_SHW)
        rows = np.flatnonzero(seen_T)
        seen = {view: z_TK[rows] for view, z_TK in components.items()}
        return cls(times[np.r_[rows, rows.max(initial=-1) + 1]], seen, presence_T[rows])

    def part(self, rows: slice) -> "Chunk":
        """Return the chunk of a slice of the frames. Where it begins between thumbnails, it gets the next."""
        times = self.times[rows.start : rows.stop + 1]
        components = {view: z_TK[rows] for view, z_TK in self.components.items()}
        thumbnails_SHW = self.thumbnails_SHW
        if thumbnails_SHW is not None:
            next_S = np.searchsorted(thumbnail_rows(self.times), rows.start + thumbnail_rows(times))
            thumbnails_SHW = thumbnails_SHW.take(next_S, axis=0, mode="clip")
        return Chunk(times, components, self.presence_T[rows], thumbnails_SHW)


class Track(NamedTuple):
    """The steps of a recording, or of a part of it between two interruptions.

    Attributes:
        times_T: the time of each step, in seconds. The track begins with the first.
        end: when the track ends, in seconds.
        components: (T, K) for each view, with NaN where the view is absent.
        presence_T: a code of :mod:`cocon.timelines.features.presence`; None if something always moves.
        frame: the usual seconds between the frames that it was resampled from.
    """

    times_T: np.ndarray
    end: float
    components: Mapping[str, np.ndarray]
    presence_T: np.ndarray | None = None
    frame: float = 0.0

    @property
    def presence(self) -> np.ndarray:
        """The presence at each step, int8 (T,), which is ``MOVING`` if none was given."""
        return np.full(len(self.times_T), MOVING, np.int8) if self.presence_T is None else self.presence_T

    def part(self, rows: slice) -> "Track":
        """Return the track of a slice of the time steps."""
        end = float(self.times_T[rows.stop]) if rows.stop < len(self.times_T) else self.end
        components = {view: z_TK[rows] for view, z_TK in self.components.items()}
        presence_T = None if self.presence_T is None else self.presence_T[rows]
        return Track(self.times_T[rows], end, components, presence_T, self.frame)

    def resampled(self, step: float) -> "Track":
        """Return the track with one step every ``step`` seconds, interpolated linearly between frames."""
        times_N = self.times_T[0] + step * np.arange(max(1, round((self.end - self.times_T[0]) / step)))
        places_N = np.interp(times_N, self.times_T, np.arange(len(self.times_T))).round(2)
        components = {view: between_rows(z_TK, places_N) for view, z_TK in self.components.items()}
        frame = float(np.median(np.diff(self.times_T, append=self.end)))
        return Track(times_N, self.end, components, self.presence[np.rint(places_N).astype(int)], frame)

    def without(self, views: Iterable[str]) -> "Track":
        """Return the track with these views marked as absent throughout."""
        absent = {view: np.broadcast_to(np.float16("nan"), self.components[view].shape) for view in views}
        return self._replace(components={**self.components, **absent})

    def filled(self) -> "Track":
        """Return the track with absent rows filled in, so that the steps beside them have a context."""
        components = {view: filled(z_TK, WINDOWS.reach) for view, z_TK in self.components.items()}
        return self._replace(components=components)

    def pooled(self, steps: int) -> "Track":
        """Average every ``steps`` time steps into one, dropping the presence. With 1, nothing changes."""
        if steps == 1:
            return self
        first_N = np.arange(0, len(self.times_T), steps)
        counts_N = np.diff(first_N, append=len(self.times_T))
        components = {}
        for view, z_TK in self.components.items():
            means_NK = z_TK[::steps].astype(np.float32)
            for offset in range(1, steps):  # many times faster than np.add.reduceat
                z_MK = z_TK[offset::steps]
                means_NK[: len(z_MK)] += z_MK
            means_NK /= counts_N[:, None].astype(np.float32)
            components[view] = means_NK
        return Track(np.add.reduceat(self.times_T, first_N) / counts_N, self.end, components)

    def with_centred(self, steps: int) -> Self:
        """Return the track with twice the components: the originals, and these minus their moving average.

        Whatever is constant for minutes, such as the camera's position or a person's build, cancels in the
        second half. ``steps`` is the odd length of the window; with 0, nothing changes.
        """
        if not steps:
            return self
        rows_T = np.arange(len(self.times_T))
        first_T = (rows_T - steps // 2).clip(0)
        stop_T = (rows_T + steps // 2 + 1).clip(None, len(rows_T))
        counts_T1 = (stop_T - first_T)[:, None].astype(np.float32)
        components = {}
        for view, z_TK in self.components.items():
            z_TK = z_TK.astype(np.float32, copy=False)
            sums_LK = _running_sums(z_TK)
            totals_TK = (sums_LK.take(stop_T, axis=0) - sums_LK.take(first_T, axis=0)).astype(np.float32)
            components[view] = np.hstack([z_TK, z_TK - totals_TK / counts_T1])
        return self._replace(components=components)


def between_rows(z_TK: np.ndarray, places_N: np.ndarray) -> np.ndarray:
    """Return the rows at fractional indices, (N, K), interpolated linearly and with the same dtype."""
    before_N = places_N.astype(int)
    after_N = np.ceil(places_N).astype(int)
    z_NK = np.asarray(z_TK[before_N])
    between = np.flatnonzero(after_N > before_N)
    for rows in np.array_split(between, 1 + len(between) // _BATCH):
        z_NK[rows] += places_N[rows, None] % 1 * (z_TK[after_N[rows]] - z_NK[rows])
    return z_NK


def tracks_of(chunks: Sequence[Chunk], step: float) -> list[Track]:
    """Join the ordered chunks of a recording into tracks whose time steps are ``step`` seconds apart."""
    return [track.resampled(step) for track in joined_frames(chunks, _GAP_SECONDS)]


def joined_frames(chunks: Sequence[Chunk], gap: float) -> list[Track]:
    """Join chunks into tracks without resampling, divided where over ``gap`` seconds are missing."""
    chunks = [chunk for chunk in chunks if len(chunk.presence_T)]
    if not chunks:
        return []
    times_T = np.concatenate([chunk.times[:-1] for chunk in chunks])
    ends_T = np.concatenate([chunk.times[1:] for chunk in chunks])
    components = {
        view: np.concatenate([chunk.components[view] for chunk in chunks]) for view in chunks[0].components
    }
    presence_T = _joined_presence(chunks)

    usual_gap = float(np.quantile(ends_T - times_T, 0.5, method="lower"))
    max_gap = max(gap, _GAP_FRAMES * usual_gap)
    ends_T = np.where(ends_T - times_T > max_gap, times_T + usual_gap, ends_T)
    stops = np.flatnonzero(np.append(np.diff(times_T) > max_gap, True)) + 1
    tracks = []
    for first, stop in pairwise([0, *stops]):
        rows = slice(first, stop)
        track_components = {view: z_TK[rows] for view, z_TK in components.items()}
        tracks.append(Track(times_T[rows], float(ends_T[stop - 1]), track_components, presence_T[rows]))
    return tracks


def _joined_presence(chunks: Sequence[Chunk]) -> np.ndarray:
    """Concatenate the presence of chunks, and mark still subjects in it if all chunks have thumbnails."""
    presence_T = np.concatenate([chunk.presence_T for chunk in chunks])
    thumbnails = [chunk.thumbnails_SHW for chunk in chunks if chunk.thumbnails_SHW is not None]
    if len(thumbnails) < len(chunks):
        return presence_T
    starts = np.cumsum([0, *(len(chunk.presence_T) for chunk in chunks[:-1])])
    rows = [start + thumbnail_rows(chunk.times) for start, chunk in zip(starts, chunks, strict=True)]
    return with_still_subjects(presence_T, np.concatenate(rows), list(chain(*thumbnails)))


def context(z_TK: np.ndarray, rows: np.ndarray, windows: Windows = WINDOWS) -> np.ndarray:
    """Return the means, changes and deviations of the components around B time steps, float32 (B, P, K).

    Args:
        z_TK: the components of a track. Its first and last row are repeated as padding.
        rows: the indices of the B steps, ascending.
        windows: the lengths of the P windows.
    """
    filters_PW = _filters(windows)
    offsets_W = np.arange(-windows.reach, windows.reach + 1)
    near_L = np.arange(rows[0] - windows.reach, rows[-1] + windows.reach + 1)
    z_LK = z_TK.take(near_L, axis=0, mode="clip").astype(np.float32, copy=False)
    context_BPK = np.empty((len(rows), len(filters_PW), z_TK.shape[1]), np.float32)
    for first in range(0, len(rows), _CONTEXT_BATCH):
        batch = slice(first, first + _CONTEXT_BATCH)
        z_BWK = z_LK.take(rows[batch, None] - near_L[0] + offsets_W, axis=0)
        np.matmul(filters_PW, z_BWK, out=context_BPK[batch])
        # The last parts now hold the means of their windows, and are replaced by the deviations from these.
        for part, length in enumerate(windows.deviations, -len(windows.deviations)):
            window = slice(windows.reach - length // 2, windows.reach + length // 2 + 1)
            residuals_BWK = z_BWK[:, window] - context_BPK[batch, part, None]
            context_BPK[batch, part] = np.sqrt(
                np.einsum("bwk,bwk->bk", residuals_BWK, residuals_BWK) / length
            )
    return context_BPK


@cache
def _filters(windows: Windows) -> np.ndarray:
    """Return the weights of the W steps around a step in each part of its context, float32 (P, W)."""
    offsets_W = np.arange(-windows.reach, windows.reach + 1)
    distances_W = np.abs(offsets_W)
    filters = [(distances_W <= length // 2) / length for length in windows.means]
    filters += [np.sign(offsets_W) * (distances_W <= length) / length for length in windows.changes]
    filters += [(distances_W <= length // 2) / length for length in windows.deviations]
    return np.array(filters, np.float32)


def _running_sums(z_TK: np.ndarray) -> np.ndarray:
    """Return the sums of the first 0 to T rows, float64 (T + 1, K)."""
    sums_LK = np.zeros((len(z_TK) + 1, z_TK.shape[1]))
    np.cumsum(z_TK, axis=0, dtype=float, out=sums_LK[1:])
    return sums_LK
