"""The pose view by Keypoint R-CNN: every person of a frame."""

from view_extractors.networks.rcnn import KeypointRcnn
from view_extractors.pose.persons import PersonPose


class KeypointRcnnPose(PersonPose):
    """The keypoints of the persons that Keypoint R-CNN finds."""

    backend = "torchvision"
    network = KeypointRcnn
