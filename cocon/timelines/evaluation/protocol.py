"""Measures the classifiers of timelines on held-out time, while those of the model are trained."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Any

import numpy as np

from cocon.classifiers.costs import cost_of, view_sets
from cocon.classifiers.view_choice import cheap_views, fast_views
from cocon.files import atomic_path, write_json
from cocon.machine.workers import results_of
from cocon.registry.views import WHOLE, view_named
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier
from cocon.timelines.classifier.files import EVALUATION, EVENTS, FAST_EVENTS
from cocon.timelines.classifier.fit import FULL, PROBE, Effort
from cocon.timelines.classifier.learner import learn
from cocon.timelines.evaluation.failures import failures_of
from cocon.timelines.evaluation.held_out import HeldOut
from cocon.timelines.evaluation.learning_curve import learning_curve
from cocon.timelines.evaluation.metrics import FrameSeconds
from cocon.timelines.evaluation.prediction import (
    Prediction,
    cross_validate,
    fit_fold,
    joined,
    nothing,
)
from cocon.timelines.evaluation.result import (
    Classifier,
    CurvePoint,
    Delivered,
    Evaluation,
    Unmeasured,
    ViewSet,
    baseline_of,
    measure,
    timelines_of,
    worst_mistakes,
)
from cocon.timelines.evaluation.sources import predict_without, sources_of
from cocon.timelines.evaluation.summary import loss_in_words
from cocon.timelines.features.components import StepFeatures
from cocon.timelines.features.sources import VIDEO, by_source
from cocon.timelines.recordings.events import Event

Views = tuple[str, ...]


def train(
    rows: Sequence[Event],
    features: Mapping[str, StepFeatures],
    framing: str,
    frame: FrameSeconds | None = None,
    threads: int = 1,
) -> tuple[Evaluation, dict[str, StepClassifier]]:
    """Fit on all annotated time, and measure classifiers of the same kind on time that they have not seen.

    The classifier has all views; cost chooses only those of the fast one. The metrics are those of the
    table's test rows; without an event among them, of the folds.

    Args:
        rows: all annotated time.
        features: by view.
        framing: of the clip; what crops follow is extracted as well.
        frame: s from one frame of the videos to the next; by default the time step.
        threads: classifiers that are fitted at once; no result depends on it.

    Returns:
        The evaluation, and the classifiers by the names of their files.

    Raises:
        DatasetError: there is no event to learn from.
    """
    full = _Candidate(rows, features, frame)
    held_out = full.held_out
    seconds = full.frame
    costs = _view_sets(list(features), framing)
    training = held_out.training
    tested = held_out.tested
    cheap_sets = cheap_views(costs, tuple(features))
    # The longest tasks come first, so that the workers end together.
    tasks: list[Callable[[], Any]] = [full.probe_with_curve, partial(full.learn, FULL)]
    tasks += [partial(full.test, FULL, fold) for fold in range(tested.folds)]
    tasks += [partial(full.probe, views) for views in cheap_sets]
    with _one_blas_thread():
        (full_probe, curve), model, *results = results_of(tasks, threads)
        probes = dict(zip(cheap_sets, results[tested.folds :], strict=True))
        probes[tuple(features)] = full_probe
        compared, fast = _choose_fast(full, costs, probes)
    fold_predictions = results[: tested.folds]
    prediction, *without = (joined(tested, folds) for folds in zip(*fold_predictions, strict=True))
    groups = {row.recording: row.group for row in rows}
    default = full.described(prediction, costs)
    evaluation = Evaluation(
        classes=training.classes,
        held_out="test" if held_out.has_test else training.held_out,
        folds=training.folds,
        excerpts=tested.has_excerpts,
        unknown_gaps=tested.has_unknown_gaps,
        shared_recordings=held_out.shared_recordings,
        time_step=training.step,
        delivered=default,
        fast=fast[1] if fast else None,
        background=measure(tested, nothing(tested), seconds),
        baseline=baseline_of(tested, training, seconds),
        view_sets=compared,
        learning_curve=curve,
        thresholds=model.decoding.thresholds,
        timelines=tuple(timelines_of(tested, prediction)),
        mistakes=tuple(worst_mistakes(tested, prediction)),
        failures=tuple(failures_of(training, tested, prediction.events, default.figures, groups, seconds)),
        sources=tuple(sources_of(features, tested, prediction, without, seconds)),
    )
    consequences = {source.name: loss_in_words(source) for source in evaluation.sources if source.without}
    classifiers = {EVENTS: replace(model, consequences=consequences)}
    if fast:
        classifiers[FAST_EVENTS] = fast[0]
    return evaluation, classifiers


def train_unmeasured(
    rows: Sequence[Event],
    features: Mapping[str, StepFeatures],
    framing: str,
    frame: FrameSeconds | None,
    threads: int,
    no_accuracy: str,
) -> tuple[Unmeasured, dict[str, StepClassifier]]:
    """Fit the classifiers of :func:`train`, and give the sentence ``no_accuracy`` in the place of figures."""
    full = _Candidate(rows, features, frame)
    costs = _view_sets(list(features), framing)
    probed = [tuple(features), *cheap_views(costs, tuple(features))]
    tasks: list[Callable[[], Any]] = [partial(full.learn, FULL)]
    tasks += [partial(full.probe, views) for views in probed]
    with _one_blas_thread():
        model, *probes = results_of(tasks, threads)
        _, fast = _choose_fast(full, costs, dict(zip(probed, probes, strict=True)))
    result = Unmeasured(
        no_accuracy=no_accuracy,
        classes=full.held_out.training.classes,
        delivered=Delivered(views=tuple(features), cost=costs[tuple(features)]),
        fast=Delivered(views=fast[1].views, cost=fast[1].cost) if fast else None,
        time_step=full.held_out.training.step,
    )
    return result, {EVENTS: model} | ({FAST_EVENTS: fast[0]} if fast else {})


class _Candidate:
    """Measures the classifiers of some views; the arguments are those of :func:`train`."""

    def __init__(
        self,
        rows: Sequence[Event],
        features: Mapping[str, StepFeatures],
        frame: FrameSeconds | None,
    ) -> None:
        self.rows = rows
        self.features = features
        self.held_out = HeldOut.of(rows, features)
        self.frame = frame or self.held_out.training.step

    def in_views(self, views: Views) -> "_Candidate":
        """Return the candidate that has only these views."""
        if views == tuple(self.features):
            return self
        return _Candidate(self.rows, {v: self.features[v] for v in views}, self.frame)

    def learn(self, effort: Effort) -> StepClassifier:
        """Fit a classifier on all rows, those of the test included."""
        training = self.held_out.training
        data = Annotated.of(self.rows, self.held_out.tracks, training.classes, step=training.step)
        return learn(replace(data, points=training.points), self.features, effort)

    def test(self, effort: Effort, fold: int = 0) -> list[Prediction]:
        """Predict the test rows or a fold: first with all views, then without each of several sources."""
        held_out = self.held_out
        sources = by_source(self.features).values()
        training, tested = held_out.pairs()[fold]
        classifier = fit_fold(training, held_out.projections, effort)
        absent = [[], *sources] if len(sources) > 1 else [[]]
        return [predict_without(tested, classifier, views) for views in absent]

    def probe(self, views: Views) -> Prediction:
        """Return a probe's cross-validation on some of the views, for the choice of the fast ones."""
        held_out = self.in_views(views).held_out
        return cross_validate(held_out.training, held_out.projections, PROBE)

    def probe_with_curve(self) -> tuple[Prediction, tuple[CurvePoint, ...]]:
        """Return the probe of all views and the learning curve, which ends with it unless there is a test."""
        probed = self.probe(tuple(self.features))
        from_all_recordings = self.held_out.predicted(PROBE) if self.held_out.has_test else probed
        return probed, tuple(learning_curve(self.held_out, from_all_recordings, self.frame))

    def described(
        self,
        prediction: Prediction,
        costs: Mapping[Views, float],
    ) -> Classifier:
        """Return the record of this candidate, with the metrics of its held-out prediction."""
        return Classifier(
            views=tuple(self.features),
            cost=costs[tuple(self.features)],
            figures=measure(self.held_out.tested, prediction, self.frame),
        )


