"""The classifier of time steps, as a model stores it in ``events.npz``."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

import numpy as np

from cocon.classifiers.timelines.decoding import Decoding, TrackScores
from cocon.classifiers.timelines.network import TemporalNetwork
from cocon.classifiers.timelines.ridge import Kernel, Regression
from cocon.features.steps.components import Projection
from cocon.features.steps.presence import ABSENT
from cocon.features.steps.tracks import Track, Windows

#: of the classifiers of 0.6.0, which do not store them
_FORMER_KERNEL = '{"gamma": 0.4, "windows": [[1, 5, 13, 31], [3, 7, 15], [7]]}'


@dataclass(frozen=True)
class InstantClassifier:
    """All that turns the features of time steps into events.

    Attributes:
        projections: of the views that it needs.
        kernel: on their contexts.
        regression: on that.
        decoding: of its scores.
        network: where there is one, the scores are the mean of its own and those of the regression.
        familiar: by view, the least :func:`explained` of a recording that is like those of the training.
        centred: the argument of :meth:`Track.with_centred`, for the regression and the network.
    """

    projections: Mapping[str, Projection]
    kernel: Kernel
    regression: Regression
    decoding: Decoding
    network: TemporalNetwork | None = None
    familiar: Mapping[str, float] = field(default_factory=dict)
    centred: int = 0

    def unfamiliar_views(self, tracks: Sequence[Track]) -> list[str]:
        """Those in which a recording is unlike anything in the training."""
        return [view for view, least in self.familiar.items() if explained(tracks, view) < least]

    def scores(self, track: Track, span: tuple[float, float] | None = None) -> TrackScores:
        """The scores of the time steps of a track, or of those between two times, s."""
        span, views = span or (float(track.times_T[0]), track.end), list(self.projections)
        rows, track = track.rows_of(*span), track.with_centred(self.centred)
        contexts = track.contexts(views, rows, self.kernel.windows)
        p_TC = np.concatenate([self.regression(self.kernel(x)) for _, x in contexts])
        if self.network:
            p_TC = (p_TC + self.network(track.joined(views), rows)) / 2
        return TrackScores(*span, track.times_T[rows].clip(*span), p_TC, track.presence(rows) == ABSENT)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        arrays = {
            "decoding": np.array(self.decoding.model_dump_json()),
            "kernel": np.array(json.dumps({"gamma": self.kernel.gamma, "windows": self.kernel.windows})),
            "familiar": np.array(json.dumps(self.familiar)),
            "centred": np.array(self.centred),
            "landmarks": self.kernel.landmarks_MD,
        }
        for view, projection in self.projections.items():
            arrays |= {f"{view}.{name}": array for name, array in projection._asdict().items()}
            arrays[f"{view}.parts"] = self.kernel.scales[view]
        return arrays | self.regression._asdict() | (self.network.arrays() if self.network else {})

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """The inverse of :meth:`arrays`; raises KeyError if one is missing."""
        views = [name.removesuffix(".parts") for name in arrays if name.endswith(".parts")]
        kernel = json.loads(str(arrays.get("kernel", _FORMER_KERNEL)))
        scales, windows = {view: arrays[f"{view}.parts"] for view in views}, map(tuple, kernel["windows"])
        return cls(
            {view: Projection(*(arrays[f"{view}.{name}"] for name in Projection._fields)) for view in views},
            Kernel(scales, arrays["landmarks"], kernel["gamma"], Windows(*windows)),
            Regression(*(arrays[name] for name in Regression._fields)),
            Decoding.model_validate_json(str(arrays["decoding"])),
            TemporalNetwork.from_arrays(arrays),
            json.loads(str(arrays.get("familiar", "{}"))),
            int(arrays.get("centred", 0)),
        )


def explained(tracks: Sequence[Track], view: str) -> float:
    """How much of a view's features its principal components usually keep; about 1 in the training."""
    squares = [np.square(track.components[view], dtype=np.float32).sum(1) for track in tracks]
    return float(np.median(np.concatenate(squares)))
