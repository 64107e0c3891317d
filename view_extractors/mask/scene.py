"""Background subtraction for a fixed camera: the empty scene, and the subjects that differ from it.

The scene is the median of frames from all over the file, so every range of a file has the same one. A subject
that rests in most of them is a ghost there, and is taken out again: where a frame differs from the scene, the
object is in the picture that has edges along the outline of the difference.
"""

import functools
from collections.abc import Sequence

import cv2
import numpy as np

#: A pixel differs from the scene if its difference exceeds this multiple of the median difference.
_NOISE_FACTOR = 4
#: That threshold is kept within this range of grey levels.
_THRESHOLD_RANGE = (16, 40)
#: If more than this share of the pixels differ, the camera may have been shaken.
_SHAKEN_SHARE = 0.01
#: The camera was not shaken if most corners lie within this many px of their places.
_STEADY_PX = 0.35
#: The camera has moved if differences cover more than this share, and lie in most of 8 x 8 cells.
_MOVED_SHARE = 0.06
#: A region with less than this share of the strongest region's difference is ignored.
_MIN_STRENGTH = 0.15
#: The area of the smallest region that counts, in pixels.
_MIN_AREA = 4
#: An outline whose edges are this many times stronger in the scene than in a frame is a ghost.
_GHOST_EDGE_RATIO = 1.5
#: Burnt-in letters differ from their surroundings by at least this many grey levels.
_TEXT_CONTRAST = 70

_KERNEL = np.ones((3, 3), np.uint8)


