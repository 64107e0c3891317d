"""Keypoints of persons as the pose view stores them.

A backend is a network whose results are :class:`~view_extractors.networks.persons.Persons` with keypoints,
and a subclass of :class:`PersonPose` that names it.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from cocon.config.schema import PoseExtraction
from view_extractors.base import Extractor
from view_extractors.networks.persons import Persons
from view_extractors.pose.smoothing import Tracks, smooth


class PersonPose(Extractor):
    """17 COCO keypoints of every person, smoothed along time with ``smoothing: one_euro``."""

    view = "pose"
    section = PoseExtraction
    codec = "keypoints"
    _tracks: Tracks = ()

    def start(self, height: int, width: int) -> None:
        """Start a new video, without tracks."""
        super().start(height, width)
        self._tracks = ()

    def pose(self, result: Any) -> np.ndarray:
        """Return the keypoints of one frame as they are stored; a frame without a person has none.

        Args:
            result: persons with keypoints; a backend with other results overrides this method.

        Returns:
            ``float32`` (P, 17, 3): x and y as fractions of the frame, and the certainty of the keypoint times
            that of its person, which is the height of the keypoint's peak in the heatmap.
        """
        persons: Persons = result
        assert persons.keypoints_PJ3 is not None
        height, width = self.frame_size
        pose_PJ3 = persons.keypoints_PJ3.astype(np.float32)
        pose_PJ3 *= np.array([1 / width, 1 / height, 1], np.float32)
        pose_PJ3[:, :, 2] *= persons.scores_P[:, None]
        return pose_PJ3

    def process(self, batch: Sequence[Any]) -> list[np.ndarray]:
        """Return each frame's keypoints as fractions of the frame, float32 (P, 17, 3)."""
        poses = [self.pose(result) for result in batch]
        if self.settings.smoothing == "one_euro":
            poses, self._tracks = smooth(
                poses, self._tracks, self.frame_size, self.fps, self.settings.one_euro
            )
        return poses
