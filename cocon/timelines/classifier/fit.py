"""Fits the classifier of time steps: an ensemble of regressions (heads), their weights, and the decoding."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from cocon.errors import DatasetError
from cocon.registry.views import MOTION, SILHOUETTE, SKELETON, SPARSE_SILHOUETTE, SWAY
from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.brief import brief_classes
from cocon.timelines.classifier.brief_threshold import threshold_of_equal_time
from cocon.timelines.classifier.classifier import Head, Inputs, StepClassifier
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.classifier.measures import SELECTED, Reduction, reduced
from cocon.timelines.classifier.peak_threshold import with_best_threshold
from cocon.timelines.classifier.ridge import Kernel, Regression
from cocon.timelines.classifier.self_training import self_trained, suits_self_training
from cocon.timelines.classifier.stacking import stacked
from cocon.timelines.classifier.targets import Sample, pooled_sample, sample_of
from cocon.timelines.classifier.tuning import decoding_of
from cocon.timelines.features.components import COMPONENTS, Projection
from cocon.timelines.features.sources import by_source
from cocon.timelines.features.tracks import WINDOWS, Windows, context

Projections = Mapping[str, Projection]

_NO_CONTEXT = Windows(means=(1,), changes=(), deviations=())


class Effort(NamedTuple):
    """The size limits of a fit.

    Attributes:
        steps: the maximum number of time steps that a regression is fitted on.
        landmarks: the maximum number of Nyström landmarks; see also ``constants.FURTHER_LANDMARKS``.
        components: principal components per view. A regression on invariant views alone reads all of them.
        self_trains: whether the unknown time around marked excerpts is learned from too.
    """

    steps: int
    landmarks: int
    components: int
    self_trains: bool = False


#: The limits for a saved model. Twice the landmarks gain nothing on Suturing, FIR, UR Fall or the mice.
FULL = Effort(steps=10_000, landmarks=768, components=24, self_trains=True)
#: The limits for a probe, which compares features within a second, and for the fast classifier.
PROBE = Effort(steps=4000, landmarks=256, components=16)
#: The limits of each fit in self-training. Excerpts are too few to need more.
_SELF_TRAINED = Effort(steps=6000, landmarks=256, components=24)


def fit(data: Annotated, projections: Projections, effort: Effort) -> StepClassifier:
    """Fit a classifier on all annotated time.

    Args:
        data: the features and the true events.
        projections: the projection that produced the components of each view.
        effort: the size limits.

    Raises:
        DatasetError: no annotated time step has all views of a source.
    """
    if not (effort.self_trains and suits_self_training(data)):
        return _fit_classifier(data, projections, effort)
    return self_trained(data, partial(_fit_classifier, projections=projections, effort=_SELF_TRAINED))


def _fit_classifier(data: Annotated, projections: Projections, effort: Effort) -> StepClassifier:
    """Fit the decoding, the reductions and the ensembles."""
    decoding = decoding_of(data)
    has_no_video = data.has_no_video  # The selected views that are added below are of no known kind.
    delayed = [track._replace(times_T=track.times_T + decoding.delay) for track in data.watched]
    data = replace(data, tracks=delayed)
    reductions = dict(_fit_reductions(data, projections, effort))
    sources = by_source(view for view in data.watched[0].components if view != SPARSE_SILHOUETTE)
    view_sets = []
    for views in sources.values():
        selected_views = [view + SELECTED for view in views if view in reductions]
        view_sets.append(views + selected_views)
    data = replace(data, tracks=[reduced(track, reductions) for track in data.watched])

    attempts = [_fit_ensemble(data, [view for views in view_sets for view in views], effort)]
    if len(view_sets) > 1:
        # Heads on a single source serve recordings that lack the others.
        attempts += [_fit_ensemble(data, views, effort, constants.ONE_SOURCE) for views in view_sets]
    if SPARSE_SILHOUETTE in projections:
        attempts.append(_fit_ensemble(data, [SPARSE_SILHOUETTE], effort._replace(components=COMPONENTS)))
    ensembles = [ensemble for ensemble in attempts if ensemble is not None]
    if not ensembles:
        raise DatasetError("no annotated time step has a whole view", "see `cocon shards show --status`")
    heads = [head for ensemble in ensembles for head in ensemble.heads]
    decoding = _with_peak_thresholds(decoding, data, ensembles[0])
    if has_no_video:
        decoding = _with_brief_thresholds(decoding, data, ensembles[0])
    return StepClassifier(projections, heads, decoding, {}, data.step, reductions=reductions)


class Reader(NamedTuple):
    """The plan of one regression: its views, the steps it averages into one, its prior weight and context."""

    views: Sequence[str]
    pooled: int
    prior: float
    windows: Windows = WINDOWS


def readers_of(views: Sequence[str]) -> list[Reader]:
    """Plan the regressions of an ensemble on these views.

    One reads all views, one reads each view alone, and two read the invariant views, at a fine and a coarse
    resolution. Without invariant views, the coarse one reads all views. Single views are included because
    with few recordings they generalise better: a kernel on all views learns to tell the recordings apart.
    """
    invariant = invariant_views(views) or views
    readers = [Reader(views, 1, 1), Reader(invariant, constants.POOLED, 1)]
    if len(invariant) < len(views):
        readers.append(Reader(invariant, 1, 1))
    if len(views) > 1:
        readers += [Reader([view], constants.POOLED_ALONE, 1 / len(views)) for view in views]
    return readers


def invariant_views(views: Sequence[str]) -> list[str]:
    """Return the views that depend on neither place nor direction, and so mean the same in every room."""
    return [
        view for view in views if view in (MOTION, SILHOUETTE, SKELETON) or view.endswith((SELECTED, SWAY))
    ]


def _fit_reductions(
    data: Annotated, projections: Projections, effort: Effort
) -> Iterator[tuple[str, Reduction]]:
    """Yield a reduction for each view that has no PCA yet and is present in the annotated time."""
    for view, projection in projections.items():
        if len(projection.axes_DK):
            continue
        sample = sample_of(data, [view], effort.steps)
        if sample is None:
            continue
        x_ND = np.concatenate([track.components[view][rows] for track, rows in sample.rows], dtype=np.float32)
        reduction = Reduction.fit(
            x_ND, sample.targets_NC, sample.weights_N, effort.components, projection.scale_D
        )
        yield view, reduction


class _Ensemble(NamedTuple):
    """Weighted regressions, the N time steps that they were fitted on, and their cross-validated scores."""

    heads: list[Head]
    sample: Sample
    held_out_NC: np.ndarray


def _with_peak_thresholds(decoding: Decoding, data: Annotated, ensemble: _Ensemble) -> Decoding:
    """Return the decoding with a cross-validated threshold for each class of point events."""
    sample = ensemble.sample
    times_N = np.concatenate([track.times_T[rows] for track, rows in sample.rows])
    peaks = {}
    for number, detector in decoding.peaks.items():
        events_E = data.events[number].mean(1)
        scores_N = ensemble.held_out_NC[:, number]
        peaks[number] = with_best_threshold(detector, events_E, times_N, scores_N, sample.inclusion_N)
    return decoding.model_copy(update={"peaks": peaks})


def _with_brief_thresholds(decoding: Decoding, data: Annotated, ensemble: _Ensemble) -> Decoding:
    """Return the decoding with a cross-validated threshold for each brief class that has a background."""
    sample = ensemble.sample
    brief = brief_classes(data)
    exclusive = []
    for class_set in decoding.exclusive:
        thresholds = {}
        for number in class_set.classes:
            if class_set.has_background and number in brief:
                scores_N = ensemble.held_out_NC[:, number]
                targets_N = sample.targets_NC[:, number]
                events = len(data.events[number])
                thresholds[number] = threshold_of_equal_time(scores_N, targets_N, sample.inclusion_N, events)
        exclusive.append(class_set.model_copy(update={"own_thresholds": thresholds}))
    return decoding.model_copy(update={"exclusive": tuple(exclusive)})


def _fit_ensemble(
    data: Annotated, views: Sequence[str], effort: Effort, weight: float = 1.0
) -> _Ensemble | None:
    """Fit and weight the regressions on these views; they weigh less if the views are often absent."""
    sample = sample_of(data, views, effort.steps)
    if sample is None:
        return None
    readers = readers_of(views)
    longest_event = np.diff(np.concatenate(data.events)).max(initial=0)
    if longest_event > constants.LONG_EVENT * data.step and (invariant := invariant_views(views)):
        readers.append(Reader(invariant, constants.POOLED_LONG, 1))
    selected = [view for view in views if view.endswith(SELECTED)]
    if selected and brief_classes(data):
        # One measure may decide a brief event, such as a distance a visit, and all context only blurs it.
        readers.append(Reader(selected, 1, 1, _NO_CONTEXT))
    further_landmarks = min(effort.landmarks, constants.FURTHER_LANDMARKS)
    fitted = [
        _fit_head(sample, reader, effort.components, further_landmarks if number else effort.landmarks)
        for number, reader in enumerate(readers)
    ]
    held_out_HNC = np.array([held_out_NC for _, held_out_NC in fitted])
    errors_HNC = held_out_HNC - sample.targets_NC
    priors_H = np.array([reader.prior for reader in readers])
    shares_HC = stacked(errors_HNC, sample.weights_N, priors_H, sum(map(len, data.events)))
    heads = [
        replace(head, shares_C=weight * sample.coverage**2 * shares_C)
        for (head, _), shares_C in zip(fitted, shares_HC, strict=True)
        if shares_C.any()
    ]
    return _Ensemble(heads, sample, np.einsum("hnc,hc->nc", held_out_HNC, shares_HC))


def _fit_head(sample: Sample, reader: Reader, components: int, landmarks: int) -> tuple[Head, np.ndarray]:
    """Fit one regression, and return it with its cross-validated class scores of the sample, (N, C)."""
    views, pooled, _, windows = reader
    if len(invariant_views(views)) == len(views):  # centring has no effect of the room to remove
        inputs = Inputs(COMPONENTS, pooled, centred=0)
    else:
        odd_window = (constants.CENTRED // pooled) | 1 if constants.CENTRED else 0
        inputs = Inputs(components, pooled, centred=odd_window)
    merged, row_N = pooled_sample(sample, pooled)
    parts: dict[str, list[np.ndarray]] = {view: [] for view in views}
    for track, rows in merged.rows:
        for view, z_TK in inputs.of(track, views).with_centred(inputs.centred).components.items():
            parts[view].append(context(z_TK, rows // pooled, windows))
    contexts = {view: np.concatenate(parts.pop(view)) for view in views}
    kernel = Kernel.fit(contexts, merged.weights_N, landmarks, windows)
    targets_RO = np.hstack([merged.targets_NC, merged.boundaries_NB])
    steps_per_row = len(row_N) / len(targets_RO)
    regression, p_RO = Regression.fit(
        kernel, kernel(contexts), targets_RO, merged.weights_N, merged.folds_N, steps_per_row
    )
    class_count = sample.targets_NC.shape[1]
    return Head(inputs, kernel, regression, np.ones(class_count, np.float32)), p_RO[row_N, :class_count]
