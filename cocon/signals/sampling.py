"""Resamples, smooths and differentiates signals over time.

Time is the first axis, but runs fastest in memory: along the short axes of points, numpy is slow.
"""

from typing import NamedTuple

import numpy as np


class Parts(NamedTuple):
    """Measures over time, (T, C) each.

    Attributes:
        static: posture and distances, or the level of channels.
        dynamic: movement, or change and vibration.
        particular: what depends on the place, on left and right, or on which animal is the first. Most
            behaviours do not, so only labels can say whether it counts.
    """

    static: np.ndarray
    dynamic: np.ndarray
    particular: np.ndarray


def rate_of(times_N: np.ndarray) -> float:
    """Return the usual samples per second, or 1 if no time passes.

    The times may be rounded, repeated or interrupted, so samples that lie far apart are compared.
    """
    lag = max(1, min(len(times_N) // 4, 1000))
    seconds_M = times_N[lag:] - times_N[:-lag]
    return lag / float(np.median(seconds_M[seconds_M > 0])) if seconds_M.any() else 1.0


def on_grid(times_N: np.ndarray, x_NC: np.ndarray, grid_G: np.ndarray) -> np.ndarray:
    """Interpolate columns linearly between their known values.

    Args:
        times_N: the seconds of the samples.
        x_NC: the samples, NaN where missing.
        grid_G: the seconds at which values are wanted.

    Returns:
        float32 (G, C). A column without any known value is NaN.
    """
    x_GC = np.full((len(grid_G), x_NC.shape[1]), np.nan, np.float32, order="F")
    for column, x_N in enumerate(x_NC.T):
        if (known_N := np.isfinite(x_N)).any():
            x_GC[:, column] = np.interp(grid_G, times_N[known_N], x_N[known_N])
    return x_GC


def smoothed(x: np.ndarray, samples: float) -> np.ndarray:
    """Return the centred moving average over about so many samples along the first axis."""
    half = int(samples // 2)
    if not half:
        return x
    width = 2 * half + 1
    sums = _edge_padded(x, half + 1, half).cumsum(0, float)
    return np.asarray((sums[width:] - sums[:-width]) / width, np.float32)


def change(x: np.ndarray, rate: float, seconds: float) -> np.ndarray:
    """Return the change per second along the first axis, as a central difference.

    Args:
        x: samples on a regular grid.
        rate: their number per second.
        seconds: the approximate time across which the difference is taken.
    """
    half = max(1, round(rate * seconds / 2))
    padded = _edge_padded(x, half, half)
    return np.asarray((padded[2 * half :] - padded[: -2 * half]) * np.float32(rate / 2 / half))


def _edge_padded(x: np.ndarray, before: int, after: int) -> np.ndarray:
    """Repeat the first and the last sample, keeping the array's order in memory."""
    padded = np.empty_like(x, shape=(before + len(x) + after, *x.shape[1:]))
    padded[:before] = x[0]
    padded[before:-after] = x
    padded[-after:] = x[-1]
    return padded


def octaves(x: np.ndarray, rate: float, longest: float) -> list[np.ndarray]:
    """Split a signal into frequency bands of its own shape, the highest first.

    Args:
        x: samples on a regular grid, along the first axis.
        rate: their number per second.
        longest: the period of the lowest band, in seconds.
    """
    bands = []
    finer = x
    for octave in range(max(1, round(np.log2(rate * longest / 1.5)))):
        coarser = smoothed(x, 3 << octave)
        bands.append(finer - coarser)
        finer = coarser
    return bands


def columns(parts: list[np.ndarray], kept: int = 1) -> np.ndarray:
    """Flatten all but the first ``kept`` axes of some arrays, and join them along the last axis."""
    rows = [np.moveaxis(x, 0, -1).reshape(*x.shape[1:kept], -1, len(x)) for x in parts]
    return np.moveaxis(np.concatenate(rows, -2, dtype=np.float32), -1, 0)
