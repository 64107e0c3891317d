"""Fits the classifier of time steps: a few regressions, their shares, and the decoding."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import Head, Inputs, StepClassifier
from cocon.classifiers.timelines.measures import SELECTED, Reduction, reduced
from cocon.classifiers.timelines.ridge import Kernel, Regression
from cocon.classifiers.timelines.stacking import stacked
from cocon.classifiers.timelines.targets import Sample, sample_of
from cocon.classifiers.timelines.tuning import decoding_of
from cocon.errors import DatasetError
from cocon.features.steps.components import COMPONENTS, Projection
from cocon.features.steps.sources import by_source
from cocon.features.steps.tracks import context
from cocon.registry.views import MOTION, SILHOUETTE, SKELETON, SPARSE_SILHOUETTE

Projections = Mapping[str, Projection]


class Effort(NamedTuple):
    """How much is fitted.

    Attributes:
        steps: time steps of a regression, at most.
        landmarks: of its kernel, at most; see ``constants.FURTHER_LANDMARKS``.
        components: of each view, unless all of a regression are invariant.
    """

    steps: int
    landmarks: int
    components: int


#: of a model; and of a probe, by which features are compared in a second. The fast classifier is a probe.
FULL, PROBE = Effort(10_000, 1536, 24), Effort(4000, 256, 16)


def fit(data: Annotated, projections: Projections, effort: Effort) -> StepClassifier:
    """A classifier from all of ``data``, whose views have these projections.

    Raises:
        DatasetError: no annotated time step has all views of a source.
    """
    decoding, reductions = decoding_of(data), dict(_reductions(data, projections, effort))
    sources = by_source(view for view in data.watched[0].components if view != SPARSE_SILHOUETTE)
    sets = [[*own, *(view + SELECTED for view in own if view in reductions)] for own in sources.values()]
    data = replace(data, tracks=[reduced(track, reductions) for track in data.watched])
    heads = _heads(data, [view for views in sets for view in views], effort)
    for views in sets if len(sets) > 1 else ():  # for recordings that lack a source
        heads += _heads(data, views, effort, constants.ONE_SOURCE)
    if SPARSE_SILHOUETTE in projections:
        heads += _heads(data, [SPARSE_SILHOUETTE], effort._replace(components=COMPONENTS))
    if not heads:
        raise DatasetError("no annotated time step has a whole view", "see `cocon shards show --status`")
    return StepClassifier(projections, heads, decoding, {}, data.step, reductions=reductions)


class Reader(NamedTuple):
    """What one regression reads, and its weight unless held-out errors say otherwise."""

    views: Sequence[str]
    pooled: int
    prior: float


def readers_of(views: Sequence[str]) -> list[Reader]:
    """One of all these views, one of each alone, and two of the invariant ones, or else a second of all.

    With few recordings, a kernel on all views tells the recordings apart, and single views generalise better.
    """
    invariant = invariant_views(views) or views
    readers = [Reader(views, 1, 1), Reader(invariant, constants.POOLED, 1)]
    if len(invariant) < len(views):
        readers.append(Reader(invariant, 1, 1))
    if len(views) > 1:
        readers += [Reader([view], constants.POOLED_ALONE, 1 / len(views)) for view in views]
    return readers


def invariant_views(views: Sequence[str]) -> list[str]:
    """Those that know neither place nor direction, and so mean the same in every room."""
    return [view for view in views if view in (MOTION, SILHOUETTE, SKELETON) or view.endswith(SELECTED)]


def _reductions(data: Annotated, projections: Projections, effort: Effort) -> Iterator[tuple[str, Reduction]]:
    """Of the views of measures that the annotated time has."""
    for view, projection in projections.items():
        if not len(projection.axes_DK) and (sample := sample_of(data, [view], effort.steps)):
            x_ND = np.concatenate([own.components[view][rows] for own, rows in sample.rows], dtype=np.float32)
            labelled = x_ND, sample.targets_NC, sample.weights_N
            yield view, Reduction.fit(*labelled, effort.components, projection.scale_D)


def _heads(data: Annotated, views: Sequence[str], effort: Effort, weight: float = 1.0) -> list[Head]:
    """The regressions on these views. Together they weigh less the less of the annotated time has these."""
    if not (sample := sample_of(data, views, effort.steps)):
        return []
    readers, most = readers_of(views), min(effort.landmarks, constants.FURTHER_LANDMARKS)
    fitted = [
        _head(sample, reader, effort.components, most if number else effort.landmarks)
        for number, reader in enumerate(readers)
    ]
    errors_HNC = np.array([held_out_NC - sample.targets_NC for _, held_out_NC in fitted])
    priors_H = np.array([reader.prior for reader in readers])
    shares_HC = stacked(errors_HNC, sample.weights_N, priors_H, sum(map(len, data.events)))
    return [
        replace(head, shares_C=weight * sample.coverage**2 * shares_C)
        for (head, _), shares_C in zip(fitted, shares_HC, strict=True)
        if shares_C.any()
    ]


def _head(sample: Sample, reader: Reader, components: int, landmarks: int) -> tuple[Head, np.ndarray]:
    """One regression, and the scores of the sample's classes by those that have not seen their folds."""
    views, pooled, _ = reader
    inputs = Inputs(components, pooled, constants.CENTRED and constants.CENTRED // pooled | 1)
    if len(invariant_views(views)) == len(views):  # nothing of the room needs cancelling
        inputs = Inputs(COMPONENTS, pooled, 0)
    parts: dict[str, list[np.ndarray]] = {view: [] for view in views}
    for track, rows in sample.rows:
        for view, z_TK in inputs.of(track, views).with_centred(inputs.centred).components.items():
            parts[view].append(context(z_TK, rows // inputs.pooled))
    contexts = {view: np.concatenate(parts.pop(view)) for view in views}
    kernel = Kernel.fit(contexts, sample.weights_N, landmarks)
    targets_NO, classes = np.hstack([sample.targets_NC, sample.boundaries_NB]), sample.targets_NC.shape[1]
    regression, p_NO = Regression.fit(kernel, kernel(contexts), targets_NO, sample.weights_N, sample.folds_N)
    return Head(inputs, kernel, regression, np.ones(classes, np.float32)), p_NO[:, :classes]
