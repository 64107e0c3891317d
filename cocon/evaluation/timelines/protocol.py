"""From a table of events and features of time steps to the classifiers of timelines and their accuracy."""

from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path

import numpy as np

from cocon.classifiers.costs import cost_of, followed, view_sets
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import InstantClassifier
from cocon.classifiers.timelines.files import EVALUATION, EVENTS, FAST_EVENTS
from cocon.classifiers.timelines.fit import (
    FAST,
    FULL,
    PROBE,
    Effort,
    Prediction,
    cross_validate,
    fit,
    has_long_context,
    predict,
)
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.classifiers.view_choice import fast_views
from cocon.datasets.own.untrimmed.events import Event
from cocon.evaluation.timelines.held_out import HeldOut
from cocon.evaluation.timelines.learning_curve import learning_curve
from cocon.evaluation.timelines.result import (
    Classifier,
    Evaluation,
    ViewSet,
    baseline_of,
    measure,
    timelines_of,
    worst_mistakes,
)
from cocon.features.steps.components import Instants, Projection, recordings_in
from cocon.files import atomic_path, write_json
from cocon.registry.views import SILHOUETTE, SKELETON, VIEWS, WHOLE

Views = tuple[str, ...]


def train(
    rows: Sequence[Event],
    instants: Mapping[str, Instants],
    framing: str,
    self_training: bool = False,
    events_first: bool = False,
) -> tuple[Evaluation, dict[str, InstantClassifier]]:
    """Learn the decoding on folds of the training time, measure, and fit on all annotated time.

    The classifier has all views; cost chooses only those of the fast one. The metrics are those of the
    table's test rows; without an event among them, of the folds.

    Args:
        rows: all annotated time.
        instants: by view.
        framing: of the clip; what crops follow is extracted as well.
        self_training: whether classifiers also learn from unknown time. Those of the folds never do: it
            would be labelled with what they are tested on.
        events_first: whether only a part of the recordings is stored, and chunks with events were preferred.

    Returns:
        The evaluation, and the classifiers by the names of their files.

    Raises:
        DatasetError: there is no event to learn from.
    """
    tracks = recordings_in(instants)
    held_out = HeldOut.of(rows, tracks)
    training, tested, classes = held_out.training, held_out.tested, held_out.training.classes
    costs, every = _view_sets(list(instants), framing), tuple(instants)

    def projections(views: Views) -> dict[str, Projection]:
        return {view: instants[view].projection for view in views}

    scores: dict[Views, float] = {}

    @cache
    def score(views: Views) -> float:
        figures = measure(training, training.points, cross_validate(training, projections(views), PROBE)[1])
        return scores.setdefault(views, (figures.frame_accuracy + figures.f1[-1]) / 2)

    def fitted(views: Views, effort: Effort) -> tuple[InstantClassifier, Classifier, Prediction]:
        decoding, prediction = cross_validate(training, projections(views), effort)
        classifier = fit(training, projections(views), effort, decoding)
        guessed = pseudo_labelled(rows, tracks, classifier, classes) if self_training else []

        def learned_from(own: Sequence[Event]) -> InstantClassifier:
            data = Annotated.of([*own, *guessed], tracks, classes, folds=False)
            return fit(data, projections(views), effort, decoding, has_long_context(training))

        if held_out.has_test:
            prediction = predict(tested, learned_from(held_out.training_rows) if guessed else classifier)
        described = Classifier(
            views=views,
            cost=costs[views],
            figures=measure(tested, training.points, prediction),
            self_labelled=sum(row.end - row.start for row in guessed),
            temporal_network=classifier.network is not None,
        )
        complete = not guessed and len(held_out.training_rows) == len(rows) and not held_out.has_test
        return classifier if complete else learned_from(rows), described, prediction

    classifier, delivered, prediction = fitted(every, FULL)
    classifiers, fast = {EVENTS: classifier}, None
    if cheap := fast_views(costs, every, score):
        classifiers[FAST_EVENTS], fast, _ = fitted(cheap, FAST)
    evaluation = Evaluation(
        classes=classes,
        held_out="test" if held_out.has_test else training.held_out,
        folds=training.folds,
        excerpts=tested.has_excerpts,
        shared_recordings=held_out.shared_recordings,
        events_first=events_first,
        delivered=delivered,
        fast=fast,
        background=measure(tested, training.points, None),
        baseline=baseline_of(tested, training),
        view_sets=tuple(
            ViewSet(views=v, cost=costs[v], score=scores[v]) for v in sorted(scores, key=costs.__getitem__)
        ),
        learning_curve=tuple(learning_curve(held_out, projections(every))),
        thresholds=classifier.decoding.thresholds,
        timelines=tuple(timelines_of(tested, prediction)),
        mistakes=tuple(worst_mistakes(tested, training.points, prediction)),
    )
    return evaluation, classifiers


def _view_sets(views: Sequence[str], framing: str) -> dict[Views, float]:
    """The costs of all views, and of the subsets of those that need no pretrained model."""
    whole = {view: name for view, name in WHOLE.items() if name in views}
    local = [view for view in views if view in (*VIEWS, SKELETON, SILHOUETTE)]
    costs = {chosen: cost_of(chosen, **followed(framing)) for chosen in view_sets(local, **followed(framing))}
    for chosen in view_sets(list(whole)) if whole else ():
        costs[tuple(whole[view] for view in chosen)] = cost_of(chosen)
    paid = [view for view in views if view not in whole.values()]
    return costs | {tuple(views): cost_of(paid, **followed(framing))}


def write_trained(folder: Path, evaluation: Evaluation, classifiers: Mapping[str, InstantClassifier]) -> None:
    """Write the result of :func:`train`; the evaluation comes last."""
    (folder / FAST_EVENTS).unlink(missing_ok=True)
    for name, classifier in classifiers.items():
        with atomic_path(folder / name) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, **classifier.arrays())
    write_json(folder / EVALUATION, evaluation.model_dump(mode="json"))
