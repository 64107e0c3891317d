"""Places crops within a frame."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from cocon.config.schema import Clip
from cocon.errors import ConfigError
from cocon.registry.views import view_named

#: Relative position of a crop (vertical, horizontal): (0, 0) is the upper left, (1, 1) the lower right.
Position = Sequence[float] | np.ndarray


@dataclass(frozen=True)
class Crop:
    """A rectangle of ``height`` x ``width`` px with its upper left corner at (``top``, ``left``)."""

    top: int
    left: int
    height: int
    width: int

    def of(self, frames_THWC: np.ndarray) -> np.ndarray:
        """Return the part of the frames inside the rectangle, (T, height, width, C), without copying."""
        return frames_THWC[:, self.top : self.top + self.height, self.left : self.left + self.width]


def crop_size(clip: Clip, view: str) -> int:
    """Return the side of a view's crop in px, or 1 if the view has no pictures."""
    return clip.crop_of(view) if view_named(view).is_picture else 1


def crop_at(height: int, width: int, size: int, position: Position) -> Crop:
    """Return the square crop at a relative position.

    Args:
        height: height of the frames, px.
        width: width of the frames, px.
        size: side of the crop, px.
        position: where the crop lies, see :data:`Position`.

    Raises:
        ConfigError: when the frames are smaller than the crop.
    """
    if min(height, width) < size:
        raise ConfigError(
            f"stored frames of {width} x {height} px are smaller than the crop of {size} px",
            "lower clip.crop of this view, or increase extraction.<view>.short_side",
        )
    return _placed(height, width, (size, size), position)


def resized_crop_at(height: int, width: int, position: Position, area: float, aspect: float) -> Crop:
    """Return a crop with the given area and aspect ratio, as far as the frame allows.

    It is meant to be scaled to a square, see :func:`scaled`.

    Args:
        height: height of the frames, px.
        width: width of the frames, px.
        position: where the crop lies, see :data:`Position`.
        area: fraction of the frame's area.
        aspect: width / height of the crop.
    """
    pixels = area * height * width
    crop_height = min(height, max(1, round(math.sqrt(pixels / aspect))))
    crop_width = min(width, max(1, round(math.sqrt(pixels * aspect))))
    return _placed(height, width, (crop_height, crop_width), position)


def _placed(height: int, width: int, size: tuple[int, int], position: Position) -> Crop:
    """Return the crop of ``size`` (height, width) at a relative position in the frame."""
    margins = height - size[0], width - size[1]
    top, left = (
        min(int(fraction * (margin + 1)), margin) for fraction, margin in zip(position, margins, strict=True)
    )
    return Crop(top, left, *size)


def centre_crop(height: int, width: int, size: int) -> Crop:
    """Return the square crop of ``size`` px in the middle of a frame of ``height`` x ``width`` px."""
    crop_at(height, width, size, (0.0, 0.0))  # raises a ConfigError if the crop does not fit
    return Crop((height - size) // 2, (width - size) // 2, size, size)


def check_crop(height: int, width: int, clip: Clip, view: str) -> None:
    """Raise a ConfigError if the crop of a view is cut from frames of this size (px) and does not fit."""
    if clip.framing == "centre":
        centre_crop(height, width, crop_size(clip, view))


def scaled(frames_THWC: np.ndarray, size: int) -> np.ndarray:
    """Resize ``uint8`` frames to squares of ``size`` px (bilinear, averaging when they shrink)."""
    if frames_THWC.shape[1:3] == (size, size):
        return frames_THWC
    try:
        import torch
    except ImportError:  # a prediction runs without it
        return _scaled_without_torch(frames_THWC, size)
    import torch.nn.functional as F

    x_TCHW = torch.from_numpy(np.ascontiguousarray(frames_THWC)).permute(0, 3, 1, 2)
    result: np.ndarray = (
        F.interpolate(x_TCHW, (size, size), mode="bilinear", antialias=True).permute(0, 2, 3, 1).numpy()
    )
    return result


def _scaled_without_torch(frames_THWC: np.ndarray, size: int) -> np.ndarray:
    """Apply torch's triangular filter, which OpenCV lacks. Only the rounding of each pass may differ."""
    for axis in (2, 1):
        length = frames_THWC.shape[axis]
        scale = length / size
        centres_S1 = (np.arange(size)[:, None] + 0.5) * scale
        distances_SL = np.abs(np.arange(length) + 0.5 - centres_S1) / max(scale, 1)
        weights_SL = np.maximum(1 - distances_SL, 0)
        weights_SL /= weights_SL.sum(1, keepdims=True)
        filtered = np.tensordot(weights_SL, frames_THWC, (1, axis))
        frames_THWC = np.moveaxis(filtered + 0.5, 0, axis).astype(np.uint8)
    return frames_THWC
