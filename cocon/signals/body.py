"""Infers from keypoint tracks which points are animals, which are objects, and how a body is built."""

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
#: A point is fixed if it moves by less than this share of what the liveliest one does.
_FIXED = 0.08
#: Distances are measured to at most so many body parts, so their number grows only linearly with the points.
_ANCHORS = 9
#: A coordinate is upright if this share of the body's extent along it keeps its direction.
_UPRIGHT = 0.3
#: The number of frames of each recording that are looked at.
_FRAMES = 500


class Body(BaseModel, frozen=True):
    """The animals among P points, which all have the same K body parts.

    Attributes:
        animals: the indices of each animal's points, (A, K).
        objects: the indices of the other points: fixed ones, and what belongs to no animal.
        anchors: body parts that spread over the whole body, the outermost first.
        axis: the two body parts whose distance is the longest steady one.
        upright: the coordinates along which a body keeps its direction, as the height in 3D or from the side.
        size: the length of the axis in the units of the files; for a single point, a tenth of its range.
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
        """Infer the body from recordings of one layout, ignoring points below ``least_confidence``."""
        samples = [subsampled(sure_points(signal, least_confidence), _FRAMES) for signal in signals]
        with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # about points never seen
            ranges_RP = [_range_of_motion(p_NPD) for p_NPD in samples]
            ranges_P = np.nan_to_num(np.nanmedian(ranges_RP, axis=0))
            animals = _animals(signals[0], moves_P=ranges_P >= _FIXED * ranges_P.max())
            poses_NKD = np.concatenate([p_NPD[:, points] for p_NPD in samples for points in animals])
            poses_NKD = subsampled(poses_NKD, 4 * _FRAMES)
            distances_NKK = length(poses_NKD[:, :, None] - poses_NKD[:, None])
            low_KK, usual_KK, high_KK = np.nan_to_num(np.nanquantile(distances_NKK, [0.1, 0.5, 0.9], axis=0))
            upright = _upright_coordinates(poses_NKD)
        # The axis should be long, vary little, and be seen often.
        steadiness_KK = low_KK / high_KK.clip(1e-12) * np.isfinite(distances_NKK).mean(0)
        front, back = divmod(int((low_KK * steadiness_KK**2).argmax()), len(low_KK))
        return cls(
            animals=animals,
            objects=tuple(sorted(set(range(len(ranges_P))).difference(*animals))),
            anchors=_farthest_points(usual_KK, _ANCHORS),
            axis=(front, back),
            upright=upright,
            size=float(usual_KK[front, back] or ranges_P.max() / 10 or 1),
            least_confidence=least_confidence,
        )

    def size_in(self, p_NPD: np.ndarray, seconds: float) -> float:
        """Return the body size in one recording of this length, whose camera may be nearer or farther."""
        front_A, back_A = np.array(self.animals)[:, self.axis].T
        sizes_NA = length(p_NPD[:, front_A] - p_NPD[:, back_A])
        if not (sizes_NA > 0).any():
            return self.size
        log_ratio = np.log(np.median(sizes_NA[sizes_NA > 0]) / self.size)
        # A short recording may show a single posture, which explains so much of the difference.
        by_posture = 0.5 / (1 + seconds / 20)
        return float(self.size * np.exp(log_ratio - log_ratio.clip(-by_posture, by_posture)))


def subsampled(x: np.ndarray, rows: int) -> np.ndarray:
    """Return at most so many evenly spaced rows of an array."""
    return x[:: 1 + len(x) // rows]


def length(x: np.ndarray) -> np.ndarray:
    """Return the Euclidean norm along the last axis."""
    return np.asarray(np.sqrt(dot(x, x)))


def dot(x: np.ndarray, y: np.ndarray) -> np.ndarray:
    """Return the dot product along the last axis, which is so short that a loop over it is quickest."""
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


def _range_of_motion(p_NPD: np.ndarray) -> np.ndarray:
    """Return the diagonal of the box in which each point usually stays, (P,)."""
    return length(np.ptp(np.nanquantile(p_NPD, [0.05, 0.95], axis=0), axis=0))


def _upright_coordinates(poses_NKD: np.ndarray) -> tuple[int, ...]:
    """Return the coordinates along which the mean pose keeps much of the extent of the single poses."""
    offsets_NKD = poses_NKD - np.nanmean(poses_NKD, 1, keepdims=True)
    kept_D = np.nansum(np.nanmean(offsets_NKD, 0) ** 2, 0)
    total_D = np.nansum(np.nanmean(offsets_NKD**2, 0), 0)
    return tuple(np.flatnonzero(kept_D > _UPRIGHT * total_D).tolist())


def _animals(signal: Signal, moves_P: np.ndarray) -> tuple[tuple[int, ...], ...]:
    """Return the points of each animal. The individual with the most moving points defines the body parts."""
    individuals = signal.points_by_individual().values()
    moving = [[name for name, index in points.items() if moves_P[index]] for points in individuals]
    parts = max(moving, key=len)
    animals = [points for points in individuals if points.keys() >= set(parts)]
    return tuple(tuple(points[name] for name in parts) for points in animals)


def _farthest_points(distances_KK: np.ndarray, count: int) -> tuple[int, ...]:
    """Choose points that spread over the body: each is the farthest from those before it."""
    chosen = [int(distances_KK.sum(0).argmax())]
    while len(chosen) < min(count, len(distances_KK)):
        nearest_K = distances_KK[chosen].min(0)
        nearest_K[chosen] = -1
        chosen.append(int(nearest_K.argmax()))
    return tuple(chosen)
