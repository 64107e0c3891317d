"""Frame differences, or motion energy: where the picture changes from one time step to the next.

They show what is too thin or too quick for optical flow, such as a golf club.
"""

import cv2
import numpy as np

#: The differences are averaged on a grid with this many cells along each side.
_CELLS = 12
#: Standard deviation of the grid's blur, in cells.
_BLUR = 0.6
#: Differences of up to this many grey levels are noise of the codec.
_NOISE = 3


def describe_pairs(x_B2HWC: np.ndarray) -> np.ndarray:
    """Return the grid of differences for each pair of ``uint8`` RGB frames, float32 (B, 144).

    Stored models depend on these values.
    """
    grids = []
    for first, second in x_B2HWC:
        change_HW = cv2.cvtColor(cv2.absdiff(first, second), cv2.COLOR_RGB2GRAY).astype(np.float32)
        grid = cv2.resize((change_HW - _NOISE).clip(0), (_CELLS, _CELLS), interpolation=cv2.INTER_AREA)
        grids.append(cv2.GaussianBlur(grid, (0, 0), _BLUR).ravel())
    return np.sqrt(grids)
