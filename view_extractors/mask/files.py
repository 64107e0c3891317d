"""Masks from the pictures of another program, or of an annotator."""

from collections.abc import Sequence

import numpy as np

from cocon.config.schema import MaskExtraction
from view_extractors.base import resize
from view_extractors.precomputed import Precomputed

#: A picture with more different values holds confidences, and not the numbers or colours of objects.
_MOST_OBJECTS = 64


class MaskFiles(Precomputed):
    """All that is not black, or not transparent, is the subject. JPEG and soft masks keep their grey."""

    view = "mask"
    section = MaskExtraction

    def convert(self, pictures: Sequence[np.ndarray], is_lossy: bool) -> np.ndarray:
        """Return the confidence (h, w, 1); 255 is a probability of 1."""
        (picture_HWC,) = pictures
        alpha_HW1 = picture_HWC[..., 3:]
        is_cut_out = not alpha_HW1.all()
        values_HW = (alpha_HW1 if is_cut_out else picture_HWC[..., :3]).max(axis=2)
        is_soft = values_HW.dtype == np.uint8 and len(np.unique(values_HW)) > _MOST_OBJECTS
        if not (is_lossy or is_soft):
            values_HW = np.where(values_HW > 0, 255, 0).astype(np.uint8)
        return resize(values_HW, self.stored_size)[..., None]
