"""torchvision's R-CNNs: boxes of persons in frames, and a second head's output for them.

He et al., "Mask R-CNN" (ICCV 2017) with a ResNet-50 feature pyramid, in torchvision's implementation and with
its weights.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, ClassVar

import numpy as np

from cocon.config.schema import RcnnParameters
from cocon.files.weights import WEIGHTS, load_weights
from view_extractors.base import MAX_SIDE, Resources, SharedNetwork, scaled_size
from view_extractors.networks.devices import half_precision, import_for, in_parts, placed, torch_device
from view_extractors.networks.persons import Persons, best_persons, by_frame, with_certainty
from view_extractors.networks.resizing import scaled

if TYPE_CHECKING:
    import torch

#: the label of persons, in COCO's classes with and without the others
PERSON = 1
#: The layers that give boxes, scores and the second head's logits stay in float32.
_FLOAT32 = ("cls_logits", "bbox_pred", "box_predictor", "mask_fcn_logits", "kps_score_lowres")
#: memory for a frame, per pixel of the network's input: tensors take 400 bytes in half precision (counted on
#: a CPU), and convolutions need room
_BYTES_PER_PIXEL = 1000
#: The longer side is at most this multiple of ``frame_short_side``, as in the training of the weights.
_LONGEST_SIDE = 1333 / 800
#: The mask head's targets and features are sampled as if pixel i had its centre at i, not at i + 0.5:
#: its output for a box belongs half a pixel further right and down.
_SHIFT = 0.5


class Rcnn(SharedNetwork):
    """A detector of persons with a second head.

    Attributes:
        name: the name of the network in torchvision, and of its weights.
        epsilon: the epsilon of the backbone's batch norm that the weights were trained with.

    Raises:
        CoConError: torchvision is not installed, or a GPU is requested and there is none.
        AssetError: the weights are not available.
    """

    name: ClassVar[str]
    epsilon: ClassVar[float]

    def __init_subclass__(cls) -> None:
        cls.weights = WEIGHTS[cls.name].filename

    def __init__(self, options: RcnnParameters, resources: Resources) -> None:
        import torch

        self._options = options
        network = getattr(import_for("torchvision", "torchvision.models.detection"), self.name)(
            weights=None,
            weights_backbone=None,
            min_size=options.frame_short_side,
            max_size=round(_LONGEST_SIDE * options.frame_short_side),
            box_score_thresh=options.score,
        )
        load_weights(network, self.name)
        for module in network.backbone.modules():
            if isinstance(module, torch.nn.BatchNorm2d):
                module.eps = self.epsilon
        self._device = torch_device(resources)
        self._network = placed(network, self._device, _FLOAT32)

    def infer(self, frames: Sequence[np.ndarray]) -> list[Persons]:
        """Return the persons in each RGB frame; as many frames at once as fit."""
        height, width = frames[0].shape[:2]
        longest = MAX_SIDE * min(height, width) // max(height, width)
        size = scaled_size(height, width, min(self._options.frame_short_side, longest))
        parts = in_parts(frames, self._device, _BYTES_PER_PIXEL * size[0] * size[1])
        return [persons for part in parts for persons in self._infer(part, size)]

    def _infer(self, frames: Sequence[np.ndarray], size: tuple[int, int]) -> list[Persons]:
        import torch

        heads = self._network.roi_heads
        with torch.inference_mode():
            pixels_BCHW = scaled(frames, size, self._device) / 255
            with half_precision(self._device):
                images, _ = self._network.transform(list(pixels_BCHW))
                features = self._network.backbone(images.tensors)
                sizes = images.image_sizes
            # In float32, because torchvision gives boxes the type of the features.
            proposals, _ = self._network.rpn(images, {name: x.float() for name, x in features.items()})
            with half_precision(self._device):
                pooled = heads.box_roi_pool(features, proposals, sizes)
                classes, offsets = heads.box_predictor(heads.box_head(pooled))
                *fields, labels = heads.postprocess_detections(classes, offsets, proposals, sizes)
                counts, (boxes_P4, scores_P) = best_persons(labels, fields, PERSON, self._options.persons)
                logits = self._logits(heads, features, list(boxes_P4.split(counts)), sizes)
            # The detections of all frames leave the device in one copy.
            detections_P5 = torch.cat([boxes_P4, scores_P[:, None]], dim=1).cpu()
            persons = self._persons(logits, detections_P5[:, :4], detections_P5[:, 4].numpy())
        return by_frame(persons, counts, frames[0].shape, sizes[0])

    @abstractmethod
    def _logits(self, heads: Any, *regions: Any) -> Any:
        """Run the second head on all frames together; ``regions`` are their features, boxes and sizes."""

    @abstractmethod
    def _persons(self, logits: torch.Tensor, boxes_P4: torch.Tensor, scores_P: np.ndarray) -> Persons:
        """Return the persons of all frames, in px of the network's input; the boxes are on the CPU."""


class MaskRcnn(Rcnn):
    """Mask R-CNN with the improved head and training of Li et al. 2021 (arXiv 2111.11429)."""

    name = "maskrcnn_resnet50_fpn_v2"
    epsilon = 1e-5

    def _logits(self, heads: Any, *regions: Any) -> Any:
        """Return the logits of the persons' masks, (P, 28, 28)."""
        return heads.mask_predictor(heads.mask_head(heads.mask_roi_pool(*regions)))[:, PERSON]

    def _persons(self, logits: torch.Tensor, boxes_P4: torch.Tensor, scores_P: np.ndarray) -> Persons:
        """Return the persons with their masks, which are float32 probabilities (28, 28)."""
        masks_P = list(logits.sigmoid().cpu().numpy())
        return Persons(boxes_P4.numpy() + np.float32(_SHIFT), scores_P, masks_P=masks_P)


class KeypointRcnn(Rcnn):
    """Keypoint R-CNN; it has no other class than persons."""

    name = "keypointrcnn_resnet50_fpn"
    epsilon = 1e-30  # trained with 0, which torch 2.10 refuses; this changes no variance in float32

    def _logits(self, heads: Any, *regions: Any) -> Any:
        """Return the logits of the keypoints' heatmaps, (P, 17, 56, 56)."""
        return heads.keypoint_predictor(heads.keypoint_head(heads.keypoint_roi_pool(*regions)))

    def _persons(self, logits: torch.Tensor, boxes_P4: torch.Tensor, scores_P: np.ndarray) -> Persons:
        """Return the persons with their keypoints (P, 17, 3): x and y in px of the input, and confidence."""
        from torchvision.models.detection.roi_heads import heatmaps_to_keypoints

        # It reads the size of each box: from the CPU's copy, because it would wait for the device each time.
        points_PJ2 = heatmaps_to_keypoints(logits, boxes_P4)[0][:, :, :2]
        return Persons(boxes_P4.numpy(), scores_P, with_certainty(logits, boxes_P4, points_PJ2))
