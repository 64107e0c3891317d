"""Pools the maps of an encoder into the features of a clip, which probes, retrieval and models read."""

import torch
from torch import Tensor

from cocon.config.schema.clip import Pooling
from cocon.models.conv_gru import ConvGRU
from cocon.models.encoder import EncoderNetwork
from cocon.models.network import aggregate_blocks, as_blocks


def clip_features(encoder: EncoderNetwork, aggregator: ConvGRU, x_BNCKHW: Tensor, pooling: Pooling) -> Tensor:
    """Return the features of clips, float32 (B, E).

    Args:
        encoder: the encoder of a view, with D features.
        aggregator: the aggregator of that view.
        x_BNCKHW: network input, N blocks of K frames.
        pooling: ``plain`` gives the mean and the maximum of the encoder's features, and the mean of the
            aggregator's state, 3 D. ``temporal`` appends their deviation and trend, 2 D. ``inner`` then
            appends mean, maximum, deviation and trend of inner stages, which keep what the loss cannot use.
    """
    x_FCKHW = x_BNCKHW.flatten(0, 1)
    last_FDSS, *inner = encoder.stages(x_FCKHW) if pooling == "inner" else [encoder(x_FCKHW)]
    z_BNDSS = as_blocks(encoder, last_FDSS, x_BNCKHW)
    context_BD = aggregate_blocks(aggregator, z_BNDSS).float().mean((2, 3))
    parts = [*_mean_and_maximum(z_BNDSS.float()), context_BD]
    if pooling != "plain":
        parts += _deviation_and_trend(z_BNDSS.float())
    for maps_FCSS in inner:
        maps_BNCSS = maps_FCSS.float().unflatten(0, x_BNCKHW.shape[:2])
        parts += _mean_and_maximum(maps_BNCSS) + _deviation_and_trend(maps_BNCSS)
    return torch.cat(parts, 1)


def _mean_and_maximum(z_BNDSS: Tensor) -> list[Tensor]:
    return [z_BNDSS.mean((1, 3, 4)), z_BNDSS.amax((1, 3, 4))]


def _deviation_and_trend(z_BNDSS: Tensor) -> list[Tensor]:
    """Return the standard deviation over the blocks, and the second half of them minus the first."""
    early_BD, late_BD = (part.mean((1, 3, 4)) for part in z_BNDSS.tensor_split(2, dim=1))
    return [z_BNDSS.std(1).mean((2, 3)), late_BD - early_BD]
