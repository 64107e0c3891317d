"""Timelines of held-out time. Whole recordings are decoded, as in a prediction: no boundary is given."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.curve import Curve, TrackScores
from cocon.timelines.classifier.fit import Effort, Projections, fit
from cocon.timelines.classifier.intervals import holding, merged, within


class Prediction(NamedTuple):
    """Smoothed scores, and the events (E, 2) of each class, on the clock of annotated time."""

    curve: Curve
    events: list[np.ndarray]


def predict(data: Annotated, classifier: StepClassifier | None) -> Prediction:
    """Return the timelines of the recordings with annotated time; without a classifier, empty ones."""
    if not (classifier and data.watched):
        return nothing(data)
    scores = [classifier.scores(track) for track in data.watched]
    curve = Curve.of(scores, classifier.decoding.smoothing, classifier.decoding.delay)
    return Prediction(curve, classifier.decoding.events(curve))


def nothing(data: Annotated) -> Prediction:
    """Return a timeline without any event."""
    p_1C = np.zeros((1, len(data.classes)))
    scores = [TrackScores(start, end, np.array([start]), p_1C) for start, end in data.known_K2]
    return Prediction(Curve.of(scores, 0), [np.zeros((0, 2))] * len(data.classes))


def fit_fold(others: Annotated, projections: Projections, effort: Effort) -> StepClassifier | None:
    """Return the classifier for one fold; None if the other folds have no time step.

    Args:
        others: the annotated time of the other folds.
        projections: the principal axes of each view.
        effort: how much is fitted.
    """
    return fit(others, projections, effort) if others.watched else None


def joined(data: Annotated, folds: Sequence[Prediction]) -> Prediction:
    """Join the predictions of all folds; folds within one recording each give their part of it."""
    if data.held_out == "stretches":
        borders = [-np.inf, *(tested.known_K2[0, 0] for _, tested in data.in_turn[1:]), np.inf]
        folds = [_cut(fold, np.array([borders[n : n + 2]])) for n, fold in enumerate(folds)]
    curve = Curve(*map(np.concatenate, zip(*(fold.curve for fold in folds), strict=True)))
    order = np.argsort(curve.times_N, kind="stable")
    events = [merged(np.concatenate(parts)) for parts in zip(*(fold.events for fold in folds), strict=True)]
    return Prediction(Curve(*(values[order] for values in curve)), events)


def cross_validate(data: Annotated, projections: Projections, effort: Effort) -> Prediction:
    """Predict each fold from the others.

    Args:
        data: the annotated time, in folds.
        projections: the principal axes of each view.
        effort: how much is fitted.
    """
    return joined(
        data, [predict(tested, fit_fold(others, projections, effort)) for others, tested in data.in_turn]
    )


def _cut(prediction: Prediction, span_12: np.ndarray) -> Prediction:
    """Return the part of a prediction that lies in one span of time."""
    inside_N = holding(span_12, prediction.curve.times_N) >= 0
    curve = Curve(*(values[inside_N] for values in prediction.curve))
    return Prediction(curve, [within(events_E2, span_12) for events_E2 in prediction.events])
