"""Fits the classifier of time steps."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import Head, Inputs, StepClassifier, explained
from cocon.classifiers.timelines.intervals import holding
from cocon.classifiers.timelines.invariant import invariant_share, invariant_views
from cocon.classifiers.timelines.measures import SELECTED, Reduction, reduced
from cocon.classifiers.timelines.network_training import train_network
from cocon.classifiers.timelines.ridge import Kernel, Regression, Sample
from cocon.classifiers.timelines.targets import boundary_targets, drawn, sample_of, targets_of
from cocon.classifiers.timelines.tuning import decoding_of
from cocon.datasets.own.untrimmed.time_step import SLOW
from cocon.errors import DatasetError
from cocon.features.steps.components import COMPONENTS, Projection, StepFeatures
from cocon.features.steps.sources import by_source, has_views
from cocon.registry.protocols import STEP
from cocon.registry.views import PHOTOGRAPH, SPARSE_SILHOUETTE, WHOLE

Projections = Mapping[str, Projection]


class Effort(NamedTuple):
    """How much is fitted.

    Attributes:
        steps: time steps of the regression, at most.
        landmarks: of its kernel, at most.
        network: whether a temporal network may join it.
        components: of each view, in the head of all views. The regression gains little by more than 16.
    """

    steps: int
    landmarks: int
    network: bool
    components: int = 32


#: of a model; and of a probe, by which features are compared in a second. The fast classifier is a probe.
FULL, PROBE = Effort(10_000, 1024, True), Effort(4000, 384, False, 16)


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
    table, decoding = table or data, decoding_of(data)
    reductions = dict(_reductions(data, projections, effort))
    sources = by_source(view for view in data.watched[0].components if view != SPARSE_SILHOUETTE)
    sets = [[*own, *(view + SELECTED for view in own if view in reductions)] for own in sources.values()]
    data = replace(data, tracks=[reduced(track, reductions) for track in data.watched])
    heads = _of_views(data, table, effort, [view for views in sets for view in views], 1)
    for views in sets if len(sets) > 1 else ():
        heads += _of_views(data, table, effort, views, constants.ONE_SOURCE)
    if SPARSE_SILHOUETTE in projections and _known(data, [SPARSE_SILHOUETTE]).any():
        sparse = _Training(data, [SPARSE_SILHOUETTE], Inputs(COMPONENTS, 1, 0))
        heads.append(sparse.head(sparse.sample(effort.steps), effort.landmarks, np.ones(len(data.classes))))
    if not heads:
        raise DatasetError("no annotated time step has a whole view", "see `cocon shards show --status`")
    return StepClassifier(projections, heads, decoding, {}, data.step, reductions=reductions)


def _reductions(data: Annotated, projections: Projections, effort: Effort) -> Iterator[tuple[str, Reduction]]:
    """Of the views of measures that the annotated time has."""
    for view, projection in projections.items():
        if not len(projection.axes_DK) and (known_N := _known(data, [view])).any():
            times_N = np.concatenate([track.times_T for track in data.watched])
            targets_NC, weights_N = targets_of(data, times_N, data.step)
            kept, weights_S, own = drawn(data.watched, weights_N * known_N, effort.steps)
            x_SD = np.concatenate([track.components[view][rows] for track, rows in own], dtype=np.float32)
            yield (
                view,
                Reduction.fit(x_SD, targets_NC[kept], weights_S, effort.components, projection.scale_D),
            )


def _of_views(
    data: Annotated, table: Annotated, effort: Effort, views: list[str], weight: float
) -> list[Head]:
    """The heads of some views. They weigh less the less of the annotated time has these views."""
    if not (known := _known(data, views).sum()):
        return []
    weight *= (known / _known(data, []).sum()) ** 2
    # At a fine step the context is too short for events of seconds: half of their score is of the usual step.
    pooled = round(STEP / data.step)
    slow_C = np.array([len(own) > 0 and np.median(np.diff(own)) >= SLOW for own in table.events])
    has_coarse = pooled > 1 and slow_C.any() and _known(data, views, pooled).any()
    coarse = _heads(data, table, effort, views, pooled, weight * slow_C / 2) if has_coarse else []
    return [*_heads(data, table, effort, views, 1, weight * (1 - slow_C / 2 * has_coarse)), *coarse]


def with_familiar(classifier: StepClassifier, features: Mapping[str, StepFeatures]) -> StepClassifier:
    """The classifier, which now tells recordings that are unlike these."""
    scenes = [view for view in classifier.projections if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH])]
    kept = {view: [explained([z_TK]) for z_TK in features[view].components.values()] for view in scenes}
    least = {view: constants.FAMILIAR * float(np.quantile(own, 0.1)) for view, own in kept.items()}
    return replace(classifier, familiar=least)


def has_long_context(data: Annotated, step: float) -> bool:
    """Whether most annotated time lies in stretches of many such steps (s), with enough events."""
    seconds_K = np.diff(data.known_K2)[:, 0]
    long = 2 * seconds_K[seconds_K >= constants.NETWORK_CONTEXT * step].sum() > seconds_K.sum()
    return bool(long and sum(map(len, data.events)) >= constants.NETWORK_EVENTS)


def is_slow(data: Annotated) -> bool:
    """Whether the step is the usual one, and events and the pauses between bouts last seconds."""
    if data.step < STEP or any(data.points):
        return False
    return all(
        min(np.median(np.diff(own_E2)), np.quantile(own_E2[1:, 0] - own_E2[:-1, 1], 0.25)) >= SLOW
        for own_E2 in data.events
        if len(own_E2) > 1
    )


def _known(data: Annotated, views: Sequence[str], pooled: int = 1) -> np.ndarray:
    """Whether each time step is annotated and has some views, when so many are pooled into one; bool (N,)."""
    times = [track._replace(components={}).pooled(pooled).times_T for track in data.watched]
    known_N = holding(data.known_K2, np.concatenate(times) + 1e-6) >= 0
    if views:
        known_N &= np.concatenate([has_views(track.components, views)[::pooled] for track in data.watched])
    return known_N


class _Training:
    """The annotated time steps in some views, as a head reads them."""

    def __init__(self, data: Annotated, views: Sequence[str], inputs: Inputs) -> None:
        self.data, self.views, self.inputs, self.step = data, views, inputs, inputs.pooled * data.step
        self.tracks = [inputs.of(track, views).with_centred(inputs.centred) for track in data.watched]
        times_N = np.concatenate([track.times_T for track in self.tracks])
        self.targets_NC, self.weights_N = targets_of(data, times_N, self.step)
        self.weights_N *= _known(data, views, inputs.pooled)

    def sample(self, size: int) -> Sample:
        return sample_of(self.tracks, self.targets_NC, self.weights_N, size)

    def head(self, sample: Sample, landmarks: int, shares_C: np.ndarray) -> Head:
        kernel = Kernel.fit(sample, self.views, landmarks)
        targets_NO = np.hstack([sample.targets_NC, boundary_targets(self.data, sample.times_N, self.step)])
        regression = Regression.fit(kernel, kernel(sample.contexts), targets_NO, sample.weights_N)
        return Head(self.inputs, kernel, regression, None, shares_C.astype(np.float32))


def _heads(
    data: Annotated, table: Annotated, effort: Effort, views: list[str], pooled: int, shares_C: np.ndarray
) -> list[Head]:
    """Those of one length of time steps."""
    long = has_long_context(table, pooled * data.step)
    stride, invariant_stride = constants.SLOW_STRIDES
    if not (long and is_slow(table) and all(_known(data, views, n).any() for n in constants.SLOW_STRIDES)):
        stride = invariant_stride = 1
    inputs = Inputs(effort.components, pooled * stride, (constants.CENTRED // stride | 1) * long)
    every = _Training(data, views, inputs)
    sample = every.sample(effort.steps)
    share = invariant_share(data, sample)
    head = every.head(sample, effort.landmarks, (1 - share) * shares_C)
    if effort.network and long:
        network = train_network(every.tracks, views, every.targets_NC, every.weights_N, stride)
        head = replace(head, network=network)
    if not share:
        return [head]
    # These views are measurements, which mean the same in every room: they are not centred.
    own = _Training(data, invariant_views(views), Inputs(COMPONENTS, pooled * invariant_stride, 0))
    return [head, own.head(own.sample(effort.steps), effort.landmarks, share * shares_C)]
