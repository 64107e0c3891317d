"""Trains the classifier of timelines that a model holds."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from cocon.registry.views import PHOTOGRAPH, WHOLE
from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.classifier import StepClassifier, explained
from cocon.timelines.classifier.fit import Effort, fit
from cocon.timelines.features.components import StepFeatures


def learn(data: Annotated, features: Mapping[str, StepFeatures], effort: Effort) -> StepClassifier:
    """Fit a classifier, together with the thresholds by which it detects out-of-distribution recordings.

    Args:
        data: the annotated recordings.
        features: the stored features of each view.
        effort: the size limits of the fit.
    """
    projections = {view: view_features.projection for view, view_features in features.items()}
    classifier = fit(data, projections, effort)
    thresholds = {}
    for view, view_features in features.items():
        if view in (PHOTOGRAPH, WHOLE[PHOTOGRAPH]):  # only rgb shows the scene
            explained_by_chunk = [explained([z_TK]) for z_TK in view_features.components.values()]
            thresholds[view] = constants.FAMILIAR * float(np.quantile(explained_by_chunk, 0.1))
    return replace(classifier, familiar=thresholds)
