"""Chooses what to label, from vectors and class probabilities alone.

Each choice is the video that adds most to how well the labelled ones cover the set (greedy facility
location). Once there is a classifier, covering a video counts more the less sure it is of that video.
"""

from collections.abc import Callable

import numpy as np

from cocon.classifiers.clips.constants import COMPARED_COMPONENTS
from cocon.training.class_similarity import unit_rows

#: The reasons for a suggestion.
TYPICAL = "typical"
UNSURE = "unsure"
RANDOM = "random"
SKIPPED = "skipped"
#: One suggestion in so many is drawn for the test, and one group in so many is kept for it.
TEST_EVERY = 4


def most_useful(
    x_ND: np.ndarray,
    labelled_N: np.ndarray,
    probabilities_NC: np.ndarray | None,
    count: int,
    accept: Callable[[int], bool],
) -> list[tuple[int, str]]:
    """Return rows to label with the reasons, the most useful first; fewer than asked if they run out.

    Args:
        x_ND: centred vectors whose dot products are similarities.
        labelled_N: whether each has a label, bool.
        probabilities_NC: of two classes or more; None: there is no classifier yet.
        count: how many rows.
        accept: is asked once about a row that would be chosen, and may refuse it.
    """
    similar_NN = _similarities(x_ND)
    covered_N = similar_NN[:, labelled_N].max(1, initial=0)
    open_N = ~labelled_N
    worth_N = np.ones(len(x_ND), np.float32)
    if probabilities_NC is not None:
        second_N, first_N = np.sort(probabilities_NC, axis=1)[:, -2:].T
        ranks_N = np.argsort(np.argsort(second_N - first_N, kind="stable")) + 1
        worth_N = (open_N * ranks_N / len(x_ND)).astype(np.float32)
    reason = TYPICAL if probabilities_NC is None else UNSURE
    chosen: list[tuple[int, str]] = []
    while len(chosen) < count and open_N.any():
        gains_N = np.maximum(similar_NN - covered_N, 0) @ worth_N
        for row in np.argsort(-gains_N, kind="stable").tolist():
            was_open = open_N[row]
            open_N[row] = False
            if was_open and accept(row):
                chosen.append((row, reason))
                covered_N = np.maximum(covered_N, similar_NN[row])
                break
    return chosen


def _similarities(x_ND: np.ndarray) -> np.ndarray:
    """Return the cosines of all pairs of rows in their first principal components, (N, N)."""
    from scipy.linalg import eigh

    first = max(len(x_ND) - COMPARED_COMPONENTS, 0)
    variances_K, axes_NK = eigh(x_ND @ x_ND.T, subset_by_index=[first, len(x_ND) - 1])
    reduced_NK = unit_rows(axes_NK * np.sqrt(variances_K.clip(0))).astype(np.float32)
    return np.asarray(reduced_NK @ reduced_NK.T)
