"""Calibrates the scores of a regression by temperature scaling (Guo et al. 2017, arXiv 1706.04599).

One temperature is right only on average: a rare class is seldom predicted, and then mostly right. So each
predicted label gets its own (top-label calibration), which changes no prediction.

Axes: N held-out videos, C classes, T candidates.
"""

from itertools import product

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample
from cocon.classifiers.clips.logistic import softmax

#: A sample of this many videos is enough.
_MAX_VIDEOS = 5000
#: The candidates. Scores lie between about 0 and 1, and among hundreds of classes close together.
_INVERSE_TEMPERATURES = np.geomspace(0.1, 2000, 200)
#: The candidates for a label's factor on top of the common one.
_FACTORS = np.geomspace(0.1, 100, 91)
#: The candidates for the power of a class's rarity that its factor is expected to grow with.
_POWERS = np.linspace(0, 1.5, 11)
#: Of expectations that the videos cannot tell apart, this penalty chooses the one that changes least.
_RESTRAINT = 0.02
#: The standard deviation of the logarithm of a label's factor about its expectation.
_SPREAD = 0.3
#: This many right and wrong answers are imagined. The scores of four labelled videos are then 7 points too
#: low on an easy task and 6 too high on a hard one. Both constants were chosen on ``benchmarks/figures.py``.
_IMAGINED = 0.1


def inverse_temperature(scores_NC: np.ndarray, labels_N: np.ndarray) -> float:
    """Return the factor of the scores whose softmax is calibrated for equally frequent classes."""
    rows = _sample(labels_N)
    labels_N = labels_N[rows]
    weights_N = 1 / np.bincount(labels_N)[labels_N]
    return _least_cross_entropy(scores_NC[rows], labels_N, weights_N)


def label_factors(logits_NC: np.ndarray, labels_N: np.ndarray) -> np.ndarray:
    """Return the factors, (C,), for :func:`sharpened`, by which a label's score is its chance to be right.

    That holds for equally frequent classes. Most labels have too few predictions to tell their factor, so
    it is drawn towards an expectation that is fitted on all labels together: the rarer a class, and the less
    probability it gets, the larger its factor.

    Args:
        logits_NC: the held-out scores times their :func:`inverse_temperature`.
        labels_N: the class indices.
    """
    log_sizes_C = np.log(np.bincount(labels_N, minlength=logits_NC.shape[1]).clip(1))
    log_sizes_C -= log_sizes_C[np.unique(labels_N)].mean()
    rows = _sample(labels_N)
    logits_NC = logits_NC[rows]
    labels_N = labels_N[rows]
    weights_N = 1 / np.bincount(labels_N)[labels_N]
    log_totals_C = np.log((weights_N @ softmax(logits_NC)).clip(1e-3))
    losses_CT = _losses_by_label(logits_NC, labels_N, weights_N)
    log_factors_T = np.log(_FACTORS)

    def with_prior(offset: float, power: float) -> np.ndarray:
        expected_C = offset - power * log_sizes_C - log_totals_C
        expected_C = expected_C.clip(log_factors_T[0], log_factors_T[-1])
        return np.asarray(losses_CT + ((log_factors_T - expected_C[:, None]) / _SPREAD) ** 2 / 2)

    def loss_of(candidate: tuple[float, float]) -> float:
        offset, power = candidate
        return float(with_prior(offset, power).min(1).sum()) + _RESTRAINT * (offset**2 + power**2)

    best_CT = with_prior(*min(product(log_factors_T, _POWERS), key=loss_of))
    # A class that no video is held out of can only be predicted wrongly here, which tells nothing.
    is_judged_C = np.bincount(labels_N, minlength=len(best_CT)) > 1
    return np.where(is_judged_C, _FACTORS[best_CT.argmin(1)], 1.0)


def sharpened(logits_NC: np.ndarray, factors_NC: np.ndarray) -> np.ndarray:
    """Return each row of logits times the factor of its likeliest class. One row of factors serves all."""
    return np.asarray(logits_NC * np.take_along_axis(factors_NC, logits_NC.argmax(1)[:, None], 1))


def _sample(labels_N: np.ndarray) -> np.ndarray:
    """Return the rows to calibrate on."""
    rows = balanced_sample(labels_N, _MAX_VIDEOS)
    has_several_C = np.bincount(labels_N) > 1
    if has_several_C.sum() > 1:  # the only video of a class cannot be right while it is held out
        rows = rows[has_several_C[labels_N[rows]]]
    return rows


def _losses_by_label(logits_NC: np.ndarray, labels_N: np.ndarray, weights_N: np.ndarray) -> np.ndarray:
    """Return the cross-entropy of each label's mean score and its share of right answers, (C, T)."""
    predicted_N = logits_NC.argmax(1)
    effective_counts_N = weights_N * weights_N.sum() / (weights_N @ weights_N)
    margins_NC = (logits_NC - logits_NC.max(1, keepdims=True)).astype(np.float32)

    def by_label(values_N: np.ndarray) -> np.ndarray:
        return np.bincount(predicted_N, effective_counts_N * values_N, logits_NC.shape[1])

    def scores_with(factor: float) -> np.ndarray:
        return np.asarray(1 / np.exp((factor * margins_NC).clip(-50)).sum(1))  # underflows are slow

    smoothing = _IMAGINED / (effective_counts_N.sum() + 2 * _IMAGINED)
    hits_N = np.where(predicted_N == labels_N, 1 - smoothing, smoothing)
    right_C1 = by_label(hits_N)[:, None]
    wrong_C1 = by_label(1 - hits_N)[:, None]
    sums_CT = np.column_stack([by_label(scores_with(factor)) for factor in _FACTORS.tolist()])
    means_CT = (sums_CT / (right_C1 + wrong_C1).clip(1e-9)).clip(1e-9, 1 - 1e-9)
    return np.asarray(-right_C1 * np.log(means_CT) - wrong_C1 * np.log(1 - means_CT))


def _least_cross_entropy(scores_NC: np.ndarray, labels_N: np.ndarray, weights_N: np.ndarray) -> float:
    """Return the inverse temperature with the least weighted cross-entropy.

    Targets are smoothed as by Platt (1999): a few videos that are all right do not justify certainty.
    """
    rows = np.arange(len(labels_N))
    effective_size = weights_N.sum() ** 2 / (weights_N @ weights_N)
    smoothing = 1 / (effective_size + 2)
    rival_N = np.where(np.arange(scores_NC.shape[1]) == labels_N[:, None], -np.inf, scores_NC).argmax(1)

    def cross_entropy(scale: float) -> float:
        log_2N = np.log(np.maximum(softmax(scale * scores_NC)[rows, [labels_N, rival_N]], 1e-30))
        log_N = (1 - smoothing) * log_2N[0] + smoothing * log_2N[1]
        return -float(weights_N @ log_N)

    return float(min(_INVERSE_TEMPERATURES, key=cross_entropy))
