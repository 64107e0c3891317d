"""Trains the classifier of timelines that a model holds."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import StepClassifier, explained
from cocon.classifiers.timelines.fit import Effort, fit
from cocon.classifiers.timelines.self_training import pseudo_labelled
from cocon.datasets.own.untrimmed.events import Event
from cocon.features.steps.components import StepFeatures
from cocon.features.steps.tracks import Track
from cocon.registry.views import PHOTOGRAPH, WHOLE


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
        return fit(replace(data, points=self.table.points), projections, self.effort)


def with_familiar(classifier: StepClassifier, features: Mapping[str, StepFeatures]) -> StepClassifier:
    """The classifier, which now tells recordings that are unlike these."""
    scenes = [view for view in classifier.projections if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH])]
    kept = {view: [explained([z_TK]) for z_TK in features[view].components.values()] for view in scenes}
    least = {view: constants.FAMILIAR * float(np.quantile(own, 0.1)) for view, own in kept.items()}
    return replace(classifier, familiar=least)
