"""Which part of the frames an encoder sees: a box around the subjects of a clip, or the whole picture.

All views of a clip get the same box, and it stands still during the clip, so that movement stays visible.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple
from weakref import WeakKeyDictionary

import cv2
import numpy as np

from cocon.data.cutouts import Keypoints
from cocon.errors import ShardError
from cocon.registry.views import view_named
from cocon.shards import ShardSet

#: side of the box, as a multiple of the longer side of what the keypoints or the masks cover
_MARGIN = 1.4
#: smallest side of the box, as a fraction of the frame's shorter side
_SMALLEST = 0.27
#: a person who is less prominent than this fraction of a frame's main person is a bystander
_BYSTANDER = 0.6
#: persons who appear in less than this fraction of a clip's frames are probably false detections
_MIN_PRESENCE = 0.25
#: a box around masks may always shrink to this side, px, because a small subject is stored at a high
#: resolution
_SMALLEST_PX = 36
#: cache of :func:`shards_of_box`, so that the tables of the followed view are read once
_FOLLOWED_SHARDS: WeakKeyDictionary[ShardSet, dict[str, ShardSet]] = WeakKeyDictionary()
#: cache of each video's mask :func:`bounds`, because clips overlap; -1 marks a frame not yet read
_BOUNDS: WeakKeyDictionary[ShardSet, dict[str, np.ndarray]] = WeakKeyDictionary()


class Box(NamedTuple):
    """A rectangle, in fractions of the frame's width and height; by default the whole frame."""

    left: float = 0.0
    top: float = 0.0
    width: float = 1.0
    height: float = 1.0


def prominence(points_PJ3: np.ndarray) -> np.ndarray:
    """Score each person of a frame by size and confidence, (P,); keypoints are x, y and score."""
    size_P = np.linalg.norm(points_PJ3[:, :, :2].std(1), axis=1)
    return np.asarray(points_PJ3[:, :, 2].mean(1) * np.sqrt(size_P))


def main_persons(points_PJ3: np.ndarray, aspect: float) -> np.ndarray:
    """Return the keypoints of a frame without those of bystanders; see :func:`box_around` for the units."""
    if len(points_PJ3) < 2:
        return points_PJ3
    prominence_P = prominence(points_PJ3 * [aspect, 1, 1])
    return np.asarray(points_PJ3[prominence_P >= _BYSTANDER * prominence_P.max()])


def box_around(keypoints: Sequence[np.ndarray], aspect: float, slack: float = 1.0) -> Box:
    """Return a square around a clip's main persons, cut to the frame; the whole frame if there is nobody.

    Args:
        keypoints: per frame (P, 17, 3): x and y as fractions of the frame, and the score.
        aspect: width / height of the frames.
        slack: factor by which the square is larger.
    """
    size_2 = np.array([aspect, 1.0])
    main_points = []
    for points_PJ3 in keypoints:
        if len(points_PJ3):
            main_points.append(main_persons(points_PJ3, aspect).reshape(-1, 3))
    if not main_points or len(main_points) < _MIN_PRESENCE * len(keypoints):
        return Box()
    points_N3 = np.concatenate(main_points) * [aspect, 1, 1]
    confident_N2 = points_N3[points_N3[:, 2] >= _quantile(points_N3[:, 2], 0.25), :2]
    low_2 = _quantile(confident_N2, 0.02)
    high_2 = _quantile(confident_N2, 0.98)
    return _square(low_2, high_2, size_2, _SMALLEST * size_2.min(), slack)


def _quantile(x_N: np.ndarray, share: float) -> np.ndarray:
    """Return a quantile along the first axis; ``np.quantile`` is many times slower for so few values."""
    ordered_N = np.sort(x_N, axis=0)
    position = share * (len(x_N) - 1)
    below = ordered_N[math.floor(position)]
    above = ordered_N[math.ceil(position)]
    return np.asarray(below + (above - below) * (position % 1))


