"""Draws a training sample of annotated time steps, with regression targets and sample weights.

Axes: L all time steps, K the usable ones, N the sampled ones, C classes, E events of a class.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.intervals import covered, holding, merged, nearest, spacing
from cocon.timelines.features.sources import has_views
from cocon.timelines.features.tracks import Track

#: A sample that lies in a single fold is cut into this many consecutive folds.
_PARTS = 3


class Sample(NamedTuple):
    """A sample of N annotated time steps.

    Attributes:
        rows: each track that contributes, with the indices of its sampled steps.
        targets_NC: the targets of the classes, from :func:`targets_of`.
        boundaries_NB: the targets of onsets and offsets, from :func:`boundary_targets`.
        weights_N: the sample weights.
        folds_N: the cross-validation fold of each step.
        coverage: the fraction of the annotated time that had the required views.
        inclusion_N: the probability with which each step was drawn.
    """

    rows: Sequence[tuple[Track, np.ndarray]]
    targets_NC: np.ndarray
    boundaries_NB: np.ndarray
    weights_N: np.ndarray
    folds_N: np.ndarray
    coverage: float
    inclusion_N: np.ndarray


def sample_of(data: Annotated, views: Sequence[str], size: int) -> Sample | None:
    """Sample annotated time steps, favouring rare classes. Return None if no step is usable.

    Args:
        data: the annotated recordings.
        views: a step is usable only if all of these are present.
        size: the expected size of the sample, if there are more usable steps.
    """
    times_L = np.concatenate([track.times_T for track in data.watched])
    targets_LC, weights_L = targets_of(data, times_L)
    seen_L = np.concatenate([has_views(track.components, views) for track in data.watched])
    usable_K = np.flatnonzero(weights_L * seen_L)
    if not len(usable_K):
        return None
    probabilities_K = _inclusion(weights_L[usable_K], size)
    is_drawn_K = np.random.RandomState(constants.SEED).random_sample(len(usable_K)) < probabilities_K
    drawn_N = usable_K[is_drawn_K]

    track_starts = np.cumsum([0, *(len(track.times_T) for track in data.watched[:-1])])
    drawn_by_track = np.split(drawn_N, np.searchsorted(drawn_N, track_starts[1:]))
    rows = []
    for track, start, drawn in zip(data.watched, track_starts, drawn_by_track, strict=True):
        if len(drawn):
            rows.append((track, drawn - start))

    stretches_S3 = np.array(data.stretches)  # start, end and fold
    folds_N = stretches_S3[holding(stretches_S3[:, :2], times_L[drawn_N] + 1e-6), 2]
    if np.ptp(folds_N) == 0:
        folds_N = np.arange(len(drawn_N)) * _PARTS // len(drawn_N)
    return Sample(
        rows=rows,
        targets_NC=targets_LC[drawn_N],
        boundaries_NB=boundary_targets(data, times_L[drawn_N]),
        weights_N=weights_L[drawn_N] / probabilities_K[is_drawn_K],
        folds_N=folds_N,
        coverage=len(usable_K) / np.count_nonzero(weights_L),
        inclusion_N=probabilities_K[is_drawn_K],
    )


def pooled_sample(sample: Sample, pooled: int) -> tuple[Sample, np.ndarray]:
    """Merge the steps that have equal features once every ``pooled`` steps are averaged into one.

    A regression on their mean target and total weight has the same solution, and takes less time.

    Returns:
        The sample of the first of such steps, and the row in it of each step of ``sample``, (N,).
    """
    track_ends = np.cumsum([len(rows) for _, rows in sample.rows])
    is_first_N = np.concatenate([np.diff(rows // pooled, prepend=-1) > 0 for _, rows in sample.rows])
    is_first_N[1:] |= np.diff(sample.folds_N) != 0
    first_R = np.flatnonzero(is_first_N)
    row_N = np.cumsum(is_first_N) - 1
    weights_R = np.add.reduceat(sample.weights_N, first_R)
    shares_N1 = (sample.weights_N / weights_R[row_N])[:, None].astype(np.float32)
    by_track = zip(sample.rows, np.split(is_first_N, track_ends[:-1]), strict=True)
    merged_sample = sample._replace(
        rows=[(track, rows[is_first]) for (track, rows), is_first in by_track],
        targets_NC=np.add.reduceat(shares_N1 * sample.targets_NC, first_R),
        boundaries_NB=np.add.reduceat(shares_N1 * sample.boundaries_NB, first_R),
        weights_N=weights_R,
        folds_N=sample.folds_N[first_R],
        inclusion_N=sample.inclusion_N[first_R],
    )
    return merged_sample, row_N


def targets_of(data: Annotated, times_N: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the targets of time steps, (N, C), and their sample weights, (N,).

    A target is the fraction of the step that a class covers, or a Gaussian around a point event. The weight
    of a step is inversely proportional to the square root of its class's total time and, within the class, to
    the square root of its event's duration. Steps that are not annotated weigh 0.
    """
    step = data.step
    around_N2 = times_N[:, None] + np.array([-0.5, 0.5]) * step
    known_N = holding(data.known_K2, times_N + 1e-6) >= 0
    watched_N = covered(data.known_K2, around_N2)
    targets_NC = np.zeros((len(times_N), len(data.classes)), np.float32)
    weights_N = np.zeros(len(times_N))
    for number, events_E2 in enumerate(data.events):
        if data.points[number]:
            width = np.clip(spacing(events_E2) / 4, step / 2, max(step, constants.AROUND_POINT))
            targets_NC[:, number] = _gaussian(nearest(events_E2.mean(1), times_N), width)
            events_E2 = events_E2 + np.array([-1.5, 1.5]) * width
        else:
            # Widen events that are shorter than a time step.
            lacking_E1 = (step - np.diff(events_E2)).clip(0)
            events_E2 = merged(events_E2 + lacking_E1 * np.array([-0.5, 0.5]))
            targets_NC[:, number] = (covered(events_E2, around_N2) / watched_N.clip(1e-6)).clip(0, 1)
        event_N = holding(events_E2, times_N)
        rows_S = np.flatnonzero(known_N & (event_N >= 0))
        if rows_S.size:
            event_weights_S = np.bincount(event_N[rows_S])[event_N[rows_S]] ** -0.5
            weights_S = event_weights_S / event_weights_S.mean() / len(rows_S) ** 0.5
            weights_N[rows_S] = np.maximum(weights_N[rows_S], weights_S)
    background_N = known_N & (weights_N == 0)
    weights_N[background_N] = max(1, background_N.sum()) ** -0.5
    return targets_NC, weights_N


