"""Which found events are true ones (Lea et al. 2017, arXiv 1611.05267)."""

import numpy as np

from cocon.timelines.classifier.intervals import best_overlaps, covered, holding, merged, within
from cocon.timelines.classifier.peaks import NEAR_SECONDS

#: intersections over union at which a found event is a true one; the last counts where none is named
OVERLAPS = (0.1, 0.25, 0.5)
#: For the stricter figures, a found point may be off by so many frames.
NEAR_FRAMES = 2
#: Longer unknown time divides two excerpts, and an event that spans both counts in each, s.
_BETWEEN_EXCERPTS = 15.0


def in_annotated_time(found_F2: np.ndarray, known_K2: np.ndarray) -> np.ndarray:
    """Return the found events that do more than touch annotated time.

    One that bridges a short unknown gap stays one.
    """
    excerpts_X2 = merged(known_K2, _BETWEEN_EXCERPTS) + np.array([-0.4, 0.4]) * _BETWEEN_EXCERPTS
    clipped_F2 = within(found_F2, excerpts_X2)
    inside_F = holding(known_K2 + np.array([0, 1e-6]), clipped_F2.mean(1)) >= 0
    return np.asarray(clipped_F2[inside_F | (covered(known_K2, clipped_F2) > NEAR_SECONDS)])


def matched_events(
    true_E2: np.ndarray, found_F2: np.ndarray, known_K2: np.ndarray, overlap: float
) -> np.ndarray:
    """Match events one to one, and return the index of the true and the found one of each pair, (M, 2).

    Args:
        true_E2: start and end of the true events, s.
        found_F2: start and end of the found events, s.
        known_K2: the annotated time; other time counts for no overlap.
        overlap: the least intersection over union of a pair.
    """

    def without_unknown(events_N2: np.ndarray) -> np.ndarray:
        return covered(known_K2, np.c_[np.full(events_N2.size, -np.inf), events_N2.ravel()]).reshape(-1, 2)

    true_F, iou_F = best_overlaps(without_unknown(true_E2), without_unknown(found_F2))
    rows = np.flatnonzero(iou_F >= overlap - 1e-9)
    rows = rows[np.unique(true_F[rows], return_index=True)[1]]
    return np.column_stack([true_F[rows], rows])


def matched_points(true_E2: np.ndarray, found_F2: np.ndarray, seconds_F: float | np.ndarray) -> np.ndarray:
    """Match points one to one, and return the index of the true and the found one of each pair, (M, 2).

    Matching them in the order of time gives the most pairs.

    Args:
        true_E2: start and end of the true points, s.
        found_F2: start and end of the found points, s.
        seconds_F: how far each found point, or every one, may be off.
    """
    pairs = []
    number = 0
    true = true_E2.mean(1).tolist()
    for prediction, (time, seconds) in enumerate(np.broadcast(found_F2.mean(1), seconds_F)):
        while number < len(true) and true[number] < time - seconds - 1e-3:
            number += 1
        if number < len(true) and true[number] <= time + seconds + 1e-3:
            pairs.append((number, prediction))
            number += 1
    return np.array(pairs, int).reshape(-1, 2)


def untouched(events_E2: np.ndarray, others_F2: np.ndarray, point: bool) -> np.ndarray:
    """Return whether each event has no counterpart among the others, bool (E,).

    Args:
        events_E2: start and end of the events, s.
        others_F2: start and end of the others, s.
        point: whether they are point events, which need a match of their own and not just an overlap.
    """
    if point:
        return ~np.isin(np.arange(len(events_E2)), matched_points(events_E2, others_F2, NEAR_SECONDS)[:, 0])
    return covered(others_F2, events_E2) < 1e-6
