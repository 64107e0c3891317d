"""The rgb view: decoded frames, scaled."""

import numpy as np

from cocon.config.schema import RgbExtraction
from view_extractors.base import EARLY_SIDE, Extractor, resize_once


class Rgb(Extractor):
    """Decoded frames, scaled to ``short_side``."""

    view = "rgb"
    backend = "decode"
    section = RgbExtraction

    def __init__(self, settings: RgbExtraction) -> None:
        super().__init__(settings)
        self.codec = settings.codec

    @property
    def reads_detail(self) -> bool:
        """Whether large frames are stored."""
        return bool(self.settings.short_side > EARLY_SIDE)

    def store(self, result: np.ndarray) -> bytes:
        """Scale and encode a frame."""
        return self.encode(resize_once(result, self.stored_size))
