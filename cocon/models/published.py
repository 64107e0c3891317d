"""Loads the weights that torchvision publishes for two of the encoders: Kinetics-400, with labels."""

from collections.abc import Mapping

import torch
from torch import Tensor

from cocon.errors import AssetError
from cocon.files.checked import reading
from cocon.files.weights import resolve
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import Conv7x7
from cocon.registry.views import VIEWS

#: the normalisation that these weights were trained with
_MEAN = (0.43216, 0.394666, 0.37645)
_STD = (0.22803, 0.22145, 0.216989)
_EPSILON = {"s3d": 1e-3}  # of batch norm, where it is not torch's default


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
    """Take over the weights of torchvision's model, whatever their order in the file.

    Args:
        encoder: receives the weights.
        theirs: torchvision's state dict. Its names differ from ours, but sort in the order of our layers.
        name: the name of the encoder.

    Raises:
        ValueError: the weights are of another model.
    """
    ours = encoder.state_dict()
    numbered = [layer for layer in _layers(theirs) if layer.partition(".")[0] not in ("fc", "classifier")]
    numbered.sort(key=lambda layer: (not layer.startswith("stem"), [p.zfill(3) for p in layer.split(".")]))
    their_layer = dict(zip(_layers(ours), numbered, strict=True))
    epsilon_difference = _EPSILON.get(name, 1e-5) - 1e-5
    state = {}
    for key, tensor in ours.items():
        layer, _, kind = key.rpartition(".")
        value = theirs.get(f"{their_layer[layer]}.{kind}")
        if value is None or tensor.numel() != value.numel():
            raise ValueError(f"'{their_layer[layer]}.{kind}' is missing or has another size")
        # 1x1 and per-frame convolutions have fewer dimensions here.
        state[key] = value.reshape(tensor.shape) + (epsilon_difference if kind == "running_var" else 0)
    encoder.load_state_dict(state)


def _layers(state: Mapping[str, Tensor]) -> list[str]:
    return list(dict.fromkeys(key.rpartition(".")[0] for key in state))


@torch.no_grad()
def adapt_input(encoder: EncoderNetwork) -> None:
    """Let the first convolution read this project's normalisation of rgb.

    The difference of the means becomes part of the statistics of the batch norm that follows: exact but
    for the border of 3 px, where padding is the mean colour.
    """
    first = next(module for module in encoder.modules() if isinstance(module, Conv7x7))
    norm = next(module for module in encoder.modules() if isinstance(module, torch.nn.BatchNorm3d))
    ours = VIEWS["rgb"]
    their_std = torch.tensor(_STD)
    shift = (torch.tensor(ours.mean) - torch.tensor(_MEAN)) / their_std
    assert norm.running_mean is not None
    norm.running_mean -= (first.weight * shift[:, None, None]).sum((1, 2, 3))
    first.weight *= (torch.tensor(ours.std) / their_std)[:, None, None]
