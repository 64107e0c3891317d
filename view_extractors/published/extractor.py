"""The extractor of a pretrained model's view: an embedding per stored frame."""

import logging
from collections.abc import Callable, Sequence
from typing import Any

import cv2
import numpy as np

from cocon.config.schema.published import PublishedSettings
from cocon.files import fingerprint
from cocon.files.hub import ModelFiles, model_files
from cocon.registry.published_models import PINNED, PUBLISHED, view_name
from cocon.shards.format import frame_seconds
from view_extractors.base import EARLY_SIDE, Extractor, Once, Resources
from view_extractors.published.inputs import Inputs, Pixels
from view_extractors.published.int8 import int8_encoder

log = logging.getLogger(__name__)

SEGMENT_SECONDS = 2.4
#: A video of at most this share of a segment counts as short.
_SHORT = 2 / 3
#: the most frames of a segment that are kept to choose from: bounds the memory at high frame rates
_CANDIDATES = 80

Encoder = Callable[[np.ndarray], np.ndarray]

#: a process that extracts several times, as the one behind a loaded model does, loads each network once
_encoders: dict[tuple[str, tuple[int, int], str, Resources], Encoder] = {}


def _encoder(files: ModelFiles, inputs: Inputs, precision: str, resources: Resources) -> Encoder:
    """Return the model's encoder, which is loaded on the first call."""
    key = (files.checksum, inputs.size, precision, resources)
    if key not in _encoders and precision == "int8":
        _encoders[key] = int8_encoder(files, inputs, resources.threads)
    elif key not in _encoders:
        from view_extractors.published.networks import float32_encoder

        _encoders[key] = float32_encoder(files, resources)
    return _encoders[key]


class Published(Extractor):
    """Cuts a video into segments of 2.4 s, and shows the model a few evenly spaced frames of each.

    A tail of less than half a segment joins the one before. Each stored frame gets the vector of the nearest
    frame of its segment that the model saw.

    Raises:
        AssetError: see :func:`cocon.files.hub.model_files`.
    """

    backend = PUBLISHED
    section = PublishedSettings
    codec = "embedding"

    def __init__(self, settings: PublishedSettings) -> None:
        super().__init__(settings)
        self.view = view_name(settings.model)
        self.files = model_files(settings.model)
        # The pinned models state all that their processors do, and so load without transformers.
        self.own_processor = settings.own_processor and self.files.source not in PINNED
        self.inputs = Inputs.of(self.files, own_processor=self.own_processor)
        usual = "int8" if self.files.source in PINNED else "float32"
        self.precision = usual if settings.precision == "auto" else settings.precision
        self.frames = self.inputs.frames if self.inputs.frames > 1 else settings.frames

    @property
    def reads_detail(self) -> bool:
        """Whether the model takes large images."""
        return max(self.inputs.size) > EARLY_SIDE

    @property
    def parameters(self) -> dict[str, Any]:
        """The settings as they were resolved, and the checksum of the model."""
        processor = {"own_processor": True, "processor": fingerprint(self.files.image_processor)}
        return {
            "model": self.files.source,
            "frames": self.frames,
            "precision": self.precision,
            "weights": self.files.checksum,
            **(processor if self.own_processor else {}),
            **({"halve_short": True} if self.settings.halve_short else {}),
            "backend": self.backend,
            "opencv": cv2.__version__,
        }

    def prepare(self, resources: Resources) -> None:
        """Load the network."""
        super().prepare(resources)
        if self.precision == "int8" and resources.device == "cuda":
            log.warning("%s runs on the CPU in int8; with precision float32 it uses the GPU", self.view)
        self._encode = _encoder(self.files, self.inputs, self.precision, resources)
        self._pixels: Pixels = self.inputs.normalised
        if self.own_processor:
            from view_extractors.published.networks import processor_of

            self._pixels = processor_of(self.files, self.inputs)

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
        self._vectors_TD = np.zeros(0)

    def process(self, batch: Sequence[np.ndarray]) -> list[np.ndarray]:
        """Buffer frames, and return the vectors of each segment that a short tail can no longer extend."""
        waiting = list(self._waiting)
        vectors = []
        for frame in batch:
            if len(waiting) % self._step:  # not a candidate, so the frame before stands in for it
                waiting.append(waiting[-1])
            else:
                waiting += self._once(self._squeezed, [frame])
            if len(waiting) >= 1.5 * self._length:
                vectors += self._embedded(waiting[: self._length], self.frames)
                waiting = waiting[self._length :]
        self._waiting = waiting
        return vectors

    def finish(self) -> list[np.ndarray]:
        """Return the vectors of the last segment."""
        if not self._waiting:
            return []
        is_short = not self._seen and len(self._waiting) <= _SHORT * self._length
        halved = is_short and self.settings.halve_short
        return self._embedded(self._waiting, -(-self.frames // 2) if halved else self.frames)

    def _squeezed(self, frames: Sequence[np.ndarray]) -> list[np.ndarray]:
        """Resize frames to the model's input size, without keeping their aspect ratio."""
        height, width = self.inputs.size
        shrinks = frames[0].shape[0] > height or frames[0].shape[1] > width
        method = cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        return [cv2.resize(frame, (width, height), interpolation=method) for frame in frames]

    def _vectors(self, frames: list[np.ndarray]) -> np.ndarray:
        """Encode one input of the model; the last result is reused if the frames are the same objects."""
        if list(map(id, frames)) != list(map(id, self._seen)):
            self._vectors_TD = self._encode(self._pixels(frames))
            self._seen = frames
        return self._vectors_TD

    def _embedded(self, segment: Sequence[np.ndarray], frames: int) -> list[np.ndarray]:
        """Encode ``frames`` evenly spaced frames of a segment, and give every frame the nearest vector."""
        is_video_model = self.inputs.frames > 1
        count = frames if is_video_model else min(frames, len(segment))
        seen_T = ((np.arange(count) + 0.5) * len(segment) / count).astype(int)
        groups = seen_T[None] if is_video_model else seen_T[:, None]
        vectors_TD = np.concatenate([self._vectors([segment[index] for index in group]) for group in groups])
        nearest_F = np.abs(np.arange(len(segment))[:, None] - seen_T).argmin(1)
        return [vectors_TD[index] for index in nearest_F]
