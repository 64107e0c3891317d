"""Statistics of optical flow that depend on neither the place nor the direction of the motion.

They transfer to another room better than an encoder of flow, which learns the places and directions that one
fixed camera sees.
"""

import cv2
import numpy as np

from cocon.registry.views import VIEWS

#: The flow is scaled so that its shorter side has this many pixels.
_SIDE = 36
#: Speeds in stored levels of flow. The area above each is a feature, and flow below the first is noise.
_SPEEDS = (1.5, 4, 12, 36)


def describe_flow(x_B1HWC: np.ndarray) -> np.ndarray:
    """Return the statistics of frames of stored flow, float32 (B, 17). Stored models depend on all of them.

    They are the areas that move at four speeds and the highest speed; the extent of what moves and its
    distance from the middle; and how far it shifts as a whole, goes outwards, grows and turns.
    """
    height, width = x_B1HWC.shape[2:4]
    size = [round(_SIDE * side / min(height, width)) for side in (width, height)]
    small = [cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in x_B1HWC[:, 0]]
    # The flow vectors and the positions of the N pixels are complex numbers, x + iy.
    flow_BN = (np.array(small, np.float32) - VIEWS["flow"].zero).view(np.complex64).reshape(len(small), -1)
    x_W, y_H = ((np.arange(side, dtype=np.float32) - (side - 1) / 2) / _SIDE for side in size)
    positions_N = (x_W + 1j * y_H[:, None]).ravel()
    speeds_BN = np.abs(flow_BN)
    weights_BN = np.sqrt((speeds_BN - _SPEEDS[0]).clip(0))
    weights_BN /= weights_BN.sum(1, keepdims=True) + 1e-6

    def mean(values_BN: np.ndarray) -> np.ndarray:
        """Average over the pixels, with more weight on those that move faster."""
        return np.asarray((weights_BN * values_BN).sum(1))

    centre_B = mean(positions_N)
    shift_B = mean(flow_BN)
    speed_B = mean(speeds_BN)
    offsets_BN = positions_N - centre_B[:, None]
    spread_B = mean(np.abs(offsets_BN) ** 2)
    stretch_B = np.abs(mean(offsets_BN**2))
    # The real part is growth, and the imaginary part a turn.
    change_B = mean(flow_BN * offsets_BN.conj()) / (np.sqrt(spread_B) + 0.02)
    outwards_B = (shift_B * centre_B.conj()).real / (np.abs(centre_B) + 0.05)
    movements_B4 = np.column_stack([np.abs(shift_B), outwards_B, change_B.real, np.abs(change_B.imag)])
    return np.column_stack(
        [
            *(np.cbrt((speeds_BN > speed).mean(1)) for speed in _SPEEDS),
            *np.log1p([speeds_BN.max(1), speed_B]),
            *np.sqrt([spread_B + stretch_B, (spread_B - stretch_B).clip(0)]),
            np.abs(centre_B),
            np.arcsinh(movements_B4),
            movements_B4 / (speed_B[:, None] + 1),
        ]
    ).astype(np.float32)
