"""Logistic regression: the linear probe on frozen features, and a baseline on the frame size alone."""

import logging
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cocon.config.schema import Linear
from cocon.evaluation.features import Features
from cocon.evaluation.metrics import Task
from cocon.evaluation.scaling import Scaler
from cocon.evaluation.scores import ClassScores
from cocon.evaluation.splits import Split

log = logging.getLogger(__name__)
#: the logit of a class without a training video
IMPOSSIBLE = -1e9


def evaluate(task: Task, split: Split, features: Features, settings: Linear) -> ClassScores:
    """Fit logistic regression on the training videos; probabilities of the test videos.

    The input is the concatenation of mean and maximum of the encoder's features and the aggregator's
    state, each dimension standardised on the training videos.

    Raises:
        DatasetError: Too few videos or classes (see `Split.available`), or features that are not finite.
    """
    train, test = split.available(features.rows)
    x_train_ND, x_test_ND = features.vectors(train), features.vectors(test)
    return ClassScores.of(task, split, test, _probabilities(split, train, x_train_ND, x_test_ND, settings))


@dataclass(frozen=True)
class FrameSize:
    """Accuracy of logistic regression on log aspect ratio and log size, on the test videos of a split.

    Attributes:
        split: its name.
        sizes: number of different sizes (width and height) of training and test videos.
        top1: accuracy.
        n: test videos.
    """

    split: str
    sizes: int
    top1: float
    n: int


def classes_by_size(split: Split, sizes: Mapping[str, tuple[int, int]]) -> FrameSize:
    """Predict labels from the logarithms of aspect ratio and size (geometric mean of width and height).

    Where a class comes from other cameras than the rest, its videos may have other sizes; a network sees the
    aspect ratio, and much of the size, of what it is given. This is the baseline for such data sets.

    Args:
        split: labels.
        sizes: width and height in px by video.

    Raises:
        DatasetError: no training or test video has a size.
    """
    train, test = split.available(sizes)
    listed = [sizes[video] for video in (*train, *test)]
    width_N, height_N = np.log(np.array(listed, float)).T
    x_N2 = np.stack([width_N - height_N, (width_N + height_N) / 2], 1)
    settings = Linear(inverse_regularisation=1.0, max_iterations=2000)
    probabilities_NC = _probabilities(split, train, x_N2[: len(train)], x_N2[len(train) :], settings)
    right_N = probabilities_NC.argmax(1) == [split.test[video] for video in test]
    return FrameSize(split.name, len(set(listed)), float(right_N.mean()), len(test))


def _probabilities(
    split: Split, train: list[str], x_train_ND: np.ndarray, x_test_ND: np.ndarray, settings: Linear
) -> np.ndarray:
    """Fit on the rows of the videos ``train``; probabilities of the classes for the other rows."""
    labels = [split.train[video] for video in train]
    scaler, weight_DC, bias_C = fit_logistic(x_train_ND, labels, len(split.classes), settings)
    return softmax(scaler.standard(x_test_ND) @ weight_DC + bias_C).astype(x_test_ND.dtype)


def fit_logistic(
    x_ND: np.ndarray, labels: Sequence[int], classes: int, settings: Linear
) -> tuple[Scaler, np.ndarray, np.ndarray]:
    """Logistic regression on standardised features: the scaler, and the logits' weight (D, C) and bias (C,).

    A class without a training video has the probability 0.
    """
    # Not at the top: the tables of an ablation need no extra.
    from sklearn.exceptions import ConvergenceWarning
    from sklearn.linear_model import LogisticRegression
    from sklearn.preprocessing import StandardScaler

    standard = StandardScaler()
    classifier = LogisticRegression(C=settings.inverse_regularisation, max_iter=settings.max_iterations)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", ConvergenceWarning)
        classifier.fit(standard.fit_transform(x_ND), labels)
    if any(issubclass(warning.category, ConvergenceWarning) for warning in caught):
        log.warning("logistic regression did not converge in %d iterations", settings.max_iterations)
    weight_DC, bias_C = np.zeros((x_ND.shape[1], classes)), np.full(classes, IMPOSSIBLE)
    bias_C[classifier.classes_] = 0
    fitted = classifier.classes_[-len(classifier.coef_) :]  # of two classes, the first has the logit 0
    weight_DC[:, fitted], bias_C[fitted] = classifier.coef_.T, classifier.intercept_
    return Scaler(standard.mean_, 1 / standard.scale_), weight_DC, bias_C


def softmax(logits_NC: np.ndarray) -> np.ndarray:
    """Probabilities (N, C) whose rows add up to 1."""
    powers_NC = np.exp(logits_NC - logits_NC.max(1, keepdims=True))
    return np.asarray(powers_NC / powers_NC.sum(1, keepdims=True))
