"""Turns decoded frames into upright ones that a browser plays, and draws on them.

Frames stay in YUV, which saves two conversions of each.
"""

import math
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from av.video.reformatter import ColorRange, Colorspace, VideoReformatter

from cocon.video import Region
from cocon.video.levels import levels_of_video
from cocon.video.pictures import Converter, turn_of

#: A smaller video is enlarged until its longer and its shorter side have so many px, to make room for text.
_MIN_LONG_SIDE = 320
_MIN_SHORT_SIDE = 96
#: As ITU-T H.273 numbers them.
_BT709 = 1
_BT601 = 6

Colour = tuple[int, int, int]
"""Red, green and blue, from 0 to 255."""


class Canvas:
    """A ``frame`` in yuv420p. Four pixels share a colour, so all positions and sizes must be even."""

    def __init__(self, width: int, height: int) -> None:
        self.frame = av.VideoFrame(width, height, "yuv420p")
        self.planes = _planes(self.frame)

    @classmethod
    def of(cls, picture_HW3: np.ndarray) -> "Canvas":
        """Convert an RGB picture."""
        height, width = picture_HW3.shape[:2]
        canvas = cls(width, height)
        values = cv2.cvtColor(picture_HW3, cv2.COLOR_RGB2YUV_I420).ravel()
        parts = np.split(values, [width * height, width * height * 5 // 4])
        for plane_HW, part in zip(canvas.planes, parts, strict=True):
            plane_HW[:] = part.reshape(plane_HW.shape)
        return canvas

    def paste(self, picture: "Canvas", place: Region) -> None:
        """Copy as much of a picture to a place as fits there."""
        for target_HW, source_HW in zip(self._within(place), picture.planes, strict=True):
            height, width = target_HW.shape
            target_HW[:] = source_HW[:height, :width]

    def outline(self, box: Region, colour: Colour, thickness: int) -> None:
        """Draw a line along the inside of a box."""
        swatch = Canvas.of(np.full((2, 2, 3), colour, np.uint8))
        line_widths = (thickness, thickness // 2, thickness // 2)
        for inside_HW, swatch_HW, line in zip(self._within(box), swatch.planes, line_widths, strict=True):
            for edge in (inside_HW[:line], inside_HW[-line:], inside_HW[:, :line], inside_HW[:, -line:]):
                edge[:] = swatch_HW[0, 0]

    def _within(self, region: Region) -> list[np.ndarray]:
        x, y, width, height = region
        return [
            plane_HW[y // step : (y + height) // step, x // step : (x + width) // step]
            for plane_HW, step in zip(self.planes, (1, 2, 2), strict=True)
        ]


class CanvasMaker:
    """Copies the frames of one video to canvases: upright, with square pixels, in 8 bit of limited range.

    Args:
        video: its path.
        first: its first frame, from PyAV.
        aspect: the width of a pixel over its height.

    Attributes:
        width: of every canvas, px.
        height: likewise.
        zoom: the factor by which a tiny video is enlarged.
        colours: the H.273 numbers of the canvases' matrix, primaries and transfer function.
    """

    def __init__(self, video: Path, first: Any, aspect: float) -> None:
        self._to_rgb = Converter(aspect, True, lambda: levels_of_video(video))
        self._reformatter = VideoReformatter()
        size = self._to_rgb.shown((first.width, first.height))
        height, width = turn_of(first).apply(self._to_rgb(first, size)).shape[:2]
        self.zoom = math.ceil(max(_MIN_LONG_SIDE / max(size), _MIN_SHORT_SIDE / min(size)))
        self.width = even(self.zoom * width)
        self.height = even(self.zoom * height)
        self._keeps_colours = first.format.name.startswith("yuv") and "HDR" not in self._to_rgb.unlike_display
        self.colours = (_BT601, _BT709, _BT709)
        if self._keeps_colours:
            self.colours = (first.colorspace, first.color_primaries, first.color_trc)

    def __call__(self, frame: Any) -> Canvas:
        """Return a copy of a frame. The decoder still needs the frame itself, to predict the next ones."""
        turn = turn_of(frame)
        size = (self.height, self.width) if turn.transposed else (self.width, self.height)
        if not self._keeps_colours:
            return Canvas.of(turn.apply(self._to_rgb(frame, size)))
        is_full_range = frame.color_range == ColorRange.JPEG
        if is_full_range or frame.format.name != "yuv420p" or (frame.width, frame.height) != size:
            frame = self._reformatter.reformat(
                frame,
                *size,
                format="yuv420p",
                dst_colorspace=Colorspace.ITU601 if frame.format.is_rgb else None,
                src_color_range=ColorRange.JPEG if is_full_range else ColorRange.MPEG,
                dst_color_range=ColorRange.MPEG,
                threads=1,
            )
        canvas = Canvas(self.width, self.height)
        for target_HW, source_HW in zip(canvas.planes, _planes(frame), strict=True):
            target_HW[:] = turn.apply(source_HW)
        return canvas


def even(length: float) -> int:
    """Round up to an even number."""
    return 2 * math.ceil(length / 2)


def _planes(frame: Any) -> list[np.ndarray]:
    """Return views of the planes Y, U and V."""
    planes = []
    for plane in frame.planes:
        strides = (plane.line_size, 1)
        planes.append(np.ndarray((plane.height, plane.width), np.uint8, plane, strides=strides))
    return planes
