"""Finds clips of one scene by their colours.

No fixed limit tells scenes apart: all clips of a fixed camera look alike. So a distance counts relative to
those of both videos to their nearest neighbours (local scaling, Zelnik-Manor and Perona 2004).
"""

import math
from collections.abc import Sequence

import numpy as np

#: The histogram's bins for hue, saturation and value.
_BINS = (30, 10, 8)
_SIZE = (64, 48)  # px
_NEIGHBOURS = 12
#: A video's scale is at least this share of its median distance, for scenes with more clips than neighbours.
_MIN_SCALE = 0.2
#: Videos closer than this relative distance stay together. It is generous, as a false pair costs little.
SAME_SCENE = 0.75
#: The distance between videos of different classes is multiplied by this.
_OTHER_CLASS = 1.5
#: A distinct scene is closer than this share of the mean distance to all videos, less the encoder's noise.
_DISTINCT = 0.5
_NOISE = 0.01
_ROWS_AT_ONCE = 512

Pairs = dict[tuple[int, int], float]
"""Distances by the numbers of two videos, the smaller one first."""


def colour_histogram(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Return the HSV histogram of ``uint8`` RGB frames as a unit vector, or zeros without frames."""
    import cv2  # not at the top: the workflow imports this package

    if not len(frames):
        return np.zeros(math.prod(_BINS), np.float32)
    small = np.concatenate([cv2.resize(frame, _SIZE, interpolation=cv2.INTER_AREA) for frame in frames])
    counts = cv2.calcHist(
        [cv2.cvtColor(small, cv2.COLOR_RGB2HSV)], [0, 1, 2], None, _BINS, [0, 180, 0, 256, 0, 256]
    )
    # Which colours occur says more than how much of the picture they fill.
    histogram = counts.ravel() ** 0.25
    return np.asarray(histogram / np.linalg.norm(histogram), np.float32)


def distinct_scenes(looks_ND: np.ndarray) -> list[tuple[int, int]]:
    """Return the pairs of :func:`same_scene` that stand out from the others, as few of a fixed camera do."""
    limits_N = _DISTINCT * (1 - looks_ND @ looks_ND.mean(0)) - _NOISE
    close = ((a, b) for a, b, _ in same_scene(looks_ND))
    return [(a, b) for a, b in close if 1 - looks_ND[a] @ looks_ND[b] < min(limits_N[a], limits_N[b])]


def same_scene(looks_ND: np.ndarray, limit: float = SAME_SCENE) -> list[tuple[int, int, float]]:
    """Return the pairs of colour histograms that may show one scene, as (row, row, distance), sorted."""
    pairs = neighbours(looks_ND, np.zeros(len(looks_ND), int))
    close = [(a, b, distance) for (a, b), distance in pairs.items() if distance < limit]
    return sorted(close, key=lambda pair: pair[2])


def neighbours(looks_ND: np.ndarray, classes_N: np.ndarray) -> Pairs:
    """Return each video's relative distances to its nearest neighbours, overall and in its class."""
    decoded = np.flatnonzero(looks_ND.any(axis=1))
    looks_ND = looks_ND[decoded]
    classes_N = classes_N[decoded]
    count = min(_NEIGHBOURS, len(decoded) - 1)
    if count < 1:
        return {}
    distances: Pairs = {}
    scales_N = np.zeros(len(decoded))
    for first in range(0, len(decoded), _ROWS_AT_ONCE):
        for row, distances_N in enumerate(1 - looks_ND[first : first + _ROWS_AT_ONCE] @ looks_ND.T, first):
            distances_N[row] = np.inf
            classmates = np.flatnonzero((classes_N == classes_N[row]) & (distances_N < np.inf))
            nearest = _smallest(distances_N, count)
            min_scale = _MIN_SCALE * np.median(np.delete(distances_N, row))
            scales_N[row] = max(distances_N[nearest].mean(), min_scale, 0.01)
            nearest_classmates = classmates[_smallest(distances_N[classmates], count)]
            for other in (*nearest, *nearest_classmates):
                distances[min(row, other), max(row, other)] = max(float(distances_N[other]), 0)
    pairs = {}
    for (a, b), distance in distances.items():
        relative_distance = distance / math.sqrt(scales_N[a] * scales_N[b])
        if classes_N[a] != classes_N[b]:
            relative_distance *= _OTHER_CLASS
        pairs[int(decoded[a]), int(decoded[b])] = relative_distance
    return pairs


def _smallest(values_N: np.ndarray, count: int) -> np.ndarray:
    """Return the indices of the smallest values as a stable sort does, without sorting all."""
    limit = np.partition(values_N, count)[count] if count < len(values_N) else np.inf
    candidates = np.flatnonzero(values_N <= limit)
    return candidates[np.argsort(values_N[candidates], kind="stable")[:count]]
