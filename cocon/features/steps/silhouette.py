"""The silhouette: size, shape and movement of the mask, which crops around a subject hide from encoders."""

import cv2
import numpy as np

from cocon.shards import ShardSet

#: frames that are decoded together
_BATCH = 256
#: sizes of the subject per frame; more is a jump of the mask
_FASTEST = 2.0


def describe_masks(shards: ShardSet, video_id: str) -> np.ndarray:
    """The features of every frame of a video's masks, float32 (F, 13). Stored models depend on all of them.

    They are the logarithms of the area and of both axes, elongation, speed in sizes of the subject, its
    turning, and how fast area and axes change. None depends on the place, or on left and right.
    """
    frames = np.arange(shards.videos[video_id].frames)
    batches = (shards.read(video_id, frames[first : first + _BATCH]) for first in frames[::_BATCH])
    ellipses_F6 = np.array([_ellipse(mask_HW1[..., 0]) for masks in batches for mask_HW1 in masks])
    sizes_F3, centres_F2, angles_F = ellipses_F6[:, :3], ellipses_F6[:, 3:5], ellipses_F6[:, 5]

    def change(x_FD: np.ndarray) -> np.ndarray:
        return np.abs(np.gradient(x_FD, axis=0)) if len(x_FD) > 1 else np.zeros_like(x_FD)

    velocities_F2 = np.nan_to_num(change(centres_F2) / np.exp(sizes_F3[:, :1] / 2)).clip(0, _FASTEST)
    speeds_F = np.hypot(*velocities_F2.T).clip(0, _FASTEST)
    turns_F = np.abs(np.sin(np.diff(angles_F, append=angles_F[-1])))
    shape = [sizes_F3, sizes_F3[:, 1] - sizes_F3[:, 2], change(sizes_F3) ** 0.5]
    movement = [speeds_F, np.log(speeds_F + 0.02), velocities_F2, turns_F**0.5, np.isnan(centres_F2[:, 0])]
    return np.column_stack([*shape, *movement]).astype(np.float32)


def _ellipse(mask_HW: np.ndarray) -> tuple[float, ...]:
    """log(1 + x) of the area and of the variances along both axes, px²; the centre, px; the angle."""
    moments = cv2.moments(mask_HW)
    if not (mass := moments["m00"]):
        return 0, 0, 0, np.nan, np.nan, 0
    spread = (moments["mu20"] + moments["mu02"]) / mass
    stretch = complex(moments["mu20"] - moments["mu02"], 2 * moments["mu11"]) / mass
    sizes = np.log1p([mass / 255, (spread + abs(stretch)) / 2, max(spread - abs(stretch), 0) / 2])
    return *sizes, moments["m10"] / mass, moments["m01"] / mass, float(np.angle(stretch)) / 2
