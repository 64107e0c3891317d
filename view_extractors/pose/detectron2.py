"""The pose view by Detectron2's Keypoint R-CNN, which the authors of CoCon used: every person of a frame."""

from typing import Any

import numpy as np

from view_extractors.networks.detectron2 import Detectron2Network
from view_extractors.networks.persons import Persons, by_frame
from view_extractors.pose.persons import PersonPose, with_certainty


class Detectron2KeypointRcnn(Detectron2Network):
    """Keypoint R-CNN (He et al. 2017) with a ResNet-50 feature pyramid."""

    name = "keypoint_rcnn_R_50_FPN_3x"
    config = "COCO-Keypoints/keypoint_rcnn_R_50_FPN_3x"

    def detections(self, usual: int) -> int:
        """The number of persons: the network has no other class."""
        count: int = self.options.persons
        return count

    def read(self, found: Any, scale_2: np.ndarray) -> list[Persons]:
        """The persons in each frame, with keypoints."""
        counts, (boxes_P4, scores_P, points_PJ3, logits_PJMM) = self.persons(
            found, ["pred_keypoints", "pred_keypoint_heatmaps"]
        )
        keypoints_PJ3 = with_certainty(logits_PJMM, boxes_P4, points_PJ3[:, :, :2])
        persons = Persons(boxes_P4.cpu().numpy(), scores_P.cpu().numpy(), keypoints_PJ3)
        return by_frame(persons, counts, scale_2)


class Detectron2Pose(PersonPose):
    """The keypoints of the persons that Keypoint R-CNN finds."""

    backend = "detectron2"
    network = Detectron2KeypointRcnn
