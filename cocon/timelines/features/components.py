"""Computes and stores one view's features at all time steps of a data set, reduced by PCA.

Axes: T time steps of a video, N any rows, D features, K principal components.
"""

import json
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.errors import DatasetError
from cocon.files import atomic_path
from cocon.files.checked import check_finite, read_npz, reading
from cocon.registry.protocols import STEP
from cocon.shards.ranges import chunk_of
from cocon.timelines.features.presence import ABSENT
from cocon.timelines.features.thumbnails import thumbnail_rows
from cocon.timelines.features.tracks import Chunk, Track, tracks_of

#: The number of principal components that are kept of a view.
COMPONENTS = 48
#: The PCA is fitted on about this many time steps. Labels play no part.
_SAMPLE = 6000
#: Stored in place of the presence if the view cannot tell whether anybody is there.
_NO_PRESENCE = -1


class Projection(NamedTuple):
    """Maps the D features of a view to principal components with a mean squared length of 1."""

    mean_D: np.ndarray
    scale_D: np.ndarray
    axes_DK: np.ndarray

    @classmethod
    def fit(cls, x_ND: np.ndarray, standardise: bool = True) -> Self:
        """Standardise, scale rows to length 1, and find the axes (Halko et al. 2011, arXiv 0909.4061)."""
        from sklearn.utils.extmath import randomized_svd

        deviation_D = x_ND.std(0) if standardise else np.full(x_ND.shape[1], x_ND.std(0).mean())
        scale_D = 1 / (deviation_D + 0.01 * deviation_D.mean() + 1e-6)
        z_ND = _unit((x_ND - x_ND.mean(0)) * scale_D)
        _, lengths_K, axes_KD = randomized_svd(z_ND, min(COMPONENTS, *z_ND.shape), random_state=0)
        length = max(np.linalg.norm(lengths_K) / len(z_ND) ** 0.5, 0.1)
        return cls(x_ND.mean(0), scale_D, np.ascontiguousarray(axes_KD.T / length, np.float32))

    @classmethod
    def keeping(cls, weights_D: np.ndarray) -> Self:
        """Return a projection without PCA, which only weights measures that are already standardised.

        PCA would dilute a single measure that decides a class.
        """
        scale_D = np.asarray(weights_D / np.linalg.norm(weights_D), np.float32)
        return cls(np.zeros_like(scale_D), scale_D, np.zeros((0, len(scale_D)), np.float32))

    def __call__(self, x_ND: np.ndarray) -> np.ndarray:
        """Return the components, float16 (N, K), ignoring features that the view has gained since the fit."""
        z_ND = (x_ND[:, : len(self.mean_D)] - self.mean_D) * self.scale_D
        return np.asarray(_unit(z_ND) @ self.axes_DK if len(self.axes_DK) else z_ND, np.float16)


