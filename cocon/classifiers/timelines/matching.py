"""Which found events are true ones (Lea et al. 2017, arXiv 1611.05267): what tuning and metrics count."""

from typing import NamedTuple

import numpy as np

from cocon.classifiers.timelines.intervals import best_overlaps

#: intersections over union at which a found event is a true one; the last counts where none is named
OVERLAPS = (0.1, 0.25, 0.5)
#: s; a moment is compared as an event of this length, so at an overlap of 0.5 it may be 0.5 s off
MOMENT = 1.5


class Matches(NamedTuple):
    """For each of F found events of a class the true one that it overlaps most (or -1), and by how much."""

    true_F: np.ndarray
    iou_F: np.ndarray

    @classmethod
    def of(cls, true_E2: np.ndarray, found_F2: np.ndarray, point: bool) -> "Matches":
        """Compare events, or moments."""
        margin_2 = np.array([-0.5, 0.5]) * MOMENT * point
        return cls(*best_overlaps(true_E2 + margin_2, found_F2 + margin_2))

    def hits(self, overlap: float = OVERLAPS[-1]) -> np.ndarray:
        """The numbers of the found events that are right; a true event is found once."""
        rows = np.flatnonzero(self.iou_F >= overlap - 1e-9)
        return np.asarray(rows[np.unique(self.true_F[rows], return_index=True)[1]])


def average_precision(
    shown_N: np.ndarray, scores_N: np.ndarray, weights_N: np.ndarray | None = None
) -> float:
    """The area under the precision-recall curve; some of ``shown_N`` must be true."""
    from sklearn.metrics import average_precision_score

    return float(average_precision_score(shown_N, scores_N, sample_weight=weights_N))
