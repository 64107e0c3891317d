"""Self-training: a classifier labels the unlabelled videos, and learns from them too.

All get soft labels, which are even for doubtful videos and for those of no class. They are drawn towards the
expected frequencies: by confidence alone, the easy classes would swallow the others.
"""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.clips.constants import FIRMNESS, SHARPNESS, SOFT_ROUNDS
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.ridge import kernel_scores
from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.manifest import TEST, TRAIN, Video

#: labelled and unlabelled videos together, at most: time grows with the cube
_MOST_VIDEOS = 4000


def unlabelled_ids(videos: Sequence[Video], split: str) -> list[str]:
    """The training videos of a split that have no label.

    Those of a group that is kept for the test are left out: they show its persons or its recording.
    """
    roles = {(video.group, video.splits.get(split)) for video in videos if video.group and video.label}
    return [
        video.id
        for video in videos
        if not video.label
        and video.splits.get(split) == TRAIN
        and ((video.group, TEST) not in roles or (video.group, TRAIN) in roles)
    ]


def sample_of(unlabelled: Sequence[str], labelled: int) -> list[str]:
    """The unlabelled videos that are learned from beside so many labelled ones; the same in any order."""
    return sorted_by_hash(unlabelled, "self-training")[: max(_MOST_VIDEOS - labelled, 0)]


def pseudo_labels(kernel_NN: np.ndarray, labels_L: np.ndarray) -> np.ndarray:
    """The soft labels of the unlabelled videos, (N - L, K), over the K classes that have a labelled one.

    No video is scored with its own pseudo-label, so a wrong one can be taken back.

    Args:
        kernel_NN: dot products of rows of length 1: first the L labelled videos, then the others.
        labels_L: class numbers, of two classes or more.
    """
    _, labels_L, counts_K = np.unique(labels_L, return_inverse=True, return_counts=True)
    count, known, even = len(labels_L), len(counts_K), counts_K.mean()
    # The classes' frequencies are those of the labels, evened out as far as chance explains their spread.
    spread = ((counts_K - even) ** 2 / even).sum() / (known - 1)
    frequencies_K = (even + (1 - 1 / max(spread, 1)) * (counts_K - even)) / count
    rows, targets_RK = np.arange(count), labels_L
    for _ in range(SOFT_ROUNDS):
        soft_UK = _balanced(kernel_scores(kernel_NN, rows, targets_RK, known)[count:], frequencies_K)
        rows, targets_RK = np.arange(len(kernel_NN)), np.r_[np.eye(known)[labels_L], soft_UK]
    return soft_UK


def _balanced(scores_UK: np.ndarray, frequencies_K: np.ndarray) -> np.ndarray:
    """A softmax whose classes are drawn towards these frequencies.

    This is Sinkhorn's iteration for unbalanced transport (Chizat et al. 2018, arXiv 1607.05816).
    """
    odds_UK = softmax(SHARPNESS * scores_UK / max(scores_UK.std(), 1e-6)) + 1e-12
    factors_K = np.ones(len(frequencies_K))
    for _ in range(15):
        soft_UK = odds_UK * factors_K / (odds_UK @ factors_K)[:, None]
        factors_K = (factors_K * frequencies_K / soft_UK.mean(0)) ** FIRMNESS
    return np.asarray(soft_UK)
