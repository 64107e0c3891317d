"""Makes large decoded frames small at little cost: by halving their planes, before any other work."""

from typing import Any

import av
import numpy as np


def halved(frame: Any, short_side: int) -> Any:
    """PyAV's frame, halved by areas as often as its shorter side stays at least ``short_side`` px.

    OpenCV does that several times as fast as FFmpeg scales. Frames whose components do not have a plane each
    are returned as they are. The result has no side data.
    """
    times = (min(frame.width, frame.height) // short_side).bit_length() - 1
    layout = frame.format
    if times < 1 or not layout.name.startswith(("yuv", "gray")) or layout.is_big_endian:
        return frame
    components, planes = layout.components, frame.planes
    bits = components[0].bits
    if len(planes) != len(components) or not 8 <= bits <= 16:
        return frame
    import cv2  # whoever only lists videos does not wait for it

    small = av.VideoFrame(frame.width >> times, frame.height >> times, layout.name)
    for name in ("colorspace", "color_range", "color_trc", "color_primaries"):
        setattr(small, name, getattr(frame, name))
    dtype = np.dtype(np.uint8 if bits == 8 else "<u2")
    for source, target in zip(planes, small.planes, strict=True):
        plane_HW = _pixels(source, dtype)
        for left in range(times - 1, 0, -1):  # the bilinear half is the mean of four, and the fastest
            plane_HW = cv2.resize(plane_HW, (target.width << left, target.height << left))
        cv2.resize(plane_HW, (target.width, target.height), _pixels(target, dtype))
    return small


def resized(picture: np.ndarray, width: int, height: int) -> np.ndarray:
    """A picture at this size: bilinearly where that skips no pixel, else by areas."""
    import cv2

    near = picture.shape[0] <= 2 * height and picture.shape[1] <= 2 * width
    return cv2.resize(picture, (width, height), interpolation=cv2.INTER_LINEAR if near else cv2.INTER_AREA)


def _pixels(plane: Any, dtype: np.dtype) -> np.ndarray:
    return np.ndarray((plane.height, plane.width), dtype, plane, strides=(plane.line_size, dtype.itemsize))
