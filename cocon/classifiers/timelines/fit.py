"""Fits the classifier of time steps."""

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import Head, StepClassifier, explained
from cocon.classifiers.timelines.invariant import invariant_share, invariant_views
from cocon.classifiers.timelines.ridge import Kernel, Regression
from cocon.classifiers.timelines.targets import sample_of, targets_of
from cocon.classifiers.timelines.tuning import decoding_of
from cocon.datasets.own.untrimmed.time_step import SLOW
from cocon.features.steps.components import Instants, Projection
from cocon.registry.protocols import STEP
from cocon.registry.views import PHOTOGRAPH, WHOLE

Projections = Mapping[str, Projection]


class Effort(NamedTuple):
    """How much is fitted.

    Attributes:
        steps: time steps of the regression, at most.
        landmarks: of its kernel, at most.
        network: whether a temporal network may join it.
        invariant: whether the views of :mod:`cocon.classifiers.timelines.invariant` may get own heads.
    """

    steps: int
    landmarks: int
    network: bool
    invariant: bool = False


#: of a model; of its fast classifier; and of a probe, by which features are compared in a second or two
FULL, FAST, PROBE = (
    Effort(12_000, 1024, True, True),
    Effort(12_000, 1024, False, True),
    Effort(5000, 512, False),
)


def fit(
    data: Annotated, projections: Projections, effort: Effort, table: Annotated | None = None
) -> StepClassifier:
    """A classifier from all of ``data``, which must have an annotated time step.

    Args:
        data: the annotated time.
        projections: of the views of its tracks.
        effort: how much is fitted.
        table: decides which parts the classifier has, so that those of folds are like the model's; by default
            ``data``.
    """
    table = table or data
    # At a fine step the context is too short for events of seconds: half of their score is of the usual step.
    pooled = round(STEP / data.step)
    slow_C = np.array([len(own) > 0 and np.median(np.diff(own)) >= SLOW for own in table.events])
    coarse = _heads(data, table, effort, pooled, slow_C / 2) if pooled > 1 and slow_C.any() else []
    fine = _heads(data, table, effort, 1, 1 - slow_C / 2 * bool(coarse))
    return StepClassifier(projections, [*fine, *coarse], decoding_of(data), {}, data.step)


def with_familiar(classifier: StepClassifier, instants: Mapping[str, Instants]) -> StepClassifier:
    """The classifier, which now tells recordings that are unlike these."""
    scenes = [view for view in classifier.projections if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH])]
    least = {view: constants.FAMILIAR * explained(instants[view].components.values()) for view in scenes}
    return replace(classifier, familiar=least)


def has_long_context(data: Annotated, step: float) -> bool:
    """Whether most annotated time lies in stretches of many such steps (s), with enough events."""
    seconds_K = np.diff(data.known_K2)[:, 0]
    long = 2 * seconds_K[seconds_K >= constants.NETWORK_CONTEXT * step].sum() > seconds_K.sum()
    return bool(long and sum(map(len, data.events)) >= constants.NETWORK_EVENTS)


def _heads(
    data: Annotated, table: Annotated, effort: Effort, pooled: int, shares_C: np.ndarray
) -> list[Head]:
    """Those of one length of time steps; none if no such step is annotated."""
    long = has_long_context(table, pooled * data.step)
    centred = constants.CENTRED * long
    tracks = [track.pooled(pooled).with_centred(centred) for track in data.watched]
    targets_NC, weights_N = targets_of(data, np.concatenate([t.times_T for t in tracks]), pooled * data.step)
    if not weights_N.any():
        return []
    sample = sample_of(tracks, targets_NC, weights_N, effort.steps)

    def head(views: list[str], share: float) -> Head:
        network, kernel = None, Kernel.fit(sample, views, effort.landmarks)
        if effort.network and long:
            from cocon.classifiers.timelines.network_training import train_network  # a probe needs no torch

            network = train_network(tracks, views, targets_NC, weights_N)
        regression = Regression.fit(kernel, kernel(sample.contexts), sample.targets_NC, sample.weights_N)
        return Head(kernel, regression, network, centred, pooled, (share * shares_C).astype(np.float32))

    every, invariant, share = list(sample.contexts), invariant_views(sample.contexts), 0.0
    if effort.invariant and 0 < len(invariant) < len(every):
        share = invariant_share(
            data, sample_of(tracks, targets_NC, weights_N, min(effort.steps, PROBE.steps))
        )
    return [head(every, 1 - share), head(invariant, share)] if share else [head(every, 1)]
