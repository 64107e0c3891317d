"""Tells pictures that show nothing, as those of a covered lens or of a camera without a signal."""

import numpy as np

_BLANK = 2  # grey levels between the darkest and the brightest pixel of a thumbnail
_SIDE = 32  # px of a thumbnail, at most
_CELL = 12  # each averages at least so many px a side, and with them a sensor's noise
#: A pixel that stands out by more levels is no noise, but perhaps an animal too small for a thumbnail.
_SPECK = 32


def is_blank(thumbnails: np.ndarray) -> bool:
    """Return whether small ``uint8`` pictures of one channel all show nothing but the same level."""
    return not thumbnails.size or bool(np.ptp(thumbnails) <= _BLANK)


def is_blank_frame(frame_HW3: np.ndarray) -> bool:
    """Return whether an RGB frame, which must not be brightened yet, is of one colour but for noise."""
    import cv2  # not at the top: the workflow imports this package

    # A few pixels decide for nearly all frames.
    if any(np.ptp(frame_HW3[::step, ::step, channel]) > _SPECK for step in (16, 1) for channel in range(3)):
        return False
    size = [min(max(side // _CELL, 2), _SIDE) for side in frame_HW3.shape[1::-1]]
    return all(map(is_blank, cv2.split(cv2.resize(frame_HW3, size, interpolation=cv2.INTER_AREA))))
