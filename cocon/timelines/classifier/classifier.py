"""The fitted classifier of time steps, which a model stores in ``events.npz``.

It is a weighted ensemble of heads, each of which is a kernel ridge regression on some of the views.

Axes: T time steps, K components of a view, C classes, O outputs of a regression.
"""

import json
import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Self

import numpy as np

from cocon.registry.views import SPARSE_SILHOUETTE
from cocon.timelines.classifier.curve import TrackScores
from cocon.timelines.classifier.decoding import Decoder, Decoding
from cocon.timelines.classifier.intervals import interpolated
from cocon.timelines.classifier.measures import Reduction, reduced
from cocon.timelines.classifier.ridge import Kernel, Regression
from cocon.timelines.features.components import Projection
from cocon.timelines.features.sources import has_views
from cocon.timelines.features.tracks import WINDOWS, Chunk, Track, Windows, context, tracks_of

#: Time steps are scored in batches of this size, so that memory does not grow with the recording.
_BATCH = 4096
#: Frames that are more seconds apart show different motion than those of a fine time step.
_SPARSE_SECONDS = 0.19


class Inputs(NamedTuple):
    """The preprocessing that a head applies to a track.

    Attributes:
        components: how many leading principal components of each view are kept.
        pooled: how many consecutive time steps are averaged into one.
        centred: the window of :meth:`Track.with_centred`, in pooled time steps; 0 turns centring off.
    """

    components: int
    pooled: int
    centred: int

    def of(self, track: Track, views: Iterable[str]) -> Track:
        """Return these views of the track, truncated and pooled.

        Centring is left to the caller, because it doubles the size.
        """
        components = {view: track.components[view][:, : self.components] for view in views}
        return track._replace(components=components).filled().pooled(self.pooled)


