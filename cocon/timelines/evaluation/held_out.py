"""Which annotated time is learned from, and which is measured on."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple, Self

import numpy as np

from cocon.datasets.manifest import TEST, TRAIN
from cocon.errors import DatasetError
from cocon.grouping import lists_by_key
from cocon.registry.protocols import STEP
from cocon.registry.views import SPARSE_SILHOUETTE
from cocon.timelines.classifier.annotated import Annotated, classes_in
from cocon.timelines.classifier.fit import Effort, Projections, fit
from cocon.timelines.classifier.intervals import are_points
from cocon.timelines.evaluation.prediction import Prediction, cross_validate, predict
from cocon.timelines.features.components import StepFeatures, recordings_in
from cocon.timelines.features.tracks import WINDOWS, Track
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

#: Seconds to either side of a test row that share its context.
_GAP = WINDOWS.reach * STEP


class HeldOut(NamedTuple):
    """A table of events, divided into the time to learn from and the time to measure on.

    Attributes:
        training: the rows to learn from, in folds, without the time that shares its context with a test row.
        tested: the test rows; without an event among them, ``training`` itself.
        shared_recordings: the number of recordings that have rows on both sides.
        tracks: the time steps of all recordings.
        projections: the principal axes of stored view.
    """

    training: Annotated
    tested: Annotated
    shared_recordings: int
    tracks: Mapping[str, Sequence[Track]]
    projections: Projections

    @classmethod
    def of(cls, rows: Sequence[Event], features: Mapping[str, StepFeatures]) -> Self:
        """Divide the rows by their split; raises DatasetError if there is no event to learn from."""
        classes = classes_in(rows)
        test_rows = [row for row in rows if row.split == TEST]
        training_rows = [row for row in rows if row.split == TRAIN]
        has_test = bool(classes_in(test_rows))
        if not classes_in(training_rows):
            raise DatasetError("the training rows have no event", "mark some, or give them the split 'train'")
        if {*features} == {SPARSE_SILHOUETTE}:
            raise DatasetError(f"{SPARSE_SILHOUETTE} can only be used with other views", "add silhouette")
        tracks = recordings_in(features)
        step = next(iter(features.values())).step
        shared = {row.recording for row in training_rows} & {row.recording for row in test_rows if has_test}
        if shared:
            apart = _apart_from(training_rows, test_rows)
            if classes_in(apart):
                training_rows = apart
        training = tested = Annotated.of(training_rows, tracks, classes, step=step)
        if shared:
            training = _reserving(training, test_rows)
        if has_test:
            tested = Annotated.of(test_rows, tracks, classes, folds=False, step=step)
            points = tuple(
                are_points(np.concatenate(both)) for both in zip(training.events, tested.events, strict=True)
            )
            training = replace(training, points=points)
            tested = replace(tested, points=points)
        if not (training.stretches and tested.stretches):
            raise DatasetError("points alone annotate no time", "add --unmarked background")
        if not (training.watched and tested.watched):
            raise DatasetError("no annotated time could be decoded", "see `cocon shards show --status`")
        projections = {view: stored.projection for view, stored in features.items()}
        return cls(training, tested, len(shared), tracks, projections)

    @property
    def has_test(self) -> bool:
        """Whether test rows are measured on, and not folds."""
        return self.tested is not self.training

    def pairs(self) -> list[tuple[Annotated, Annotated]]:
        """Return pairs of training and test time: one with test rows, else one for each fold."""
        return [(self.training, self.tested)] if self.has_test else self.training.in_turn

    def predicted(self, effort: Effort) -> Prediction:
        """Fit classifiers with this effort, and return their timelines of the held-out time."""
        if self.has_test:
            return predict(self.tested, fit(self.training, self.projections, effort))
        return cross_validate(self.training, self.projections, effort)


def _reserving(training: Annotated, tested: Sequence[Event]) -> Annotated:
    """Return the training data with the test rows of its recordings, and their context, reserved."""
    spans = [
        training.offsets[row.recording] + np.array([row.start - _GAP, row.end + _GAP])
        for row in tested
        if row.recording in training.offsets
    ]
    return training.reserving(np.reshape(spans, (-1, 2)))


def _apart_from(rows: Sequence[Event], tested: Sequence[Event]) -> list[Event]:
    """Return the rows without the time that the classifier's context shares with a test row."""
    near = lists_by_key((row.recording, Span(row.start - _GAP, row.end + _GAP)) for row in tested)
    kept = []
    for row in rows:
        spans = near.get(row.recording, ())
        touched = [span for span in spans if span.start < row.end and row.start < span.end]
        parts = gaps(touched, Span(row.start, row.end)) if touched else [Span(row.start, row.end)]
        kept += [row._replace(start=start, end=end) for start, end in parts]
    return kept
