"""The extractor of a video encoder's view: every stored frame gets the vector of its time step."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any

import cv2
import numpy as np

from cocon.config.schema.published import NetworkVariant, PublishedSettings
from cocon.files import fingerprint
from cocon.files.hub import ModelFiles
from view_extractors.base import Pending, Resources
from view_extractors.networks.devices import is_gpu
from view_extractors.published.segments import SegmentExtractor, evenly_spaced, same_objects
from view_extractors.published.video_inputs import VideoInputs, video_inputs

Encoder = Callable[[np.ndarray], np.ndarray | Future[np.ndarray]]
"""Maps a ``uint8`` clip (T, H, W, 3) to a vector per time step, (S, D). A GPU returns a future."""


class PublishedVideo(SegmentExtractor):
    """Shows a video encoder evenly spaced frames of each segment, as one clip.

    Raises:
        AssetError: see :func:`cocon.files.hub.model_files`.
        ConfigError: the model cannot take the frames, the size or the layer of the settings.
    """

    inputs: VideoInputs

    def __init__(self, settings: PublishedSettings, variant: NetworkVariant) -> None:
        super().__init__(settings, variant)
        self.inputs = video_inputs(self.files, settings.video)
        # Each machine resolves `auto` by itself, so a model from a GPU also predicts quickly on a laptop.
        self.precision = "auto" if settings.precision == "float16" else settings.precision

    @property
    def parameters(self) -> dict[str, Any]:
        """The settings as they were resolved, and the checksum of the model."""
        height, width = self.inputs.size
        size = height if height == width else 0  # only a model's own size may be oblong
        may_round = self.precision != "float32"
        # Outside float32 every network names the norm, so that its parameters need no look at its files.
        may_have_norm = may_round or self.inputs.architecture == "videomae"
        return {
            "model": self.files.source,
            "video": {"frames": self.inputs.frames, "size": size, "layer": self.inputs.layer},
            "precision": self.precision,
            "weights": self.files.checksum,
            "processor": fingerprint(self.files.video_processor),
            "halve_short": self.settings.halve_short,
            **({"exact_first_layers": True} if may_round and self.variant.exact_first_layers else {}),
            **({"pooled_norm": True} if may_have_norm and self.variant.pooled_norm else {}),
            "backend": self.backend,
            "opencv": cv2.__version__,
        }

    def prepare(self, resources: Resources) -> None:
        """Load the network."""
        super().prepare(resources)
        self._encode = _encoder(self.files, self.inputs, self.precision, resources, self.variant)

    def embed(self, segment: Sequence[np.ndarray], is_halved: bool) -> list[Any]:
        """Encode a segment, and return the vector of each of its frames, which may be pending."""
        count = self.inputs.halved_frames if is_halved else self.inputs.frames
        frames = [segment[index] for index in evenly_spaced(count, len(segment))]
        if not same_objects(frames, self._seen):
            self._vectors_SD = self._encode(np.stack(frames))
            self._seen = frames
        steps = range(count // self.inputs.tubelet[0])
        vectors_SD = self._vectors_SD
        results = [
            Pending(vectors_SD, step) if isinstance(vectors_SD, Future) else vectors_SD[step]
            for step in steps
        ]
        return [results[step] for step in evenly_spaced(len(segment), len(steps))]


#: a process that extracts several times, as the one behind a loaded model does, loads each network once
_encoders: dict[tuple[str, VideoInputs, str, Resources, NetworkVariant], Encoder] = {}


def _encoder(
    files: ModelFiles, inputs: VideoInputs, precision: str, resources: Resources, variant: NetworkVariant
) -> Encoder:
    """Return the model's encoder, which is loaded on the first call."""
    from view_extractors.published.clip_queue import ClipQueue
    from view_extractors.published.video_networks import VideoNetwork

    key = (files.checksum, inputs, precision, resources, variant)
    if key not in _encoders:
        network = VideoNetwork(files, inputs, precision, resources, variant)
        if is_gpu(network.device):
            _encoders[key] = ClipQueue(network).submit
        else:
            _encoders[key] = lambda clip_THWC: network([clip_THWC])[0]
    return _encoders[key]
