"""Where in a frame a crop lies."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from cocon.config.schema import Clip
from cocon.errors import ConfigError

#: of a crop, down and across: (0, 0) is the upper left one, (1, 1) the lower right one
Position = Sequence[float] | np.ndarray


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
    """Side of the crop of a view, px; 1 of a view that is no picture."""
    crops: dict[str, int] = dict(clip.crop.items())
    return crops.get(view, 1)


def crop_at(height: int, width: int, size: int, position: Position) -> Crop:
    """The square crop at a position.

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
    """The crop of a part of the frame's area and with an aspect width / height, as far as the frame allows.

    It is meant to be scaled to a square, see :func:`cocon.data.clips.scaled`.
    """
    pixels = area * height * width
    crop_height = min(height, max(1, round(math.sqrt(pixels / aspect))))
    crop_width = min(width, max(1, round(math.sqrt(pixels * aspect))))
    return _placed(height, width, (crop_height, crop_width), position)


def _placed(height: int, width: int, size: tuple[int, int], position: Position) -> Crop:
    rooms = height - size[0], width - size[1]
    top, left = (min(int(part * (room + 1)), room) for part, room in zip(position, rooms, strict=True))
    return Crop(top, left, *size)


def centre_crop(height: int, width: int, size: int) -> Crop:
    """The square crop in the middle."""
    crop_at(height, width, size, (0.0, 0.0))
    return Crop((height - size) // 2, (width - size) // 2, size, size)


def check_crop(height: int, width: int, clip: Clip, view: str) -> None:
    """Raise a ConfigError if the crop of a view is cut from frames of this size (px) and does not fit."""
    if clip.framing == "centre":
        centre_crop(height, width, crop_size(clip, view))
