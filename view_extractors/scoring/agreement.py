"""How well masks and poses agree with the persons that MoveNet finds with confidence.

All coordinates are fractions of the frame's width and height, as in a shard of poses.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import numpy as np

from cocon.config.schema import MovenetParameters
from view_extractors.base import Resources
from view_extractors.networks.movenet import MoveNet
from view_extractors.pose.presence import CONVINCING, TwoLooks

#: A person counts if MoveNet gives at least ``_MIN_KEYPOINTS`` keypoints this confidence.
_MIN_CONFIDENCE = 0.4
_MIN_KEYPOINTS = 8
#: Two keypoints agree within this fraction of the person's size.
_TOLERANCE = 0.15
#: A mask can only be judged if this fraction of the frame lies outside the persons' boxes.
_MIN_BACKGROUND = 0.2


@dataclass(frozen=True)
class Reference:
    """A frame in which MoveNet is confident of at least one person.

    Attributes:
        frame: RGB pixels, ``uint8`` (H, W, 3).
        poses_PJ3: x, y and confidence of the keypoints of the persons that it is confident of.
        boxes_Q4: x1, y1, x2, y2 of all persons that it finds, including uncertain ones.
    """

    frame: np.ndarray
    poses_PJ3: np.ndarray
    boxes_Q4: np.ndarray

    def background(self, height: int, width: int) -> np.ndarray:
        """Return which pixels of a picture of this size lie outside all boxes, as ``bool`` (H, W)."""
        outside_HW = np.ones((height, width), bool)
        boxes_Q4 = self.boxes_Q4.clip(0, 1) * [width, height, width, height]
        for left, top, right, bottom in boxes_Q4.round().astype(int):
            outside_HW[top:bottom, left:right] = False
        return outside_HW


def find_references(frames: Iterable[np.ndarray]) -> Iterator[Reference]:
    """Yield those RGB frames that clearly show a person and some background.

    Raises:
        AssetError: MoveNet is not installed, or its weights cannot be fetched.
    """
    movenet = MoveNet(MovenetParameters(), Resources(device="cpu"))
    person_score = TwoLooks()
    for frame in frames:
        height, width = frame.shape[:2]
        movenet.start()
        (persons,) = movenet.infer([frame])
        assert persons.keypoints_PJ3 is not None
        poses_PJ3 = persons.keypoints_PJ3 / [width, height, 1]
        is_clear_P = (poses_PJ3[..., 2] >= _MIN_CONFIDENCE).sum(axis=1) >= _MIN_KEYPOINTS
        reference = Reference(frame, poses_PJ3[is_clear_P], persons.boxes_P4 / [width, height, width, height])
        has_background = reference.background(height, width).mean() >= _MIN_BACKGROUND
        if is_clear_P.any() and has_background and person_score(frame) >= CONVINCING:
            yield reference


def pose_agreement(reference: Reference, poses_PJ3: np.ndarray) -> float:
    """Return the fraction of MoveNet's confident keypoints that a backend's poses match (PCK).

    Only the best pair of persons counts, because some backends find one person per frame.
    """
    height, width = reference.frame.shape[:2]
    best = 0.0
    for expected_J3 in reference.poses_PJ3:
        is_confident_J = expected_J3[:, 2] >= _MIN_CONFIDENCE
        expected_K2 = expected_J3[is_confident_J, :2] * [width, height]
        detected_PK2 = poses_PJ3[:, is_confident_J, :2] * [width, height]
        person_size = np.ptp(expected_K2, axis=0).max()
        is_near_PK = np.linalg.norm(detected_PK2 - expected_K2, axis=2) <= _TOLERANCE * person_size
        best = is_near_PK.mean(axis=1).max(initial=best)
    return float(best)


def mask_agreement(reference: Reference, mask_HW: np.ndarray) -> float:
    """Return the mask's mean at a person's keypoints minus its mean on the background, from -1 to 1.

    The mask has values from 0 to 1. Only the person that it covers best counts. A mask that is empty, full
    or noise gets about 0.
    """
    height, width = mask_HW.shape
    coverage = 0.0
    for pose_J3 in reference.poses_PJ3:
        x_K, y_K, _ = pose_J3[pose_J3[:, 2] >= _MIN_CONFIDENCE].T
        rows_K = (y_K * height).astype(int).clip(0, height - 1)
        columns_K = (x_K * width).astype(int).clip(0, width - 1)
        coverage = max(coverage, mask_HW[rows_K, columns_K].mean())
    return float(coverage - mask_HW[reference.background(height, width)].mean())
