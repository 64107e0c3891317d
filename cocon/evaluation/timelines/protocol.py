"""From a table of events and features of time steps to the classifiers of timelines and their accuracy."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from cocon.classifiers.costs import cost_of, followed, view_sets
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.files import EVALUATION, EVENTS, FAST_EVENTS
from cocon.classifiers.timelines.fit import FULL, PROBE, Effort, fit, with_familiar
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.classifiers.view_choice import fast_views
from cocon.datasets.own.untrimmed.events import Event
from cocon.evaluation.timelines.failures import failures_of
from cocon.evaluation.timelines.held_out import HeldOut
from cocon.evaluation.timelines.learning_curve import learning_curve
from cocon.evaluation.timelines.prediction import (
    Prediction,
    cross_validate,
    joined,
    nothing,
    predict,
    predict_fold,
)
from cocon.evaluation.timelines.result import (
    Classifier,
    CurvePoint,
    Evaluation,
    ViewSet,
    baseline_of,
    measure,
    timelines_of,
    worst_mistakes,
)
from cocon.features.steps.components import StepFeatures
from cocon.files import atomic_path, write_json
from cocon.machine.workers import results_of
from cocon.registry.views import WHOLE, view_named

Views = tuple[str, ...]


def train(
    rows: Sequence[Event],
    features: Mapping[str, StepFeatures],
    framing: str,
    self_training: bool = False,
    events_first: bool = False,
    frame: float | None = None,
    threads: int = 1,
) -> tuple[Evaluation, dict[str, StepClassifier]]:
    """Fit on all annotated time, and measure classifiers of the same kind on time that they have not seen.

    The classifier has all views; cost chooses only those of the fast one. The metrics are those of the
    table's test rows; without an event among them, of the folds.

    Args:
        rows: all annotated time.
        features: by view.
        framing: of the clip; what crops follow is extracted as well.
        self_training: whether classifiers also learn from unknown time. Those of the folds never do: it
            would be labelled with what they are tested on.
        events_first: whether only a part of the recordings is stored, and chunks with events were preferred.
        frame: s from one frame of the videos to the next; by default the time step.
        threads: classifiers that are fitted at once; no result depends on it.

    Returns:
        The evaluation, and the classifiers by the names of their files.

    Raises:
        DatasetError: there is no event to learn from.
    """
    held_out = HeldOut.of(rows, features)
    training, tested, seconds = held_out.training, held_out.tested, frame or held_out.training.step
    costs, every = _view_sets(list(features), framing), tuple(features)

    @cache
    def in_views(views: Views) -> HeldOut:
        return held_out if views == every else HeldOut.of(rows, {view: features[view] for view in views})

    @cache
    def probed(views: Views) -> Prediction:
        """The choice of views, the fast classifier's figures and the curve share these folds."""
        return cross_validate(in_views(views).training, in_views(views).projections, PROBE)

    def described(views: Views, trained: _Trained) -> Classifier:
        return Classifier(
            views=views,
            cost=costs[views],
            figures=measure(in_views(views).tested, trained.prediction, seconds),
            self_labelled=trained.self_labelled,
            temporal_network=any(head.network for head in trained.classifier.heads),
        )

    def extras() -> tuple[dict[Views, float], Views | None, _Trained | None, tuple[CurvePoint, ...]]:
        scores: dict[Views, float] = {}

        def score(views: Views) -> float:
            figures = measure(in_views(views).training, probed(views), seconds)
            frames = figures.frame_map if figures.only_points else figures.frame_accuracy
            return scores.setdefault(views, (frames + figures.f1[-1]) / 2)

        fast = None
        if cheap := fast_views(costs, every, score):
            own = _Learner(rows, in_views(cheap), PROBE, self_training)
            fast = _Trained(*own.learn(rows), own.test() if held_out.has_test else probed(cheap))
        of_all = held_out.predicted(PROBE) if held_out.has_test else probed(every)
        return scores, cheap, fast, tuple(learning_curve(held_out, of_all, seconds))

    learner = _Learner(rows, held_out, FULL, self_training)
    folds = [partial(predict_fold, training, n, held_out.projections, FULL) for n in range(training.folds)]
    # The longest tasks come first, so that the workers end together.
    tasks: list[Callable[[], Any]] = [partial(learner.learn, rows), extras]
    tasks += [learner.test] if held_out.has_test else folds
    (model, self_labelled), (scores, cheap, fast, points), *parts = _side_by_side(tasks, threads)
    full = _Trained(model, self_labelled, parts[0] if held_out.has_test else joined(training, parts))
    delivered, groups = described(every, full), {row.recording: row.group for row in rows}
    evaluation = Evaluation(
        classes=training.classes,
        held_out="test" if held_out.has_test else training.held_out,
        folds=training.folds,
        excerpts=tested.has_excerpts,
        unknown_gaps=tested.has_unknown_gaps,
        shared_recordings=held_out.shared_recordings,
        events_first=events_first,
        time_step=training.step,
        delivered=delivered,
        fast=described(cheap, fast) if cheap and fast else None,
        background=measure(tested, nothing(tested), seconds),
        baseline=baseline_of(tested, training, seconds),
        view_sets=tuple(
            ViewSet(views=v, cost=costs[v], score=scores[v]) for v in sorted(scores, key=costs.__getitem__)
        ),
        learning_curve=points,
        thresholds=full.classifier.decoding.thresholds,
        timelines=tuple(timelines_of(tested, full.prediction)),
        mistakes=tuple(worst_mistakes(tested, full.prediction)),
        failures=tuple(
            failures_of(training, tested, full.prediction.events, delivered.figures, groups, seconds)
        ),
    )
    files = {EVENTS: full} | ({FAST_EVENTS: fast} if fast else {})
    return evaluation, {name: with_familiar(each.classifier, features) for name, each in files.items()}


