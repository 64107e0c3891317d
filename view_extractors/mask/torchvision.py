"""The mask view by Mask R-CNN: every person of a frame."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np

from view_extractors.mask.persons import PersonMask
from view_extractors.networks.persons import Persons
from view_extractors.networks.rcnn import PERSON, Rcnn

if TYPE_CHECKING:
    import torch

#: The mask head's targets and features are sampled as if pixel i had its centre at i, not at i + .5:
#: its output for a box belongs half a pixel further right and down.
_SHIFT = 0.5


class MaskRcnn(Rcnn):
    """Mask R-CNN with the improved head and training of Li et al. 2021 (arXiv 2111.11429)."""

    name = "maskrcnn_resnet50_fpn_v2"
    epsilon = 1e-5

    def _logits(self, features: Any, boxes: list[torch.Tensor], sizes: Any) -> torch.Tensor:
        heads = self._network.roi_heads
        logits_PLMM = heads.mask_predictor(heads.mask_head(heads.mask_roi_pool(features, boxes, sizes)))
        logits_PMM: torch.Tensor = logits_PLMM[:, PERSON]
        return logits_PMM

    def _persons(self, logits: torch.Tensor, boxes_P4: torch.Tensor, scores_P: np.ndarray) -> Persons:
        """With probabilities, float32 (28, 28) for each."""
        masks_P = list(logits.sigmoid().cpu().numpy())
        return Persons(boxes_P4.numpy() + np.float32(_SHIFT), scores_P, masks_P=masks_P)


class MaskRcnnMask(PersonMask):
    """Union of the persons that Mask R-CNN finds."""

    backend = "torchvision"
    network = MaskRcnn
