"""Fits the late fusion of the paper: a logistic regression per view, with given shares."""

from collections.abc import Mapping

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble, Probe
from cocon.classifiers.clips.folds import folds_of
from cocon.classifiers.clips.logistic import fit_logistic
from cocon.config.schema import Linear
from cocon.datasets.labelled_split import Split
from cocon.features.clips.table import Features


def fit_per_view(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    shares: Mapping[str, float],
    settings: Linear,
) -> LinearEnsemble:
    """Fit a classifier on the training videos of a split, and cross-validate it on them.

    Args:
        split: has training videos of at least two classes.
        groups: the group of each video id; a video without one stands alone.
        features: the features of each view.
        shares: the weights of the views to use, which add up to 1.
        settings: the settings of the logistic regressions.
    """

    def fitted(train: Mapping[str, int]) -> LinearEnsemble:
        probes = {}
        for view, share in shares.items():
            ids = [video for video in train if video in features[view].rows]
            x_ND = features[view].lazy_vectors(ids)
            labels_N = [train[video] for video in ids]
            probes[view] = Probe(share, *fit_logistic(x_ND, labels_N, len(split.classes), settings))
        return LinearEnsemble(probes, joint=False)

    held_out: dict[str, np.ndarray] = {}
    for fold in folds_of(split, groups, features):
        p_NC = fitted(fold.train).probabilities_of(features, list(fold.test))
        held_out |= zip(fold.test, p_NC, strict=True)
    return LinearEnsemble(fitted(split.train).probes, joint=False, held_out=held_out)
