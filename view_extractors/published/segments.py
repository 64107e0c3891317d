"""Cuts videos into the segments that a pretrained model sees."""

import logging
from abc import abstractmethod
from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np

from cocon.config.schema.published import NetworkVariant, PublishedSettings
from cocon.files.hub import model_files
from cocon.registry.published_models import PUBLISHED, view_name
from cocon.shards.format import frame_seconds
from view_extractors.base import EARLY_SIDE, Extractor, Once, Resources
from view_extractors.published.inputs import Inputs

log = logging.getLogger(__name__)

SEGMENT_SECONDS = 2.4
#: A video of at most this share of a segment counts as short.
_SHORT = 2 / 3
#: the most frames of a segment that are kept to choose from: bounds the memory at high frame rates
_CANDIDATES = 80


class SegmentExtractor(Extractor):
    """Cuts a video into segments of 2.4 s, which a subclass embeds. A tail of under 1.2 s joins the last.

    Attributes:
        variant: how the network computes.
        inputs: the model's input format.
        precision: the value of the setting, as the shards record it.

    Raises:
        AssetError: see :func:`cocon.files.hub.model_files`.
    """

    backend = PUBLISHED
    section = PublishedSettings
    codec = "embedding"
    inputs: Inputs
    precision: str

    def __init__(self, settings: PublishedSettings, variant: NetworkVariant) -> None:
        super().__init__(settings)
        self.variant = variant
        self.view = view_name(settings.model)
        self.files = model_files(settings.model)

    @property
    def reads_detail(self) -> bool:
        """Whether the model takes large images."""
        return max(self.inputs.size) > EARLY_SIDE

    def prepare(self, resources: Resources) -> None:
        """Start a run, with a warning if it leaves a requested GPU unused."""
        super().prepare(resources)
        if self.precision == "int8" and resources.device == "cuda":
            log.warning("%s runs on the CPU in int8; with precision float16 it uses the GPU", self.view)

    def start(self, height: int, width: int) -> None:
        """Start a video."""
        self.frame_size = (height, width)
        self.stored_size = (1, 1)
        length = max(1, round(SEGMENT_SECONDS / frame_seconds(self.fps)))
        self._step = -(-length // _CANDIDATES)
        self._length = length - length % self._step
        self._waiting: list[np.ndarray] = []
        self._once = Once()
        self._seen: list[np.ndarray] = []

    def process(self, batch: Sequence[np.ndarray]) -> list[Any]:
        """Buffer frames, and return the vectors of each segment that a short tail can no longer extend."""
        waiting = list(self._waiting)
        vectors = []
        for frame in batch:
            if len(waiting) % self._step:  # not a candidate, so the frame before stands in for it
                waiting.append(waiting[-1])
            else:
                waiting += self._once(self._squeezed, [frame])
            if len(waiting) >= 1.5 * self._length:
                vectors += self.embed(waiting[: self._length], is_halved=False)
                waiting = waiting[self._length :]
        self._waiting = waiting
        return vectors

    def finish(self) -> list[Any]:
        """Return the vectors of the last segment."""
        if not self._waiting:
            return []
        is_short = not self._seen and len(self._waiting) <= _SHORT * self._length
        return self.embed(self._waiting, is_halved=is_short and self.settings.halve_short)

    @abstractmethod
    def embed(self, segment: Sequence[np.ndarray], is_halved: bool) -> list[Any]:
        """Return a vector for each frame of a segment, and note in ``_seen`` what the model saw last.

        Args:
            segment: ``uint8`` RGB frames of the model's size.
            is_halved: whether the model should see half as many frames as usual.
        """

    def _squeezed(self, frames: Sequence[np.ndarray]) -> list[np.ndarray]:
        """Resize frames to the model's input size, without keeping their aspect ratio."""
        height, width = self.inputs.size
        shrinks = frames[0].shape[0] > height or frames[0].shape[1] > width
        method = cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        return [cv2.resize(frame, (width, height), interpolation=method) for frame in frames]


def evenly_spaced(count: int, length: int) -> np.ndarray:
    """Return the indices of the middles of ``count`` equal parts of a sequence, (count,)."""
    return ((np.arange(count) + 0.5) * length / count).astype(int)


def same_objects(frames: Sequence[np.ndarray], others: Sequence[np.ndarray]) -> bool:
    """Return whether two inputs consist of the same objects, as those of an unchanged picture do."""
    return list(map(id, frames)) == list(map(id, others))
