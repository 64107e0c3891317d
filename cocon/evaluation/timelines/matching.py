"""Which found events are true ones (Lea et al. 2017, arXiv 1611.05267)."""

import numpy as np

from cocon.classifiers.timelines.intervals import best_overlaps, covered, holding, merged, within

#: intersections over union at which a found event is a true one; the last counts where none is named
OVERLAPS = (0.1, 0.25, 0.5)
#: s by which a found point may be off; and frames, for the stricter figures
NEAR_SECONDS, NEAR_FRAMES = 0.5, 2
#: s; longer unknown time lies between excerpts, in each of which an event that goes on counts anew
_BETWEEN_EXCERPTS = 15.0


def in_annotated_time(found_F2: np.ndarray, known_K2: np.ndarray) -> np.ndarray:
    """The found events that do more than touch annotated time.

    One that bridges a short unknown gap stays one.
    """
    excerpts_X2 = merged(known_K2, _BETWEEN_EXCERPTS) + np.array([-0.4, 0.4]) * _BETWEEN_EXCERPTS
    found_F2 = within(found_F2, excerpts_X2)
    inside_F = holding(known_K2 + np.array([0, 1e-6]), found_F2.mean(1)) >= 0
    return np.asarray(found_F2[inside_F | (covered(known_K2, found_F2) > NEAR_SECONDS)])


def matched_events(
    true_E2: np.ndarray, found_F2: np.ndarray, known_K2: np.ndarray, overlap: float
) -> np.ndarray:
    """The numbers of true and found events that overlap so much in annotated time, (M, 2); one to one."""

    def without_unknown(events_N2: np.ndarray) -> np.ndarray:
        return covered(known_K2, np.c_[np.full(events_N2.size, -np.inf), events_N2.ravel()]).reshape(-1, 2)

    true_F, iou_F = best_overlaps(without_unknown(true_E2), without_unknown(found_F2))
    rows = np.flatnonzero(iou_F >= overlap - 1e-9)
    rows = rows[np.unique(true_F[rows], return_index=True)[1]]
    return np.column_stack([true_F[rows], rows])


def matched_points(true_E2: np.ndarray, found_F2: np.ndarray, seconds_F: float | np.ndarray) -> np.ndarray:
    """The same of points that are at most so far apart. Taken in order, they give the most pairs."""
    pairs, number, true = [], 0, true_E2.mean(1).tolist()
    for found, (time, seconds) in enumerate(np.broadcast(found_F2.mean(1), seconds_F)):
        while number < len(true) and true[number] < time - seconds - 1e-3:
            number += 1
        if number < len(true) and true[number] <= time + seconds + 1e-3:
            pairs.append((number, found))
            number += 1
    return np.array(pairs, int).reshape(-1, 2)


def untouched(events_E2: np.ndarray, others_F2: np.ndarray, point: bool) -> np.ndarray:
    """Whether each event overlaps none of the others; whether a point is left over. Bool (E,)."""
    if point:
        return ~np.isin(np.arange(len(events_E2)), matched_points(events_E2, others_F2, NEAR_SECONDS)[:, 0])
    return covered(others_F2, events_E2) < 1e-6
