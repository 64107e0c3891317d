"""The classifier: a pretrained network with a linear layer instead of its predictor.

Source: CoCon (Rai et al. 2021, arXiv 2104.14764), after DPC (Han et al. 2019, arXiv 1909.04656); with the
head "encoder" and frozen, the linear probe of CoCLR (Han et al. 2020, arXiv 2010.09709).
"""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema.clip import Pooling
from cocon.config.schema.protocols import Head
from cocon.models.network import ViewNetwork, aggregate_blocks, encode_blocks
from cocon.models.pooling import clip_features


class Classifier(nn.Module):
    """Features of a clip, then batch norm, dropout and a linear layer.

    The head "context" reads the spatial mean of the aggregator's last state over all blocks; the head
    "encoder" the mean of the encoder's features over blocks and locations, L2-normalised; the head "probe"
    all :func:`~cocon.models.pooling.clip_features`.

    Args:
        network: the (pretrained) network; its encoder and aggregator are shared, not copied.
        classes: number of classes.
        dropout: probability of dropout before the linear layer.
        head: which features are read.
        inner_stages: whether the head "probe" also reads the encoder's inner stages.
        frozen: encoder and aggregator are not trained, batch norm statistics included.
        mirror: whether the mirror image of a clip has the same class, for training and testing.
        as_authors: with the head "context", follow the authors' code: the aggregator reads features that are
            not normalised, and the linear layer starts orthogonal. Training and test then take their crops.
    """

    def __init__(
        self,
        network: ViewNetwork,
        classes: int,
        dropout: float,
        *,
        head: Head = "context",
        inner_stages: bool = False,
        frozen: bool = False,
        mirror: bool = True,
        as_authors: bool = True,
    ) -> None:
        super().__init__()
        self.head = head
        self.frozen = frozen
        self.mirror = mirror
        self.as_authors = as_authors and head == "context"
        self.encoder = network.encoder
        self.aggregator = network.aggregator
        self.pooling: Pooling = "inner" if inner_stages else "temporal"
        self.inner_features = network.settings.inner_features(self.pooling)
        inputs = (
            network.settings.pooled_features(self.pooling) if head == "probe" else network.settings.features
        )
        # The usual epsilon would drown the statistics that vary little.
        self.norm = nn.BatchNorm1d(inputs, eps=1e-8 if head == "probe" else 1e-5)
        self.dropout = nn.Dropout(dropout)
        self.linear = nn.Linear(inputs, classes)
        if self.as_authors:
            nn.init.orthogonal_(self.linear.weight)
            nn.init.zeros_(self.linear.bias)
        if frozen:
            self.encoder.requires_grad_(False)
        if frozen or head == "encoder":
            self.aggregator.requires_grad_(False)

    @property
    def averages_mirror_image(self) -> bool:
        """Whether a window's logits are averaged with those of its mirror image, as in the linear probe."""
        return self.head == "probe" and self.mirror

    def backbone(self) -> list[nn.Parameter]:
        """Return the pretrained parameters that the head depends on."""
        parts = [self.encoder] if self.head == "encoder" else [self.encoder, self.aggregator]
        return [parameter for part in parts for parameter in part.parameters()]

    def train(self, mode: bool = True) -> Classifier:
        """Set the training mode, but leave frozen parts in evaluation mode."""
        super().train(mode)
        if self.frozen:
            self.encoder.eval()
            self.aggregator.eval()
        return self

    def features(self, x_BNCKHW: Tensor) -> Tensor:
        """Return the features (B, E) that the head reads."""
        with torch.set_grad_enabled(torch.is_grad_enabled() and not self.frozen):
            if self.head == "probe":
                return clip_features(self.encoder, self.aggregator, x_BNCKHW, self.pooling)
            if self.as_authors:
                z_BNDSS = self.encoder(x_BNCKHW.flatten(0, 1)).unflatten(0, x_BNCKHW.shape[:2])
            else:
                z_BNDSS = encode_blocks(self.encoder, x_BNCKHW)
            if self.head == "encoder":
                return F.normalize(z_BNDSS.mean((1, 3, 4)), dim=1)
            return aggregate_blocks(self.aggregator, z_BNDSS).mean((2, 3))

    def forward(self, x_BNCKHW: Tensor) -> Tensor:
        """Return the logits (B, classes) of clips of N blocks of K frames."""
        logits: Tensor = self.linear(self.dropout(self.norm(self.features(x_BNCKHW))))
        return logits
