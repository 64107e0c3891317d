"""Stratified cross-validation folds that keep groups together, for clips and for recordings."""

import warnings
from collections import Counter
from collections.abc import Sequence

import numpy as np

FOLDS = 5


def held_out_rows(labels: Sequence[int] | Sequence[str], groups: Sequence[str]) -> list[np.ndarray]:
    """Return the row indices that each fold holds out, by scikit-learn's ``StratifiedGroupKFold``.

    There are at most :data:`FOLDS` folds, and none is empty. If two are not possible, the list is empty.

    Args:
        labels: the class of each row, which is a clip or an event.
        groups: the group of each row.
    """
    from sklearn.model_selection import StratifiedGroupKFold  # not at the top: most commands need no extra

    folds = min(FOLDS, len(set(groups)), max(Counter(labels).values(), default=0))
    if folds < 2:
        return []
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # about classes that are in fewer groups than folds
        return [rows for _, rows in StratifiedGroupKFold(folds).split(groups, labels, groups) if len(rows)]
