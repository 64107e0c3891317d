"""Logistic regression: the linear probe on frozen features, and a baseline on the frame size alone."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from cocon.classifiers.clips.logistic import fit_logistic, softmax
from cocon.config.schema import Linear
from cocon.datasets.labelled_split import Split
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores
from cocon.features.clips.rows import Rows, blocks_of
from cocon.features.clips.table import Features


def evaluate(task: Task, split: Split, features: Features, settings: Linear) -> ClassScores:
    """Fit a logistic regression on the training videos, and return the probabilities of the test videos.

    The input is all that ``clip.pooling`` gives, each dimension standardised on the training videos.

    Args:
        task: Identifies the result.
        split: The training and test videos.
        features: The features of one view.
        settings: The regularisation and the iteration limit.

    Raises:
        DatasetError: Too few videos or classes (see `Split.available`), or features that are not finite.
    """
    train, test = split.available(features.rows)
    x_train_ND = features.lazy_vectors(train)
    x_test_ND = features.lazy_vectors(test)
    probabilities_NC = _probabilities(split, train, x_train_ND, x_test_ND, settings)
    return ClassScores.of(task, split, test, probabilities_NC.astype(np.float32))


def evaluate_last_stage(task: Task, split: Split, features: Features, settings: Linear) -> ClassScores:
    """Do what :func:`evaluate` does, without the features of the encoder's inner stages."""
    return evaluate(task, split, features.of_last_stage(), settings)


@dataclass(frozen=True)
class FrameSize:
    """Accuracy of logistic regression on log aspect ratio and log size, on the test videos of a split.

    Attributes:
        split: the name of the split.
        sizes: number of different sizes (width and height) of training and test videos.
        top1: the accuracy, from 0 to 1.
        n: the number of test videos.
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
        split: the labelled training and test videos.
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
    split: Split, train: list[str], x_train_ND: Rows, x_test_ND: Rows, settings: Linear
) -> np.ndarray:
    """Fit on the videos ``train``, and return the class probabilities of the test rows."""
    labels = [split.train[video] for video in train]
    scaler, weight_DC, bias_C = fit_logistic(x_train_ND, labels, len(split.classes), settings)
    logits = [scaler.standard(x_test_ND[block]) @ weight_DC + bias_C for block in blocks_of(len(x_test_ND))]
    return softmax(np.concatenate(logits))
