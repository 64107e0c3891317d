"""RTMPose: 17 keypoints of every person in a frame, top-down.

Jiang et al., "RTMPose: Real-time multi-person pose estimation based on MMPose" (2023), in MMPose's
implementation, with its published weights. A detector finds the persons; each is cut out as 256 x 192 pixels,
and for each keypoint the network gives one score per half pixel along x and one along y.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from cocon.config.schema import MmposeParameters
from view_extractors.base import Resources, SharedNetwork
from view_extractors.networks.devices import (
    call_in_float32,
    half_precision,
    in_parts,
    is_gpu,
    stacked_on,
    torch_device,
)
from view_extractors.networks.openmmlab import OpenMMLabNetwork, import_packages
from view_extractors.networks.persons import Persons
from view_extractors.networks.resizing import Frames, cut_out
from view_extractors.networks.rtmdet import Rtmdet

if TYPE_CHECKING:
    import torch

#: width and height of the crop, px
CROP_PX = (192, 256)
#: the crop is larger than the person's box by this factor
MARGIN = 1.25
#: scores per px of the crop
BINS_PER_PX = 2
#: memory for a crop: tensors take 6 MB in half precision (counted on a CPU), and convolutions need room
_BYTES = 16 << 20
#: what shards call the weights of the networks that have learned seven data sets
BODY7_WEIGHTS = "OpenMMLab: RTMPose body7 2023-05-04, RTMDet COCO 2022"
#: The index of a crop's frame, and the crop's map from :func:`crop_to_frame`.
Crop = tuple[int, np.ndarray]


class RtmPose(SharedNetwork):
    """The detector and the pose network.

    Raises:
        CoConError: mmpose is not installed, or the weights are not available.
    """

    weights = "OpenMMLab: RTMPose aic-coco 2023-01-26, RTMDet COCO 2022"

    def __init__(self, options: MmposeParameters, resources: Resources) -> None:
        import_packages()
        self._options = options
        self._device = torch_device(resources)
        size = options.model.split("-")[1]
        # All weights of a size have one architecture and one input format.
        config = f"body_2d_keypoint/rtmpose/body8/rtmpose-{size}_8xb256-420e_body8-256x192.py"
        self._network = OpenMMLabNetwork("mmpose", config, options.model, self._device)
        self._detector: Rtmdet | None = None
        if options.detector != "frame":
            size = options.detector.removeprefix("rtmdet-")
            self._detector = Rtmdet(
                size, options.detection_score, options.persons, self._device, options.padding
            )

    def infer(self, frames: Sequence[np.ndarray]) -> list[Persons]:
        """Return the persons in RGB frames of one size, with keypoints."""
        source = stacked_on(frames, self._device) if is_gpu(self._device) else frames
        height, width = frames[0].shape[:2]
        whole_frame = Persons(np.array([[0, 0, width, height]], np.float32), np.ones(1, np.float32))
        detections = self._detector(source) if self._detector else [whole_frame] * len(frames)
        crops = [
            (index, crop_to_frame(box)) for index, boxes in enumerate(detections) for box in boxes.boxes_P4
        ]
        keypoints = map(in_frame, self._keypoints(source, crops), (to_frame for _, to_frame in crops))
        return [self._persons(boxes, [next(keypoints) for _ in boxes.boxes_P4]) for boxes in detections]

    def _keypoints(self, frames: Frames, crops: Sequence[Crop]) -> np.ndarray:
        """Return the keypoints of each crop, (N, 17, 3): x and y in pixels of the crop, and a score."""
        import torch

        module = self._network.module
        batches = [torch.zeros(0, 17, 3, device=self._device)]
        with torch.inference_mode():
            for part in in_parts(crops, self._device, _BYTES):
                frame_N, to_frame_N23 = map(np.stack, zip(*part, strict=True))
                x_NCHW = self._network.normalise(cut_out(frames, frame_N, to_frame_N23, CROP_PX[::-1]))
                with half_precision(self._device):
                    features = module.backbone(x_NCHW)
                # The head is small, and the places of its maxima are the result.
                batches.append(read_bins(*call_in_float32(module.head, self._device, features)))
            return torch.cat(batches).cpu().numpy()

    def _persons(self, boxes: Persons, keypoints: Sequence[np.ndarray]) -> Persons:
        keypoints_PJ3 = np.array(keypoints, np.float32).reshape(-1, 17, 3)
        sure_P = keypoints_PJ3[:, :, 2].mean(axis=1) >= self._options.score
        return Persons(boxes.boxes_P4[sure_P], boxes.scores_P[sure_P], keypoints_PJ3[sure_P])


def crop_to_frame(box_4: np.ndarray) -> np.ndarray:
    """Return the 2 x 3 map from pixel indices of the crop to those of the frame.

    The crop's middle is the box's middle, taken as a pixel index, as in the networks' training.
    """
    size_2 = MARGIN * (box_4[2:] - box_4[:2])
    scale = max(*(size_2 / CROP_PX), 1e-6)
    shift_2 = (box_4[:2] + box_4[2:]) / 2 - scale * np.array(CROP_PX) / 2
    return np.column_stack([scale * np.eye(2), shift_2])


def read_bins(x_BJW: torch.Tensor, y_BJH: torch.Tensor) -> torch.Tensor:
    """Decode keypoints (B, J, 3): the positions of the maxima along x and y, and the lower maximum.

    Coordinates are pixel indices of the crop; scores are cut off at 0 and 1.
    """
    import torch

    x_score_BJ, x_BJ = x_BJW.max(dim=-1)
    y_score_BJ, y_BJ = y_BJH.max(dim=-1)
    score_BJ = x_score_BJ.minimum(y_score_BJ).clamp(0, 1)
    return torch.stack([x_BJ / BINS_PER_PX, y_BJ / BINS_PER_PX, score_BJ], dim=-1)


def in_frame(keypoints_J3: np.ndarray, to_frame: np.ndarray) -> np.ndarray:
    """Map the keypoints of a crop to px of the frame, with the corner of the first pixel at (0, 0)."""
    points_J2 = keypoints_J3[:, :2] @ to_frame[:, :2].T + to_frame[:, 2] + 0.5
    return np.column_stack([points_J2, keypoints_J3[:, 2]])
