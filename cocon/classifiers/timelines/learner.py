"""Trains the classifier of timelines that a model holds."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import StepClassifier
from cocon.classifiers.timelines.fit import Effort, fit, with_familiar
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.datasets.own.untrimmed.events import Event
from cocon.features.steps.components import StepFeatures
from cocon.features.steps.tracks import Track


class Learner(NamedTuple):
    """Fits classifiers of one kind.

    Attributes:
        features: by view.
        tracks: of all recordings, in these views.
        table: the training rows.
        effort: how much is fitted.
        known: with self-training, all rows of the table: it labels the time that they leave unknown.
    """

    features: Mapping[str, StepFeatures]
    tracks: Mapping[str, Sequence[Track]]
    table: Annotated
    effort: Effort
    known: Sequence[Event] = ()

    def learn(self, rows: Sequence[Event]) -> tuple[StepClassifier, float]:
        """The classifier of some rows, and the seconds that it has labelled itself."""
        classifier = self._fit(rows)
        if guessed := self.known and pseudo_labelled(self.known, self.tracks, classifier, self.table.classes):
            # Scattered guesses say nothing of order and durations.
            classifier = replace(self._fit([*rows, *guessed]), decoding=classifier.decoding)
        return with_familiar(classifier, self.features), sum(row.end - row.start for row in guessed)

    def _fit(self, rows: Sequence[Event]) -> StepClassifier:
        data = Annotated.of(rows, self.tracks, self.table.classes, step=self.table.step)
        projections = {view: each.projection for view, each in self.features.items()}
        return fit(replace(data, points=self.table.points), projections, self.effort, self.table)
