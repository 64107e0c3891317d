"""From a table of events and the features of instants to the classifiers of timelines and their accuracy."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated, by_role, classes_in
from cocon.classifiers.timelines.classifier import InstantClassifier
from cocon.classifiers.timelines.files import EVALUATION, EVENTS, FAST_EVENTS
from cocon.classifiers.timelines.fit import (
    Prediction,
    Trial,
    choose_fast,
    choose_views,
    cross_validate,
    predict,
    refit,
    try_views,
)
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.datasets.own.untrimmed.events import Event
from cocon.errors import DatasetError
from cocon.evaluation.timelines.result import (
    Classifier,
    Evaluation,
    ViewSet,
    measure,
    timelines_of,
    worst_mistakes,
)
from cocon.features.steps.components import Instants
from cocon.features.steps.tracks import Track, tracks_of
from cocon.files import atomic_path, write_json
from cocon.shards.ranges import piece_of


def train(
    rows: Sequence[Event],
    instants: Mapping[str, Instants],
    framing: str,
    self_training: bool = False,
) -> tuple[Evaluation, dict[str, InstantClassifier]]:
    """Choose views and decoding on folds of the training time, measure, and fit on all annotated time.

    The figures are those of the table's test rows; without an event among them, of the folds.

    Args:
        rows: all annotated time.
        instants: by view.
        framing: of the clip; what crops follow is extracted as well.
        self_training: whether classifiers also learn from unknown time. Those of the folds never do: it
            would be labelled with what they are tested on.

    Returns:
        The evaluation, and the classifiers by the names of their files.

    Raises:
        DatasetError: there is no event to learn from.
    """
    tracks, classes, (training_rows, test_rows) = recordings_in(instants), classes_in(rows), by_role(rows)
    if not classes_in(training_rows):
        raise DatasetError("the training rows have no event", "mark some, or give them the split 'train'")
    training = Annotated.of(training_rows, tracks, classes)
    has_test = bool(classes_in(test_rows))
    tested = Annotated.of(test_rows, tracks, classes, folds=False) if has_test else training
    trials = try_views(training, list(instants), framing)

    @cache
    def validated(trial: Trial) -> tuple[InstantClassifier, Prediction]:
        return cross_validate(training, {view: instants[view].projection for view in trial.views})

    def f1(trial: Trial) -> float:
        return measure(training, training.points, validated(trial)[1]).f1[-1]

    def fitted(trial: Trial) -> tuple[InstantClassifier, Classifier, Prediction]:
        classifier, prediction = validated(trial)
        guessed = pseudo_labelled(rows, tracks, classifier, classes) if self_training else []

        def learned_from(own: Sequence[Event]) -> InstantClassifier:
            return refit(Annotated.of([*own, *guessed], tracks, classes, folds=False), classifier)

        of_training = learned_from(training_rows) if guessed else classifier
        if has_test:
            prediction = predict(tested, of_training)
        described = Classifier(
            views=trial.views,
            cost=trial.cost,
            figures=measure(tested, training.points, prediction),
            self_labelled=sum(row.end - row.start for row in guessed),
        )
        return learned_from(rows) if test_rows else of_training, described, prediction

    best, cheaper = choose_views(trials, sum(map(len, training.events)))
    classifier, delivered, prediction = fitted(best)
    classifiers, fast = {EVENTS: classifier}, None
    if cheaper:
        classifiers[FAST_EVENTS], fast, _ = fitted(choose_fast(best, cheaper, f1))
    evaluation = Evaluation(
        classes=classes,
        held_out="test" if has_test else training.held_out,
        folds=training.folds,
        excerpts=tested.has_excerpts,
        delivered=delivered,
        fast=fast,
        background=measure(tested, training.points, None),
        view_sets=tuple(ViewSet(**trial._asdict()) for trial in trials),
        thresholds=classifier.decoding.thresholds,
        timelines=tuple(timelines_of(tested, prediction)),
        mistakes=tuple(worst_mistakes(tested, training.points, prediction)),
    )
    return evaluation, classifiers


def recordings_in(instants: Mapping[str, Instants]) -> dict[str, list[Track]]:
    """The tracks of each recording, from the pieces that every view has."""
    first, pieces = next(iter(instants.values())), defaultdict(list)
    for video in sorted(first.times, key=piece_of):
        if all(
            len(view.components.get(video, ())) == len(first.components[video]) for view in instants.values()
        ):
            components = {name: view.components[video] for name, view in instants.items()}
            pieces[piece_of(video)[0]].append((first.times[video], components))
    return {recording: tracks_of(own) for recording, own in pieces.items()}


def write_trained(folder: Path, evaluation: Evaluation, classifiers: Mapping[str, InstantClassifier]) -> None:
    """Write the result of :func:`train`; the evaluation comes last."""
    (folder / FAST_EVENTS).unlink(missing_ok=True)
    for name, classifier in classifiers.items():
        with atomic_path(folder / name) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, **classifier.arrays())
    write_json(folder / EVALUATION, evaluation.model_dump(mode="json"))
