"""An encoder that another code base has trained, with the input and the features that it had there."""

from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Clip, Network
from cocon.models.encoder import EncoderNetwork, build_encoder
from cocon.models.layers import ResidualBlock
from cocon.models.s3d import NormalisedReLU
from cocon.registry.views import view_named


@dataclass(frozen=True)
class Conventions:
    """How another code base uses an encoder.

    Attributes:
        mean: of each channel of its input, for stored values in [0, 1].
        std: likewise the standard deviation.
        size: the side of its input, px.
        frames_per_block: the frames that it reads at once.
        final_relu: whether a ReLU follows its last layer, before the time steps are averaged.
        unit_length: whether its features are L2-normalised at every location.
        flow_as_image: whether it reads flow as the colours (no motion, v, u).
    """

    mean: tuple[float, ...]
    std: tuple[float, ...]
    size: int
    frames_per_block: int
    final_relu: bool = True
    unit_length: bool = False
    flow_as_image: bool = False

    def fitted(self, clip: Clip) -> Clip:
        """Return a clip of about as many frames, in two or more blocks of this encoder's length."""
        if clip.frames_per_block == self.frames_per_block:
            return clip
        blocks = max(2, round(clip.frames / self.frames_per_block))
        changes = {"blocks": blocks, "frames_per_block": self.frames_per_block, "predicted_blocks": 1}
        return clip.model_copy(update=changes)


class ForeignEncoder(EncoderNetwork):
    """Reads a view as all encoders do, and hands it to a network in the form that it was trained on.

    Args:
        view: the name of the view.
        settings: the architecture of the network.
        conventions: its input and its output.
    """

    view_mean: Tensor
    view_std: Tensor
    mean: Tensor
    std: Tensor

    def __init__(self, view: str, settings: Network, conventions: Conventions) -> None:
        entry = view_named(view)
        super().__init__(entry.channels, settings.features)
        self.conventions = conventions
        self.unit_length = conventions.unit_length
        self.no_motion = entry.zero / 255
        self.network = build_encoder(len(conventions.mean), settings)
        if conventions.final_relu:
            _end_with_relu(self.network)
        constants = {
            "view_mean": entry.mean,
            "view_std": entry.std,
            "mean": conventions.mean,
            "std": conventions.std,
        }
        for name, values in constants.items():
            self.register_buffer(name, torch.tensor(values).view(-1, 1, 1), persistent=False)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S), where S follows from the size in the conventions."""
        frames = x_FCKHW.transpose(1, 2).flatten(0, 1) * self.view_std + self.view_mean
        size = (self.conventions.size, self.conventions.size)
        if frames.shape[2:] != size:
            frames = F.interpolate(frames, size, mode="bilinear", antialias=True)
        if self.conventions.flow_as_image:
            u, v = frames.unbind(1)
            frames = torch.stack([torch.full_like(u, self.no_motion), v, u], dim=1)
        frames = (frames - self.mean) / self.std
        features: Tensor = self.network(frames.unflatten(0, (len(x_FCKHW), -1)).transpose(1, 2))
        return features

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return 0: the class of the network inside has the bound."""
        return 0


def clip_for(encoder: EncoderNetwork, clip: Clip) -> Clip:
    """Return the clip that an encoder reads in the place of a recipe's: the same, unless it is foreign."""
    return encoder.conventions.fitted(clip) if isinstance(encoder, ForeignEncoder) else clip


def _end_with_relu(encoder: EncoderNetwork) -> None:
    """Give the last block the ReLU that all others have."""
    for module in list(encoder.modules()):
        if isinstance(module, ResidualBlock):
            module.final_relu = True
        elif isinstance(module, NormalisedReLU) and not isinstance(module[-1], nn.ReLU):
            module.append(nn.ReLU())
