"""Folds of whole groups, with each class spread over them; for clips and for recordings."""

import warnings
from collections import Counter
from collections.abc import Sequence

import numpy as np

FOLDS = 5


def held_out_rows(labels: Sequence[int] | Sequence[str], groups: Sequence[str]) -> list[np.ndarray]:
    """The rows that each fold holds out, by scikit-learn's ``StratifiedGroupKFold``.

    There are at most :data:`FOLDS`, none is empty, and there is none unless there can be two.

    Args:
        labels: the class of each row: of a clip, or of an event.
        groups: of each row.
    """
    from sklearn.model_selection import StratifiedGroupKFold  # not at the top: most commands need no extra

    folds = min(FOLDS, len(set(groups)), max(Counter(labels).values(), default=0))
    if folds < 2:
        return []
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # of classes in fewer groups than folds
        return [rows for _, rows in StratifiedGroupKFold(folds).split(groups, labels, groups) if len(rows)]
