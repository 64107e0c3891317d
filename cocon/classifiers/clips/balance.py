"""Lets every class count the same, however few videos it has.

Axes: N videos, C classes.
"""

import numpy as np

from cocon.classifiers.clips.constants import RARITY_POWER

#: Held-out scores are corrected for the loss of at most this share of a class; more would be a guess.
_MOST_RESTORED = 0.5


def balanced_targets(labels_NC: np.ndarray) -> np.ndarray:
    """Return regression targets, (N, C), that are the larger the rarer their class is.

    A regression shrinks the scores of a class the more, the fewer videos it has; this makes up for it.
    Weights on the videos do less, since a regression with more features than videos fits them all anyway.

    Args:
        labels_NC: one-hot or soft labels. Those of equal classes stay as they are; a class may have no video.
    """
    sizes_C = labels_NC.sum(0).clip(1)
    return np.asarray(labels_NC * (sizes_C.max() / sizes_C) ** RARITY_POWER)


def balanced_sample(labels_N: np.ndarray, size: int) -> np.ndarray:
    """Return the sorted rows of a reproducible sample of up to ``size`` videos, which spares rare classes."""
    shuffled_N = np.random.RandomState(0).permutation(len(labels_N))
    by_class_N = shuffled_N[np.argsort(labels_N[shuffled_N], kind="stable")]
    sorted_labels_N = labels_N[by_class_N]
    ranks_N = np.arange(len(labels_N)) - np.searchsorted(sorted_labels_N, sorted_labels_N)
    return np.sort(by_class_N[np.argsort(ranks_N, kind="stable")[:size]])


def share_of_own_group(labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Return the share of each video's class that is lost when its group is held out, (N,)."""
    _, pairs_N, sizes_P = np.unique(
        groups_N * (labels_N.max() + 1) + labels_N, return_inverse=True, return_counts=True
    )
    return np.asarray(sizes_P[pairs_N] / np.bincount(labels_N)[labels_N])


def at_full_size(scores_NC: np.ndarray, labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Return held-out scores, (N, C), as they would be if holding a group out had not made its class rarer.

    A class of two videos competes with half of its strength while one is held out, and would seem to be
    never found. A regression's score over its target estimates a probability, so Bayes' rule tells what the
    class has lost. A class that the features do not show gets back no more than its frequency.

    Args:
        scores_NC: the leave-one-group-out predictions of :func:`balanced_targets`, not centred.
        labels_N: the class indices, of two classes or more.
        groups_N: the group indices.
    """
    rows_N = np.arange(len(labels_N))
    sizes_N = np.bincount(labels_N)[labels_N]
    lost_N = share_of_own_group(labels_N, groups_N)
    others_lost_N = (np.bincount(groups_N)[groups_N] - lost_N * sizes_N) / (len(labels_N) - sizes_N)
    odds_N = (1 - others_lost_N.clip(max=_MOST_RESTORED)) / (1 - lost_N.clip(max=_MOST_RESTORED))

    # The mean over all classes of one size is restored, since a video's own score would multiply its noise.
    targets_N = (sizes_N.max() / sizes_N) ** RARITY_POWER
    sums_N = np.bincount(sizes_N, scores_NC[rows_N, labels_N] / targets_N)[sizes_N]
    usual_N = (sums_N / np.bincount(sizes_N)[sizes_N]).clip(0, 1)
    gain_N = odds_N * usual_N / (odds_N * usual_N + 1 - usual_N) - usual_N
    loss_of_rivals_N = gain_N / (len(np.unique(labels_N)) - 1)
    restored_NC = scores_NC.copy()
    restored_NC[rows_N, labels_N] += targets_N * gain_N + loss_of_rivals_N
    return restored_NC


def has_other_groups(labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Return whether each video's class is left when its group is held out, bool (N,)."""
    return share_of_own_group(labels_N, groups_N) < 1
