"""Checkpoints as other code bases save them, with weights that follow from the names of the tensors."""

import zlib
from collections.abc import Mapping

import numpy as np
import torch
from torch import Tensor

from cocon.config.schema import Network
from cocon.models.conv_gru import ConvGRU
from cocon.models.encoder import build_encoder
from cocon.models.tensor_names import DPC_AGGREGATOR, DPC_ENCODER, TORCHVISION


def seeded(like: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Return tensors of these names and shapes. One that got another name would get other values."""
    state = {}
    for name, tensor in like.items():
        if name.endswith("num_batches_tracked"):
            continue
        values = np.random.default_rng(zlib.crc32(name.encode())).random(tensor.shape, np.float32) - 0.5
        if tensor.dim() > 1:
            values *= 4 / tensor[0].numel() ** 0.5
        elif name.endswith(("weight", "running_var")):
            values += 1
        state[name] = torch.from_numpy(values)
    return state


def stored_pixels(channels: int, frames: int) -> Tensor:
    """Return a clip (1, 2, C, K, 32, 32) with values in [0, 1]."""
    return torch.from_numpy(np.random.default_rng(0).random((1, 2, channels, frames, 32, 32), np.float32))


def of_torchvision(name: str) -> dict[str, Tensor]:
    """Return the state dict of one of torchvision's networks."""
    features, head = (1024, "classifier.1") if name == "s3d" else (512, "fc")
    with torch.device("meta"):
        encoder = build_encoder(3, Network(encoder=name, features=features))
    classifier = {f"{head}.weight": torch.ones(400, features), f"{head}.bias": torch.ones(400)}
    return seeded(TORCHVISION[name].their_state(encoder)) | classifier


def of_dpc(channels: int = 3, aggregator: str = "agg") -> dict[str, Tensor]:
    """Return the state dict of a pretraining by DPC's code, with the statistics of batch norm."""
    with torch.device("meta"):
        encoder = DPC_ENCODER.below("backbone.").their_state(build_encoder(channels, Network()))
    cell = DPC_AGGREGATOR.below(f"{aggregator}.ConvGRUCell_00.").their_state(ConvGRU(256))
    state = seeded(encoder | cell)
    state |= {name.replace("ConvGRUCell_00", "cell_list.0"): state[name] for name in cell}
    return state | {"network_pred.0.weight": torch.ones(256, 256, 1, 1)}


def without_statistics(state: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Return a state dict as DPC's pretraining saves it."""
    return {f"module.{name}": tensor for name, tensor in state.items() if "running_" not in name}
