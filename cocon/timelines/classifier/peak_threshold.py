"""Chooses the score that a peak needs to be a point event, from cross-validated scores of the training.

A regression that is unsure of an event's exact time spreads its score, so the right threshold differs
between data sets and between classes.
"""

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.peaks import NEAR_SECONDS, Peaks

#: The thresholds that are compared.
_CANDIDATES = np.linspace(0.1, 0.6, 51)
#: A peak within about this score of a threshold counts in part, so that no single peak decides.
_SOFTNESS = 0.02
#: The time steps that a peak usually spans. A sample shows the peak if it has any of them.
_PEAK_STEPS = 3


def with_best_threshold(
    peaks: Peaks, events_E: np.ndarray, times_N: np.ndarray, scores_N: np.ndarray, inclusion_N: np.ndarray
) -> Peaks:
    """Return the detector with the threshold of the best F1; with few events it stays near its former one.

    Args:
        peaks: the detector of one class.
        events_E: the sorted times of that class's true events, in seconds.
        times_N: the sorted times of a sample of the annotated time steps.
        scores_N: the class's held-out score at each.
        inclusion_N: the probability with which each step was sampled. Long recordings are sampled thinly,
            so a false peak in the sample stands for several.
    """
    rows_P = _peak_rows(times_N, scores_N, peaks.apart)
    if not (len(rows_P) and len(events_E)):
        return peaks
    is_true_P = _finds_event(times_N[rows_P], events_E)
    if not is_true_P.any():
        return peaks
    counts_P = 1 / (1 - (1 - inclusion_N[rows_P]) ** _PEAK_STEPS)
    passes_CP = 1 / (1 + np.exp((_CANDIDATES[:, None] - scores_N[rows_P]) / _SOFTNESS))
    f1_C = 2 * (passes_CP @ (counts_P * is_true_P)) / (passes_CP @ counts_P + len(events_E))

    # Thresholds that differ from the best by less than half a mistake are as good.
    good = _CANDIDATES[f1_C > f1_C.max() - 0.25 / len(events_E)]
    best = good[np.abs(good - peaks.threshold).argmin()]
    threshold = np.average([best, peaks.threshold], weights=[len(events_E), constants.PRIOR_EVENTS])
    return peaks.model_copy(update={"threshold": round(float(threshold), 3)})


def _peak_rows(times_N: np.ndarray, scores_N: np.ndarray, apart: float) -> np.ndarray:
    """Return the steps that have the highest score within ``apart`` seconds, from the highest down."""
    rows = []
    for row in np.flatnonzero(scores_N > _CANDIDATES[0] / 2):
        first = np.searchsorted(times_N, times_N[row] - apart)
        stop = np.searchsorted(times_N, times_N[row] + apart, "right")
        if first + scores_N[first:stop].argmax() == row:
            rows.append(row)
    return np.array(sorted(rows, key=lambda row: -scores_N[row]), int)


def _finds_event(times_P: np.ndarray, events_E: np.ndarray) -> np.ndarray:
    """Return whether each peak is the first in the array to be near its nearest event, bool (P,)."""
    nearest_P = np.searchsorted((events_E[1:] + events_E[:-1]) / 2, times_P)
    near = np.flatnonzero(np.abs(events_E[nearest_P] - times_P) <= NEAR_SECONDS)
    _, first = np.unique(nearest_P[near], return_index=True)
    return np.isin(np.arange(len(times_P)), near[first])
