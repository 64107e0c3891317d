"""The input and the outputs of the student's network.

Axes: N frames, K heatmaps.
"""

from typing import NamedTuple

import numpy as np

#: The name of the input in the ONNX graph. Its outputs have the names of the fields of :class:`Maps`.
INPUT = "pictures"
#: The heatmaps have this many cells along each side.
HEATMAP_SIDE = 24


class Maps(NamedTuple):
    """What the network finds in N frames, as float32.

    Attributes:
        middle: MobileNet's map at a sixteenth of the frame's size, (N, 112, 12, 12).
        last: its last map, (N, 960, 6, 6).
        heatmaps: the probabilities of the head, (N, K, 24, 24), of which the last shows the whole subject.
            None if the network has no head.
    """

    middle: np.ndarray
    last: np.ndarray
    heatmaps: np.ndarray | None = None