def bounds(masks_THW: np.ndarray) -> np.ndarray:
    """Return left, top, width and height of each ``uint8`` mask in px, (T, 4); zeros for an empty mask."""
    return np.array([cv2.boundingRect((mask_HW > 127).view(np.uint8)) for mask_HW in masks_THW])


def box_around_masks(
    bounds_T4: np.ndarray, width: int, height: int, slack: float = 1.0, zoom: float = 1.0
) -> Box:
    """Return a square around the masks of a clip, cut to the frame; the whole frame if they are empty.

    Args:
        bounds_T4: see :func:`bounds`.
        width: width of the masks, px.
        height: height of the masks, px.
        slack: factor by which the square is larger.
        zoom: see :func:`zoom_of`.
    """
    nonempty_N4 = bounds_T4[bounds_T4[:, 2] > 0]
    if not len(nonempty_N4):
        return Box()
    outliers = len(nonempty_N4) // 12  # a flash in one frame of a dozen does not widen the box
    low_2 = np.sort(nonempty_N4[:, :2], axis=0)[outliers]
    high_2 = np.sort(nonempty_N4[:, :2] + nonempty_N4[:, 2:], axis=0)[-1 - outliers]
    smallest = min(_SMALLEST * min(width, height) / zoom, _SMALLEST_PX)
    return _square(low_2, high_2, np.array([width, height]), smallest, slack)


def _square(low_2: np.ndarray, high_2: np.ndarray, size_2: np.ndarray, smallest: float, slack: float) -> Box:
    """Return the box around two corners (x, y) in a frame of ``size_2`` (width, height), in one unit."""
    side = slack * max(_MARGIN * (high_2 - low_2).max(), smallest)
    sides_2 = np.minimum(side, size_2)
    corner_2 = np.clip((low_2 + high_2 - sides_2) / 2, 0, size_2 - sides_2)
    return Box(*(corner_2 / size_2), *(sides_2 / size_2))


def box_of_clip(
    shards: ShardSet, video_id: str, indices: np.ndarray, slack: float = 1.0, follows: str = "pose"
) -> Box:
    """Return the box around a clip's subjects, see :func:`box_around` and :func:`box_around_masks`.

    Args:
        shards: the shards of any view, see :func:`shards_of_box`.
        video_id: the video.
        indices: frame numbers of the clip.
        slack: factor by which the box is larger.
        follows: the view that shows the subjects, ``Clip.follows``; empty: the box is the whole frame.

    Raises:
        ShardError: the shards of that view are missing.
    """
    if not follows or not view_named(shards.view).is_cropped:
        return Box()
    followed = shards_of_box(shards, follows)
    info = followed.videos.get(video_id)
    if info is None or not info.usable:
        return Box()
    if follows == "pose":
        return box_around(followed.keypoints(video_id, indices), info.width / info.height, slack)
    bounds_by_video = _BOUNDS.setdefault(followed, {})
    if video_id not in bounds_by_video:
        bounds_by_video[video_id] = np.full((info.frames, 4), -1, np.int16)
    bounds_F4 = bounds_by_video[video_id]
    unread = indices[bounds_F4[indices, 0] < 0]
    if len(unread):
        bounds_F4[unread] = bounds(followed.read(video_id, unread)[..., 0])
    zoom = zoom_of(followed, video_id)
    return box_around_masks(bounds_F4[indices].astype(int), info.width, info.height, slack, zoom)


def zoom_of(shards: ShardSet, video_id: str) -> float:
    """Return how many times larger than usual a video is stored.

    A video is rescaled to give its subject the size that a model was trained on.
    """
    info = shards.videos[video_id]
    usual_side = shards.shards[0].parameters.get("short_side")
    return min(info.height, info.width) / usual_side if usual_side else 1.0


