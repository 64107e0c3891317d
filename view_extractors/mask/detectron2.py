"""The mask view by Detectron2's panoptic FPN, which the authors of CoCon used."""

import numpy as np

from view_extractors.base import resize
from view_extractors.mask.persons import PersonMask
from view_extractors.networks.detectron2 import Detectron2PanopticFpn
from view_extractors.networks.persons import Persons


class Detectron2Mask(PersonMask):
    """Union of the persons that panoptic FPN finds, or its probability of things."""

    backend = "detectron2"
    network = Detectron2PanopticFpn

    def confidence(self, result: Persons | np.ndarray) -> np.ndarray:
        """Draw the masks, or scale the probability, to the stored size."""
        return super().confidence(result) if isinstance(result, Persons) else resize(result, self.stored_size)
