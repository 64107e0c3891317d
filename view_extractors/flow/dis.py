"""Dense inverse search through OpenCV: the fastest of the flow backends on a CPU."""

import math
from typing import Any

import cv2
import numpy as np

from view_extractors.base import Resources
from view_extractors.flow.base import FlowExtractor, pair_by_pair

_PRESETS = {
    "ultrafast": cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST,
    "fast": cv2.DISOPTICAL_FLOW_PRESET_FAST,
    "medium": cv2.DISOPTICAL_FLOW_PRESET_MEDIUM,
}
#: Smaller pictures are padded to this side (px), because OpenCV rejects those without room for a patch.
_LEAST_SIDE = 16


class Dis(FlowExtractor):
    """Kroeger, Timofte, Dai and Van Gool, "Fast optical flow using dense inverse search" (2016)."""

    backend = "dis"

    def prepare(self, resources: Resources) -> None:
        """Keep OpenCV to one thread.

        OpenCV searches in as many stripes as it has threads, and the flow depends on the stripes: with one
        thread the stored bytes are the same on every machine.
        """
        super().prepare(resources)
        cv2.setNumThreads(1)

    def flows(self, pictures: np.ndarray) -> np.ndarray:
        """Return the flow between consecutive pictures, see :meth:`FlowExtractor.flows`."""
        padded = tuple(max(side, _LEAST_SIDE) for side in pictures.shape[1:])
        opencv: Any = cv2  # its stub lacks this method
        method = opencv.DISOpticalFlow_create(_PRESETS[self.options.preset])
        if _coarsest_scale(padded, method.getPatchSize()) < method.getFinestScale():
            # OpenCV would choose other scales by the width alone, and read beyond a picture that is too low.
            method.setFinestScale(0)
        return pair_by_pair(method.calc, pictures, _LEAST_SIDE)


def _coarsest_scale(shape: tuple[int, ...], patch: int) -> int:
    """Return how often OpenCV halves a picture: to about four patches long, and at least one wide."""
    return min(int(math.log2(max(shape) / (4 * patch)) + 0.5), int(math.log2(min(shape) // patch)))
