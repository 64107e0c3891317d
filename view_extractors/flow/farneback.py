"""Polynomial expansion through OpenCV: the flow that CoCon's authors used on Kinetics-400."""

from functools import partial
from typing import Any

import cv2
import numpy as np

from view_extractors.flow.base import FlowExtractor, pair_by_pair


class Farneback(FlowExtractor):
    """Farnebäck, "Two-frame motion estimation based on polynomial expansion" (2003)."""

    backend = "farneback"

    def flows(self, pictures: np.ndarray) -> np.ndarray:
        """Return the flow between consecutive pictures, see :meth:`FlowExtractor.flows`."""
        options = self.options
        opencv: Any = cv2  # its stub does not allow flow=None
        calculate = partial(
            opencv.calcOpticalFlowFarneback,
            pyr_scale=options.scale_step,
            levels=options.levels,
            winsize=options.window,
            iterations=options.iterations,
            poly_n=options.neighbourhood,
            poly_sigma=options.sigma,
            flags=0,
        )
        return pair_by_pair(calculate, pictures)