def principal_axes(x_ND: np.ndarray, count: int, sample_size: int) -> np.ndarray:
    """Return at most ``count`` principal axes, float32 (D, K), the most important first.

    They are estimated from evenly spaced rows, at most ``sample_size``.
    """
    sample_SD = x_ND[:: 1 + len(x_ND) // sample_size].astype(np.float32)
    sample_SD -= sample_SD.mean(0)
    _, axes_DD = np.linalg.eigh(sample_SD.T @ sample_SD)
    return np.ascontiguousarray(axes_DD[:, ::-1][:, :count])


def _unit(x_ND: np.ndarray) -> np.ndarray:
    """Scale rows to length 1.

    Rows of only a few features are measurements whose magnitude matters, so they are clipped instead.
    """
    if x_ND.shape[1] < COMPONENTS:
        return np.asarray(x_ND.clip(-5, 5) / x_ND.shape[1] ** 0.5)
    return np.asarray(x_ND / np.maximum(np.linalg.norm(x_ND, axis=1, keepdims=True), 0.1))


@dataclass(frozen=True)
class StepFeatures:
    """One view's principal components at the time steps of stored videos. All mappings are by video id.

    Attributes:
        times: the times of the T steps followed by the end of the video, (T + 1,), in seconds.
        components: float16 (T, K), with NaN where the view is absent. Videos that lack the view are left out.
        projection: the projection that produced the components.
        presence: codes of :mod:`cocon.timelines.features.presence`, (T,), if the view can tell them.
        step: seconds between the time steps.
        thumbnails: the pictures of :mod:`cocon.timelines.features.thumbnails`, for all videos or for none.
    """

    times: Mapping[str, np.ndarray]
    components: Mapping[str, np.ndarray]
    projection: Projection
    presence: Mapping[str, np.ndarray] = field(default_factory=dict)
    step: float = STEP
    thumbnails: Mapping[str, np.ndarray] = field(default_factory=dict)

    @classmethod
    def compute(
        cls,
        times: Mapping[str, np.ndarray],
        features: Callable[[str], np.ndarray],
        fit_on: Sequence[str],
        standardise: bool = True,
        may_lack: bool = False,
    ) -> Self:
        """Compute the features of every video once; memory holds a sample of them, and the components.

        Args:
            times: the times of each video's steps, followed by its end.
            features: returns the features of a video id, float32 (T, D).
            fit_on: the ids from which the projection is learned, the first ones if there are many.
            standardise: false for features of one unit, of which those that hardly vary are noise.
            may_lack: whether a row that is all NaN means that the view is absent; it stays NaN.

        Raises:
            DatasetError: features are not finite numbers, or absent throughout ``fit_on``.
        """

        def checked(video: str) -> np.ndarray:
            x_TD = features(video)
            x_ND = x_TD[~np.isnan(x_TD).all(1)] if may_lack else x_TD
            check_finite("the features of time steps", [video] * len(x_ND), x_ND, "look at this video")
            return x_TD

        # An empty room has the same features for hours. They count once, or the axes would describe the room.
        # The sample holds each video's distinct rows, and the index of each time step's row among them.
        sample: dict[str, tuple[np.ndarray, np.ndarray]] = {}
        for video in fit_on:
            if sum(len(distinct_ND) for distinct_ND, _ in sample.values()) < _SAMPLE:
                x_TD = checked(video)
                is_present_T = ~np.isnan(x_TD[:, 0])
                is_new_T = np.r_[
                    True, (x_TD[1:] != x_TD[:-1]).any(1) & (is_present_T[1:] | is_present_T[:-1])
                ]
                sample[video] = x_TD[is_new_T], np.cumsum(is_new_T) - 1
        seen = [distinct_ND[~np.isnan(distinct_ND[:, 0])] for distinct_ND, _ in sample.values()]
        if not sum(map(len, seen)):
            raise DatasetError("no training recording has this view", "add its files, or leave the view out")
        projection = Projection.fit(np.concatenate(seen), standardise)

        components = {}
        for video in times:
            if video in sample:
                distinct_ND, rows_T = sample.pop(video)
                components[video] = projection(np.take(distinct_ND, rows_T, axis=0))
            else:
                components[video] = projection(checked(video))
        return cls(times, components, projection)

    def at(self, video: str, times_N: np.ndarray) -> np.ndarray:
        """Return a video's components at the time steps of another view, (N, K), with NaN where absent."""
        z_TK = self.components.get(video, np.zeros((0, self.projection.axes_DK.shape[1]), np.float16))
        return self._aligned(z_TK, video, times_N, np.nan)

    def presence_at(self, video: str, times_N: np.ndarray) -> np.ndarray | None:
        """Return a video's presence at the time steps of another view, (N,); None if this one cannot tell."""
        if video not in self.presence or video not in self.times:
            return None
        return self._aligned(self.presence[video][:, None], video, times_N, ABSENT)[:, 0]

    def _aligned(self, x_TK: np.ndarray, video: str, times_N: np.ndarray, outside: float) -> np.ndarray:
        """Return the rows of a video at other times, and ``outside`` before its first and after its last."""
        times = self.times.get(video, np.zeros(1))
        if len(x_TK) == len(times_N) and np.allclose(times[:-1], times_N, rtol=0, atol=self.step):
            return x_TK
        rows_N = np.searchsorted(times, times_N + self.step / 2)
        if len(x_TK) > 1:  # The first frame of a slow camera may come several steps after a chunk begins.
            earliest = times[0] - np.median(np.diff(times)) + self.step / 2
            rows_N = np.maximum(rows_N, times_N > earliest)
        return np.asarray(np.pad(x_TK, ((1, 1), (0, 0)), constant_values=outside)[rows_N])

    def write(self, path: Path) -> None:
        """Write an ``.npz`` file, atomically."""
        no_presence = {
            video: np.full(len(z_TK), _NO_PRESENCE, np.int8) for video, z_TK in self.components.items()
        }
        with atomic_path(path) as temporary, temporary.open("wb") as file:
            np.savez(
                file,
                ids=np.array(json.dumps(list(self.times))),
                counts=np.array([len(self.components[video]) for video in self.times]),
                times=np.concatenate(list(self.times.values())),
                components=np.concatenate([self.components[video] for video in self.times]),
                presence=np.concatenate(
                    [self.presence.get(video, no_presence[video]) for video in self.times]
                ),
                thumbnails=np.concatenate([self.thumbnails.get(video, ()) for video in self.times]),
                step=np.array(self.step),
                **self.projection._asdict(),
            )

    @classmethod
    def read(cls, path: Path) -> Self:
        """Read a file of :meth:`write`. Raise DatasetError if it is missing or damaged."""
        hint = "delete it, and run `cocon run` in its project"
        with reading(path, "file of time steps", DatasetError, missing="run `cocon run` first", damaged=hint):
            arrays = read_npz(path)
            ids = json.loads(str(arrays["ids"]))
            counts = arrays["counts"]

            def by_video(array: np.ndarray, lengths: np.ndarray | list[int]) -> dict[str, np.ndarray]:
                return dict(zip(ids, np.split(array, np.cumsum(lengths)[:-1]), strict=True))

            times = by_video(arrays["times"], counts + 1)
            presence = by_video(arrays.get("presence", np.full(counts.sum(), _NO_PRESENCE)), counts)
            thumbnail_counts = [len(thumbnail_rows(video_times)) for video_times in times.values()]
            thumbnails = by_video(arrays.get("thumbnails", np.zeros(0)), thumbnail_counts)
            return cls(
                times=times,
                components=by_video(arrays["components"], counts),
                projection=Projection(*(arrays[name] for name in Projection._fields)),
                presence={
                    video: codes_T for video, codes_T in presence.items() if _NO_PRESENCE not in codes_T
                },
                step=float(arrays.get("step", STEP)),
                thumbnails={video: pictures for video, pictures in thumbnails.items() if len(pictures)},
            )


def recordings_in(features: Mapping[str, StepFeatures]) -> dict[str, list[Track]]:
    """Join the stored chunks of all views into the tracks of each recording.

    A chunk gets the time steps of the first view that has it.
    """
    chunks = defaultdict(list)
    step = next(iter(features.values())).step
    for video in sorted({video for view in features.values() for video in view.times}, key=chunk_of):
        times = next(view.times[video] for view in features.values() if video in view.times)
        components = {name: view.at(video, times[:-1]) for name, view in features.items()}
        aligned_views = [view for view in features.values() if len(view.times.get(video, ())) == len(times)]
        presences = [view.presence_at(video, times[:-1]) for view in features.values()]
        thumbnails = (view.thumbnails.get(video) for view in aligned_views)
        chunks[chunk_of(video)[0]].append(Chunk.of_views(times, components, presences, thumbnails))
    return {recording: tracks_of(recording_chunks, step) for recording, recording_chunks in chunks.items()}
