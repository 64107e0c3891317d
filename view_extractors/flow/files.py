"""Optical flow from the pictures that denseflow and MMAction2 write."""

from collections.abc import Sequence

import numpy as np

from cocon.config.schema import FlowExtraction
from view_extractors.base import resize
from view_extractors.flow.base import flow_to_bytes
from view_extractors.precomputed import Precomputed

_MIDDLE = 127.5


class FlowFiles(Precomputed):
    """Black is ``-bound`` and white ``+bound`` px of the picture, to the right or down, to the next frame.

    See ``convertFlowToImage`` of denseflow and ``flow_to_img`` of MMAction2.
    """

    view = "flow"
    section = FlowExtraction

    def convert(self, pictures: Sequence[np.ndarray], is_lossy: bool) -> np.ndarray:
        """Scale the flow to the stored size and the reference rate, as if it were computed here."""
        pace = self.rate / self.reference_fps if self.reference_fps else 1.0
        channels = []
        for axis, picture_HWC in zip((1, 0), pictures, strict=True):
            levels_HW = picture_HWC[..., 0].astype(np.float32) - _MIDDLE
            levels_HW[np.abs(levels_HW) < 1] = 0  # one program rounds no motion to 128, the other to 127
            pixels_per_level = self.options.bound / _MIDDLE * self.stored_size[axis] / levels_HW.shape[axis]
            channels.append(resize(levels_HW, self.stored_size) * pixels_per_level * pace)
        return flow_to_bytes(np.dstack(channels), self.settings.bound)
