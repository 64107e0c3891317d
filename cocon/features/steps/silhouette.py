"""The silhouette: size, shape and movement of the mask, which crops around a subject hide from encoders."""

import cv2
import numpy as np

from cocon.features.steps.frames import step_frames
from cocon.shards import ShardSet

#: frames that are decoded together
_BATCH = 256
#: sizes of the subject per frame; more is a jump of the mask
_FASTEST = 2.0
#: a shape changes to and fro, so its change grows only with this power of the time
_TO_AND_FRO = 0.3
#: s between the frames of :func:`describe_sparsely`
_SPARSE = 1 / 3
#: px to which the longer side of a subject is scaled, to find its trunk
_TRUNK_SIDE = 64


def describe_masks(shards: ShardSet, video_id: str, steps: float = 1.0) -> np.ndarray:
    """The features of every frame of a video's masks, float32 (F, 29). Stored models depend on their order.

    They are the logarithms of the area and of both axes, elongation, speed in sizes of the subject, its
    turning, and how fast area and axes change; then :func:`_trunk`, and how fast that changes.
    None depends on the place, or on left and right. Changes from
    frame to frame are scaled to one time step, of which ``steps`` lie between two frames.
    """
    return _described(shards, video_id, np.arange(shards.videos[video_id].frames), steps)


def describe_sparsely(shards: ShardSet, video_id: str) -> np.ndarray:
    """The same of three frames per second, and linear between these, whatever the frame rate."""
    times = shards.times(video_id)
    frames = step_frames(times, _SPARSE)
    columns = _described(shards, video_id, frames, steps=2).T  # from 2 on, changes are taken to either side
    return np.stack([np.interp(times[:-1], times[frames], x) for x in columns], axis=1, dtype=np.float32)


def _described(shards: ShardSet, video_id: str, frames: np.ndarray, steps: float) -> np.ndarray:
    batches = (shards.read(video_id, some) for some in np.array_split(frames, 1 + len(frames) // _BATCH))
    measured = [(_ellipse(mask_HW), _trunk(mask_HW)) for masks in batches for mask_HW in masks[..., 0]]
    ellipses_F6, trunks_F8 = map(np.array, zip(*measured, strict=True))
    sizes_F3, centres_F2, angles_F = ellipses_F6[:, :3], ellipses_F6[:, 3:5], ellipses_F6[:, 5]

    def change(x_FD: np.ndarray, growth: float = _TO_AND_FRO) -> np.ndarray:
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
    """The shape without tail, limbs and shadow, which blur the ellipse of the whole.

    The values are the trunk's three sizes and its elongation, its thickness, its distance from the centre of
    the whole, the share of the whole that is faint, and how lopsided the whole is.
    """
    left, top, width, height = cv2.boundingRect(mask_HW)
    mask_HW = _padded(mask_HW[top : top + height, left : left + width])
    zoom = _TRUNK_SIDE / max(mask_HW.shape)
    size = [max(1, round(zoom * side)) for side in mask_HW.shape[::-1]]
    mask_HW = _padded(cv2.resize(mask_HW, size))
    depth_HW = cv2.distanceTransform((mask_HW > 127).view(np.uint8), cv2.DIST_L2, 5)
    if not (deepest := depth_HW.max()):
        return (0,) * 8
    trunk, whole = _ellipse(255 * (2.5 * depth_HW / deepest - 1).clip(0, 1)), _ellipse(mask_HW)
    return (
        *np.log1p(np.expm1(trunk[:3]) / zoom**2),
        trunk[1] - trunk[2],
        np.log1p(deepest / zoom),
        np.log1p(np.hypot(trunk[3] - whole[3], trunk[4] - whole[4]) / deepest),
        1 - np.count_nonzero(depth_HW) / np.count_nonzero(mask_HW > 16),
        np.log(cv2.HuMoments(cv2.moments(mask_HW / 255))[2, 0] + 1e-4),
    )


def _padded(mask_HW: np.ndarray) -> np.ndarray:
    """With a black pixel on every side; ``np.pad`` takes many times as long."""
    padded_HW = np.zeros(np.add(mask_HW.shape, 2), np.uint8)
    padded_HW[1:-1, 1:-1] = mask_HW
    return padded_HW


def _ellipse(mask_HW: np.ndarray) -> tuple[float, ...]:
    """log(1 + x) of the area and of the variances along both axes, px²; the centre, px; the angle."""
    moments = cv2.moments(mask_HW)
    if not (mass := moments["m00"]):
        return 0, 0, 0, np.nan, np.nan, 0
    spread = (moments["mu20"] + moments["mu02"]) / mass
    stretch = complex(moments["mu20"] - moments["mu02"], 2 * moments["mu11"]) / mass
    sizes = np.log1p([mass / 255, (spread + abs(stretch)) / 2, max(spread - abs(stretch), 0) / 2])
    return *sizes, moments["m10"] / mass, moments["m01"] / mass, float(np.angle(stretch)) / 2
