"""The mask view by BlazePose: one person per frame."""

import cv2
import numpy as np

from view_extractors.mask.persons import PersonMask
from view_extractors.networks.blazepose import BlazePose, Person, pixel_centres, sigmoid


class BlazePoseMask(PersonMask):
    """Confidence that a pixel shows the person; zero everywhere in frames without one."""

    backend = "blazepose"
    network = BlazePose

    def confidence(self, result: Person | None) -> np.ndarray:
        """Warp the mask from the network's crop to the stored size."""
        height, width = self.stored_size
        if result is None:
            return np.zeros(self.stored_size)
        # Sampled at twice the stored size and averaged, because the crop is usually finer.
        to_double = 2 * np.array([[width / self.frame_size[1]], [height / self.frame_size[0]]])
        crop_to_double = pixel_centres(result.crop_to_frame * to_double)
        confidence = sigmoid(result.mask_logits)
        double = cv2.warpAffine(confidence, crop_to_double, (2 * width, 2 * height), flags=cv2.INTER_LINEAR)
        return cv2.resize(double, (width, height), interpolation=cv2.INTER_AREA)