def boundary_targets(data: Annotated, times_N: np.ndarray) -> np.ndarray:
    """Return Gaussian targets around each class's onsets, followed by those around its offsets, (N, 2 C).

    Point events have no boundaries. Nor has an event one where the annotated time cuts it off.
    """
    targets_N2C = np.zeros((len(times_N), 2, len(data.classes)), np.float32)
    for number, events_E2 in enumerate(data.events):
        if data.points[number]:
            continue
        seen_E2 = holding(data.known_K2, events_E2 + np.array([-1, 1]) * data.step) >= 0
        for side in (0, 1):
            distances_N = nearest(events_E2[seen_E2[:, side], side], times_N)
            targets_N2C[:, side, number] = _gaussian(distances_N, constants.AROUND_BOUNDARY * data.step)
    return targets_N2C.reshape(len(times_N), -1)


def _gaussian(distances_N: np.ndarray, deviation: float) -> np.ndarray:
    return np.asarray(np.exp(-0.5 * (distances_N / deviation).clip(0, 9) ** 2))


def _inclusion(weights_N: np.ndarray, size: int) -> np.ndarray:
    """Return inclusion probabilities that are proportional to the weights, at most 1, and sum to ``size``."""
    probabilities_N = np.ones(len(weights_N))
    if len(weights_N) > size:
        ordered_N = np.sort(weights_N)[::-1]
        # With the k heaviest certain, the factor of the others is (size - k) / their sum.
        factors = (size - np.arange(size)) / np.cumsum(ordered_N[::-1])[::-1][:size]
        probabilities_N = np.minimum(1, weights_N * factors[np.argmax(factors * ordered_N[:size] <= 1)])
    return probabilities_N
