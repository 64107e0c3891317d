"""What the classifier learns at each time step, and a sample of the steps."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.intervals import covered, holding, merged, nearest, spacing
from cocon.classifiers.timelines.ridge import Sample
from cocon.features.steps.tracks import Track, context


def targets_of(data: Annotated, times_N: np.ndarray, step: float) -> tuple[np.ndarray, np.ndarray]:
    """The targets of time steps that are ``step`` seconds apart, (N, C), and their weights, (N,).

    A target is the share of the step that a class covers; around a point it is a Gaussian. A class weighs the
    root of its rarity, and within it an event the root of its shortness. Unknown time weighs 0.
    """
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


def boundary_targets(data: Annotated, times_N: np.ndarray, step: float) -> np.ndarray:
    """Gaussians around the onsets of each class, and then around the offsets, (N, 2 C); points have neither.

    Where unknown time cuts an event off, it has no boundary.
    """
    targets_N2C = np.zeros((len(times_N), 2, len(data.classes)), np.float32)
    for number, events_E2 in enumerate(data.events):
        seen_E2 = holding(data.known_K2, events_E2 + np.array([-1, 1]) * data.step) >= 0
        for side in () if data.points[number] else (0, 1):
            away_N = nearest(events_E2[seen_E2[:, side], side], times_N)
            targets_N2C[:, side, number] = _gaussian(away_N, constants.AROUND_BOUNDARY * step)
    return targets_N2C.reshape(len(times_N), -1)


def _gaussian(away_N: np.ndarray, deviation: float) -> np.ndarray:
    return np.asarray(np.exp(-0.5 * (away_N / deviation).clip(0, 9) ** 2))


def drawn(
    tracks: Sequence[Track], weights_N: np.ndarray, size: int
) -> tuple[np.ndarray, np.ndarray, list[tuple[Track, np.ndarray]]]:
    """About ``size`` of the tracks' annotated time steps at most, of rare classes first.

    Returns:
        Their rows among all steps, their weights as a sample, and the tracks that have any with their rows.
    """
    known_L = np.flatnonzero(weights_N)
    likely_L = _inclusion(weights_N[known_L], size)
    kept_L = np.random.RandomState(constants.SEED).random_sample(len(known_L)) < likely_L
    kept, starts = known_L[kept_L], np.cumsum([0, *(len(track.times_T) for track in tracks[:-1])])
    own = zip(tracks, starts, np.split(kept, np.searchsorted(kept, starts[1:])), strict=True)
    return (
        kept,
        weights_N[kept] / likely_L[kept_L],
        [(t, rows - start) for t, start, rows in own if len(rows)],
    )


def sample_of(tracks: Sequence[Track], targets_NC: np.ndarray, weights_N: np.ndarray, size: int) -> Sample:
    """The time steps that are :func:`drawn`, with their contexts."""
    kept, weights_S, own = drawn(tracks, weights_N, size)
    contexts = {
        view: np.concatenate([context(track.components[view], rows) for track, rows in own])
        for view in tracks[0].components
    }
    times_N = np.concatenate([track.times_T for track in tracks])
    return Sample(contexts, targets_NC[kept], weights_S, times_N[kept])


def _inclusion(weights_N: np.ndarray, size: int) -> np.ndarray:
    """Probabilities in proportion to the weights, but at most 1, that add up to ``size``."""
    likely_N = np.ones(len(weights_N))
    if len(weights_N) > size:
        ordered_N = np.sort(weights_N)[::-1]
        # With the k heaviest certain, the factor of the others is (size - k) / their sum.
        factors = (size - np.arange(size)) / np.cumsum(ordered_N[::-1])[::-1][:size]
        likely_N = np.minimum(1, weights_N * factors[np.argmax(factors * ordered_N[:size] <= 1)])
    return likely_N
