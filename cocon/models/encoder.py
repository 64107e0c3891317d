"""The base class of all encoders; :mod:`cocon.registry.encoders` lists them and specifies the interface."""

from __future__ import annotations

from abc import ABC, abstractmethod
from pkgutil import resolve_name
from typing import Any

from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.registry.encoders import ENCODERS


class EncoderNetwork(nn.Module, ABC):
    """An encoder f: from blocks of K frames (F, C, K, H, W) to (F, D, S, S).

    Args:
        channels: channels of the view, C.
        features: D.

    Attributes:
        unit_length: whether :func:`cocon.models.network.encode_blocks` normalises its features.
    """

    unit_length = True

    def __init__(self, channels: int, features: int) -> None:
        super().__init__()
        self.channels = channels
        self.features = features

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        """Encode blocks; the output is not normalised, and may be negative (no activation at the end).

        Input whose channels come last in memory is not copied.

        Raises:
            ValueError: if the input is not 5-dimensional with the channels of this view.
        """
        return self.encode(self._checked(x_FCKHW))

    def stages(self, x_FCKHW: Tensor) -> list[Tensor]:
        """Return the output of :meth:`forward`, followed by the maps (F, C, S, S) of any inner stages."""
        return [self(x_FCKHW)]

    def _checked(self, x_FCKHW: Tensor) -> Tensor:
        if x_FCKHW.dim() != 5 or x_FCKHW.shape[1] != self.channels:
            raise ValueError(f"expected (F, {self.channels}, K, H, W), got {tuple(x_FCKHW.shape)}")
        return x_FCKHW.permute(0, 2, 3, 4, 1).contiguous().permute(0, 4, 1, 2, 3)

    @abstractmethod
    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Encode blocks whose shape has been checked, and whose channels come last in memory."""

    @staticmethod
    @abstractmethod
    def fewest_weights(network: Network) -> int:
        """Return a lower bound of the number of weights for these settings, without building anything."""


def build_encoder(channels: int, network: Network) -> EncoderNetwork:
    """Return the encoder of one view, newly initialised from torch's global generator."""
    shape = {key: getattr(network, key) for key in ("features", *ENCODERS[network.encoder].reads)}
    encoder: EncoderNetwork = encoder_class(network.encoder)(channels=channels, **shape)
    return encoder


def encoder_class(name: str) -> Any:
    """Return the class of an encoder that :data:`cocon.registry.encoders.ENCODERS` names."""
    return resolve_name(ENCODERS[name].path)
