"""What the classifier learns at each time step, and a sample of the steps."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.intervals import covered, holding, merged, nearest, spacing
from cocon.features.steps.sources import has_views
from cocon.features.steps.tracks import Track

#: parts of a sample that are held out in turn, if it lies in one fold
_PARTS = 3


class Sample(NamedTuple):
    """N annotated time steps.

    Attributes:
        rows: the tracks that have any, with their rows.
        targets_NC: see :func:`targets_of`.
        boundaries_NB: see :func:`boundary_targets`.
        weights_N: in a regression.
        folds_N: that they lie in.
        coverage: the share of the annotated time that they were drawn from.
    """

    rows: Sequence[tuple[Track, np.ndarray]]
    targets_NC: np.ndarray
    boundaries_NB: np.ndarray
    weights_N: np.ndarray
    folds_N: np.ndarray
    coverage: float


def sample_of(data: Annotated, views: Sequence[str], size: int) -> Sample | None:
    """About ``size`` of the annotated time steps that have these views, of rare classes first; if any has."""
    times_L = np.concatenate([track.times_T for track in data.watched])
    targets_LC, weights_L = targets_of(data, times_L)
    seen_L = np.concatenate([has_views(track.components, views) for track in data.watched])
    if not len(known_K := np.flatnonzero(weights_L * seen_L)):
        return None
    likely_K = _inclusion(weights_L[known_K], size)
    kept_K = np.random.RandomState(constants.SEED).random_sample(len(known_K)) < likely_K
    kept_N, starts = known_K[kept_K], np.cumsum([0, *(len(track.times_T) for track in data.watched[:-1])])
    own = zip(data.watched, starts, np.split(kept_N, np.searchsorted(kept_N, starts[1:])), strict=True)
    stretches_S3 = np.array(data.stretches)
    folds_N = stretches_S3[holding(stretches_S3[:, :2], times_L[kept_N] + 1e-6), 2]
    return Sample(
        [(track, rows - start) for track, start, rows in own if len(rows)],
        targets_LC[kept_N],
        boundary_targets(data, times_L[kept_N]),
        weights_L[kept_N] / likely_K[kept_K],
        folds_N if np.ptp(folds_N) else np.arange(len(kept_N)) * _PARTS // len(kept_N),
        len(known_K) / np.count_nonzero(weights_L),
    )


def targets_of(data: Annotated, times_N: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The targets of time steps, (N, C), and their weights, (N,).

    A target is the share of the step that a class covers; around a point it is a Gaussian. A class weighs the
    root of its rarity, and within it an event the root of its shortness. Unknown time weighs 0.
    """
    step = data.step
    around_N2 = times_N[:, None] + np.array([-0.5, 0.5]) * step
    known_N, watched_N = holding(data.known_K2, times_N + 1e-6) >= 0, covered(data.known_K2, around_N2)
    targets_NC, weights_N = np.zeros((len(times_N), len(data.classes)), np.float32), np.zeros(len(times_N))
    for number, events_E2 in enumerate(data.events):
        if data.points[number]:
            width = np.clip(spacing(events_E2) / 4, step / 2, max(step, constants.AROUND_POINT))
            targets_NC[:, number] = _gaussian(nearest(events_E2.mean(1), times_N), width)
            events_E2 = events_E2 + np.array([-1.5, 1.5]) * width
        else:
            lacking_E1 = (step - np.diff(events_E2)).clip(0)
            events_E2 = merged(events_E2 + lacking_E1 * np.array([-0.5, 0.5]))
            targets_NC[:, number] = (covered(events_E2, around_N2) / watched_N.clip(1e-6)).clip(0, 1)
        event_N = holding(events_E2, times_N)
        if (shown := np.flatnonzero(known_N & (event_N >= 0))).size:
            within_S = np.bincount(event_N[shown])[event_N[shown]] ** -0.5
            weights_N[shown] = np.maximum(weights_N[shown], within_S / within_S.mean() / len(shown) ** 0.5)
    background_N = known_N & (weights_N == 0)
    weights_N[background_N] = max(1, background_N.sum()) ** -0.5
    return targets_NC, weights_N


def boundary_targets(data: Annotated, times_N: np.ndarray) -> np.ndarray:
    """Gaussians around the onsets of each class, and then around the offsets, (N, 2 C); points have neither.

    Where unknown time cuts an event off, it has no boundary.
    """
    targets_N2C = np.zeros((len(times_N), 2, len(data.classes)), np.float32)
    for number, events_E2 in enumerate(data.events):
        seen_E2 = holding(data.known_K2, events_E2 + np.array([-1, 1]) * data.step) >= 0
        for side in () if data.points[number] else (0, 1):
            away_N = nearest(events_E2[seen_E2[:, side], side], times_N)
            targets_N2C[:, side, number] = _gaussian(away_N, constants.AROUND_BOUNDARY * data.step)
    return targets_N2C.reshape(len(times_N), -1)


def _gaussian(away_N: np.ndarray, deviation: float) -> np.ndarray:
    return np.asarray(np.exp(-0.5 * (away_N / deviation).clip(0, 9) ** 2))


def _inclusion(weights_N: np.ndarray, size: int) -> np.ndarray:
    """Probabilities in proportion to the weights, but at most 1, that add up to ``size``."""
    likely_N = np.ones(len(weights_N))
    if len(weights_N) > size:
        ordered_N = np.sort(weights_N)[::-1]
        # With the k heaviest certain, the factor of the others is (size - k) / their sum.
        factors = (size - np.arange(size)) / np.cumsum(ordered_N[::-1])[::-1][:size]
        likely_N = np.minimum(1, weights_N * factors[np.argmax(factors * ordered_N[:size] <= 1)])
    return likely_N
