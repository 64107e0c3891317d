"""Fits the classifier of instants, chooses its views, and predicts the time that it has not learned from."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.costs import cost_of, followed, view_sets
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import (
    InstantClassifier,
    Kernel,
    Regression,
    Sample,
    fit_regressions,
    scores_of,
)
from cocon.classifiers.timelines.decoding import Curve, TrackScores
from cocon.classifiers.timelines.matching import average_precision
from cocon.classifiers.timelines.tuning import USUAL_THRESHOLD, choose_decodings
from cocon.features.steps.components import Projection
from cocon.registry.views import SILHOUETTE, SKELETON, VIEWS, WHOLE

#: instants and landmarks of a classifier, and of the trial of a set of views
_INSTANTS, _LANDMARKS = 16_000, 1280
_TRIAL_INSTANTS, _TRIAL_LANDMARKS = 5000, 512
#: how far a score may lie below the best: of the delivered views, at least and at most; of ``--fast``
_AS_GOOD, _FAST = (0.01, 0.02), 0.1
#: of ``--fast``: its share of the delivered views' cost, at most, and the F1 of events that it should lose
_FAST_COST, _FAST_F1 = 0.75, 0.04
#: assumed standard deviation, over events, of the difference between two sets of views
_DEVIATION = 0.1


class Trial(NamedTuple):
    """A set of views: seconds of a core per second of video; the mean of frame mAP and F1 on folds."""

    views: tuple[str, ...]
    cost: float
    score: float


class Prediction(NamedTuple):
    """The smoothed scores of annotated time, and the events (E, 2) of each class that are found in it."""

    curve: Curve
    events: list[np.ndarray]


def try_views(data: Annotated, views: Sequence[str], framing: str) -> list[Trial]:
    """Cross-validate the sets of views that are worth comparing; the cheapest comes first."""
    sample, stands_for_N = data.sample(views, _TRIAL_INSTANTS)
    tested_N, trials = sample.folds_N >= 0, []
    for chosen, cost in _view_sets(views, framing).items():
        kernel = Kernel.fit(sample, chosen, _TRIAL_LANDMARKS, data.has_brief_events)
        k_NM, p_NC = kernel(sample.contexts), np.zeros_like(sample.targets_NC)
        for fold, regression in enumerate(fit_regressions(kernel, k_NM, sample, data.folds)[:-1]):
            p_NC[sample.folds_N == fold] = regression(k_NM[sample.folds_N == fold])
        score = _frame_score(sample.targets_NC[tested_N] >= 0.5, p_NC[tested_N], stands_for_N[tested_N])
        trials.append(Trial(chosen, cost, score))
    return sorted(trials, key=lambda trial: (trial.cost, -trial.score))


def _frame_score(shown_NC: np.ndarray, p_NC: np.ndarray, weights_N: np.ndarray) -> float:
    """The mean of frame mAP and frame F1. Ranking alone would forgive scores that shift with the scene."""
    scores = []
    for shown_N, p_N in zip(shown_NC.T, p_NC.T, strict=True):
        if shown_N.any():
            found_N = p_N > USUAL_THRESHOLD
            f1 = (
                2 * weights_N[shown_N & found_N].sum() / (weights_N[shown_N].sum() + weights_N[found_N].sum())
            )
            scores += [f1, average_precision(shown_N, p_N, weights_N)]
    return float(np.mean(scores or 0))


def choose_views(trials: Sequence[Trial], events: int) -> tuple[Trial, list[Trial]]:
    """The cheapest views within the error that so many events leave, and cheaper ones that are near it."""
    best, error = max(trial.score for trial in trials), np.clip(_DEVIATION / max(events, 1) ** 0.5, *_AS_GOOD)
    delivered = next(trial for trial in trials if trial.score >= best - error)
    return delivered, [t for t in trials if t.score >= best - _FAST and t.cost <= _FAST_COST * delivered.cost]


def choose_fast(delivered: Trial, cheaper: Sequence[Trial], f1: Callable[[Trial], float]) -> Trial:
    """The first of ``cheaper`` that finds events nearly as well as ``delivered``; else the best of them.

    The score of a trial counts frames, and cannot tell whether events fall apart.
    """
    return next((t for t in cheaper if f1(t) >= f1(delivered) - _FAST_F1), None) or max(cheaper, key=f1)


def _view_sets(views: Sequence[str], framing: str) -> dict[tuple[str, ...], float]:
    """Subsets of the views that need no published model, and all of these with one such model or all."""
    whole = {view: name for view, name in WHOLE.items() if name in views}
    local = [view for view in views if view in (*VIEWS, SKELETON, SILHOUETTE)]
    published = [view for view in views if view not in (*local, *whole.values())]
    sets = [
        *view_sets(local, **followed(framing)),
        *((*local, view) for view in published),
        (*local, *published),
    ]
    costs = {chosen: cost_of(chosen, **followed(framing)) for chosen in sets}
    for chosen in view_sets(list(whole)) if whole else ():
        costs[tuple(whole[view] for view in chosen)] = cost_of(chosen)
    return costs


def cross_validate(
    data: Annotated, projections: Mapping[str, Projection]
) -> tuple[InstantClassifier, Prediction]:
    """Fit a classifier of some views, and predict each fold by a fit and a decoding without it."""
    kernel, regressions = _fitted(data, list(projections))
    scores = _scores(data, kernel, regressions[:-1])
    decodings = choose_decodings(data, scores)
    events: list[list[np.ndarray]] = [[] for _ in data.classes]
    for fold, decoding in enumerate(decodings[:-1]):
        if own := [s for s, stretch in zip(scores, data.stretches, strict=True) if stretch.fold == fold]:
            for of_class, found_F2 in zip(
                events, decoding.events(Curve.of(own, decoding.smoothing)), strict=True
            ):
                of_class.append(found_F2)
    found = [(found_F2 := np.concatenate(parts))[found_F2[:, 0].argsort()] for parts in events]
    classifier = InstantClassifier(projections, kernel, regressions[-1], decodings[-1])
    return classifier, Prediction(Curve.of(scores, decodings[-1].smoothing), found)


def predict(data: Annotated, classifier: InstantClassifier) -> Prediction:
    """The events that a classifier finds in annotated time."""
    scores = _scores(data, classifier.kernel, [classifier.regression] * data.folds)
    curve = Curve.of(scores, classifier.decoding.smoothing)
    return Prediction(curve, classifier.decoding.events(curve))


def refit(data: Annotated, classifier: InstantClassifier) -> InstantClassifier:
    """A classifier of all of ``data``, with the views and the decoding of another."""
    kernel, regressions = _fitted(data, list(classifier.projections))
    return replace(classifier, kernel=kernel, regression=regressions[-1])


def _fitted(data: Annotated, views: Sequence[str]) -> tuple[Kernel, list[Regression]]:
    sample: Sample = data.sample(views, _INSTANTS)[0]
    kernel = Kernel.fit(sample, views, _LANDMARKS, data.has_brief_events)
    return kernel, fit_regressions(kernel, kernel(sample.contexts), sample, data.folds)


def _scores(data: Annotated, kernel: Kernel, regressions: Sequence[Regression]) -> list[TrackScores]:
    """The scores of every stretch, by the regression of its fold."""
    return [
        scores_of(data.tracks[s.track], (s.start, s.end), kernel, regressions[s.fold]) for s in data.stretches
    ]
