"""The accuracy of the classifier of clips against the number of its labels, and whether more would help.

Axes: N training videos, of which R are fitted and H are held out; D features; K classes of a fit; P points.
"""

import math
from collections.abc import Mapping
from itertools import product
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.balance import balanced_targets, has_other_groups
from cocon.classifiers.clips.constants import PENALTY
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.folds import held_out_rows
from cocon.datasets.labelled_split import Split
from cocon.evaluation.audit import CurvePoint
from cocon.evaluation.intervals import Sample, difference_interval
from cocon.features.clips.table import Features

#: The shares of each class's labels at which the curve is measured.
_SHARES = (1 / 8, 1 / 4, 1 / 2, 1)
#: Each point is the mean of up to this many draws of the labels, until it rests on enough answers.
_MOST_DRAWS = 4
_ENOUGH_ANSWERS = 2000
#: The gain in accuracy that is worth twice the labels.
_WORTHWHILE = 0.03
#: A smaller class cannot be halved evenly, which flattens the curve although more of its videos would help.
_FEWEST_FOR_PLATEAU = 10


class Curve(NamedTuple):
    """The points of a learning curve, and whether it rises at its end; None if that is not clear."""

    points: list[CurvePoint]
    is_rising: bool | None


def learning_curve(
    split: Split, groups: Mapping[str, str], features: Mapping[str, Features], classifier: LinearEnsemble
) -> Curve:
    """Cross-validate the mean accuracy per class with an eighth, a quarter, half and all of a fold's labels.

    There are no points if a class lies in a single group, since the mean would lack it.

    Args:
        split: its training videos, a few thousand at most, must have all views.
        groups: the group of each video id.
        features: the features of each view.
        classifier: supplies the weights and scalers of the views.
    """
    ids = list(split.train)
    names = [groups.get(video) or video for video in ids]
    labels_N = np.array(list(split.train.values()))
    groups_N = np.unique(names, return_inverse=True)[1]
    if not has_other_groups(labels_N, groups_N).all():
        return Curve([], None)
    kernel_NN = np.ones((len(ids), len(ids)), np.float32)  # the 1 is the bias
    for view, probe in classifier.probes.items():
        x_ND = probe.scaler.lazy_unit(features[view].lazy_vectors(ids))[:] * probe.share**0.5
        kernel_NN += x_ND @ x_ND.T

    folds = held_out_rows(labels_N.tolist(), names)
    if len(folds) < 2:
        return Curve([], None)
    random = np.random.default_rng(0)
    hits_PN = np.zeros((len(_SHARES), len(ids)))
    points = {}
    for share, hits_N in zip(_SHARES, hits_PN, strict=True):
        draws = min(math.ceil(_ENOUGH_ANSWERS / len(ids)), _MOST_DRAWS) if share < 1 else 1
        sizes = []
        largest = 0
        for held_out_H, _ in product(folds, range(draws)):
            # The videos of a group stay together, since further takes would add less than new videos do.
            order_N = np.argsort(random.permutation(len(ids))[groups_N], kind="stable")
            fitted_R = _first_of_each_class(order_N[~np.isin(order_N, held_out_H)], labels_N, share)
            predicted_H = _predicted(kernel_NN, labels_N, fitted_R, held_out_H)
            hits_N[held_out_H] += predicted_H == labels_N[held_out_H]
            sizes.append(len(fitted_R))
            largest = max(largest, int(np.bincount(labels_N[fitted_R]).max()))
        hits_N[:] /= draws
        videos = round(sum(sizes) / len(sizes))
        points[videos] = CurvePoint(largest, videos, _by_class(hits_N, split, groups).mean)
    if len(points) < 2:
        return Curve([], None)
    curve = list(points.values())
    gains = _by_class(hits_PN[-1] - hits_PN[-2], split, groups)
    smallest_class = int(np.bincount(labels_N)[labels_N].min())
    return Curve(curve, _is_rising(gains, curve[-1].accuracy, smallest_class))


def _first_of_each_class(rows: np.ndarray, labels_N: np.ndarray, share: float) -> np.ndarray:
    """Return a share of each class's rows, rounded up."""
    by_class = (rows[labels_N[rows] == label] for label in np.unique(labels_N))
    return np.concatenate([of_class[: math.ceil(share * len(of_class))] for of_class in by_class])


def _predicted(
    kernel_NN: np.ndarray, labels_N: np.ndarray, fitted_R: np.ndarray, held_out_H: np.ndarray
) -> np.ndarray:
    """Fit the ridge regression on some rows, and return the predicted classes of others, (H,)."""
    from scipy.linalg import cho_factor, cho_solve  # several times as fast as an inverse

    classes_K, numbers_R = np.unique(labels_N[fitted_R], return_inverse=True)
    labels_RK = np.eye(len(classes_K), dtype=np.float32)[numbers_R]
    targets_RK = balanced_targets(labels_RK)
    gram_RR = kernel_NN[np.ix_(fitted_R, fitted_R)]
    gram_RR[np.diag_indices(len(fitted_R))] += PENALTY
    dual_RK = cho_solve(cho_factor(gram_RR.T, overwrite_a=True), targets_RK)
    scores_HK = kernel_NN[np.ix_(held_out_H, fitted_R)] @ dual_RK
    return np.asarray(classes_K[scores_HK.argmax(1)])


def _by_class(values_N: np.ndarray, split: Split, groups: Mapping[str, str]) -> Sample:
    """Return the values of the training videos as a sample in which every class weighs the same."""
    values: dict[str, dict[str, np.ndarray]] = {}
    for (video, label), value_1 in zip(split.train.items(), values_N[:, None], strict=True):
        values.setdefault(split.classes[label], {})[video] = value_1
    return Sample.of(values, groups)


def _is_rising(gains: Sample, accuracy: float, smallest_class: int) -> bool | None:
    """Judge a curve by the interval of the ``gains`` from half of the labels to all, and its end."""
    interval = difference_interval(gains)
    if interval.high < _WORTHWHILE and smallest_class >= _FEWEST_FOR_PLATEAU:
        return False
    has_room = accuracy < 1 - _WORTHWHILE
    if interval.low > 0 and gains.mean >= _WORTHWHILE and has_room:
        return True
    return None
