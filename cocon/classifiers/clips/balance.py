"""Lets every class count the same, however few videos it has.

Axes: N videos, C classes.
"""

import numpy as np

from cocon.classifiers.clips.constants import RARITY_POWER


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


def has_other_groups(labels_N: np.ndarray, groups_N: np.ndarray) -> np.ndarray:
    """Return whether each video's class is left when its group is held out, bool (N,)."""
    classes_P = np.unique(np.c_[labels_N, groups_N], axis=0)[:, 0]
    return np.asarray(np.bincount(classes_P)[labels_N] > 1)
