"""What the tracks themselves say about their points: which are objects, and how a body is built."""

import warnings
from collections.abc import Sequence
from typing import Self

import numpy as np
from pydantic import BaseModel

from cocon.signals.signal import Signal

#: A point is unsure below this share of the upper quartile of its file's confidences: trackers scale them
#: differently. For a well-trained DeepLabCut that is a likelihood of 0.5.
_SURE = 0.5
#: A training file whose confidences are mostly below this share of the best ones hardly shows the animal.
_HIDDEN = 0.5
#: a point is fixed if it moves by less than this share of what the liveliest one does
_FIXED = 0.08
#: points of a body to which distances are measured, at most: their number grows only linearly with the points
_ANCHORS = 9
#: share of a body's extent along an axis that must keep its direction
_UPRIGHT = 0.3
#: frames of a recording that are looked at
_FRAMES = 500


class Body(BaseModel, frozen=True):
    """The animals among P points, which all have the same K body parts.

    Attributes:
        animals: the numbers of each one's points, (A, K).
        objects: those of the other points: fixed ones, and what belongs to no animal.
        anchors: body parts that spread over the whole body, the outermost first.
        axis: the two body parts whose distance is the longest steady one.
        upright: the coordinates along which a body keeps its direction, as the height in 3D or from the side.
        size: that distance, in the units of the files; of a single point, a tenth of its range.
        least_confidence: a point below it is unsure, even in a file whose other points are no surer.
    """

    animals: tuple[tuple[int, ...], ...]
    objects: tuple[int, ...]
    anchors: tuple[int, ...]
    axis: tuple[int, int]
    upright: tuple[int, ...]
    size: float
    least_confidence: float = 0.0

    @classmethod
    def fit(cls, signals: Sequence[Signal], least_confidence: float = 0.0) -> Self:
        """From recordings of one layout."""
        samples = [
            sure_points(signal, least_confidence)[:: 1 + len(signal.values_NPD) // _FRAMES]
            for signal in signals
        ]
        with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # of points never seen
            ranges_RP = [
                length(np.ptp(np.nanquantile(p_NPD, [0.05, 0.95], axis=0), axis=0)) for p_NPD in samples
            ]
            ranges_P = np.nan_to_num(np.nanmedian(ranges_RP, axis=0))
            animals = _animals(signals[0], ranges_P >= _FIXED * ranges_P.max())
            p_NKD = np.concatenate([p_NPD[:, own] for p_NPD in samples for own in animals])
            p_NKD = p_NKD[:: 1 + len(p_NKD) // (4 * _FRAMES)]
            d_NKK = length(p_NKD[:, :, None] - p_NKD[:, None])
            low_KK, usual_KK, high_KK = np.nan_to_num(np.nanquantile(d_NKK, [0.1, 0.5, 0.9], axis=0))
            offsets_NKD = p_NKD - np.nanmean(p_NKD, 1, keepdims=True)
            kept_D = np.nansum(np.nanmean(offsets_NKD, 0) ** 2, 0)
            upright_D = kept_D > _UPRIGHT * np.nansum(np.nanmean(offsets_NKD**2, 0), 0)
        steady_KK = low_KK * (low_KK / high_KK.clip(1e-12) * np.isfinite(d_NKK).mean(0)) ** 2
        front, back = divmod(int(steady_KK.argmax()), len(steady_KK))
        return cls(
            animals=animals,
            objects=tuple(sorted({*range(len(ranges_P))}.difference(*animals))),
            anchors=_spread(usual_KK, _ANCHORS),
            axis=(front, back),
            upright=tuple(np.flatnonzero(upright_D).tolist()),
            size=float(usual_KK[front, back] or ranges_P.max() / 10 or 1),
            least_confidence=least_confidence,
        )

    def size_in(self, p_NPD: np.ndarray, seconds: float) -> float:
        """The size in one recording, whose camera may be elsewhere. A short one may show a single posture."""
        front_A, back_A = np.array(self.animals)[:, self.axis].T
        d_NA = length(p_NPD[:, front_A] - p_NPD[:, back_A])
        if not (d_NA > 0).any():
            return self.size
        ratio, by_posture = np.log(np.median(d_NA[d_NA > 0]) / self.size), 0.5 / (1 + seconds / 20)
        return float(self.size * np.exp(ratio - ratio.clip(-by_posture, by_posture)))


def length(x: np.ndarray) -> np.ndarray:
    """Of vectors along the last axis."""
    return np.asarray(np.sqrt(dot(x, x)))


def dot(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """Along the last axis, which is so short that a loop over it is quickest."""
    return np.asarray(sum(x[..., axis] * y[..., axis] for axis in range(x.shape[-1])))


def sure_points(signal: Signal, least_confidence: float = 0.0) -> np.ndarray:
    """Return the points, (N, P, D), with NaN where they are below the :func:`confidence_threshold`."""
    if signal.confidence_NP is None:
        return signal.values_NPD
    is_sure_NP = signal.confidence_NP >= confidence_threshold(signal, least_confidence)
    return np.where(is_sure_NP[..., None], signal.values_NPD, np.nan)


def confidence_threshold(signal: Signal, least_confidence: float = 0.0) -> float:
    """Return the confidence below which a point of a file is unsure; it is at least ``least_confidence``."""
    if signal.confidence_NP is None or not signal.confidence_NP.any():
        return least_confidence
    upper_quartile = np.quantile(signal.confidence_NP[signal.confidence_NP != 0], 0.75, overwrite_input=True)
    return max(least_confidence, float(_SURE * upper_quartile))


def training_threshold(signals: Sequence[Signal]) -> float:
    """Return the lowest confidence threshold among the training files that mostly show their animal.

    If the animal hides in all of them, the threshold follows from their most confident points.
    """
    confidences = [signal.confidence_NP for signal in signals if signal.confidence_NP is not None]
    if not confidences:
        return 0.0
    best = np.median([np.quantile(confidence_NP, 0.98) for confidence_NP in confidences])
    lowest = float(_HIDDEN * _SURE * best)
    thresholds = [threshold for threshold in map(confidence_threshold, signals) if threshold >= lowest]
    return 0.9 * min(thresholds, default=lowest)  # The margin leaves ordinary new files their own threshold.


def _animals(signal: Signal, moves_P: np.ndarray) -> tuple[tuple[int, ...], ...]:
    """The moving points of the individual that has the most, and the same of all that have them too."""
    points: dict[str, dict[str, int]] = {}
    for number, (individual, name) in enumerate(zip(signal.individuals, signal.names, strict=True)):
        points.setdefault(individual, {})[name] = number
    parts = max(([name for name in own if moves_P[own[name]]] for own in points.values()), key=len)
    return tuple(tuple(own[name] for name in parts) for own in points.values() if own.keys() >= {*parts})


def _spread(distances_KK: np.ndarray, count: int) -> tuple[int, ...]:
    """Each next point is the farthest from those before it."""
    chosen = [int(distances_KK.sum(0).argmax())]
    while len(chosen) < min(count, len(distances_KK)):
        nearest_K = distances_KK[chosen].min(0)
        nearest_K[chosen] = -1
        chosen.append(int(nearest_K.argmax()))
    return tuple(chosen)
