"""The classifier of time steps, as a model stores it in ``events.npz``."""

import json
import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines.curve import TrackScores
from cocon.classifiers.timelines.decoding import Decoder, Decoding
from cocon.classifiers.timelines.intervals import interpolated
from cocon.classifiers.timelines.measures import Reduction, reduced
from cocon.classifiers.timelines.ridge import Kernel, Regression
from cocon.compat.names import in_module
from cocon.features.steps.components import Projection
from cocon.features.steps.sources import has_views
from cocon.features.steps.tracks import WINDOWS, Chunk, Track, Windows, context, tracks_of
from cocon.registry.views import SPARSE_SILHOUETTE

__getattr__ = in_module(__name__)

#: time steps that are scored together: memory does not grow with a recording
_BATCH = 4096
#: s; frames that are further apart show other motion than a fine time step does
_SPARSE = 0.19


class Inputs(NamedTuple):
    """What a head reads of a track.

    Attributes:
        components: the first so many of each view.
        pooled: the argument of :meth:`Track.pooled`.
        centred: the argument of :meth:`Track.with_centred`.
    """

    components: int
    pooled: int
    centred: int

    def of(self, track: Track, views: Iterable[str]) -> Track:
        """The track in some views; it is not yet centred, which would double its size."""
        components = {view: track.components[view][:, : self.components] for view in views}
        return track._replace(components=components).filled().pooled(self.pooled)


@dataclass(frozen=True)
class Head:
    """Scores time steps of one length, by some views.

    Attributes:
        inputs: of the regression.
        kernel: on the contexts of the views.
        regression: on that; its outputs are the classes, then their onsets, then their offsets.
        shares_C: its weight in the score of each class.
    """

    inputs: Inputs
    kernel: Kernel
    regression: Regression
    shares_C: np.ndarray

    @property
    def reach(self) -> int:
        """Its own, pooled, time steps to either side that count."""
        return self.inputs.centred // 2 + self.kernel.windows.reach

    def __call__(self, track: Track) -> np.ndarray:
        """The scores of a track, a column for each output of the regression."""
        own, centred = self.inputs.of(track, self.kernel.scales), self.inputs.centred
        p_TO = np.empty((len(own.times_T), len(self.regression.bias_C)), np.float32)
        for first in range(0, len(p_TO), _BATCH):
            begin, stop = max(0, first - self.reach), min(first + _BATCH, len(p_TO))
            part = own.part(slice(begin, stop + self.reach)).with_centred(centred)
            p_TO[first:stop] = self._scores(part, np.arange(first, stop) - begin)
        return interpolated(track.times_T, own.times_T, p_TO) if self.inputs.pooled > 1 else p_TO

    def _scores(self, track: Track, rows: np.ndarray) -> np.ndarray:
        contexts = {view: context(z_TK, rows, self.kernel.windows) for view, z_TK in track.components.items()}
        return self.regression(self.kernel(contexts))

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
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
        """The inverse of :meth:`arrays`."""
        kernel, scales = (
            json.loads(str(arrays["kernel"])),
            {key.removesuffix(".parts"): array for key, array in arrays.items() if key.endswith(".parts")},
        )
        return cls(
            Inputs(*(int(arrays[name]) for name in Inputs._fields)),
            Kernel(scales, arrays["landmarks"], kernel["gamma"], Windows(*map(tuple, kernel["windows"]))),
            Regression(*(arrays[name] for name in Regression._fields)),
            arrays["shares"],
        )