@dataclass(frozen=True)
class Head:
    """One regression of the ensemble, which scores time steps from some views at one temporal resolution.

    Attributes:
        inputs: how the track is preprocessed.
        kernel: compares the context of a time step with landmarks from the training.
        regression: maps these similarities to scores: first the classes, then their onsets, then their
            offsets.
        shares_C: the weight of this head in the score of each class.
    """

    inputs: Inputs
    kernel: Kernel
    regression: Regression
    shares_C: np.ndarray

    @property
    def reach(self) -> int:
        """The number of pooled time steps to either side that a score depends on."""
        return self.inputs.centred // 2 + self.kernel.windows.reach

    def __call__(self, track: Track) -> np.ndarray:
        """Return the scores of every time step of a track, (T, O)."""
        pooled = self.inputs.of(track, self.kernel.scales)
        centred = self.inputs.centred
        p_TO = np.empty((len(pooled.times_T), len(self.regression.bias_C)), np.float32)
        for first in range(0, len(p_TO), _BATCH):
            begin = max(0, first - self.reach)
            stop = min(first + _BATCH, len(p_TO))
            part = pooled.part(slice(begin, stop + self.reach)).with_centred(centred)
            p_TO[first:stop] = self._scores(part, np.arange(first, stop) - begin)
        return interpolated(track.times_T, pooled.times_T, p_TO) if self.inputs.pooled > 1 else p_TO

    def _scores(self, track: Track, rows: np.ndarray) -> np.ndarray:
        contexts = {view: context(z_TK, rows, self.kernel.windows) for view, z_TK in track.components.items()}
        return self.regression(self.kernel(contexts))

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :meth:`from_arrays` restores the head from."""
        return {
            "kernel": np.array(json.dumps({"gamma": self.kernel.gamma, "windows": self.kernel.windows})),
            **{name: np.array(value) for name, value in self.inputs._asdict().items()},
            "shares": self.shares_C,
            "landmarks": self.kernel.landmarks_MD,
            **{f"{view}.parts": scales_P for view, scales_P in self.kernel.scales.items()},
            **self.regression._asdict(),
        }

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """Restore a head from the result of :meth:`arrays`."""
        kernel = json.loads(str(arrays["kernel"]))
        scales = {
            key.removesuffix(".parts"): array for key, array in arrays.items() if key.endswith(".parts")
        }
        return cls(
            Inputs(*(int(arrays[name]) for name in Inputs._fields)),
            Kernel(scales, arrays["landmarks"], kernel["gamma"], Windows(*map(tuple, kernel["windows"]))),
            Regression(*(arrays[name] for name in Regression._fields)),
            arrays["shares"],
        )


@dataclass(frozen=True)
class StepClassifier:
    """Turns the features of a recording into scores and events, in cross-validation and in prediction.

    Attributes:
        projections: the PCA of each view that is needed.
        heads: the score of a time step is the weighted mean over the heads whose views are present. At five
            frames per second or fewer, the heads of the sparse silhouette replace the others.
        decoding: turns scores into events.
        familiar: for each view, the value of :func:`explained` below which a recording is out of
            distribution.
        step: seconds from one time step to the next.
        sampling: joins the chunks of a recording into tracks with that step.
        consequences: for each source of views, a clause on how much worse the test was without it.
        reductions: the dimensionality reductions of the views whose projection keeps all measures.
    """

    projections: Mapping[str, Projection]
    heads: Sequence[Head]
    decoding: Decoder
    familiar: Mapping[str, float]
    step: float
    sampling: Callable[[Sequence[Chunk], float], list[Track]] = tracks_of
    consequences: Mapping[str, str] = field(default_factory=dict)
    reductions: Mapping[str, Reduction] = field(default_factory=dict)

    @property
    def margin(self) -> int:
        """An upper bound of the time steps to either side that a score depends on."""
        return WINDOWS.reach + max((head.reach + 2) * head.inputs.pooled for head in self.heads)

    @property
    def period(self) -> int:
        """A part of a track is pooled like the whole if it begins at a multiple of so many time steps."""
        return math.lcm(*(head.inputs.pooled for head in self.heads))

    def tracks(self, chunks: Sequence[Chunk]) -> list[Track]:
        """Join the chunks of a recording into tracks at this classifier's time step."""
        return self.sampling(chunks, self.step)

    def unfamiliar_views(self, chunks: Iterable[Chunk]) -> list[str]:
        """Return the views in which a recording is out of distribution.

        ``chunks`` is iterated once per view.
        """
        return [
            view
            for view, threshold in self.familiar.items()
            if explained(chunk.components[view] for chunk in chunks) < threshold
        ]

    def scores(self, track: Track) -> TrackScores:
        """Return the scores of the classes and of their boundaries at every time step of a track."""
        track = reduced(track, self.reductions)
        is_sparse = (
            track.frame > _SPARSE_SECONDS
            and SPARSE_SILHOUETTE in self.projections
            and has_views(track.components, [SPARSE_SILHOUETTE]).any()
        )
        suitable_heads = [
            head for head in self.heads if (SPARSE_SILHOUETTE in head.kernel.scales) == is_sparse
        ]
        class_count = len(self.heads[0].shares_C)
        output_count = len(self.heads[0].regression.bias_C)

        p_TO, total_shares_TO = np.zeros((2, len(track.times_T), output_count), np.float32)
        for head in suitable_heads or self.heads:
            is_present_T = has_views(track.components, head.kernel.scales)
            if is_present_T.any():
                shares_TO = np.outer(is_present_T, np.resize(head.shares_C, output_count))
                p_TO += shares_TO * head(track)
                total_shares_TO += shares_TO
        np.divide(p_TO, total_shares_TO, out=p_TO, where=total_shares_TO > 0)

        p_TC, boundaries_TB = np.hsplit(p_TO, [class_count])
        boundaries_T2C = None
        if boundaries_TB.size:
            boundaries_T2C = boundaries_TB.astype(np.float16).reshape(len(p_TC), 2, -1)
        start = float(track.times_T[0])
        return TrackScores(start, track.end, track.times_T, p_TC.copy(), track.presence, boundaries_T2C)

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :meth:`from_arrays` restores the classifier from."""
        arrays = {
            "decoding": np.array(self.decoding.model_dump_json()),
            "familiar": np.array(json.dumps(self.familiar)),
            "losses": np.array(json.dumps(self.consequences)),
            "step": np.array(self.step),
        }
        for view, projection in self.projections.items():
            arrays |= {f"{view}.{name}": array for name, array in projection._asdict().items()}
        for view, reduction in self.reductions.items():
            arrays |= {f"{view}.{name}": array for name, array in reduction._asdict().items()}
        for number, head in enumerate(self.heads):
            prefix = f"{number}/" if number else ""
            arrays |= {prefix + name: array for name, array in head.arrays().items()}
        return arrays

    @classmethod
    def from_arrays(
        cls,
        arrays: Mapping[str, np.ndarray],
        decoding: Decoder | None = None,
        head: Callable[[Mapping[str, np.ndarray]], Head] = Head.from_arrays,
    ) -> Self:
        """Restore a classifier from its arrays.

        Args:
            arrays: the result of :meth:`arrays`.
            decoding: the decoder; None: the :class:`Decoding` in the arrays.
            head: restores one head from its arrays.

        Raises:
            KeyError: an array is missing.
        """
        views = [name.removesuffix(".axes_DK") for name in arrays if name.endswith(".axes_DK")]
        arrays_by_head: dict[str, dict[str, np.ndarray]] = defaultdict(dict)
        for key, array in arrays.items():
            number, _, name = key.rpartition("/")
            arrays_by_head[number][name] = array
        return cls(
            {view: Projection(*(arrays[f"{view}.{name}"] for name in Projection._fields)) for view in views},
            [head(head_arrays) for head_arrays in arrays_by_head.values()],
            decoding or Decoding.model_validate_json(str(arrays["decoding"])),
            json.loads(str(arrays["familiar"])),
            float(arrays["step"]),
            consequences=json.loads(str(arrays["losses"])),
            reductions={
                view: Reduction(*(arrays[f"{view}.{name}"] for name in Reduction._fields))
                for view in views
                if f"{view}.columns_S" in arrays
            },
        )


def explained(components: Iterable[np.ndarray]) -> float:
    """Return the median squared length of a view's principal components, or NaN if the view is absent.

    It is about 1 on the training data, and lower where the PCA explains less. The components must be those of
    real frames, because interpolated ones are shorter.
    """
    squares = [np.square(z_TK, dtype=np.float32).sum(1) for z_TK in components]
    squares_N = np.concatenate(squares)
    return math.nan if np.isnan(squares_N).all() else float(np.nanmedian(squares_N))