class Scene:
    """The background that a fixed camera shows without its subject.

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
        """Return the subjects' mask, ``uint8`` (H, W), for an RGB frame of the scene's size.

        Shadows are faint in it.
        """
        _, excess_HW, shake_23 = self._compared(frame_HWC)
        regions_HW, numbers = self._regions(excess_HW)
        if not numbers:
            return np.zeros_like(excess_HW)
        differs_HW = excess_HW > 0
        is_subject_R = np.bincount(numbers, minlength=regions_HW.max() + 1) > 0
        excess_HW[differs_HW] *= is_subject_R[regions_HW[differs_HW]]
        if shake_23 is not None:
            excess_HW = cv2.warpAffine(excess_HW, cv2.invertAffineTransform(shake_23), excess_HW.shape[::-1])
        return cv2.convertScaleAbs(excess_HW, alpha=255 / max(_THRESHOLD_RANGE[0], 0.6 * excess_HW.max()))

    def matched(self, frame_HWC: np.ndarray) -> np.ndarray:
        """Return the frame with its brightness and position aligned to the scene."""
        return self._compared(frame_HWC)[0]

    def _compared(self, frame_HWC: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray | None]:
        """Return the aligned frame, its difference from the scene beyond noise, and the camera's shake."""
        frame_HWC, excess_HW = self._in_same_light(frame_HWC)
        differing = np.count_nonzero(excess_HW)
        may_shake = differing > _SHAKEN_SHARE * excess_HW.size and not self._has_same_corners(frame_HWC)
        if may_shake and (shake_23 := _shake(self.picture_HWC, frame_HWC)) is not None:
            steady_HWC = self.picture_HWC.copy()
            size = excess_HW.shape[::-1]
            cv2.warpAffine(frame_HWC, shake_23, size, steady_HWC, borderMode=cv2.BORDER_TRANSPARENT)
            steady = self._in_same_light(steady_HWC)
            if np.count_nonzero(steady[1]) < 0.7 * differing:  # else the subject was followed, not the floor
                return *steady, shake_23
        return frame_HWC, excess_HW, None

    def _has_same_corners(self, frame_HWC: np.ndarray) -> bool:
        """Return whether the scene's corners are in place; this is far cheaper than :func:`_shake`."""
        if (corners_N12 := self._corners_N12) is None:
            return False
        scene_HW = _grey(self.picture_HWC)
        frame_HW = _grey(frame_HWC)
        tracked_N12 = cv2.calcOpticalFlowPyrLK(
            scene_HW, frame_HW, corners_N12, corners_N12.copy(), winSize=(7, 7), maxLevel=0
        )[0]
        return bool(_median(np.abs(tracked_N12 - corners_N12).max(axis=(1, 2))) < _STEADY_PX)

    def _in_same_light(self, frame_HWC: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the frame with flicker undone by a gain per channel, and its difference beyond noise."""
        ratios_NC = ((self.picture_HWC[::6, ::6] + 1.0) / (frame_HWC[::6, ::6] + 1.0)).reshape(-1, 3)
        frame_HWC = cv2.transform(frame_HWC, np.diag(_median(ratios_NC)))
        smooth = (cv2.GaussianBlur(picture, (3, 3), 0) for picture in (frame_HWC, self.picture_HWC))
        difference_HW = functools.reduce(np.maximum, cv2.split(cv2.absdiff(*smooth)))
        noise = _median(difference_HW[::4, ::4].astype(int).ravel())
        level = np.clip(_NOISE_FACTOR * noise, *_THRESHOLD_RANGE).astype(np.uint8)
        return frame_HWC, np.maximum(difference_HW, level) - level

    def _regions(self, excess_HW: np.ndarray) -> tuple[np.ndarray, list[int]]:
        """Label the connected regions; return the labels (H, W), and those that may be a subject."""
        differs_HW = excess_HW > 0
        count, regions_HW = cv2.connectedComponents(differs_HW.view(np.uint8))
        labels_N = regions_HW[differs_HW]
        cells = cv2.resize(differs_HW.astype(np.float32), (8, 8), interpolation=cv2.INTER_AREA)
        if cells.mean() > _MOVED_SHARE and _median(cells.ravel()) > 0.01:
            return regions_HW, []
        area_R = np.bincount(labels_N, minlength=count)
        in_text_R = np.bincount(labels_N, self._text_HW[differs_HW], count)
        strength_R = np.bincount(labels_N, excess_HW[differs_HW], count)
        strength_R[(area_R < _MIN_AREA) | (in_text_R == area_R)] = 0
        threshold = max(_MIN_STRENGTH * strength_R.max(), _MIN_AREA * _THRESHOLD_RANGE[0] / 2)
        return regions_HW, np.flatnonzero(strength_R >= threshold).tolist()

    def _remove_ghosts(self, sample_HWC: np.ndarray) -> None:
        """Copy the sample's pixels over every object that the scene has and the sample lacks."""
        sample_HWC, excess_HW, _ = self._compared(sample_HWC)
        regions_HW, numbers = self._regions(excess_HW)
        edges = [
            cv2.morphologyEx(_grey(picture), cv2.MORPH_GRADIENT, _KERNEL)
            for picture in (self.picture_HWC, sample_HWC)
        ]
        for number in numbers:
            region_HW = (regions_HW == number).view(np.uint8)
            outline_HW = region_HW - cv2.erode(region_HW, _KERNEL, iterations=2)
            # A subject that has moved by less than its length joins its ghost: the part that shows floor.
            floor_C = np.median(sample_HWC[cv2.dilate(region_HW, _KERNEL) > region_HW], axis=0)
            scene_off_floor_HW = _grey(cv2.absdiff(self.picture_HWC, np.append(floor_C, 0)))
            sample_off_floor_HW = _grey(cv2.absdiff(sample_HWC, np.append(floor_C, 0)))
            for part_HW in (region_HW, region_HW & (sample_off_floor_HW < scene_off_floor_HW)):
                along_HW = outline_HW & part_HW
                in_scene, in_sample = (cv2.mean(edges_HW, along_HW)[0] for edges_HW in edges)
                if in_scene > _GHOST_EDGE_RATIO * in_sample and 4 * along_HW.sum() > outline_HW.sum():
                    cv2.copyTo(sample_HWC, part_HW, self.picture_HWC)
                    break


def _median(x_N: np.ndarray) -> np.ndarray:
    """Return the median along the first axis; for so few values, ``np.median`` is several times slower."""
    ordered_N = np.sort(x_N, axis=0)
    return np.asarray((ordered_N[(len(x_N) - 1) // 2] + ordered_N[len(x_N) // 2]) / 2)


def _grey(picture_HWC: np.ndarray) -> np.ndarray:
    return cv2.cvtColor(picture_HWC, cv2.COLOR_RGB2GRAY)


def _corners(scene_HWC: np.ndarray) -> np.ndarray | None:
    """Return points (x, y) that can be tracked, (N, 1, 2), or None if there are too few."""
    corners_N12 = cv2.goodFeaturesToTrack(_grey(scene_HWC), 40, 0.01, min(scene_HWC.shape[:2]) / 10)
    return None if corners_N12 is None or len(corners_N12) < 8 else corners_N12


def _shake(scene_HWC: np.ndarray, frame_HWC: np.ndarray) -> np.ndarray | None:
    """Return the small similarity transform (2, 3) that aligns a frame to the scene, if there is one."""
    scene_HW = _grey(scene_HWC)
    frame_HW = _grey(frame_HWC)
    if (corners_N12 := _corners(scene_HWC)) is None:
        return None
    tracked_N12 = cv2.calcOpticalFlowPyrLK(scene_HW, frame_HW, corners_N12, corners_N12.copy(), maxLevel=2)[0]
    if np.median(np.abs(tracked_N12 - corners_N12).max(axis=2)) > 0.08 * min(scene_HW.shape):
        return None
    return cv2.estimateAffinePartial2D(tracked_N12, corners_N12, ransacReprojThreshold=1)[0]


def _lines_of_text(samples: Sequence[np.ndarray]) -> np.ndarray:
    """Return where a clock may be burnt in, bool (H, W).

    These are flat boxes that are full of upright strokes in most samples.
    """
    height, width = samples[0].shape[:2]
    across = np.ones((1, 3), np.uint8)
    gap = np.ones((1, height // 40 * 2 + 3), np.uint8)
    votes_HW = np.zeros((height, width), int)
    for sample in samples:
        strokes_HW = cv2.morphologyEx(_grey(sample), cv2.MORPH_GRADIENT, across) > _TEXT_CONTRAST
        votes_HW += cv2.morphologyEx(strokes_HW.view(np.uint8), cv2.MORPH_CLOSE, gap)
    text_HW = np.zeros((height, width), bool)
    boxes = cv2.connectedComponentsWithStats((2 * votes_HW > len(samples)).view(np.uint8))[2]
    for left, top, long, high, area in boxes[1:]:
        if 3 <= high <= 0.12 * height and long >= 3.5 * high and area >= 0.5 * long * high:
            text_HW[max(top - 3, 0) : top + high + 3, max(left - high, 0) : left + long + 2 * high] = True
    return text_HW
