"""The empty scene of a fixed camera, and what stands out from it.

The scene is the median of frames from all over the file, so every range of a file has the same one. A subject
that rests in most of them is a ghost there, and is taken out again: where a frame differs from the scene, the
object is in the picture that has edges along the outline of the difference.
"""

import functools
from collections.abc import Sequence

import cv2
import numpy as np

#: a pixel differs by so many times the median difference, within these levels of 255
_NOISE, _LEVELS = 4, (16, 40)
#: if a larger share of the pixels differs, the camera may have been shaken
_SHAKEN = 0.01
#: unless most corners lie within so many px of their places
_STEADY = 0.35
#: it has moved if differences lie in more than half of 8 x 8 cells, and cover more than this share
_MOVED = 0.06
#: a region with less than this share of the strongest one's difference is litter
_LITTER = 0.15
#: px of the smallest region
_SMALLEST = 4
#: an outline with this many times stronger edges in the scene than in a frame is a ghost
_GHOST = 1.5
#: levels of 255 from a letter to what is beside it
_INK = 70

_AROUND = np.ones((3, 3), np.uint8)


class Scene:
    """What a fixed camera shows without its subject.

    Args:
        samples: RGB ``uint8`` (H, W, 3), from all over a video.
        fast: a frame in which most corners of the scene are unchanged is not tested for a shake.

    Attributes:
        picture_HWC: the empty scene.
    """

    def __init__(self, samples: Sequence[np.ndarray], fast: bool = False) -> None:
        self._corners_N12: np.ndarray | None = None
        self._text_HW = _lines_of_text(samples)
        self.picture_HWC = sorted(samples, key=np.mean)[len(samples) // 2]  # one in the usual light
        matched = [self.matched(sample) for sample in samples]
        self.picture_HWC = np.sort(matched, axis=0, kind="stable")[len(matched) // 2].copy()
        self._corners_N12 = _corners(self.picture_HWC) if fast else None
        for sample in matched:
            self._remove_ghosts(sample)

    def mask(self, frame_HWC: np.ndarray) -> np.ndarray:
        """The subjects in an RGB frame of the scene's size, ``uint8`` (H, W); shadows are faint."""
        _, excess_HW, shake_23 = self._compared(frame_HWC)
        regions_HW, numbers = self._regions(excess_HW)
        if not numbers:
            return np.zeros_like(excess_HW)
        differs_HW, is_subject_R = excess_HW > 0, np.bincount(numbers, minlength=regions_HW.max() + 1) > 0
        excess_HW[differs_HW] *= is_subject_R[regions_HW[differs_HW]]
        if shake_23 is not None:
            excess_HW = cv2.warpAffine(excess_HW, cv2.invertAffineTransform(shake_23), excess_HW.shape[::-1])
        return cv2.convertScaleAbs(excess_HW, alpha=255 / max(_LEVELS[0], 0.6 * excess_HW.max()))

    def matched(self, frame_HWC: np.ndarray) -> np.ndarray:
        """A frame in the scene's light and place."""
        return self._compared(frame_HWC)[0]

    def _compared(self, frame_HWC: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray | None]:
        """The frame in the scene's light and place, its difference beyond noise, its shake."""
        frame_HWC, excess_HW = self._in_same_light(frame_HWC)
        differing = np.count_nonzero(excess_HW)
        may_shake = differing > _SHAKEN * excess_HW.size and not self._has_same_corners(frame_HWC)
        if may_shake and (shake_23 := _shake(self.picture_HWC, frame_HWC)) is not None:
            steady_HWC, size = self.picture_HWC.copy(), excess_HW.shape[::-1]
            cv2.warpAffine(frame_HWC, shake_23, size, steady_HWC, borderMode=cv2.BORDER_TRANSPARENT)
            steady = self._in_same_light(steady_HWC)
            if np.count_nonzero(steady[1]) < 0.7 * differing:  # else the subject was followed, not the floor
                return *steady, shake_23
        return frame_HWC, excess_HW, None

    def _has_same_corners(self, frame_HWC: np.ndarray) -> bool:
        """By small windows and without a pyramid, at a fraction of the cost of :func:`_shake`."""
        if (corners_N12 := self._corners_N12) is None:
            return False
        scene_HW, frame_HW = _grey(self.picture_HWC), _grey(frame_HWC)
        found_N12 = cv2.calcOpticalFlowPyrLK(
            scene_HW, frame_HW, corners_N12, corners_N12.copy(), winSize=(7, 7), maxLevel=0
        )[0]
        return bool(_median(np.abs(found_N12 - corners_N12).max(axis=(1, 2))) < _STEADY)

    def _in_same_light(self, frame_HWC: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """:meth:`_compared` without the shake: a gain per channel undoes flicker and exposure control."""
        ratios_NC = ((self.picture_HWC[::6, ::6] + 1.0) / (frame_HWC[::6, ::6] + 1.0)).reshape(-1, 3)
        frame_HWC = cv2.transform(frame_HWC, np.diag(_median(ratios_NC)))
        smooth = (cv2.GaussianBlur(each, (3, 3), 0) for each in (frame_HWC, self.picture_HWC))
        difference_HW = functools.reduce(np.maximum, cv2.split(cv2.absdiff(*smooth)))
        level = np.clip(_NOISE * _median(difference_HW[::4, ::4].astype(int).ravel()), *_LEVELS).astype(
            np.uint8
        )
        return frame_HWC, np.maximum(difference_HW, level) - level

    def _regions(self, excess_HW: np.ndarray) -> tuple[np.ndarray, list[int]]:
        """The number of each pixel's connected region, and the numbers of those that may be a subject."""
        differs_HW = excess_HW > 0
        count, regions_HW = cv2.connectedComponents(differs_HW.view(np.uint8))
        of_pixels_N = regions_HW[differs_HW]
        cells = cv2.resize(differs_HW.astype(np.float32), (8, 8), interpolation=cv2.INTER_AREA)
        if cells.mean() > _MOVED and _median(cells.ravel()) > 0.01:
            return regions_HW, []
        area_R, in_text_R, strength_R = (
            np.bincount(of_pixels_N, weights, count)
            for weights in (None, self._text_HW[differs_HW], excess_HW[differs_HW])
        )
        strength_R[(area_R < _SMALLEST) | (in_text_R == area_R)] = 0
        least = max(_LITTER * strength_R.max(), _SMALLEST * _LEVELS[0] / 2)
        return regions_HW, np.flatnonzero(strength_R >= least).tolist()

    def _remove_ghosts(self, sample_HWC: np.ndarray) -> None:
        """Where the scene has an object that the sample lacks, take the sample's pixels."""
        sample_HWC, excess_HW, _ = self._compared(sample_HWC)
        regions_HW, numbers = self._regions(excess_HW)
        edges = [
            cv2.morphologyEx(_grey(each), cv2.MORPH_GRADIENT, _AROUND)
            for each in (self.picture_HWC, sample_HWC)
        ]
        for number in numbers:
            region_HW = (regions_HW == number).view(np.uint8)
            outline_HW = region_HW - cv2.erode(region_HW, _AROUND, iterations=2)
            # A subject that has moved by less than its length joins its ghost: the part that shows floor.
            floor_C = np.median(sample_HWC[cv2.dilate(region_HW, _AROUND) > region_HW], axis=0)
            off = [_grey(cv2.absdiff(each, np.append(floor_C, 0))) for each in (self.picture_HWC, sample_HWC)]
            for part_HW in (region_HW, region_HW & (off[1] < off[0])):
                along_HW = outline_HW & part_HW
                in_scene, in_sample = (cv2.mean(edges_HW, along_HW)[0] for edges_HW in edges)
                if in_scene > _GHOST * in_sample and 4 * along_HW.sum() > outline_HW.sum():
                    cv2.copyTo(sample_HWC, part_HW, self.picture_HWC)
                    break


def _median(x_N: np.ndarray) -> np.ndarray:
    """Along the first axis; ``np.median`` takes several times as long for so few values."""
    ordered_N = np.sort(x_N, axis=0)
    return np.asarray((ordered_N[(len(x_N) - 1) // 2] + ordered_N[len(x_N) // 2]) / 2)


def _grey(picture_HWC: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(picture_HWC, cv2.COLOR_RGB2GRAY)


def _corners(scene_HWC: np.ndarray) -> np.ndarray | None:
    """Places (x, y) that can be tracked, (N, 1, 2); None if there are too few."""
    corners_N12 = cv2.goodFeaturesToTrack(_grey(scene_HWC), 40, 0.01, min(scene_HWC.shape[:2]) / 10)
    return None if corners_N12 is None or len(corners_N12) < 8 else corners_N12


def _shake(scene_HWC: np.ndarray, frame_HWC: np.ndarray) -> np.ndarray | None:
    """The small shift, turn and zoom (2, 3) that takes a frame's corners to the scene's, if there is one."""
    scene_HW, frame_HW = _grey(scene_HWC), _grey(frame_HWC)
    if (corners_N12 := _corners(scene_HWC)) is None:
        return None
    found_N12 = cv2.calcOpticalFlowPyrLK(scene_HW, frame_HW, corners_N12, corners_N12.copy(), maxLevel=2)[0]
    if np.median(np.abs(found_N12 - corners_N12).max(axis=2)) > 0.08 * min(scene_HW.shape):
        return None
    return cv2.estimateAffinePartial2D(found_N12, corners_N12, ransacReprojThreshold=1)[0]


def _lines_of_text(samples: Sequence[np.ndarray]) -> np.ndarray:
    """Where a clock may be burnt in, bool (H, W): flat boxes full of upright strokes in most samples."""
    height, width = samples[0].shape[:2]
    across, gap = np.ones((1, 3), np.uint8), np.ones((1, height // 40 * 2 + 3), np.uint8)
    votes_HW = np.zeros((height, width), int)
    for sample in samples:
        strokes_HW = cv2.morphologyEx(_grey(sample), cv2.MORPH_GRADIENT, across) > _INK
        votes_HW += cv2.morphologyEx(strokes_HW.view(np.uint8), cv2.MORPH_CLOSE, gap)
    text_HW = np.zeros((height, width), bool)
    boxes = cv2.connectedComponentsWithStats((2 * votes_HW > len(samples)).view(np.uint8))[2]
    for left, top, long, high, area in boxes[1:]:
        if 3 <= high <= 0.12 * height and long >= 3.5 * high and area >= 0.5 * long * high:
            text_HW[max(top - 3, 0) : top + high + 3, max(left - high, 0) : left + long + 2 * high] = True
    return text_HW
