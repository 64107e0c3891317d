"""Trains the classifier of timelines that a model holds."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.classifier import StepClassifier, explained
from cocon.classifiers.timelines.fit import Effort, fit
from cocon.features.steps.components import StepFeatures
from cocon.registry.views import PHOTOGRAPH, WHOLE


def learn(data: Annotated, features: Mapping[str, StepFeatures], effort: Effort) -> StepClassifier:
    """The classifier of annotated time, which also tells recordings that are unlike these features."""
    classifier = fit(data, {view: own.projection for view, own in features.items()}, effort)
    scenes = [view for view in features if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH])]
    kept = {view: [explained([z_TK]) for z_TK in features[view].components.values()] for view in scenes}
    least = {view: constants.FAMILIAR * float(np.quantile(own, 0.1)) for view, own in kept.items()}
    return replace(classifier, familiar=least)
