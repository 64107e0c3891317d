"""The stored features of all time steps of a data set in one view: their principal components."""

import json
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.compat.names import in_module
from cocon.errors import DatasetError
from cocon.features.steps.thumbnails import thumbnail_rows
from cocon.features.steps.tracks import Chunk, Track, tracks_of
from cocon.files import atomic_path
from cocon.files.checked import check_finite, read_npz, reading
from cocon.registry.protocols import STEP
from cocon.shards.ranges import chunk_of

__getattr__ = in_module(__name__)

#: principal components of a view that are kept
COMPONENTS = 48
#: time steps that they are computed from, at most; labels play no part
_SAMPLE = 6000
#: in a file, in place of the presence
_UNTOLD = -1


class Projection(NamedTuple):
    """From the D features of a view to their principal components, of mean squared length 1."""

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
        """Of standardised measures, which are only weighted: a single one may decide a class."""
        scale_D = np.asarray(weights_D / np.linalg.norm(weights_D), np.float32)
        return cls(np.zeros_like(scale_D), scale_D, np.zeros((0, len(scale_D)), np.float32))

    def __call__(self, x_ND: np.ndarray) -> np.ndarray:
        """The components, float16 (N, K); features that a view has gained since the fit are passed over."""
        z_ND = (x_ND[:, : len(self.mean_D)] - self.mean_D) * self.scale_D
        return np.asarray(_unit(z_ND) @ self.axes_DK if len(self.axes_DK) else z_ND, np.float16)


def _unit(x_ND: np.ndarray) -> np.ndarray:
    """Rows of length 1. A few features are measurements whose size counts, and are only bounded."""
    if x_ND.shape[1] < COMPONENTS:
        return np.asarray(x_ND.clip(-5, 5) / x_ND.shape[1] ** 0.5)
    return np.asarray(x_ND / np.maximum(np.linalg.norm(x_ND, axis=1, keepdims=True), 0.1))


@dataclass(frozen=True)
class StepFeatures:
    """The time steps of stored videos.

    Attributes:
        times: by id, when its T time steps are and when the video ends, (T + 1,), s.
        components: by id, float16 (T, K); NaN where the view is absent, as it is for other ids.
        projection: that made them.
        presence: by id, (T,), where the view can tell; see :mod:`cocon.features.steps.presence`.
        step: s between the time steps that they were computed for.
        thumbnails: of all ids or of none; see :mod:`cocon.features.steps.thumbnails`.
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
            times: of all videos.
            features: float32 (T, D) of an id.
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
        sample: dict[str, tuple[np.ndarray, np.ndarray]] = {}
        for video in fit_on:
            if sum(len(new_ND) for new_ND, _ in sample.values()) < _SAMPLE:
                x_TD = checked(video)
                there_T = ~np.isnan(x_TD[:, 0])
                new_T = np.r_[True, (x_TD[1:] != x_TD[:-1]).any(1) & (there_T[1:] | there_T[:-1])]
                sample[video] = x_TD[new_T], np.cumsum(new_T) - 1
        seen = [new_ND[~np.isnan(new_ND[:, 0])] for new_ND, _ in sample.values()]
        if not sum(map(len, seen)):
            raise DatasetError("no training recording has this view", "add its files, or leave the view out")
        projection = Projection.fit(np.concatenate(seen), standardise)
        components = {
            video: projection(np.take(*sample.pop(video), axis=0) if video in sample else checked(video))
            for video in times
        }
        return cls(times, components, projection)

    def at(self, video: str, times_N: np.ndarray) -> np.ndarray:
        """The components of an id at the time steps of another view, (N, K); NaN where it has none."""
        z_TK = self.components.get(video, np.zeros((0, self.projection.axes_DK.shape[1]), np.float16))
        if len(z_TK) == len(times_N):
            return z_TK
        rows_N = np.searchsorted(self.times.get(video, np.zeros(1)), times_N + self.step / 2)
        return np.asarray(np.pad(z_TK, ((1, 1), (0, 0)), constant_values=np.nan)[rows_N])

    def write(self, path: Path) -> None:
        """Write an ``.npz`` file, atomically."""
        untold = {video: np.full(len(z_TK), _UNTOLD, np.int8) for video, z_TK in self.components.items()}
        with atomic_path(path) as temporary, temporary.open("wb") as file:
            np.savez(
                file,
                ids=np.array(json.dumps(list(self.times))),
                counts=np.array([len(self.components[video]) for video in self.times]),
                times=np.concatenate(list(self.times.values())),
                components=np.concatenate([self.components[video] for video in self.times]),
                presence=np.concatenate([self.presence.get(video, untold[video]) for video in self.times]),
                thumbnails=np.concatenate([self.thumbnails.get(video, ()) for video in self.times]),
                step=np.array(self.step),
                **self.projection._asdict(),
            )

    @classmethod
    def read(cls, path: Path) -> Self:
        """The inverse of :meth:`write`; raises DatasetError if the file is missing or damaged."""
        again = "delete it, and run `cocon run` in its project"
        with reading(
            path, "file of time steps", DatasetError, missing="run `cocon run` first", damaged=again
        ):
            arrays = read_npz(path)
            ids, counts = json.loads(str(arrays["ids"])), arrays["counts"]
            presences = np.split(
                arrays.get("presence", np.full(counts.sum(), _UNTOLD)), np.cumsum(counts)[:-1]
            )
            times = np.split(arrays["times"], np.cumsum(counts + 1)[:-1])
            stops = np.cumsum([len(thumbnail_rows(own)) for own in times])
            thumbnails = np.split(arrays.get("thumbnails", np.zeros(0)), stops[:-1])
            return cls(
                dict(zip(ids, times, strict=True)),
                dict(zip(ids, np.split(arrays["components"], np.cumsum(counts)[:-1]), strict=True)),
                Projection(*(arrays[name] for name in Projection._fields)),
                {video: own_T for video, own_T in zip(ids, presences, strict=True) if _UNTOLD not in own_T},
                float(arrays.get("step", STEP)),
                {video: own for video, own in zip(ids, thumbnails, strict=True) if len(own)},
            )


def recordings_in(features: Mapping[str, StepFeatures]) -> dict[str, list[Track]]:
    """The tracks of each recording. A chunk has the time steps of the first view that has it."""
    chunks, step = defaultdict(list), next(iter(features.values())).step
    for video in sorted({video for view in features.values() for video in view.times}, key=chunk_of):
        times = next(view.times[video] for view in features.values() if video in view.times)
        components = {name: view.at(video, times[:-1]) for name, view in features.items()}
        alike = [view for view in features.values() if len(view.times.get(video, ())) == len(times)]
        presences = [view.presence.get(video) for view in alike]
        thumbnails = (view.thumbnails.get(video) for view in alike)
        chunks[chunk_of(video)[0]].append(Chunk.of_views(times, components, presences, thumbnails))
    return {recording: tracks_of(own, step) for recording, own in chunks.items()}
