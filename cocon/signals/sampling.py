"""Samples on a regular grid, and their means over time.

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
    """The usual samples per second. Times may be rounded, repeated or interrupted; 1 if none passes."""
    apart = max(1, min(len(times_N) // 4, 1000))
    seconds_M = times_N[apart:] - times_N[:-apart]
    return apart / float(np.median(seconds_M[seconds_M > 0])) if seconds_M.any() else 1.0


def on_grid(times_N: np.ndarray, x_NC: np.ndarray, grid_G: np.ndarray) -> np.ndarray:
    """The columns at other times, float32 (G, C): linear between known values, NaN if a column has none."""
    x_GC = np.full((len(grid_G), x_NC.shape[1]), np.nan, np.float32, order="F")
    for column, x_N in enumerate(x_NC.T):
        if (known_N := np.isfinite(x_N)).any():
            x_GC[:, column] = np.interp(grid_G, times_N[known_N], x_N[known_N])
    return x_GC


def smoothed(x: np.ndarray, samples: float) -> np.ndarray:
    """The means of about so many samples along the first axis, around each; the ends are continued."""
    if not (half := int(samples // 2)):
        return x
    sums, width = _continued(x, half + 1, half).cumsum(0, float), 2 * half + 1
    return np.asarray((sums[width:] - sums[:-width]) / width, np.float32)


def change(x: np.ndarray, rate: float, seconds: float) -> np.ndarray:
    """The change per second along the first axis, across about so many seconds around each sample."""
    half = max(1, round(rate * seconds / 2))
    padded = _continued(x, half, half)
    return np.asarray((padded[2 * half :] - padded[: -2 * half]) * np.float32(rate / 2 / half))


def _continued(x: np.ndarray, before: int, after: int) -> np.ndarray:
    longer = np.empty_like(x, shape=(before + len(x) + after, *x.shape[1:]))
    longer[:before], longer[before:-after], longer[-after:] = x[0], x, x[-1]
    return longer


def octaves(x: np.ndarray, rate: float, longest: float) -> list[np.ndarray]:
    """A signal in bands of frequency, each of its shape: from the quickest to periods of ``longest`` s."""
    bands, finer = [], x
    for octave in range(max(1, round(np.log2(rate * longest / 1.5)))):
        coarser = smoothed(x, 3 << octave)
        bands.append(finer - coarser)
        finer = coarser
    return bands


def columns(parts: list[np.ndarray], kept: int = 1) -> np.ndarray:
    """Arrays side by side, which are flattened but for their first ``kept`` axes."""
    rows = [np.moveaxis(x, 0, -1).reshape(*x.shape[1:kept], -1, len(x)) for x in parts]
    return np.moveaxis(np.concatenate(rows, -2, dtype=np.float32), -1, 0)