def _choose_fast(
    full: _Candidate, costs: Mapping[Views, float], probes: Mapping[Views, Prediction]
) -> tuple[tuple[ViewSet, ...], tuple[StepClassifier, Classifier] | None]:
    """Return the compared sets of views, and the fast classifier with its metrics if there is one."""
    in_views = cache(full.in_views)
    compared = []
    fast = None

    @cache
    def score(views: Views) -> float:
        figures = measure(in_views(views).held_out.training, probes[views], full.frame)
        frames = figures.frame_map if figures.only_points else figures.frame_accuracy
        compared.append(ViewSet(views=views, cost=costs[views], score=(frames + figures.f1[-1]) / 2))
        return compared[-1].score

    if views := fast_views(costs, tuple(full.features), score):
        cheap = in_views(views)
        prediction = cheap.test(PROBE)[0] if full.held_out.has_test else probes[views]
        fast = cheap.learn(PROBE), cheap.described(prediction, costs)
    return tuple(sorted(compared, key=lambda each: each.cost)), fast


@contextmanager
def _one_blas_thread() -> Iterator[None]:
    """Give each task a single thread, so that it rounds alike on any number of cores."""
    import scipy.linalg  # noqa: F401 - only libraries that are loaded can be limited
    from threadpoolctl import threadpool_limits

    with threadpool_limits(1, "blas"):
        yield


def _view_sets(views: Sequence[str], framing: str) -> dict[Views, float]:
    """Return the cost of all views, and of each subset of the video's that needs no pretrained model."""
    whole = {view: name for view, name in WHOLE.items() if name in views}
    video_views = by_source(views).get(VIDEO, [])
    local = [
        view for view in video_views if not view_named(view).is_pretrained and view not in whole.values()
    ]
    costs = {chosen: cost_of(chosen, framing) for chosen in view_sets(local, framing)}
    for chosen in view_sets(list(whole)) if whole else ():
        costs[tuple(whole[view] for view in chosen)] = cost_of(chosen)
    paid = [view for view in views if view not in whole.values()]
    return costs | {tuple(views): cost_of(paid, framing)}


def write_trained(
    folder: Path, evaluation: Evaluation | Unmeasured, classifiers: Mapping[str, StepClassifier]
) -> None:
    """Write the result of :func:`train`.

    Args:
        folder: in which the files are written.
        evaluation: is written last, and so tells that the folder is complete.
        classifiers: by the names of their files.
    """
    (folder / FAST_EVENTS).unlink(missing_ok=True)
    for name, classifier in classifiers.items():
        with atomic_path(folder / name) as temporary, temporary.open("wb") as file:
            np.savez(file, allow_pickle=False, **classifier.arrays())
    write_json(folder / EVALUATION, evaluation.model_dump(mode="json"))