@dataclass(frozen=True)
class StepClassifier:
    """All that turns the features of a recording into events, for the folds as for a prediction.

    Attributes:
        projections: of the views that it needs.
        heads: a time step has the weighted mean of the scores of those whose views are there.
            Those of the sparse silhouette take their place in a recording of five frames per second or fewer.
        decoding: of its scores.
        familiar: by view, the least :func:`explained` of a recording that is like those of the training.
        step: s from one time step to the next.
        sampling: from chunks to tracks of that step.
        losses: by source, a clause on how much worse the held-out timelines were without it.
        reductions: of the views whose projection keeps all measures.
    """

    projections: Mapping[str, Projection]
    heads: Sequence[Head]
    decoding: Decoder
    familiar: Mapping[str, float]
    step: float
    sampling: Callable[[Sequence[Chunk], float], list[Track]] = tracks_of
    losses: Mapping[str, str] = field(default_factory=dict)
    reductions: Mapping[str, Reduction] = field(default_factory=dict)

    @property
    def margin(self) -> int:
        """Time steps to either side that a score depends on, at most."""
        return WINDOWS.reach + max((head.reach + 2) * head.inputs.pooled for head in self.heads)

    @property
    def period(self) -> int:
        """A part of a track is pooled like the whole if it begins at a multiple of so many time steps."""
        return math.lcm(*(head.inputs.pooled for head in self.heads))

    def tracks(self, chunks: Sequence[Chunk]) -> list[Track]:
        """The time steps of a recording."""
        return self.sampling(chunks, self.step)

    def unfamiliar_views(self, chunks: Iterable[Chunk]) -> list[str]:
        """Those in which a recording is unlike anything in the training; it reads the chunks for each."""
        return [
            view
            for view, least in self.familiar.items()
            if explained(chunk.components[view] for chunk in chunks) < least
        ]

    def scores(self, track: Track) -> TrackScores:
        """The scores of the time steps of a track."""
        track = reduced(track, self.reductions)
        is_sparse = (
            track.frame > _SPARSE
            and SPARSE_SILHOUETTE in self.projections
            and has_views(track.components, [SPARSE_SILHOUETTE]).any()
        )
        own = [head for head in self.heads if (SPARSE_SILHOUETTE in head.kernel.scales) == is_sparse]
        classes, outputs = len(self.heads[0].shares_C), len(self.heads[0].regression.bias_C)
        p_TO, total_TO = np.zeros((2, len(track.times_T), outputs), np.float32)
        for head in own or self.heads:
            if (there_T := has_views(track.components, head.kernel.scales)).any():
                shares_TO = np.outer(there_T, np.resize(head.shares_C, outputs))
                p_TO += shares_TO * head(track)
                total_TO += shares_TO
        p_TC, others_TB = np.hsplit(np.divide(p_TO, total_TO, p_TO, where=total_TO > 0), [classes])
        boundaries_T2C = others_TB.astype(np.float16).reshape(len(p_TC), 2, -1) if others_TB.size else None
        start = float(track.times_T[0])
        return TrackScores(start, track.end, track.times_T, p_TC.copy(), track.presence, boundaries_T2C)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        arrays = {
            "decoding": np.array(self.decoding.model_dump_json()),
            "familiar": np.array(json.dumps(self.familiar)),
            "losses": np.array(json.dumps(self.losses)),
            "step": np.array(self.step),
        }
        for view, projection in self.projections.items():
            arrays |= {f"{view}.{name}": array for name, array in projection._asdict().items()}
        for view, reduction in self.reductions.items():
            arrays |= {f"{view}.{name}": array for name, array in reduction._asdict().items()}
        for number, head in enumerate(self.heads):
            arrays |= {f"{number}/" * bool(number) + name: array for name, array in head.arrays().items()}
        return arrays

    @classmethod
    def from_arrays(
        cls,
        arrays: Mapping[str, np.ndarray],
        decoding: Decoder | None = None,
        head: Callable[[Mapping[str, np.ndarray]], Head] = Head.from_arrays,
    ) -> Self:
        """The inverse of :meth:`arrays`; raises KeyError if one is missing.

        The other arguments serve files of earlier releases: they replace the decoding, and read a head.
        """
        views = [name.removesuffix(".axes_DK") for name in arrays if name.endswith(".axes_DK")]
        of_heads: dict[str, dict[str, np.ndarray]] = defaultdict(dict)
        for key, array in arrays.items():
            number, _, name = key.rpartition("/")
            of_heads[number][name] = array
        return cls(
            {view: Projection(*(arrays[f"{view}.{name}"] for name in Projection._fields)) for view in views},
            [head(own) for own in of_heads.values()],
            decoding or Decoding.model_validate_json(str(arrays["decoding"])),
            json.loads(str(arrays["familiar"])),
            float(arrays["step"]),
            losses=json.loads(str(arrays.get("losses", "{}"))),
            reductions={
                view: Reduction(*(arrays[f"{view}.{name}"] for name in Reduction._fields))
                for view in views
                if f"{view}.columns_S" in arrays
            },
        )


def explained(components: Iterable[np.ndarray]) -> float:
    """How much of a view's features its principal components usually keep; about 1 in the training.

    They must be those of frames: between two, they are shorter.
    """
    squares = [np.square(z_TK, dtype=np.float32).sum(1) for z_TK in components]
    squares_N = np.concatenate(squares)
    return math.nan if np.isnan(squares_N).all() else float(np.nanmedian(squares_N))
