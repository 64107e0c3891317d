"""The extractor of the view mobilenet, which stores the network's pictures instead of its vectors.

The network is taught after the extraction, and so runs on the shards: see :mod:`cocon.student`.
"""

from typing import Any

import cv2
import numpy as np

from cocon.config.schema.published import PublishedSettings
from cocon.registry.published_models import PUBLISHED, STUDENT_QUALITY, STUDENT_SIDE
from cocon.registry.views import MOBILENET
from cocon.shards.codecs import encode
from cocon.video.halving import resized
from view_extractors.base import Extractor


class StudentPictures(Extractor):
    """Squeezes each frame to the network's square."""

    view = MOBILENET
    backend = PUBLISHED
    section = PublishedSettings
    codec = "jpeg"

    @property
    def reads_detail(self) -> bool:
        """The pictures are small."""
        return False

    @property
    def parameters(self) -> dict[str, Any]:
        """The settings that the pictures depend on, which exclude the weights and other models' keys."""
        return {
            "model": MOBILENET,
            "side": STUDENT_SIDE,
            "jpeg_quality": STUDENT_QUALITY,
            "backend": self.backend,
            "opencv": cv2.__version__,
        }

    def start(self, height: int, width: int) -> None:
        """Start a video."""
        self.frame_size = (height, width)
        self.stored_size = (STUDENT_SIDE, STUDENT_SIDE)

    def store(self, result: np.ndarray) -> bytes:
        """Scale and encode a frame."""
        return encode(resized(result, STUDENT_SIDE, STUDENT_SIDE), STUDENT_QUALITY)
