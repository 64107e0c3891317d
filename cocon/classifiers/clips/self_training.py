"""Self-training: a classifier labels the unlabelled videos, and learns from them too.

Every unlabelled video gets a soft label, which is nearly uniform if the video is ambiguous or shows no class.
The labels are pulled towards the expected class frequencies, or the easy classes would swallow the others.

Axes: N videos, of which L are labelled and U are not; K classes that have a labelled video.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.balance import balanced_targets
from cocon.classifiers.clips.constants import (
    INVERSE_TEMPERATURE,
    PRIOR_BALANCE_LABELS,
    PRIOR_STRENGTH,
    SELF_TRAINING_ROUNDS,
)
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.ridge import kernel_scores
from cocon.datasets.equal_files import original_of
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.datasets.splits import sorted_by_hash

#: The limit on labelled and unlabelled videos together, because the time grows with their cube.
_MOST_VIDEOS = 4000
_MOST_FOLDS = 4


def unlabelled_ids(videos: Sequence[Video], split: str) -> list[str]:
    """Return the ids of the unlabelled training videos of a split.

    Videos of a group that is reserved for the test are left out, because they show its persons or its
    recording. So are copies of labelled videos.
    """
    roles = {(video.group, video.splits.get(split)) for video in videos if video.group and video.label}
    labelled = {original_of(video) for video in videos if video.label}
    return [
        video.id
        for video in videos
        if original_of(video) not in labelled
        and video.splits.get(split) == TRAIN
        and ((video.group, TEST) not in roles or (video.group, TRAIN) in roles)
    ]


def sample_of(unlabelled: Sequence[str], labelled: int) -> list[str]:
    """Sample as many unlabelled ids as fit beside ``labelled`` videos, independently of their order."""
    return sorted_by_hash(unlabelled, "self-training")[: max(_MOST_VIDEOS - labelled, 0)]


def pseudo_labels(kernel_NN: np.ndarray, labels_L: np.ndarray) -> np.ndarray:
    """Return the soft labels of the unlabelled videos, (U, K).

    No video is scored with its own pseudo-label, so a wrong one can be taken back.

    Args:
        kernel_NN: dot products of rows of length 1: first the L labelled videos, then the others.
        labels_L: class numbers, of two classes or more.
    """
    _, labels_L, counts_K = np.unique(labels_L, return_inverse=True, return_counts=True)
    class_count = len(counts_K)
    labels_LK = np.eye(class_count)[labels_L]

    def scores_after_fitting(labels_RK: np.ndarray) -> np.ndarray:
        targets_RK = balanced_targets(labels_RK)
        return kernel_scores(kernel_NN, np.arange(len(labels_RK)), targets_RK, class_count)[len(labels_L) :]

    scores_UK = scores_after_fitting(labels_LK)
    frequencies_K = _frequencies_of_labels(counts_K)
    # A class need not be as frequent as its labels.
    predicted_K = np.bincount(scores_UK.argmax(1), minlength=class_count) + 1
    trust = counts_K.mean() / (counts_K.mean() + PRIOR_BALANCE_LABELS)
    frequencies_K = (1 - trust) * frequencies_K + trust * predicted_K / predicted_K.sum()
    soft_UK = with_frequencies(scores_UK, frequencies_K)
    for _ in range(SELF_TRAINING_ROUNDS - 1):
        scores_UK = scores_after_fitting(np.r_[labels_LK, soft_UK])
        soft_UK = with_frequencies(scores_UK, frequencies_K)
    return soft_UK


class SelfTrainedFold(NamedTuple):
    """The rows of some labelled videos, the R rows of all others, and their targets without those labels."""

    held_out: np.ndarray
    fitted: np.ndarray
    targets_RK: np.ndarray


def self_trained_folds(
    kernel_NN: np.ndarray, labels_L: np.ndarray, groups_N: np.ndarray
) -> Iterator[SelfTrainedFold]:
    """Yield folds of the labelled videos, for each of which the self-training is repeated.

    Holding a video out of the last fit is not enough, since its label lives on in its neighbours'. The scores
    of a weak view would be 30 points too high. A fold holds out whole groups, with their unlabelled videos,
    and leaves each class a group to learn from.

    Args:
        kernel_NN: as for :func:`pseudo_labels`.
        labels_L: class numbers, of two classes or more.
        groups_N: the group index of each video.
    """
    classes_K, labels_L = np.unique(labels_L, return_inverse=True)
    for groups in _folds_of_groups(labels_L, groups_N[: len(labels_L)]):
        is_held_out_N = np.isin(groups_N, groups)
        held_out = np.flatnonzero(is_held_out_N[: len(labels_L)])
        fitted = np.flatnonzero(~is_held_out_N)
        labels = np.delete(labels_L, held_out)
        labels_RK = np.eye(len(classes_K))[labels]
        if len(fitted) > len(labels):
            labels_RK = np.r_[labels_RK, pseudo_labels(kernel_NN[np.ix_(fitted, fitted)], labels)]
        yield SelfTrainedFold(held_out, fitted, balanced_targets(labels_RK))


def _folds_of_groups(labels_L: np.ndarray, groups_L: np.ndarray) -> list[list[int]]:
    """Deal the groups out to F folds, so that each takes about equally many groups from every class."""
    groups_G, numbers_L = np.unique(groups_L, return_inverse=True)
    has_class_GK = np.zeros((len(groups_G), labels_L.max() + 1), bool)
    has_class_GK[numbers_L, labels_L] = True
    group_counts_K = has_class_GK.sum(0)
    usual_count = int(np.clip(np.median(group_counts_K), 2, _MOST_FOLDS))
    # The spare folds are for groups that would take the last videos of a class from each usual one.
    is_spare_F = np.arange(2 * _MOST_FOLDS) >= usual_count
    folds: list[list[int]] = [[] for _ in is_spare_F]
    taken_FK = np.zeros((len(folds), len(group_counts_K)), int)
    for group, has_class_K in zip(groups_G.tolist(), has_class_GK, strict=True):
        removes_class_F = (taken_FK + has_class_K == group_counts_K).any(1)
        crowding_F = taken_FK @ (has_class_K / group_counts_K)
        fold = np.lexsort((crowding_F, is_spare_F, removes_class_F))[0]
        if not removes_class_F[fold]:
            folds[fold].append(group)
            taken_FK[fold] += has_class_K
    return [groups for groups in folds if groups]


def _frequencies_of_labels(counts_K: np.ndarray) -> np.ndarray:
    """Return the frequencies of the labels, evened out as far as chance explains their spread."""
    mean_count = counts_K.mean()
    spread = ((counts_K - mean_count) ** 2 / mean_count).sum() / (len(counts_K) - 1)
    evened_K = mean_count + (1 - 1 / max(spread, 1)) * (counts_K - mean_count)
    return np.asarray(evened_K / counts_K.sum())


def with_frequencies(
    scores_UK: np.ndarray, frequencies_K: np.ndarray, weights_U: np.ndarray | None = None
) -> np.ndarray:
    """Return a softmax of the scores whose class totals are pulled towards these frequencies.

    This is Sinkhorn's iteration for unbalanced transport (Chizat et al. 2018, arXiv 1607.05816).
    The videos count by their ``weights_U``, by default equally.
    """
    odds_UK = softmax(INVERSE_TEMPERATURE * scores_UK / max(scores_UK.std(), 1e-6)) + 1e-12
    factors_K = np.ones(len(frequencies_K))
    for _ in range(15):
        soft_UK = odds_UK * factors_K / (odds_UK @ factors_K)[:, None]
        factors_K = (factors_K * frequencies_K / np.average(soft_UK, 0, weights_U)) ** PRIOR_STRENGTH
    return np.asarray(soft_UK)
