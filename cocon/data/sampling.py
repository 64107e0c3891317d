"""Samples clips from a video: which frames, and where they are cut out.

A clip is N blocks of K frames, ``stride`` frames apart (the paper: 8 x 5 frames, every third). A video that
is shorter than N * K * stride frames is never dropped: its stride becomes 0.9 (length - 1) / (N K), and the
positions are rounded down (as in the authors' code).
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import torch
import torch.nn.functional as F

from cocon.config.schema import Clip
from cocon.errors import ConfigError
from cocon.registry.views import VIEWS


def stride_of(length: int, clip: Clip) -> float:
    """The distance between the sampled frames of a video of ``length`` frames, in frames."""
    if length < 1:
        raise ValueError("a video without frames has no clips")
    if length >= clip.frames * clip.stride:
        return float(clip.stride)
    return 0.9 * (length - 1) / clip.frames


def clip_frames(
    length: int,
    clip: Clip,
    start: int | None = None,
    generator: np.random.Generator | None = None,
    place: tuple[int, int] = (1, 2),
) -> np.ndarray:
    """The frame numbers of one clip.

    Args:
        length: frames of the video.
        clip: number of blocks, frames per block and stride.
        start: the first frame. None: drawn evenly from all that leave room for the clip, or, without a
            generator, the one at ``place`` of them, usually the middle.
        generator: source of randomness.
        place: numerator and denominator of a part of the room.

    Returns:
        ``int64`` (N * K,), never decreasing, all in 0 .. length - 1.
    """
    offsets = np.floor(np.arange(clip.frames) * stride_of(length, clip)).astype(np.int64)
    last_start = length - 1 - int(offsets[-1])
    if start is None and generator is not None:
        start = int(generator.integers(last_start + 1))
    elif start is None:
        start = last_start * place[0] // place[1]
    if not 0 <= start <= last_start:
        raise ValueError(f"a clip of a video of {length} frames starts in 0 .. {last_start}, not at {start}")
    result: np.ndarray = start + offsets
    return result


def eval_windows(length: int, clip: Clip) -> list[np.ndarray]:
    """The clips that are averaged when a whole video is evaluated.

    Windows of N blocks overlap by half; the last one lies flush with the end of the video, so that every
    frame at the clip's stride is seen. There is always at least one window.

    Returns:
        Arrays as from :func:`clip_frames`, in the order of time.
    """
    stride = stride_of(length, clip)
    if stride == 0:
        return [np.zeros(clip.frames, np.int64)]
    positions = np.floor(np.arange(int((length - 1) / stride) + 1) * stride).astype(np.int64)
    step = max(1, clip.blocks // 2 * clip.frames_per_block)
    last = len(positions) - clip.frames
    starts = [*range(0, last, step), last]
    return [positions[first : first + clip.frames] for first in starts]


@dataclass(frozen=True)
class Crop:
    """A rectangle of ``height`` x ``width`` px with its upper left corner at (``top``, ``left``)."""

    top: int
    left: int
    height: int
    width: int

    def of(self, frames_THWC: np.ndarray) -> np.ndarray:
        """The view of ``frames_THWC`` inside the rectangle, (T, height, width, C)."""
        return frames_THWC[:, self.top : self.top + self.height, self.left : self.left + self.width]


def crop_size(clip: Clip, view: str) -> int:
    """Side of the crop of a view, px."""
    crops: dict[str, int] = dict(clip.crop.items())
    return crops[view]


def crop_at(height: int, width: int, size: int, position: Sequence[float] | np.ndarray) -> Crop:
    """The square crop at a relative ``position``: (0, 0) is the upper left one, (1, 1) the lower right one.

    Raises:
        ConfigError: when the frames are smaller than the crop.
    """
    if min(height, width) < size:
        raise ConfigError(
            f"stored frames of {width} x {height} px are smaller than the crop of {size} px",
            "lower clip.crop of this view, or increase extraction.<view>.short_side",
        )
    return _placed(height, width, (size, size), position)


def resized_crop_at(
    height: int, width: int, position: Sequence[float] | np.ndarray, area: float, aspect: float
) -> Crop:
    """The crop of a part of the frame's area and with an aspect width / height, as far as the frame allows.

    It is meant to be scaled to a square, see :func:`scaled`.
    """
    pixels = area * height * width
    crop_height = min(height, max(1, round(math.sqrt(pixels / aspect))))
    crop_width = min(width, max(1, round(math.sqrt(pixels * aspect))))
    return _placed(height, width, (crop_height, crop_width), position)


def _placed(height: int, width: int, size: tuple[int, int], position: Sequence[float] | np.ndarray) -> Crop:
    rooms = height - size[0], width - size[1]
    top, left = (min(int(part * (room + 1)), room) for part, room in zip(position, rooms, strict=True))
    return Crop(top, left, *size)


def centre_crop(height: int, width: int, size: int) -> Crop:
    """The square crop in the middle."""
    crop_at(height, width, size, (0.0, 0.0))
    return Crop((height - size) // 2, (width - size) // 2, size, size)


def five_crops(height: int, width: int, size: int) -> list[Crop]:
    """The square crops in the middle and in the corners."""
    corners = [crop_at(height, width, size, (top, left)) for top in (0.0, 1.0) for left in (0.0, 1.0)]
    return [centre_crop(height, width, size), *corners]


def scaled(frames_THWC: np.ndarray, size: int) -> np.ndarray:
    """``uint8`` frames as squares of ``size`` px (bilinear, averaging when they shrink)."""
    if frames_THWC.shape[1:3] == (size, size):
        return frames_THWC
    x_TCHW = torch.from_numpy(np.ascontiguousarray(frames_THWC)).permute(0, 3, 1, 2)
    result: np.ndarray = (
        F.interpolate(x_TCHW, (size, size), mode="bilinear", antialias=True).permute(0, 2, 3, 1).numpy()
    )
    return result


def rescale_vectors(frames_THWC: np.ndarray, view: str, crop: Crop, size: int) -> np.ndarray:
    """The stored vectors of a crop that was scaled to ``size`` px: they stretch as the picture does."""
    factors = np.array([size / crop.width, size / crop.height], np.float32)
    zero = VIEWS[view].zero
    values = (frames_THWC.astype(np.float32) - zero) * factors + zero
    return values.round().clip(0, 255).astype(np.uint8)


def content_map(frames_THWC: np.ndarray, view: str) -> np.ndarray:
    """Amount of content at each pixel, (H, W): |flow| or intensity, averaged over the clip."""
    if zero := VIEWS[view].zero:
        frames_THWC = np.where(frames_THWC < zero, zero - frames_THWC, frames_THWC - zero)
    total_HW = frames_THWC.sum(axis=0, dtype=np.uint32).sum(axis=-1)
    mean_HW: np.ndarray = total_HW / np.float64(frames_THWC[:, 0, 0].size)
    return mean_HW


def best_crop(frames_THWC: np.ndarray, view: str, crops: list[Crop]) -> Crop:
    """The crop with the most content per pixel (the first among equals): for views that are mostly empty."""
    content_1HW = content_map(frames_THWC, view)[None]
    return crops[int(np.argmax([crop.of(content_1HW).mean() for crop in crops]))]
