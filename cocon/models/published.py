"""Loads the weights that torchvision publishes for two of the encoders: Kinetics-400, with labels."""

from collections.abc import Mapping

import torch
from torch import Tensor

from cocon.errors import AssetError
from cocon.files.checked import reading
from cocon.files.weights import resolve
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import Conv7x7
from cocon.models.tensor_names import TORCHVISION, TORCHVISION_HEADS
from cocon.registry.views import VIEWS

#: the normalisation that these weights were trained with
KINETICS_MEAN = (0.43216, 0.394666, 0.37645)
KINETICS_STD = (0.22803, 0.22145, 0.216989)


def load_published(encoder: EncoderNetwork, name: str) -> None:
    """Load the weights of the encoder ``name`` from the cache, or download them.

    Raises:
        AssetError: they cannot be downloaded, or are not the pinned ones.
    """
    path = resolve(name)
    with reading(path, "file of weights for this network", AssetError, missing="", damaged="delete it"):
        load_torchvision(encoder, torch.load(path, map_location="cpu", weights_only=True), name)
        adapt_input(encoder)


def load_torchvision(encoder: EncoderNetwork, theirs: Mapping[str, Tensor], name: str) -> None:
    """Take over the weights of torchvision's model, without its classifier.

    Args:
        encoder: receives the weights.
        theirs: torchvision's state dict.
        name: the name of the encoder.

    Raises:
        ValueError: the weights are of another model.
    """
    backbone = {key: tensor for key, tensor in theirs.items() if not key.startswith(TORCHVISION_HEADS)}
    TORCHVISION[name].load(encoder, backbone)


@torch.no_grad()
def adapt_input(encoder: EncoderNetwork) -> None:
    """Let the first convolution read this project's normalisation of rgb.

    The difference of the means becomes part of the statistics of the batch norm that follows: exact but
    for the border of 3 px, where padding is the mean colour.
    """
    first = next(module for module in encoder.modules() if isinstance(module, Conv7x7))
    norm = next(module for module in encoder.modules() if isinstance(module, torch.nn.BatchNorm3d))
    ours = VIEWS["rgb"]
    their_std = torch.tensor(KINETICS_STD)
    shift = (torch.tensor(ours.mean) - torch.tensor(KINETICS_MEAN)) / their_std
    assert norm.running_mean is not None
    norm.running_mean -= (first.weight * shift[:, None, None]).sum((1, 2, 3))
    first.weight *= (torch.tensor(ours.std) / their_std)[:, None, None]
