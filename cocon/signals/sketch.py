"""What is drawn of a signal: the skeletons of keypoints in a plane, or the curves of channels."""

import warnings
from collections.abc import Sequence

import numpy as np

from cocon.signals.body import Body, length, sure_points
from cocon.signals.signal import Signal
from cocon.video import Region

#: of animals and curves in turn, and of objects; all stand out from the BACKGROUND
_COLOURS = ("#ffbe1e", "#46aaff", "#f050aa", "#5ad25a", "#af82ff", "#ff783c")
_OBJECT, BACKGROUND = "#ffffff", "#22262c"
#: channels that are drawn, at most
_CURVES = 9
#: points in 3D are seen from so far above
_ELEVATION = np.radians(30)
#: samples that decide on bones and scales
_SAMPLES = 2000


class Sketch:
    """The drawing of a signal that has times.

    Attributes:
        times_N: s.
        values_NPD: x to the right and y down, in the file's units; or the height of a curve, from 0 to 1. NaN
            where a value is missing or unsure.
        names: of the points, or of the channels that are drawn: all, or some that are evenly spaced.
        colours: of each, as CSS.
        animals: the points of each.
        bones: pairs of points. Files do not name any, so near points of an animal are joined to a tree.
    """

    def __init__(self, signal: Signal) -> None:
        self.times_N = np.asarray(signal.times_N)
        self.is_keypoints = signal.is_keypoints
        self.animals: Sequence[Sequence[int]] = ()
        self.bones: list[tuple[int, int]] = []
        with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # of what is never seen
            if signal.is_keypoints:
                self._of_keypoints(signal)
            else:
                self._of_channels(signal)

    def _of_keypoints(self, signal: Signal) -> None:
        body, points_NPD = Body.fit([signal]), sure_points(signal)
        self.names, self.animals, self.colours = signal.names, body.animals, [_OBJECT] * len(signal.names)
        tree = _tree(_some(np.concatenate([_some(points_NPD)[:, own] for own in body.animals])))
        for number, own in enumerate(body.animals):
            self.bones += [(own[a], own[b]) for a, b in tree]
            for point in own:
                self.colours[point] = _COLOURS[number % len(_COLOURS)]
        if points_NPD.shape[2] == 3:
            up = max(body.upright, default=2)
            across_NP, away_NP, up_NP = (points_NPD[..., (up + turn) % 3] for turn in (1, 2, 3))
            points_NPD = np.dstack([across_NP, -np.cos(_ELEVATION) * up_NP - np.sin(_ELEVATION) * away_NP])
        self.values_NPD = points_NPD

    def _of_channels(self, signal: Signal) -> None:
        drawn = np.unique(np.linspace(0, len(signal.names) - 1, _CURVES).round().astype(int)).tolist()
        self.names = tuple(signal.names[channel] for channel in drawn)
        self.colours = [_COLOURS[number % len(_COLOURS)] for number in range(len(drawn))]
        values_NP1 = signal.values_NPD[:, drawn]
        low_P1, high_P1 = np.nanquantile(_some(values_NP1), [0.001, 0.999], axis=0)
        spread_P1 = np.where(high_P1 > low_P1, high_P1 - low_P1, 1)
        self.values_NPD = (0.5 + 0.8 * (values_NP1 - (low_P1 + high_P1) / 2) / spread_P1).clip(0, 1)

    def rows(self, start: float, end: float) -> range:
        """The samples between two times, s."""
        return range(np.searchsorted(self.times_N, start), np.searchsorted(self.times_N, end, "right"))

    def origin(self, region: Region) -> tuple[int, int]:
        """The pixel from which an arena's points count: it was tracked in the whole picture, or cut out."""
        corner_2, size_2 = self.box(1)
        shares_2 = (corner_2 + size_2 / 2 - region[:2]) / region[2:]
        return (0, 0) if (abs(shares_2 - 0.5) < 0.5).all() else (region.x, region.y)

    def box(self, aspect: float, rows: Sequence[int] | None = None) -> tuple[np.ndarray, np.ndarray]:
        """Corner and size of a picture, ``aspect`` times as wide as high, that shows the keypoints.

        With ``rows``, it shows only the animals in these samples.
        """
        chosen = _some(self.values_NPD) if rows is None else self.values_NPD[rows][:, np.ravel(self.animals)]
        points_M2 = chosen[np.isfinite(chosen[..., 0])]
        if not len(points_M2):
            return np.zeros(2), np.array([aspect, 1])
        low_2, high_2 = np.quantile(points_M2, [0.002, 0.998], axis=0)
        size_2 = 1.25 * (max((high_2 - low_2) / [aspect, 1]) or 1) * np.array([aspect, 1])
        return (low_2 + high_2 - size_2) / 2, size_2


def _some(x: np.ndarray) -> np.ndarray:
    return x[:: 1 + len(x) // _SAMPLES]


def _tree(points_NKD: np.ndarray) -> list[tuple[int, int]]:
    """The minimum spanning tree (Prim 1957) of the distances that pairs of points rarely exceed."""
    points_NKD = points_NKD[:: 1 + points_NKD.shape[1] // 16]
    far_KK = np.nanquantile(length(points_NKD[:, :, None] - points_NKD[:, None]), 0.9, axis=0)
    joined, tree = [int(np.isfinite(far_KK).sum(0).argmax())], []
    far_KK[:, joined] = np.nan
    while np.isfinite(far_KK[joined]).any():
        row, point = divmod(int(np.nanargmin(far_KK[joined])), len(far_KK))
        tree.append((joined[row], point))
        joined.append(point)
        far_KK[:, point] = np.nan
    return tree
