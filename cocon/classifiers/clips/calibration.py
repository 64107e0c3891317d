"""Calibrates the scores of a regression by temperature scaling (Guo et al. 2017, arXiv 1706.04599).

Axes: N held-out videos, C classes.
"""

import math

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample
from cocon.classifiers.clips.logistic import softmax

#: A sample of this many videos is enough.
_MAX_VIDEOS = 5000
#: The candidates. Scores lie between about 0 and 1, and among hundreds of classes close together.
_INVERSE_TEMPERATURES = np.geomspace(0.1, 2000, 200)
_LEGACY_INVERSE_TEMPERATURES = np.geomspace(0.5, 60, 97)


def inverse_temperature(scores_NC: np.ndarray, labels_N: np.ndarray) -> float:
    """Return the factor of the scores whose softmax is calibrated for equally frequent classes."""
    rows = balanced_sample(labels_N, _MAX_VIDEOS)
    has_several_C = np.bincount(labels_N) > 1
    if has_several_C.sum() > 1:  # the only video of a class cannot be right while it is held out
        rows = rows[has_several_C[labels_N[rows]]]
    labels_N = labels_N[rows]
    weights_N = 1 / np.bincount(labels_N)[labels_N]
    return _least_cross_entropy(scores_NC[rows], labels_N, weights_N, _INVERSE_TEMPERATURES)


def legacy_inverse_temperature(scores_NC: np.ndarray, labels_N: np.ndarray) -> float:
    """Return the factor of release 0.14.0, which is calibrated for the frequencies of the labels."""
    step = math.ceil(len(labels_N) / _MAX_VIDEOS)
    labels_N = labels_N[::step]
    return _least_cross_entropy(
        scores_NC[::step], labels_N, np.ones(len(labels_N)), _LEGACY_INVERSE_TEMPERATURES
    )


def _least_cross_entropy(
    scores_NC: np.ndarray, labels_N: np.ndarray, weights_N: np.ndarray, candidates: np.ndarray
) -> float:
    """Return the candidate with the least weighted cross-entropy.

    Targets are smoothed as by Platt (1999): a few videos that are all right do not justify certainty.
    """
    rows = np.arange(len(labels_N))
    effective_size = weights_N.sum() ** 2 / (weights_N @ weights_N)
    smoothing = 1 / (effective_size + 2)
    rival_N = np.where(np.arange(scores_NC.shape[1]) == labels_N[:, None], -np.inf, scores_NC).argmax(1)

    def cross_entropy(scale: float) -> float:
        log_NC = np.log(np.maximum(softmax(scale * scores_NC), 1e-30))
        log_N = (1 - smoothing) * log_NC[rows, labels_N] + smoothing * log_NC[rows, rival_N]
        return -float(weights_N @ log_N)

    return float(min(candidates, key=cross_entropy))
