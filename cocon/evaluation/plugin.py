"""Runs the protocol of a plugin: a classifier that sees plain arrays, and never the test labels."""

import numpy as np

from cocon.config.schema import Section
from cocon.datasets.labelled_split import Split
from cocon.errors import ConfigError
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores
from cocon.features.clips.table import Features
from cocon.registry.parts import Part


def evaluate(part: Part, task: Task, split: Split, features: Features, settings: Section) -> ClassScores:
    """Return the probabilities that a plugin's function gives the test videos.

    Args:
        part: the protocol.
        task: identifies the result.
        split: the training and test videos.
        features: the features of one view.
        settings: the protocol's settings.

    Raises:
        ConfigError: the function returns something else.
    """
    train, test = split.available(features.rows)
    # A class without training videos gets no number, just as scikit-learn gives it no column.
    classes_C, labels_N = np.unique([split.train[video] for video in train], return_inverse=True)
    x_train_ND = features.lazy_vectors(train)[:]
    x_test_MD = features.lazy_vectors(test)[:]
    p_MC = np.asarray(part.code(x_train_ND, labels_N, x_test_MD, **dict(settings)))
    expected = (len(test), len(classes_C))
    if p_MC.shape != expected:
        raise ConfigError(
            f"{part} returns the shape {p_MC.shape}, and not (test videos, classes), {expected}"
        )
    if (p_MC < 0).any() or not np.allclose(p_MC.sum(1), 1, atol=1e-3):
        raise ConfigError(f"{part} returns rows that are not probabilities", "apply a softmax to them")
    probabilities = np.zeros((len(test), len(split.classes)), np.float32)
    probabilities[:, classes_C] = p_MC
    return ClassScores.of(task, split, test, probabilities)
