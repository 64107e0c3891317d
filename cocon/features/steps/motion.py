"""The motion: how much moves, and how, wherever in the picture and in whichever direction.

An encoder of a fixed camera's flow keeps places and directions, and these change with the room.
"""

import cv2
import numpy as np

from cocon.registry.views import VIEWS

#: px of the shorter side at which the flow is described
_SIDE = 36
#: stored levels of flow: the area above each is a feature. Below the first, flow is noise.
_SPEEDS = (1.5, 4, 12, 36)


def describe_flow(x_B1HWC: np.ndarray) -> np.ndarray:
    """The features of frames of stored flow, float32 (B, 17). Stored models depend on all of them.

    They are the areas that move at four speeds and the highest speed; the extent of what moves and its
    distance from the middle; and how far it shifts as a whole, goes outwards, grows and turns.
    """
    size = [round(_SIDE * side / min(x_B1HWC.shape[2:4])) for side in x_B1HWC.shape[3:1:-1]]
    small = [cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in x_B1HWC[:, 0]]
    # Vectors and places are complex numbers.
    flow_BN = (np.array(small, np.float32) - VIEWS["flow"].zero).view(np.complex64).reshape(len(small), -1)
    x_W, y_H = ((np.arange(side, dtype=np.float32) - (side - 1) / 2) / _SIDE for side in size)
    places_N = (x_W + 1j * y_H[:, None]).ravel()
    speeds_BN = np.abs(flow_BN)
    weights_BN = np.sqrt((speeds_BN - _SPEEDS[0]).clip(0))
    weights_BN /= weights_BN.sum(1, keepdims=True) + 1e-6

    def mean(values_BN: np.ndarray) -> np.ndarray:
        return np.asarray((weights_BN * values_BN).sum(1))

    centre_B, shift_B, speed_B = mean(places_N), mean(flow_BN), mean(speeds_BN)
    offsets_BN = places_N - centre_B[:, None]
    spread_B, stretch_B = mean(np.abs(offsets_BN) ** 2), np.abs(mean(offsets_BN**2))
    # The real part is growth, and the imaginary part a turn.
    change_B = mean(flow_BN * offsets_BN.conj()) / (np.sqrt(spread_B) + 0.02)
    outwards_B = (shift_B * centre_B.conj()).real / (np.abs(centre_B) + 0.05)
    kinds_B4 = np.column_stack([np.abs(shift_B), outwards_B, change_B.real, np.abs(change_B.imag)])
    return np.column_stack(
        [
            *(np.cbrt((speeds_BN > speed).mean(1)) for speed in _SPEEDS),
            *np.log1p([speeds_BN.max(1), speed_B]),
            *np.sqrt([spread_B + stretch_B, (spread_B - stretch_B).clip(0)]),
            np.abs(centre_B),
            np.arcsinh(kinds_B4),
            kinds_B4 / (speed_B[:, None] + 1),
        ]
    ).astype(np.float32)
