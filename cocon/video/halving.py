"""Shrinks large decoded frames cheaply, by halving their planes before the colour conversion."""

from typing import Any

import av
import numpy as np


def halved(frame: Any, short_side: int) -> Any:
    """Halve a PyAV frame repeatedly, as long as its shorter side stays at least ``short_side`` px.

    OpenCV does that several times as fast as FFmpeg scales. Frames whose components do not have a plane each
    are returned as they are. The result has no side data.
    """
    halvings = (min(frame.width, frame.height) // short_side).bit_length() - 1
    layout = frame.format
    if halvings < 1 or not layout.name.startswith(("yuv", "gray")) or layout.is_big_endian:
        return frame
    components = layout.components
    planes = frame.planes
    bits = components[0].bits
    if len(planes) != len(components) or not 8 <= bits <= 16:
        return frame
    import cv2  # imported late, so that listing videos stays fast

    small = av.VideoFrame(frame.width >> halvings, frame.height >> halvings, layout.name)
    for name in ("colorspace", "color_range", "color_trc", "color_primaries"):
        setattr(small, name, getattr(frame, name))
    dtype = np.dtype(np.uint8 if bits == 8 else "<u2")
    for source, target in zip(planes, small.planes, strict=True):
        plane_HW = _pixels(source, dtype)
        # Bilinear halving averages four pixels, and is the fastest method.
        for remaining in range(halvings - 1, 0, -1):
            plane_HW = cv2.resize(plane_HW, (target.width << remaining, target.height << remaining))
        cv2.resize(plane_HW, (target.width, target.height), _pixels(target, dtype))
    return small


def resized(picture: np.ndarray, width: int, height: int) -> np.ndarray:
    """Resize a picture to ``width`` x ``height``: bilinearly if that skips no pixel, and else by area."""
    import cv2

    skips_no_pixel = picture.shape[0] <= 2 * height and picture.shape[1] <= 2 * width
    return cv2.resize(
        picture, (width, height), interpolation=cv2.INTER_LINEAR if skips_no_pixel else cv2.INTER_AREA
    )


def _pixels(plane: Any, dtype: np.dtype) -> np.ndarray:
    """Return a plane's pixels as an array that shares its memory."""
    return np.ndarray((plane.height, plane.width), dtype, plane, strides=(plane.line_size, dtype.itemsize))