def shards_of_box(shards: ShardSet, view: str) -> ShardSet:
    """Return the shards of the view that crops follow.

    They have the same file names as ``shards`` and lie in a sibling folder named after ``view``. If
    ``view`` is empty or is the view of ``shards``, or these are not cropped, they are returned themselves.

    Raises:
        ShardError: they are missing.
    """
    if view in ("", shards.view) or not view_named(shards.view).is_cropped:
        return shards
    shards_by_view = _FOLLOWED_SHARDS.setdefault(shards, {})
    if view not in shards_by_view:
        paths = [shard.path.absolute().parent.with_name(view) / shard.path.name for shard in shards.shards]
        if missing := [path for path in paths if not path.exists()]:
            what = "the persons need their keypoints" if view == "pose" else "the subject need its masks"
            raise ShardError(
                f"crops that follow {what}, and there is no shard {missing[0]}",
                f"extract the view {view} as well, or set clip.framing to whole",
            )
        shards_by_view[view] = ShardSet(paths)
    return shards_by_view[view]


def share_shards_of_box(shards: Mapping[str, ShardSet], view: str) -> None:
    """Let :func:`shards_of_box` return these shards of ``view`` for all others, without opening any."""
    if view in shards:
        for other in shards.keys() - {view}:
            _FOLLOWED_SHARDS.setdefault(shards[other], {})[view] = shards[view]


def cut_frames(
    frames_THWC: np.ndarray,
    view: str,
    box: Box,
    side: int,
    chosen: np.ndarray | slice = slice(None),
    zoom: float = 1.0,
) -> np.ndarray:
    """Cut a box out of stored frames and resize it to ``uint8`` (T, side, side, C).

    Flow grows with the box's enlargement: a movement looks the same whether the subject is near or far.

    Args:
        frames_THWC: stored frames.
        view: name of the view.
        box: the part to cut out.
        side: side of the result, px.
        chosen: which frames to use; by default all.
        zoom: factor by which the stored frames and their flow are already enlarged, see :func:`zoom_of`.
    """
    height, width, channels = frames_THWC.shape[1:]
    rows = max(1, round(box.height * height))
    columns = max(1, round(box.width * width))
    top = min(round(box.top * height), height - rows)
    left = min(round(box.left * width), width - columns)
    method = cv2.INTER_AREA if min(rows, columns) > side else cv2.INTER_LINEAR
    part_THWC = frames_THWC[chosen, top : top + rows, left : left + columns]
    squares = [cv2.resize(frame, (side, side), interpolation=method) for frame in part_THWC]
    squares_THWC = np.stack(squares).reshape(-1, side, side, channels)
    if view_named(view).content != "vectors":
        return squares_THWC
    zoom_2 = np.float32(min(height, width) / zoom) / np.array([columns, rows], np.float32)
    return stretched_vectors(squares_THWC, view, zoom_2, lowest=1)


def stretched_vectors(
    frames_THW2: np.ndarray, view: str, factors_2: np.ndarray, lowest: int = 0
) -> np.ndarray:
    """Multiply stored ``uint8`` flow by ``float32`` factors for u and v; no byte gets below ``lowest``."""
    zero = view_named(view).zero
    levels_L11 = np.arange(256, dtype=np.float32).reshape(-1, 1, 1)
    stretched_L12 = ((levels_L11 - zero) * factors_2 + zero).round().clip(lowest, 255).astype(np.uint8)
    return cv2.LUT(frames_THW2.reshape(-1, *frames_THW2.shape[2:]), stretched_L12).reshape(frames_THW2.shape)


def keypoints_in(shards: ShardSet, video_id: str, indices: np.ndarray, box: Box, side: int) -> Keypoints:
    """Return the keypoints in a box. Their heatmaps get the final size, so they stay sharp in a small box.

    Args:
        shards: the shards of the pose view.
        video_id: the video.
        indices: the frame numbers.
        box: the part of the frame.
        side: side of the heatmaps, px.
    """
    stored = Keypoints.of_frames(
        shards.keypoints(video_id, indices), side, side, shards.of_video(video_id).sigma()
    )
    points_FPJ3 = (stored.points_FPJ3 - [box.left, box.top, 0]) / [box.width, box.height, 1]
    return replace(stored, points_FPJ3=points_FPJ3.astype(np.float32))
