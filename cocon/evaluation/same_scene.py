"""Which test videos show the scene of a training video: colours propose pairs, and details confirm them.

Details are SIFT keypoints (Lowe 2004) that agree on one shift, rotation and zoom. They are missed from
another angle, so very close colours count by themselves. ``benchmarks/audit.py`` measures the limits.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

import cv2
import numpy as np

from cocon.datasets.own.scenes import same_scene

#: relative distances of colours: up to which details are compared, and below which none are needed
_CANDIDATE, _CLOSE = 1.0, 0.6
_CANDIDATES = 5  # of a test video
#: Colours say nothing if they fill fewer bins of the histogram, as the eight of grey pictures do, or if
#: their cosine distance to the median training video is less, as with a fixed camera.
_LEAST_BINS, _LEAST_DISTANCE = 10, 0.2
#: places of the picture that must match; unrelated videos have up to four by chance
_MATCHES = 6
#: Details that more than this share and number of the training videos have belong to the data set, as a logo
#: or the room of a fixed camera does: another split would not help.
_COMMON, _COMMON_VIDEOS = 0.1, 6
_SIDE, _PLACE, _TOLERANCE = 96, 8, 3  # px
_KEYPOINTS, _RATIO = 150, 0.8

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
        looks: the ``colour_histogram`` of each, by id; at least one.
        frames: reads a few evenly spaced RGB frames of one, ``uint8`` (T, H, W, 3).
    """

    def __init__(self, looks: Mapping[str, np.ndarray], frames: Callable[[str], np.ndarray]) -> None:
        self._looks, self._frames = looks, frames
        self._details = lru_cache(maxsize=1024)(self._read_details)
        self._alike: dict[str, dict[str, float]] = defaultdict(dict)
        ids = list(looks)
        for a, b, distance in same_scene(np.stack(list(looks.values())), _CANDIDATE):
            self._alike[ids[a]][ids[b]] = self._alike[ids[b]][ids[a]] = distance

    def shared(self, test: Collection[str], train: Collection[str]) -> dict[str, Match]:
        """The test videos that show the scene of a training video, the surest first."""
        gallery, found = [video for video in train if video in self._looks], {}
        known, looks_GD = set(gallery), np.array([self._looks[video] for video in gallery])
        for video in test:
            candidates = [other for other in self._alike[video] if other in known][:_CANDIDATES]
            if not candidates:
                continue
            distances_G, relative = 1 - looks_GD @ self._looks[video], self._alike[video]
            common = min(max(_COMMON_VIDEOS, int(_COMMON * len(gallery))), len(gallery) // 2)
            controls = [gallery[row] for row in np.argsort(distances_G)[common : common + _CANDIDATES]]
            if other := self._by_details(video, candidates, controls):
                found[video] = Match(other, relative[other], confirmed=True)
            elif relative[candidates[0]] < _CLOSE and _is_distinctive(self._looks[video], distances_G):
                found[video] = Match(candidates[0], relative[candidates[0]], confirmed=False)
        return dict(sorted(found.items(), key=lambda item: (not item[1].confirmed, item[1].distance)))

    def _by_details(self, video: str, candidates: list[str], controls: list[str]) -> str | None:
        """The first candidate whose details match, unless those of a control do."""

        def matches(other: str) -> bool:
            pairs = ((a, b) for a in self._details(video) for b in self._details(other))
            return any(_matching_places(a, b) >= _MATCHES for a, b in pairs)

        found = next(filter(matches, candidates), None)
        return found if found and not any(matches(other) for other in controls if other != found) else None

    def _read_details(self, video: str) -> list[_Keypoints]:
        frames_THWC = self._frames(video)
        return [_keypoints(frames_THWC[int(share * len(frames_THWC))]) for share in (0.2, 0.8)]


def _is_distinctive(look_D: np.ndarray, distances_G: np.ndarray) -> bool:
    """Whether a video has enough colours, and other ones than most training videos."""
    bins = 1 / (look_D**4).sum()  # their effective number
    return bool(bins >= _LEAST_BINS and np.median(distances_G) >= _LEAST_DISTANCE)


def _keypoints(frame_HW3: np.ndarray) -> _Keypoints:
    """Of a frame at one size and full contrast, so that the limits hold for large and for dark ones."""
    grey_HW, scale = cv2.cvtColor(frame_HW3, cv2.COLOR_RGB2GRAY), _SIDE / min(frame_HW3.shape[:2])
    if scale < 1:
        grey_HW = cv2.resize(grey_HW, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    grey_HW = _opencv.normalize(grey_HW, None, 0, 255, cv2.NORM_MINMAX)
    sift = _opencv.SIFT_create(_KEYPOINTS, contrastThreshold=0.02)
    points, descriptors_KD = sift.detectAndCompute(grey_HW, None)
    return _Keypoints(np.array([point.pt for point in points], np.float32), descriptors_KD)


def _matching_places(a: _Keypoints, b: _Keypoints) -> int:
    """In how many cells of both pictures there are keypoints that pass the ratio test and RANSAC."""
    if min(len(a.positions_K2), len(b.positions_K2)) < _MATCHES:
        return 0
    nearest = cv2.BFMatcher().knnMatch(a.descriptors_KD, b.descriptors_KD, k=2)
    clear = [first for first, second in nearest if first.distance < _RATIO * second.distance]
    if len(clear) < _MATCHES:
        return 0
    ends = a.positions_K2[[m.queryIdx for m in clear]], b.positions_K2[[m.trainIdx for m in clear]]
    _, inliers_M1 = cv2.estimateAffinePartial2D(*ends, ransacReprojThreshold=_TOLERANCE, maxIters=200)
    return min(len(np.unique(end_M2[inliers_M1[:, 0] > 0] // _PLACE, axis=0)) for end_M2 in ends)
