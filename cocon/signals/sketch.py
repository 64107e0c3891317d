"""Prepares a signal for drawing: keypoints as skeletons in a plane, and channels as curves."""

import warnings
from collections.abc import Sequence

import numpy as np

from cocon.signals.body import Body, length, subsampled, sure_points
from cocon.signals.signal import Signal
from cocon.video import Region

#: Animals and curves get these colours in turn. All stand out from the background.
_COLOURS = ("#ffbe1e", "#46aaff", "#f050aa", "#5ad25a", "#af82ff", "#ff783c")
_OBJECT_COLOUR = "#ffffff"
BACKGROUND = "#22262c"
#: At most so many channels are drawn.
_CURVES = 9
#: Points in 3D are seen from this angle above the floor.
_ELEVATION = np.radians(30)
#: So many samples decide on the bones and the scales.
_SAMPLES = 2000


class Sketch:
    """The drawing of a signal that has times.

    Attributes:
        times_N: the seconds of each sample.
        values_NPD: x to the right and y down, in the file's units; or the height of a curve, from 0 to 1. NaN
            where a value is missing or unsure.
        names: the points, or the channels that are drawn: all, or some that are evenly spaced.
        colours: the CSS colour of each point or channel.
        animals: the indices of each animal's points.
        bones: pairs of points. Files do not name any, so near points of an animal are joined to a tree.
    """

    def __init__(self, signal: Signal) -> None:
        self.times_N = np.asarray(signal.times_N)
        self.is_keypoints = signal.is_keypoints
        self.animals: Sequence[Sequence[int]] = ()
        self.bones: list[tuple[int, int]] = []
        with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # of what is never seen
            if signal.is_keypoints:
                self._prepare_skeletons(signal)
            else:
                self._prepare_curves(signal)

    def _prepare_skeletons(self, signal: Signal) -> None:
        body = Body.fit([signal])
        points_NPD = sure_points(signal)
        self.names = signal.names
        self.animals = body.animals
        self.colours = [_OBJECT_COLOUR] * len(signal.names)
        poses_NKD = np.concatenate([subsampled(points_NPD, _SAMPLES)[:, points] for points in body.animals])
        tree = _tree(subsampled(poses_NKD, _SAMPLES))
        for animal, points in enumerate(body.animals):
            self.bones += [(points[parent], points[child]) for parent, child in tree]
            for point in points:
                self.colours[point] = _COLOURS[animal % len(_COLOURS)]
        if points_NPD.shape[2] == 3:
            up = max(body.upright, default=2)
            across_NP = points_NPD[..., (up + 1) % 3]
            away_NP = points_NPD[..., (up + 2) % 3]
            down_NP = -np.cos(_ELEVATION) * points_NPD[..., up] - np.sin(_ELEVATION) * away_NP
            points_NPD = np.dstack([across_NP, down_NP])
        self.values_NPD = points_NPD

    def _prepare_curves(self, signal: Signal) -> None:
        drawn = np.unique(np.linspace(0, len(signal.names) - 1, _CURVES).round().astype(int)).tolist()
        self.names = tuple(signal.names[channel] for channel in drawn)
        self.colours = [_COLOURS[number % len(_COLOURS)] for number in range(len(drawn))]
        values_NP1 = signal.values_NPD[:, drawn]
        low_P1, high_P1 = np.nanquantile(subsampled(values_NP1, _SAMPLES), [0.001, 0.999], axis=0)
        spread_P1 = np.where(high_P1 > low_P1, high_P1 - low_P1, 1)
        self.values_NPD = (0.5 + 0.8 * (values_NP1 - (low_P1 + high_P1) / 2) / spread_P1).clip(0, 1)

    def rows(self, start: float, end: float) -> range:
        """Return the indices of the samples between two times, which are given in seconds."""
        return range(np.searchsorted(self.times_N, start), np.searchsorted(self.times_N, end, "right"))

    def origin(self, region: Region) -> tuple[int, int]:
        """Return the pixel from which an arena's points count: the picture's corner, or the arena's."""
        corner_2, size_2 = self.box(1)
        shares_2 = (corner_2 + size_2 / 2 - region[:2]) / region[2:]
        return (0, 0) if (abs(shares_2 - 0.5) < 0.5).all() else (region.x, region.y)

    def box(self, aspect: float, rows: Sequence[int] | None = None) -> tuple[np.ndarray, np.ndarray]:
        """Return the corner and the size of a box around the keypoints, ``aspect`` times as wide as high.

        With ``rows``, it shows only the animals in these samples.
        """
        if rows is None:
            chosen = subsampled(self.values_NPD, _SAMPLES)
        else:
            chosen = self.values_NPD[rows][:, np.ravel(self.animals)]
        points_M2 = chosen[np.isfinite(chosen[..., 0])]
        if not len(points_M2):
            return np.zeros(2), np.array([aspect, 1])
        low_2, high_2 = np.quantile(points_M2, [0.002, 0.998], axis=0)
        size_2 = 1.25 * (max((high_2 - low_2) / [aspect, 1]) or 1) * np.array([aspect, 1])
        return (low_2 + high_2 - size_2) / 2, size_2


def _tree(points_NKD: np.ndarray) -> list[tuple[int, int]]:
    """Return the minimum spanning tree (Prim 1957) of the distances that pairs of points rarely exceed."""
    points_NKD = points_NKD[:: 1 + points_NKD.shape[1] // 16]
    distances_KK = np.nanquantile(length(points_NKD[:, :, None] - points_NKD[:, None]), 0.9, axis=0)
    root = int(np.isfinite(distances_KK).sum(0).argmax())
    joined = [root]
    tree = []
    distances_KK[:, joined] = np.nan
    while np.isfinite(distances_KK[joined]).any():
        row, point = divmod(int(np.nanargmin(distances_KK[joined])), len(distances_KK))
        tree.append((joined[row], point))
        joined.append(point)
        distances_KK[:, point] = np.nan
    return tree
