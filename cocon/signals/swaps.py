"""Finds and repairs the frames at which a tracker exchanges the identities of animals."""

from dataclasses import replace

import numpy as np

from cocon.grouping import grouped
from cocon.signals.body import length
from cocon.signals.signal import Signal

#: Swaps are repaired if they occur at more than this share of the frames. Rarer ones cost little, and cannot
#: be told safely from animals that pass each other.
FREQUENT_SWAPS = 0.005
#: So many pairs of consecutive frames are compared at once, and suffice to estimate the share.
_FRAMES = 4000
#: A swap makes an animal's own track this many times as far away as another animal's.
_FARTHER = 3


def swap_share(signal: Signal) -> float:
    """Return the estimated share of the frames at which two animals exchange their tracks."""
    points_AK = _animals(signal)
    if len(points_AK) < 2 or len(signal.values_NPD) < 2:
        return 0.0
    steps_FAA = _steps(signal, points_AK, _sampled_frames(signal))
    compared = np.isfinite(steps_FAA).any((1, 2)).sum()
    swaps = _is_swap(steps_FAA, _long_step(steps_FAA)).sum()
    return float(swaps / compared) if swaps > 2 else 0.0


def repair_swaps(signal: Signal) -> Signal:
    """Return tracks in which each animal continues with the nearest points of the next frame.

    Each repaired track gets the name that the tracker has given it most often.
    """
    from scipy.optimize import linear_sum_assignment  # SciPy takes time to load.

    points_AK = _animals(signal)
    N, P, _ = signal.values_NPD.shape
    A = len(points_AK)
    long_step = _long_step(_steps(signal, points_AK, _sampled_frames(signal)))
    starts = [0]
    orders = [np.arange(A)]
    for first in range(1, N, _FRAMES):
        steps_FAA = _steps(signal, points_AK, np.arange(first, min(first + _FRAMES, N)))
        for index in np.flatnonzero(_is_swap(steps_FAA, long_step)).tolist():
            # Among animals that are not seen, each keeps its track.
            costs_AA = np.nan_to_num(steps_FAA[index], nan=_FARTHER * long_step) - 0.01 * long_step * np.eye(
                A
            )
            _, successor_A = linear_sum_assignment(costs_AA)
            starts.append(first + index)
            orders.append(successor_A[orders[-1]])
    track_NA = np.repeat(orders, np.diff([*starts, N]), axis=0)
    votes_AA = np.column_stack([np.bincount(track_N, minlength=A) for track_N in track_NA.T])
    _, animal_A = linear_sum_assignment(votes_AA, maximize=True)

    source_NP = np.tile(np.arange(P), (N, 1))
    source_NP[:, points_AK] = points_AK[track_NA[:, animal_A]]
    source = np.arange(N)[:, None], source_NP
    confidence_NP = None if signal.confidence_NP is None else signal.confidence_NP[source]
    return replace(signal, values_NPD=signal.values_NPD[source], confidence_NP=confidence_NP)


def _animals(signal: Signal) -> np.ndarray:
    """Return the points of the largest group of individuals that have the same body parts, (A, K)."""
    individuals = signal.points_by_individual().values()
    alike = max(grouped(individuals, frozenset).values(), key=len)
    return np.array([[points[name] for name in sorted(points)] for points in alike])


def _sampled_frames(signal: Signal) -> np.ndarray:
    """Draw frames at random, since a fixed stride could miss swaps that come regularly."""
    pairs = len(signal.values_NPD) - 1
    return 1 + np.random.default_rng(0).choice(pairs, min(pairs, _FRAMES), replace=False)


def _steps(signal: Signal, points_AK: np.ndarray, frames_F: np.ndarray) -> np.ndarray:
    """Return how far each animal of the previous frame is from each animal of these frames, (F, A, A).

    That is the mean distance of the body parts that both show, and NaN if there is none.
    """
    before_FAKD = signal.values_NPD[frames_F - 1][:, points_AK]
    after_FAKD = signal.values_NPD[frames_F][:, points_AK]
    steps = []
    for animal in range(len(points_AK)):
        distances_FAK = length(after_FAKD - before_FAKD[:, [animal]])
        with np.errstate(invalid="ignore"):
            steps.append(np.nansum(distances_FAK, 2) / np.isfinite(distances_FAK).sum(2))
    return np.stack(steps, axis=1)


def _long_step(steps_FAA: np.ndarray) -> float:
    """Return the distance that an animal seldom exceeds from one frame to the next."""
    nearest_FA = np.fmin.reduce(steps_FAA, axis=2)
    moved_M = nearest_FA[nearest_FA > 0]
    return float(np.quantile(moved_M, 0.9)) if len(moved_M) else 0.0


def _is_swap(steps_FAA: np.ndarray, long_step: float) -> np.ndarray:
    """Return the frames at which one track continues another, while neither continues itself, (F,)."""
    same_track_FA = np.diagonal(steps_FAA, axis1=1, axis2=2)
    same_track_FAA = np.fmin(same_track_FA[:, :, None], same_track_FA[:, None])
    limit_FAA = np.nan_to_num((same_track_FAA - long_step) / _FARTHER, nan=_FARTHER * long_step)
    return np.asarray((steps_FAA < limit_FAA).any((1, 2)))
