"""The differences: where the picture changes from one time step to the next, also called motion energy.

They show what is too thin or too quick for optical flow, such as a golf club.
"""

import cv2
import numpy as np

#: cells along a side, and the standard deviation of their blur, in cells
_CELLS, _BLUR = 12, 0.6
#: levels of 255 that are the codec's noise
_NOISE = 3


def describe_pairs(x_B2HWC: np.ndarray) -> np.ndarray:
    """The features of pairs of ``uint8`` RGB frames, float32 (B, 144). Stored models depend on them."""
    grids = []
    for first, second in x_B2HWC:
        change_HW = cv2.cvtColor(cv2.absdiff(first, second), cv2.COLOR_RGB2GRAY).astype(np.float32)
        grid = cv2.resize((change_HW - _NOISE).clip(0), (_CELLS, _CELLS), interpolation=cv2.INTER_AREA)
        grids.append(cv2.GaussianBlur(grid, (0, 0), _BLUR).ravel())
    return np.sqrt(grids)
