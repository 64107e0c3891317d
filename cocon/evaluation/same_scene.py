"""Finds test videos that show the scene of a training video: colours propose pairs, details confirm them.

Details are SIFT keypoints (Lowe 2004) that agree on one shift, rotation and zoom. They are missed from
another angle, so very close colours count by themselves. The limits were chosen on JHMDB.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

import cv2
import numpy as np

from cocon.datasets.scenes import same_scene

#: Details are compared up to this relative distance of the colours.
_CANDIDATE_DISTANCE = 1.0
#: Below this one, the colours alone are enough.
_CLOSE_DISTANCE = 0.6
#: A test video is compared in detail with this many training videos.
_CANDIDATES = 5
#: Colours say nothing if they fill fewer bins of the histogram, as the eight of grey pictures do, or if
#: their cosine distance to the median training video is less, as with a fixed camera.
_LEAST_BINS = 10
_LEAST_DISTANCE = 0.2
#: This many cells of the picture must match. Unrelated videos have up to four by chance.
_MATCHES = 6
#: Details that more than this share and number of the training videos have belong to the data set, as a logo
#: or the room of a fixed camera does: another split would not help.
_COMMON = 0.1
_COMMON_VIDEOS = 6
_SIDE = 96  # the shorter side at which frames are compared, px
_CELL_SIDE = 8  # px
_TOLERANCE = 3  # RANSAC's reprojection threshold, px
_KEYPOINTS = 150  # per frame
_RATIO = 0.8  # the threshold of Lowe's ratio test

_opencv: Any = cv2  # its stub lacks SIFT_create


class Match(NamedTuple):
    """A training video, the relative distance of its colours, and whether details match too."""

    video: str
    distance: float
    confirmed: bool


class _Keypoints(NamedTuple):
    positions_K2: np.ndarray
    descriptors_KD: np.ndarray


class Scenes:
    """Compares the scenes of videos.

    Args:
        looks: the ``colour_histogram`` of each video, by id; at least one.
        frames: reads a few evenly spaced RGB frames of a video, ``uint8`` (T, H, W, 3).
    """

    def __init__(self, looks: Mapping[str, np.ndarray], frames: Callable[[str], np.ndarray]) -> None:
        self._histograms = looks
        self._frames = frames
        self._details = lru_cache(maxsize=1024)(self._read_details)
        self._alike: dict[str, dict[str, float]] = defaultdict(dict)
        ids = list(looks)
        for a, b, distance in same_scene(np.stack(list(looks.values())), _CANDIDATE_DISTANCE):
            self._alike[ids[a]][ids[b]] = self._alike[ids[b]][ids[a]] = distance

    def shared(self, test: Collection[str], train: Collection[str]) -> dict[str, Match]:
        """Return the test videos that show the scene of a training video, the most certain first."""
        gallery = [video for video in train if video in self._histograms]
        matches = {}
        gallery_ids = set(gallery)
        histograms_GD = np.array([self._histograms[video] for video in gallery])
        for video in test:
            candidates = [other for other in self._alike[video] if other in gallery_ids][:_CANDIDATES]
            if not candidates:
                continue
            distances_G = 1 - histograms_GD @ self._histograms[video]
            relative = self._alike[video]
            # If these less similar videos match too, the details are common to the whole data set.
            common = min(max(_COMMON_VIDEOS, int(_COMMON * len(gallery))), len(gallery) // 2)
            controls = [gallery[row] for row in np.argsort(distances_G)[common : common + _CANDIDATES]]
            if other := self._by_details(video, candidates, controls):
                matches[video] = Match(other, relative[other], confirmed=True)
            elif relative[candidates[0]] < _CLOSE_DISTANCE and _is_distinctive(
                self._histograms[video], distances_G
            ):
                matches[video] = Match(candidates[0], relative[candidates[0]], confirmed=False)
        return dict(sorted(matches.items(), key=lambda item: (not item[1].confirmed, item[1].distance)))

    def _by_details(self, video: str, candidates: list[str], controls: list[str]) -> str | None:
        """Return the first candidate whose details match, or None if none does or a control does too."""

        def matches(other: str) -> bool:
            pairs = ((a, b) for a in self._details(video) for b in self._details(other))
            return any(_matching_cells(a, b) >= _MATCHES for a, b in pairs)

        match = next(filter(matches, candidates), None)
        if not match or any(matches(other) for other in controls if other != match):
            return None
        return match

    def _read_details(self, video: str) -> list[_Keypoints]:
        frames_THWC = self._frames(video)
        return [_keypoints(frames_THWC[int(share * len(frames_THWC))]) for share in (0.2, 0.8)]


def _is_distinctive(histogram_D: np.ndarray, distances_G: np.ndarray) -> bool:
    """Return whether a video has enough colours, and different ones from most training videos."""
    bins = 1 / (histogram_D**4).sum()  # their effective number
    return bool(bins >= _LEAST_BINS and np.median(distances_G) >= _LEAST_DISTANCE)


def _keypoints(frame_HW3: np.ndarray) -> _Keypoints:
    """Detect SIFT keypoints at a fixed size and full contrast, so that the limits suit any frame."""
    grey_HW = cv2.cvtColor(frame_HW3, cv2.COLOR_RGB2GRAY)
    scale = _SIDE / min(frame_HW3.shape[:2])
    if scale < 1:
        grey_HW = cv2.resize(grey_HW, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    grey_HW = _opencv.normalize(grey_HW, None, 0, 255, cv2.NORM_MINMAX)
    sift = _opencv.SIFT_create(_KEYPOINTS, contrastThreshold=0.02)
    points, descriptors_KD = sift.detectAndCompute(grey_HW, None)
    return _Keypoints(np.array([point.pt for point in points], np.float32), descriptors_KD)


def _matching_cells(a: _Keypoints, b: _Keypoints) -> int:
    """Count the cells of both pictures with keypoints that pass the ratio test and RANSAC."""
    if min(len(a.positions_K2), len(b.positions_K2)) < _MATCHES:
        return 0
    nearest = cv2.BFMatcher().knnMatch(a.descriptors_KD, b.descriptors_KD, k=2)
    clear = [first for first, second in nearest if first.distance < _RATIO * second.distance]
    if len(clear) < _MATCHES:
        return 0
    points_a_M2 = a.positions_K2[[match.queryIdx for match in clear]]
    points_b_M2 = b.positions_K2[[match.trainIdx for match in clear]]
    _, inliers_M1 = cv2.estimateAffinePartial2D(
        points_a_M2, points_b_M2, ransacReprojThreshold=_TOLERANCE, maxIters=200
    )
    is_inlier_M = inliers_M1[:, 0] > 0
    cells_a = np.unique(points_a_M2[is_inlier_M] // _CELL_SIDE, axis=0)
    cells_b = np.unique(points_b_M2[is_inlier_M] // _CELL_SIDE, axis=0)
    return min(len(cells_a), len(cells_b))
