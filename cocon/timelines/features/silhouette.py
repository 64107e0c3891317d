"""Measures the size, shape and movement of a subject's mask.

An encoder cannot see these, because its crop follows the subject.
"""

import cv2
import numpy as np

from cocon.shards import ShardSet
from cocon.timelines.features.frames import step_frames

#: This many frames are decoded at once.
_BATCH = 256
#: The highest plausible speed, in sizes of the subject per frame. Anything faster is a jump of the mask.
_FASTEST = 2.0
#: A shape changes to and fro, so its change grows only with this power of the time.
_TO_AND_FRO = 0.3
#: Seconds between the frames that :func:`describe_sparsely` measures.
_SPARSE = 1 / 3
#: To find the trunk, the subject is scaled so that its longer side has this many pixels.
_TRUNK_SIDE = 64


def describe_masks(shards: ShardSet, video_id: str, steps: float = 1.0) -> np.ndarray:
    """Return the features of each frame's mask, float32 (F, 29). Stored models depend on their order.

    They are the logarithms of the area and of both axes, elongation, speed in sizes of the subject, its
    turning, and how fast area and axes change; then :func:`_trunk`, and how fast that changes. None depends
    on the position, or on left and right.

    Args:
        shards: the stored masks.
        video_id: the video.
        steps: time steps between two frames. Changes from frame to frame are scaled to one time step.
    """
    return _described(shards, video_id, np.arange(shards.videos[video_id].frames), steps)


def describe_sparsely(shards: ShardSet, video_id: str) -> np.ndarray:
    """Return the features of :func:`describe_masks`, measured three times a second and interpolated."""
    times = shards.times(video_id)
    frames = step_frames(times, _SPARSE)
    columns = _described(shards, video_id, frames, steps=2).T  # from 2 on, changes are taken to either side
    return np.stack([np.interp(times[:-1], times[frames], x) for x in columns], axis=1, dtype=np.float32)


def _described(shards: ShardSet, video_id: str, frames: np.ndarray, steps: float) -> np.ndarray:
    """Return the features of :func:`describe_masks` for the frames with these indices."""
    batches = (shards.read(video_id, batch) for batch in np.array_split(frames, 1 + len(frames) // _BATCH))
    measured = [(_ellipse(mask_HW), _trunk(mask_HW)) for masks in batches for mask_HW in masks[..., 0]]
    ellipses_F6, trunks_F8 = map(np.array, zip(*measured, strict=True))
    sizes_F3 = ellipses_F6[:, :3]
    centres_F2 = ellipses_F6[:, 3:5]
    angles_F = ellipses_F6[:, 5]

    def change(x_FD: np.ndarray, growth: float = _TO_AND_FRO) -> np.ndarray:
        """Return the absolute change per time step, assuming that it grows with time ** ``growth``."""
        if len(x_FD) < 2:
            return np.zeros_like(x_FD)
        if steps < 2:
            return np.asarray(np.abs(np.gradient(x_FD, axis=0)) / steps)
        # Across two such frames, a movement and its return would cancel.
        sides_GD = np.pad(np.abs(np.diff(x_FD, axis=0)), ((1, 1), (0, 0)), "edge")
        return np.asarray((sides_GD[:-1] + sides_GD[1:]) / 2 / steps**growth)

    velocities_F2 = np.nan_to_num(change(centres_F2, 1) / np.exp(sizes_F3[:, :1] / 2)).clip(0, _FASTEST)
    speeds_F = np.hypot(*velocities_F2.T).clip(0, _FASTEST)
    turns_F = np.abs(np.sin(np.diff(angles_F, append=angles_F[-1]))) / steps**_TO_AND_FRO
    shape = [sizes_F3, sizes_F3[:, 1] - sizes_F3[:, 2], change(sizes_F3) ** 0.5]
    movement = [speeds_F, np.log(speeds_F + 0.02), velocities_F2, turns_F**0.5, np.isnan(centres_F2[:, 0])]
    return np.column_stack([*shape, *movement, trunks_F8, change(trunks_F8) ** 0.5]).astype(np.float32)


def _trunk(mask_HW: np.ndarray) -> tuple[float, ...]:
    """Measure the shape without tail, limbs and shadow, which distort the ellipse of the whole mask.

    The values are the trunk's three sizes and its elongation, its thickness, its distance from the centre of
    the whole, the share of the whole that is faint, and how lopsided the whole is.
    """
    left, top, width, height = cv2.boundingRect(mask_HW)
    mask_HW = _padded(mask_HW[top : top + height, left : left + width])
    zoom = _TRUNK_SIDE / max(mask_HW.shape)
    size = [max(1, round(zoom * side)) for side in mask_HW.shape[::-1]]
    mask_HW = _padded(cv2.resize(mask_HW, size))
    depth_HW = cv2.distanceTransform((mask_HW > 127).view(np.uint8), cv2.DIST_L2, 5)
    deepest = depth_HW.max()
    if not deepest:
        return (0,) * 8
    trunk = _ellipse(255 * (2.5 * depth_HW / deepest - 1).clip(0, 1))
    whole = _ellipse(mask_HW)
    return (
        *np.log1p(np.expm1(trunk[:3]) / zoom**2),
        trunk[1] - trunk[2],
        np.log1p(deepest / zoom),
        np.log1p(np.hypot(trunk[3] - whole[3], trunk[4] - whole[4]) / deepest),
        1 - np.count_nonzero(depth_HW) / np.count_nonzero(mask_HW > 16),
        np.log(cv2.HuMoments(cv2.moments(mask_HW / 255))[2, 0] + 1e-4),
    )


def _padded(mask_HW: np.ndarray) -> np.ndarray:
    """Add a black pixel on every side. ``np.pad`` takes many times as long."""
    padded_HW = np.zeros(np.add(mask_HW.shape, 2), np.uint8)
    padded_HW[1:-1, 1:-1] = mask_HW
    return padded_HW


def _ellipse(mask_HW: np.ndarray) -> tuple[float, ...]:
    """Return six numbers that describe the ellipse with the mask's moments.

    They are log(1 + x) of the area and of the variances along both axes, in px²; the x and y of the centre,
    in px, which are NaN for an empty mask; and the angle in radians.
    """
    moments = cv2.moments(mask_HW)
    mass = moments["m00"]
    if not mass:
        return 0, 0, 0, np.nan, np.nan, 0
    spread = (moments["mu20"] + moments["mu02"]) / mass
    stretch = complex(moments["mu20"] - moments["mu02"], 2 * moments["mu11"]) / mass
    sizes = np.log1p([mass / 255, (spread + abs(stretch)) / 2, max(spread - abs(stretch), 0) / 2])
    return *sizes, moments["m10"] / mass, moments["m01"] / mass, float(np.angle(stretch)) / 2
