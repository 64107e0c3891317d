"""Which annotated time is learned from, and which is measured on."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines.annotated import Annotated, classes_in
from cocon.classifiers.timelines.fit import Effort, Projections, fit
from cocon.classifiers.timelines.intervals import are_points
from cocon.datasets.manifest import TEST
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.unmarked import gaps
from cocon.errors import DatasetError
from cocon.evaluation.timelines.prediction import Prediction, cross_validate, predict
from cocon.features.steps.components import StepFeatures, recordings_in
from cocon.features.steps.tracks import WINDOWS, Track
from cocon.registry.protocols import STEP
from cocon.registry.views import SPARSE_SILHOUETTE
from cocon.video import Span


class HeldOut(NamedTuple):
    """The two sides of a table of events, in some views.

    Attributes:
        training: the rows to learn from, in folds, without the time that shares its context with a test row.
        tested: the test rows; without an event among them, ``training`` itself.
        shared_recordings: the number of recordings that have rows on both sides.
        tracks: of all recordings.
        projections: of the views.
    """

    training: Annotated
    tested: Annotated
    shared_recordings: int
    tracks: Mapping[str, Sequence[Track]]
    projections: Projections

    @classmethod
    def of(cls, rows: Sequence[Event], features: Mapping[str, StepFeatures]) -> Self:
        """Divide the rows by their split; raises DatasetError if there is no event to learn from."""
        classes, test_rows = classes_in(rows), [row for row in rows if row.split == TEST]
        own, has_test = [row for row in rows if row.split != TEST], bool(classes_in(test_rows))
        if not classes_in(own):
            raise DatasetError("the training rows have no event", "mark some, or give them the split 'train'")
        if {*features} == {SPARSE_SILHOUETTE}:
            raise DatasetError(f"{SPARSE_SILHOUETTE} serves only beside other views", "add silhouette")
        tracks, step = recordings_in(features), next(iter(features.values())).step
        shared = {row.recording for row in own} & {row.recording for row in test_rows if has_test}
        if shared and classes_in(apart := _apart_from(own, test_rows)):
            own = apart
        training = tested = Annotated.of(own, tracks, classes, step=step)
        if has_test:
            tested = Annotated.of(test_rows, tracks, classes, folds=False, step=step)
            points = tuple(
                map(are_points, map(np.concatenate, zip(training.events, tested.events, strict=True)))
            )
            training, tested = replace(training, points=points), replace(tested, points=points)
        if not (training.stretches and tested.stretches):
            raise DatasetError("points alone annotate no time", "add --unmarked background")
        if not (training.watched and tested.watched):
            raise DatasetError("no annotated time could be decoded", "see `cocon shards show --status`")
        projections = {view: each.projection for view, each in features.items()}
        return cls(training, tested, len(shared), tracks, projections)

    @property
    def has_test(self) -> bool:
        """Whether test rows are measured on, and not folds."""
        return self.tested is not self.training

    def pairs(self) -> list[tuple[Annotated, Annotated]]:
        """What to learn from and what to measure on: once with test rows, else for each fold."""
        return [(self.training, self.tested)] if self.has_test else self.training.in_turn

    def predicted(self, effort: Effort) -> Prediction:
        """The timelines of what is measured on."""
        if self.has_test:
            return predict(self.tested, fit(self.training, self.projections, effort))
        return cross_validate(self.training, self.projections, effort)


def _apart_from(rows: Sequence[Event], tested: Sequence[Event]) -> list[Event]:
    gap, near = WINDOWS.reach * STEP, defaultdict(list)
    for row in tested:
        near[row.recording].append(Span(row.start - gap, row.end + gap))
    kept = []
    for row in rows:
        touched = [span for span in near[row.recording] if span.start < row.end and row.start < span.end]
        parts = gaps(touched, Span(row.start, row.end)) if touched else [Span(row.start, row.end)]
        kept += [row._replace(start=start, end=end) for start, end in parts]
    return kept
