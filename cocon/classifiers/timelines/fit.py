"""Fits the classifier of time steps, and predicts the time that it has not learned from."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import InstantClassifier, explained
from cocon.classifiers.timelines.decoding import Curve, Decoding, TrackScores
from cocon.classifiers.timelines.network import TemporalNetwork
from cocon.classifiers.timelines.ridge import Kernel, Regression
from cocon.classifiers.timelines.tuning import decoding_of
from cocon.features.steps.components import Projection
from cocon.registry.views import PHOTOGRAPH, WHOLE

Projections = Mapping[str, Projection]


class Effort(NamedTuple):
    """Time steps and landmarks of the regression, at most, and whether a temporal network may join it."""

    steps: int
    landmarks: int
    network: bool


#: of a model; of its fast classifier; and of a probe, by which features are compared in a second or two
FULL, FAST, PROBE = Effort(16_000, 1280, True), Effort(16_000, 1280, False), Effort(5000, 512, False)


class Prediction(NamedTuple):
    """The smoothed scores of annotated time, and the events (E, 2) of each class that are found in it."""

    curve: Curve
    events: list[np.ndarray]


def fit(
    data: Annotated,
    projections: Projections,
    effort: Effort,
    decoding: Decoding | None = None,
    long: bool | None = None,
) -> InstantClassifier:
    """A classifier of some views from all of ``data``.

    Args:
        data: the annotated time.
        projections: of the views.
        effort: how much is fitted.
        decoding: None: that of ``data``, with the usual thresholds.
        long: None: :func:`has_long_context`, which the scattered labels of self-training must not decide.
    """
    views, long = list(projections), has_long_context(data) if long is None else long
    scenes = [view for view in views if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH])]
    familiar = {view: constants.FAMILIAR * explained(data.tracks, view) for view in scenes}
    centred, used = constants.CENTRED * long, {stretch.track for stretch in data.stretches}
    data = replace(
        data, tracks=[each.with_centred(centred * (n in used)) for n, each in enumerate(data.tracks)]
    )
    sample = data.sample(views, effort.steps)
    kernel = Kernel.fit(sample, views, effort.landmarks)
    network = TemporalNetwork.fit(data.labelled(views)) if effort.network and long else None
    regression, decoding = Regression.fit(kernel, sample), decoding or decoding_of(data)
    return InstantClassifier(projections, kernel, regression, decoding, network, familiar, centred)


def has_long_context(data: Annotated) -> bool:
    """Whether most annotated time lies in long stretches, with enough events to learn their order from."""
    seconds_K = np.diff(data.known_K2)[:, 0]
    long = 2 * seconds_K[seconds_K >= constants.NETWORK_CONTEXT].sum() > seconds_K.sum()
    return bool(long and sum(map(len, data.events)) >= constants.NETWORK_EVENTS)


def predict(data: Annotated, classifier: InstantClassifier) -> Prediction:
    """The events that a classifier finds in annotated time."""
    curve = Curve.of(_scores(data, classifier), classifier.decoding.smoothing)
    return Prediction(curve, classifier.decoding.events(curve))


def cross_validate(data: Annotated, projections: Projections, effort: Effort) -> tuple[Decoding, Prediction]:
    """Predict each fold by a classifier and a decoding that are fitted without it.

    Returns:
        The decoding that all folds suggest, and the prediction.
    """
    parts = data.in_turn()
    # Of a single short stretch, nothing may be left beside a fold.
    scores = [
        _scores(own, fit(others, projections, effort)) if others.stretches else _no_scores(own)
        for others, own in parts
    ]
    found = []
    for number, (others, _) in enumerate(parts):
        elsewhere = scores[:number] + scores[number + 1 :]
        decoding = decoding_of(others, _curve(elsewhere)) if others.stretches else decoding_of(data)
        found.append(decoding.events(_curve([scores[number]])))
    events = [(own_F2 := np.concatenate(own))[own_F2[:, 0].argsort()] for own in zip(*found, strict=True)]
    return decoding_of(data, _curve(scores)), Prediction(_curve(scores), events)


def _scores(data: Annotated, classifier: InstantClassifier) -> list[TrackScores]:
    return [classifier.scores(data.tracks[each.track], (each.start, each.end)) for each in data.stretches]


def _no_scores(data: Annotated) -> list[TrackScores]:
    p_1C = np.zeros((1, len(data.classes)), np.float32)
    return [TrackScores(each.start, each.end, np.array([each.start]), p_1C) for each in data.stretches]


def _curve(folds: Sequence[Sequence[TrackScores]]) -> Curve:
    scores = sorted((each for fold in folds for each in fold), key=lambda each: each.start)
    return Curve.of(scores, constants.SMOOTHING)
