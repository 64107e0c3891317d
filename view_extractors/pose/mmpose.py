"""The pose view by RTMPose: all persons, found by RTMDet."""

from typing import Any

from view_extractors.networks.rtmpose import BODY7_WEIGHTS, RtmPose
from view_extractors.pose.persons import PersonPose


class MmposePose(PersonPose):
    """17 COCO keypoints of every person."""

    backend = "mmpose"
    network = RtmPose

    @property
    def parameters(self) -> dict[str, Any]:
        """Everything that the stored bytes depend on, with the weights of the chosen network."""
        weights = BODY7_WEIGHTS if self.options.has_learned_hmdb51 else RtmPose.weights
        return {**super().parameters, "weights": weights}
