"""Reads a pretrained model's input format from its configuration, without importing transformers."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Self

import numpy as np

from cocon.errors import AssetError
from cocon.files.hub import ModelFiles
from cocon.registry.views import PHOTOGRAPH, VIEWS

Pixels = Callable[[Sequence[np.ndarray]], np.ndarray]
"""A function that maps ``uint8`` RGB frames (H, W, 3) to a model's input, ``float32`` (T, 3, H, W)."""


@dataclass(frozen=True)
class Inputs:
    """The preprocessing of a model.

    Attributes:
        size: height and width of its images, px.
        mean: the mean of each channel, for values in [0, 1].
        std: the standard deviation of each channel, for values in [0, 1].
        frames: the number of frames that it takes together; 1 for an image encoder.
    """

    size: tuple[int, int]
    mean: Sequence[float]
    std: Sequence[float]
    frames: int

    @classmethod
    def of(cls, files: ModelFiles, *, own_processor: bool = True) -> Self:
        """Read a model's input format; without ``own_processor``, ``processor_config.json`` is ignored.

        Raises:
            AssetError: the model does not say how large its images are.
        """
        config = files.document("config.json")
        processor = files.image_processor if own_processor else files.document("preprocessor_config.json")
        vision = config.get("vision_config") or config
        crop = processor.get("do_center_crop", True) and processor.get("crop_size")
        size = crop or processor.get("size") or vision.get("image_size")
        if isinstance(size, dict):
            size = size.get("shortest_edge") or [size.get("height"), size.get("width")]
        size = size if isinstance(size, list) else [size, size]
        if len(size) != 2 or not all(isinstance(side, int) and side > 0 for side in size):
            raise AssetError(
                f"the model {files.source} states no image size",
                "give an image encoder with the configuration of its image processor",
            )
        mean = processor.get("image_mean", VIEWS[PHOTOGRAPH].mean)
        std = processor.get("image_std", VIEWS[PHOTOGRAPH].std)
        if not processor.get("do_normalize", True):
            mean = [0.0]
            std = [1.0]
        frames = vision.get("num_frames", 8) if config.get("model_type") == "xclip" else 1
        return cls((size[0], size[1]), mean, std, frames)

    def normalised(self, frames: Sequence[np.ndarray]) -> np.ndarray:
        """Normalise ``uint8`` RGB frames of :attr:`size` to ``float32`` (T, 3, H, W)."""
        mean, std = (np.array(values, np.float32).reshape(-1, 1, 1) for values in (self.mean, self.std))
        frames_TCHW = np.stack(frames).transpose(0, 3, 1, 2).astype(np.float32, order="C")
        return (frames_TCHW - 255 * mean) / (255 * std)
