"""Self-training: a classifier labels the unlabelled videos, and learns from them too.

Every unlabelled video gets a soft label, which is nearly uniform if the video is ambiguous or shows no class.
The labels are pulled towards the expected class frequencies, or the easy classes would swallow the others.

Axes: N videos, of which L are labelled and U are not; K classes that have a labelled video.
"""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.clips.constants import FIRMNESS, SHARPNESS, SOFT_ROUNDS
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.ridge import kernel_scores
from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.manifest import TEST, TRAIN, Video

#: The limit on labelled and unlabelled videos together, because the time grows with their cube.
_MOST_VIDEOS = 4000


def unlabelled_ids(videos: Sequence[Video], split: str) -> list[str]:
    """Return the ids of the unlabelled training videos of a split.

    Videos of a group that is reserved for the test are left out, because they show its persons or its
    recording.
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
    labelled_count = len(labels_L)
    class_count = len(counts_K)
    mean_count = counts_K.mean()
    # The classes' frequencies are those of the labels, evened out as far as chance explains their spread.
    spread = ((counts_K - mean_count) ** 2 / mean_count).sum() / (class_count - 1)
    frequencies_K = (mean_count + (1 - 1 / max(spread, 1)) * (counts_K - mean_count)) / labelled_count
    rows = np.arange(labelled_count)
    targets_RK = labels_L
    for _ in range(SOFT_ROUNDS):
        scores_UK = kernel_scores(kernel_NN, rows, targets_RK, class_count)[labelled_count:]
        soft_UK = _balanced(scores_UK, frequencies_K)
        rows = np.arange(len(kernel_NN))
        targets_RK = np.r_[np.eye(class_count)[labels_L], soft_UK]
    return soft_UK


def _balanced(scores_UK: np.ndarray, frequencies_K: np.ndarray) -> np.ndarray:
    """Return a softmax of the scores whose class totals are pulled towards these frequencies.

    This is Sinkhorn's iteration for unbalanced transport (Chizat et al. 2018, arXiv 1607.05816).
    """
    odds_UK = softmax(SHARPNESS * scores_UK / max(scores_UK.std(), 1e-6)) + 1e-12
    factors_K = np.ones(len(frequencies_K))
    for _ in range(15):
        soft_UK = odds_UK * factors_K / (odds_UK @ factors_K)[:, None]
        factors_K = (factors_K * frequencies_K / soft_UK.mean(0)) ** FIRMNESS
    return np.asarray(soft_UK)
