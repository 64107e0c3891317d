"""The heatmaps that the student learns to predict, from the stored poses or masks.

Axes: T frames, P persons, J keypoints, K heatmaps, H x W cells.
"""

from collections.abc import Sequence

import cv2
import numpy as np

from cocon.registry.views import COCO_KEYPOINTS
from cocon.shards import ShardSet
from cocon.student.maps import HEATMAP_SIDE

#: The keypoints of each heatmap, by the ends of their names. Left and right share one, and the last has all.
PARTS = (
    ("nose", "eye", "ear"),
    ("shoulder",),
    ("elbow",),
    ("wrist",),
    ("hip",),
    ("knee",),
    ("ankle",),
    ("",),
)
_KEYPOINTS_OF_PARTS = [
    [number for number, name in enumerate(COCO_KEYPOINTS) if name.endswith(ends)] for ends in PARTS
]
#: The standard deviation of a keypoint's spot, as a share of the frame's sides.
_SPOT = 0.06
#: A spot grows from nothing to its full height between these scores of its keypoint.
_SCORES = (0.15, 0.4)
#: A person counts who has at least this share of the mean score of the clearest one.
_CLEAR = 0.6


def heatmaps_of(teacher: ShardSet, video_id: str, frames_T: Sequence[int] | np.ndarray) -> np.ndarray:
    """Return what a teacher sees in some frames, float32 (T, K, 24, 24), between 0 and 1.

    Poses give a heatmap for each of the :data:`PARTS`, and masks give one. The last shows the whole subject.

    Args:
        teacher: the shards of ``pose`` or of ``mask``.
        video_id: a video that has frames in them.
        frames_T: the numbers of the frames.
    """
    if teacher.view == "pose":
        return np.stack([_of_poses(persons_PJ3) for persons_PJ3 in teacher.keypoints(video_id, frames_T)])
    size = (HEATMAP_SIDE, HEATMAP_SIDE)
    masks = [
        cv2.resize(mask, size, interpolation=cv2.INTER_AREA) for mask in teacher.read(video_id, frames_T)
    ]
    return np.array(masks, np.float32)[:, None] / 255


def _of_poses(persons_PJ3: np.ndarray) -> np.ndarray:
    """Draw the clear persons of one frame, (K, 24, 24). x and y are shares of the frame's sides."""
    if not len(persons_PJ3):
        return np.zeros((len(PARTS), HEATMAP_SIDE, HEATMAP_SIDE), np.float32)
    persons_PJ3 = np.nan_to_num(persons_PJ3)
    clarity_P = persons_PJ3[..., 2].mean(1)
    clear_PJ3 = persons_PJ3[clarity_P >= _CLEAR * clarity_P.max()]
    x_PJ11, y_PJ11, scores_PJ11 = np.moveaxis(clear_PJ3, 2, 0)[..., None, None]
    cells_W = (np.arange(HEATMAP_SIDE) + 0.5) / HEATMAP_SIDE
    squared_distances_PJHW = (cells_W - x_PJ11) ** 2 + (cells_W[:, None] - y_PJ11) ** 2
    spots_PJHW = np.interp(scores_PJ11, _SCORES, (0, 1)) * np.exp(-squared_distances_PJHW / (2 * _SPOT**2))
    spots_JHW = spots_PJHW.max(0)
    return np.array([spots_JHW[keypoints].max(0) for keypoints in _KEYPOINTS_OF_PARTS], np.float32)
