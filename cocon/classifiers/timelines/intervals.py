"""Sets of times as arrays (E, 2) of start and end, s, in order and without overlap."""

import numpy as np


def merged(intervals_E2: np.ndarray, gap: float = 1e-6) -> np.ndarray:
    """The union of any intervals; those that are at most ``gap`` apart become one."""
    intervals_E2 = np.reshape(intervals_E2, (-1, 2)).astype(float)
    starts_E, ends_E = intervals_E2[np.argsort(intervals_E2[:, 0], kind="stable")].T
    ends_E = np.maximum.accumulate(ends_E)
    first_E = starts_E > np.append(-np.inf, ends_E[:-1] + gap)
    return np.stack([starts_E[first_E], ends_E[np.roll(first_E, -1)]], axis=1)


def holding(intervals_E2: np.ndarray, times_T: np.ndarray) -> np.ndarray:
    """The number of the interval that each time lies in, (T,); -1: in none."""
    before_T = np.searchsorted(intervals_E2[:, 0], times_T, "right") - 1
    return np.where(times_T < np.append(intervals_E2[:, 1], -np.inf)[before_T], before_T, -1)


def covered(intervals_E2: np.ndarray, others_N2: np.ndarray) -> np.ndarray:
    """The seconds of each of any other intervals that lie in the set, (N,)."""
    if not len(intervals_E2):
        return np.zeros(len(others_N2))
    totals = np.append(0, np.cumsum(np.diff(intervals_E2)))
    until_N2 = np.interp(others_N2, intervals_E2.ravel(), np.repeat(totals, 2)[1:-1])
    return np.asarray(until_N2[:, 1] - until_N2[:, 0])


def within(events_E2: np.ndarray, known_K2: np.ndarray) -> np.ndarray:
    """The parts of events that lie in each of the known intervals, and the points that do."""
    starts_E, ends_E = np.reshape(events_E2, (-1, 2)).T
    first_E = np.searchsorted(known_K2[:, 1], starts_E)
    counts_E = (np.searchsorted(known_K2[:, 0], ends_E, "right") - first_E).clip(0)
    event_P = np.repeat(np.arange(len(counts_E)), counts_E)
    rank_P = np.arange(len(event_P)) - (np.cumsum(counts_E) - counts_E)[event_P]
    parts_P2 = known_K2[first_E[event_P] + rank_P].clip(starts_E[event_P, None], ends_E[event_P, None])
    kept_P = np.where((starts_E == ends_E)[event_P], rank_P == 0, parts_P2[:, 1] > parts_P2[:, 0])
    return np.asarray(parts_P2[kept_P])


def are_points(events_E2: np.ndarray) -> bool:
    """Whether most of these are point events."""
    return bool(len(events_E2) and np.median(np.diff(events_E2)) == 0)


def spacing(points_E2: np.ndarray) -> float:
    """The seconds between point events where they follow each other closely; infinite without two."""
    return float(np.quantile(np.diff(points_E2[:, 0]), 0.1, method="lower")) if len(points_E2) > 1 else np.inf


def nearest(points_E: np.ndarray, times_T: np.ndarray) -> np.ndarray:
    """The seconds from each time to the nearest of some rising ones, (T,); infinite without any."""
    padded, before_T = np.r_[-np.inf, points_E, np.inf], np.searchsorted(points_E, times_T)
    return np.asarray(np.minimum(times_T - padded[before_T], padded[before_T + 1] - times_T))


def interpolated(times_N: np.ndarray, times_M: np.ndarray, p_MC: np.ndarray) -> np.ndarray:
    """Scores that are known at ``times_M`` at other times, (N, C); linear between, constant beyond."""
    return np.stack([np.interp(times_N, times_M, p_M) for p_M in p_MC.T], axis=1)


def runs_of(flags_N: np.ndarray) -> np.ndarray:
    """The first index and the stop of each run of true flags, (R, 2)."""
    return np.flatnonzero(np.diff(np.r_[False, flags_N, False])).reshape(-1, 2)


def best_overlaps(true_E2: np.ndarray, found_F2: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """For each found interval the true one of the largest intersection over union (or -1), and that, (F,)."""
    first_F = np.searchsorted(true_E2[:, 1], found_F2[:, 0], "right")
    stop_F = np.searchsorted(true_E2[:, 0], found_F2[:, 1])
    best_F, iou_F = np.full(len(found_F2), -1), np.zeros(len(found_F2))
    for step in range((stop_F - first_F).max(initial=0)):
        rows = np.flatnonzero(first_F + step < stop_F)
        pairs = np.stack([found_F2[rows], true_E2[first_F[rows] + step]])
        inner, outer = pairs[:, :, 1].min(0) - pairs[:, :, 0].max(0), np.ptp(pairs, axis=(0, 2))
        better = inner / outer > iou_F[rows]
        best_F[rows[better]], iou_F[rows[better]] = first_F[rows[better]] + step, (inner / outer)[better]
    return best_F, iou_F
