"""The mask view by Mask R-CNN: every person of a frame."""

from view_extractors.mask.persons import PersonMask
from view_extractors.networks.rcnn import MaskRcnn


class MaskRcnnMask(PersonMask):
    """Union of the persons that Mask R-CNN finds."""

    backend = "torchvision"
    network = MaskRcnn