class _Trained(NamedTuple):
    """The classifier of all rows, the seconds that it has labelled itself, and timelines of held-out time."""

    classifier: StepClassifier
    self_labelled: float
    prediction: Prediction


class _Learner(NamedTuple):
    """Fits the classifiers of one kind; ``rows`` are all of the table."""

    rows: Sequence[Event]
    held_out: HeldOut
    effort: Effort
    self_training: bool

    def learn(self, rows: Sequence[Event]) -> tuple[StepClassifier, float]:
        """The classifier of some rows, and the seconds that it has labelled itself."""
        first, classes = self._fit(rows), self.held_out.training.classes
        guessed = self.self_training and pseudo_labelled(self.rows, self.held_out.tracks, first, classes)
        if not guessed:
            return first, 0.0
        # Scattered guesses say nothing of order and durations.
        second = replace(self._fit([*rows, *guessed]), decoding=first.decoding)
        return second, sum(row.end - row.start for row in guessed)

    def test(self) -> Prediction:
        """The timelines of the test rows."""
        return predict(self.held_out.tested, self.learn(self.held_out.training_rows)[0])

    def _fit(self, rows: Sequence[Event]) -> StepClassifier:
        training = self.held_out.training
        data = Annotated.of(rows, self.held_out.tracks, training.classes, step=training.step)
        return fit(replace(data, points=training.points), self.held_out.projections, self.effort, training)


def _side_by_side(tasks: Sequence[Callable[[], Any]], workers: int) -> list[Any]:
    """The arithmetic of a task is not divided further, so that it rounds alike on any number of cores."""
    import scipy.linalg  # noqa: F401 - only libraries that are loaded can be limited
    from threadpoolctl import threadpool_limits

    with threadpool_limits(1, "blas"):
        return results_of(tasks, workers)


def _view_sets(views: Sequence[str], framing: str) -> dict[Views, float]:
    """The costs of all views, and of the subsets of those that need no pretrained model."""
    whole = {view: name for view, name in WHOLE.items() if name in views}
    local = [view for view in views if not view_named(view).is_pretrained and view not in whole.values()]
    costs = {chosen: cost_of(chosen, **followed(framing)) for chosen in view_sets(local, **followed(framing))}
    for chosen in view_sets(list(whole)) if whole else ():
        costs[tuple(whole[view] for view in chosen)] = cost_of(chosen)
    paid = [view for view in views if view not in whole.values()]
    return costs | {tuple(views): cost_of(paid, **followed(framing))}


def write_trained(folder: Path, evaluation: Evaluation, classifiers: Mapping[str, StepClassifier]) -> None:
    """Write the result of :func:`train`; the evaluation comes last."""
    (folder / FAST_EVENTS).unlink(missing_ok=True)
    for name, classifier in classifiers.items():
        with atomic_path(folder / name) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, **classifier.arrays())
    write_json(folder / EVALUATION, evaluation.model_dump(mode="json"))
