"""The extractor of the view of an image encoder or of X-CLIP: an embedding per stored frame."""

from collections.abc import Callable, Sequence
from typing import Any

import cv2
import numpy as np

from cocon.config.schema.published import NetworkVariant, PublishedSettings
from cocon.errors import AssetError
from cocon.files import fingerprint
from cocon.files.hub import LEFT_OUT, ModelFiles
from cocon.installation import how_to_install, is_installed
from cocon.registry.published_models import PINNED
from view_extractors.base import Resources
from view_extractors.published.inputs import Inputs, Pixels
from view_extractors.published.int8 import int8_encoder
from view_extractors.published.segments import SegmentExtractor, evenly_spaced, same_objects

Encoder = Callable[[np.ndarray], np.ndarray]

#: a process that extracts several times, as the one behind a loaded model does, loads each network once
_encoders: dict[tuple[str, tuple[int, int], str, bool, Resources], Encoder] = {}


def _encoder(
    files: ModelFiles, inputs: Inputs, precision: str, exact_first_layers: bool, resources: Resources
) -> Encoder:
    """Return the model's encoder, which is loaded on the first call."""
    key = (files.checksum, inputs.size, precision, exact_first_layers, resources)
    if key not in _encoders and precision == "int8":
        _encoders[key] = _int8_encoder(files, inputs, resources.threads, exact_first_layers)
    elif key not in _encoders:
        from view_extractors.published.networks import torch_encoder

        _encoders[key] = torch_encoder(files, precision, resources)
    return _encoders[key]


def _int8_encoder(files: ModelFiles, inputs: Inputs, threads: int, exact_first_layers: bool) -> Encoder:
    """Load the converted network, and raise AssetError if there is none and it cannot be made here."""
    try:
        return int8_encoder(files, inputs, threads, exact_first_layers=exact_first_layers)
    except (AssetError, ModuleNotFoundError) as error:
        if not is_installed("onnxruntime"):
            raise
        if LEFT_OUT in files.files:
            raise AssetError(
                f"the network in {files.folder} is missing or damaged", "copy the model's folder again"
            ) from error
        if isinstance(error, AssetError):
            raise
        raise AssetError(
            f"{files.source} is converted at its first use, which needs the package {error.name}",
            "`cocon model --bundle MODEL --output FOLDER` writes a copy that is converted already; "
            f"or {how_to_install('transformers')}",
        ) from error


class Published(SegmentExtractor):
    """Shows the model a few evenly spaced frames of each segment.

    Each stored frame gets the vector of the nearest frame of its segment that the model saw.

    Raises:
        AssetError: see :func:`cocon.files.hub.model_files`.
    """

    def __init__(self, settings: PublishedSettings, variant: NetworkVariant) -> None:
        super().__init__(settings, variant)
        # The pinned models state all that their processors do, and so load without transformers.
        self.own_processor = variant.own_processor and self.files.source not in PINNED
        self.inputs = Inputs.of(self.files, own_processor=self.own_processor)
        usual = "int8" if self.files.source in PINNED else "float32"
        self.precision = usual if settings.precision == "auto" else settings.precision
        self.frames = self.inputs.frames if self.inputs.frames > 1 else settings.frames

    @property
    def parameters(self) -> dict[str, Any]:
        """The settings as they were resolved, and the checksum of the model."""
        has_exact_layers = self.precision == "int8" and self.variant.exact_first_layers
        processor = {"own_processor": True, "processor": fingerprint(self.files.image_processor)}
        return {
            "model": self.files.source,
            "frames": self.frames,
            "precision": self.precision,
            "weights": self.files.checksum,
            **(processor if self.own_processor else {}),
            **({"halve_short": True} if self.settings.halve_short else {}),
            **({"exact_first_layers": True} if has_exact_layers else {}),
            "backend": self.backend,
            "opencv": cv2.__version__,
        }

    def prepare(self, resources: Resources) -> None:
        """Load the network."""
        super().prepare(resources)
        self._encode = _encoder(
            self.files, self.inputs, self.precision, self.variant.exact_first_layers, resources
        )
        self._pixels: Pixels = self.inputs.normalised
        if self.own_processor:
            from view_extractors.published.networks import processor_of

            self._pixels = processor_of(self.files, self.inputs)

    def _vectors(self, frames: list[np.ndarray]) -> np.ndarray:
        """Encode one input of the model; the last result is reused if the frames are the same objects."""
        if not same_objects(frames, self._seen):
            self._vectors_TD = self._encode(self._pixels(frames))
            self._seen = frames
        return self._vectors_TD

    def embed(self, segment: Sequence[np.ndarray], is_halved: bool) -> list[np.ndarray]:
        """Encode evenly spaced frames of a segment, and give every frame the nearest vector."""
        frames = (self.frames + 1) // 2 if is_halved else self.frames
        is_video_model = self.inputs.frames > 1
        count = frames if is_video_model else min(frames, len(segment))
        seen_T = evenly_spaced(count, len(segment))
        groups = seen_T[None] if is_video_model else seen_T[:, None]
        vectors_TD = np.concatenate([self._vectors([segment[index] for index in group]) for group in groups])
        nearest_F = np.abs(np.arange(len(segment))[:, None] - seen_T).argmin(1)
        return [vectors_TD[index] for index in nearest_F]
