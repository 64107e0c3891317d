"""The network of an exported encoder, and the metadata in its file."""

from collections.abc import Mapping
from typing import Any

import torch
from torch import Tensor, nn

from cocon.config.schema import Clip, Network
from cocon.export.config import Pooling
from cocon.models.network import ViewNetwork, aggregate_blocks, encode_blocks
from cocon.models.pooling import clip_features
from cocon.registry.views import view_named


class Embedder(nn.Module):
    """The part of a view's network that an embedding needs.

    Args:
        network: its encoder, and its aggregator if the pooling needs it, are shared, not copied.
        pooling: which of the features of ``cocon features`` to return.
        view: the name of the view.
        clip: its ``pooling`` says which features the linear probe reads.
    """

    def __init__(self, network: ViewNetwork, pooling: Pooling, view: str, clip: Clip) -> None:
        super().__init__()
        self.view = view_named(view)
        self.pooling = pooling
        self.pooling_of_probe = clip.pooling
        self.encoder = network.encoder
        self.aggregator = network.aggregator if pooling in ("context", "probe") else None

    def forward(self, x_BNCKHW: Tensor) -> Tensor:
        """Return the unnormalised features (B, D) of clips of N blocks of K frames.

        ``uint8`` frames are standardised as in training. Floats must have been standardised already.
        """
        if x_BNCKHW.dtype == torch.uint8:
            mean_C111 = torch.tensor(self.view.mean, device=x_BNCKHW.device).view(-1, 1, 1, 1)
            std_C111 = torch.tensor(self.view.std, device=x_BNCKHW.device).view(-1, 1, 1, 1)
            x_BNCKHW = (x_BNCKHW / 255 - mean_C111) / std_C111
        if self.pooling == "probe":
            assert self.aggregator is not None
            return clip_features(self.encoder, self.aggregator, x_BNCKHW, self.pooling_of_probe)
        z_BNDSS = encode_blocks(self.encoder, x_BNCKHW)
        if self.aggregator is not None:
            return aggregate_blocks(self.aggregator, z_BNDSS).mean((2, 3))
        return z_BNDSS.amax((1, 3, 4)) if self.pooling == "encoder_max" else z_BNDSS.mean((1, 3, 4))


def metadata(
    view: str, network: Network, clip: Clip, pooling: Pooling, extraction: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the metadata for a view's file of weights: everything else that an embedding depends on.

    It is covered by a checksum, unlike ``config.json``, which users may edit.

    Args:
        view: the name of the view.
        network: the settings of its network.
        clip: the blocks, frames and crops of a window.
        pooling: which features are the embedding.
        extraction: the parameters of the shards that it was trained on.
    """
    document = clip.model_dump(mode="json")
    return {
        "format": 1,
        "kind": "exported encoder",
        "view": view,
        "embedding": pooling,
        "network": network.model_dump(mode="json"),
        "clip": {**document, "crop": document["crop"].get(view_named(view).like)},
        "extraction": dict(extraction),
    }
