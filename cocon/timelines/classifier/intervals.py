"""Operations on sets of time intervals.

A set is an array (E, 2) of starts and ends in seconds, sorted and without overlap. A point event is an
interval whose start equals its end.
"""

import numpy as np


def merged(intervals_E2: np.ndarray, gap: float = 1e-6) -> np.ndarray:
    """Return the union of arbitrary intervals as a set, joining those at most ``gap`` seconds apart."""
    intervals_E2 = np.reshape(intervals_E2, (-1, 2)).astype(float)
    starts_E, ends_E = intervals_E2[np.argsort(intervals_E2[:, 0], kind="stable")].T
    ends_E = np.maximum.accumulate(ends_E)
    first_E = starts_E > np.append(-np.inf, ends_E[:-1] + gap)
    return np.stack([starts_E[first_E], ends_E[np.roll(first_E, -1)]], axis=1)


def complement(intervals_E2: np.ndarray) -> np.ndarray:
    """Return all time outside the set, from minus to plus infinity, (E + 1, 2)."""
    return np.asarray(np.r_[-np.inf, intervals_E2.ravel(), np.inf].reshape(-1, 2))


def holding(intervals_E2: np.ndarray, times_T: np.ndarray) -> np.ndarray:
    """Return the index of the interval that contains each time, (T,), or -1 if none does."""
    before_T = np.searchsorted(intervals_E2[:, 0], times_T, "right") - 1
    return np.where(times_T < np.append(intervals_E2[:, 1], -np.inf)[before_T], before_T, -1)


def covered(intervals_E2: np.ndarray, others_N2: np.ndarray) -> np.ndarray:
    """Return how many seconds of each of N arbitrary intervals lie in the set, (N,)."""
    if not len(intervals_E2):
        return np.zeros(len(others_N2))
    totals = np.append(0, np.cumsum(np.diff(intervals_E2)))
    until_N2 = np.interp(others_N2, intervals_E2.ravel(), np.repeat(totals, 2)[1:-1])
    return np.asarray(until_N2[:, 1] - until_N2[:, 0])


def within(events_E2: np.ndarray, known_K2: np.ndarray) -> np.ndarray:
    """Clip events to the known intervals.

    An event that spans several is split, and points inside are kept.
    """
    starts_E, ends_E = np.reshape(events_E2, (-1, 2)).T
    first_E = np.searchsorted(known_K2[:, 1], starts_E)
    counts_E = (np.searchsorted(known_K2[:, 0], ends_E, "right") - first_E).clip(0)
    # P counts the pairs of an event and a known interval that it touches.
    event_P = np.repeat(np.arange(len(counts_E)), counts_E)
    rank_P = np.arange(len(event_P)) - (np.cumsum(counts_E) - counts_E)[event_P]
    parts_P2 = known_K2[first_E[event_P] + rank_P].clip(starts_E[event_P, None], ends_E[event_P, None])
    kept_P = np.where((starts_E == ends_E)[event_P], rank_P == 0, parts_P2[:, 1] > parts_P2[:, 0])
    return np.asarray(parts_P2[kept_P])


def are_points(events_E2: np.ndarray) -> bool:
    """Return whether most of the events have no duration."""
    return bool(len(events_E2) and np.median(np.diff(events_E2)) == 0)


def spacing(points_E2: np.ndarray) -> float:
    """Return the 10th percentile of the seconds between successive points; infinity for fewer than two."""
    if len(points_E2) < 2:
        return np.inf
    return float(np.quantile(np.diff(points_E2[:, 0]), 0.1, method="lower"))


def nearest(points_E: np.ndarray, times_T: np.ndarray) -> np.ndarray:
    """Return the seconds from each time to the nearest of the sorted points, (T,); infinity without any."""
    padded = np.r_[-np.inf, points_E, np.inf]
    before_T = np.searchsorted(points_E, times_T)
    return np.asarray(np.minimum(times_T - padded[before_T], padded[before_T + 1] - times_T))


def interpolated(times_N: np.ndarray, times_M: np.ndarray, p_MC: np.ndarray) -> np.ndarray:
    """Interpolate scores linearly, and return (N, C). Beyond the known times they stay constant.

    Args:
        times_N: the times at which scores are wanted.
        times_M: the times at which they are known, ascending.
        p_MC: the known scores.
    """
    return np.stack([np.interp(times_N, times_M, p_M) for p_M in p_MC.T], axis=1)


def runs_of(flags_N: np.ndarray) -> np.ndarray:
    """Return the first index and the exclusive last index of each run of true flags, (R, 2)."""
    return np.flatnonzero(np.diff(np.r_[False, flags_N, False])).reshape(-1, 2)


def best_overlaps(true_E2: np.ndarray, found_F2: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Match each found interval to the true one with the largest intersection over union (IoU).

    Returns:
        The index of that true interval, or -1 if none overlaps, and the IoU; both (F,).
    """
    first_F = np.searchsorted(true_E2[:, 1], found_F2[:, 0], "right")
    stop_F = np.searchsorted(true_E2[:, 0], found_F2[:, 1])
    best_F = np.full(len(found_F2), -1)
    iou_F = np.zeros(len(found_F2))
    for step in range((stop_F - first_F).max(initial=0)):
        rows = np.flatnonzero(first_F + step < stop_F)
        pairs = np.stack([found_F2[rows], true_E2[first_F[rows] + step]])
        intersection = pairs[:, :, 1].min(0) - pairs[:, :, 0].max(0)
        union = np.ptp(pairs, axis=(0, 2))
        better = intersection / union > iou_F[rows]
        best_F[rows[better]] = first_F[rows[better]] + step
        iou_F[rows[better]] = (intersection / union)[better]
    return best_F, iou_F
