"""The pose view by Detectron2's Keypoint R-CNN, which the authors of CoCon used: every person of a frame."""

from view_extractors.networks.detectron2 import Detectron2KeypointRcnn
from view_extractors.pose.persons import PersonPose


class Detectron2Pose(PersonPose):
    """The keypoints of the persons that Keypoint R-CNN finds."""

    backend = "detectron2"
    network = Detectron2KeypointRcnn
