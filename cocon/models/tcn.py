"""The encoder of tracks and sensors: three convolutions along time, on the measures of 15 time steps.

In training they have a stride of 2, which computes only what the middle step needs. With dilations of 1, 2
and 4 the same weights encode every step of a recording (Pavllo et al. 2019, arXiv 1811.11742), which
:mod:`cocon.timelines.features.observed` does without torch.
"""

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork
from cocon.registry.encoders import TCN_STEPS, TCN_UNITS

_LAYERS = 3


class Tcn(EncoderNetwork):
    """The convolutions, written as linear layers on three neighbours, and a projection head.

    Args:
        channels: channels of the view.
        width: a quarter of the channels of each convolution.
        features: D, outputs of the head.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        units = TCN_UNITS * width
        inputs = [channels, *[units] * (_LAYERS - 1)]
        self.convolutions = nn.ModuleList(nn.Linear(3 * size, units, bias=False) for size in inputs)
        self.norms = nn.ModuleList(nn.BatchNorm1d(units) for _ in inputs)
        self.head = nn.Linear(units, features)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks of K time steps to (F, D, 1, 1); a shorter block is continued by its last step."""
        x_FKC = x_FCKHW.permute(0, 2, 3, 4, 1).flatten(2, 3).mean(2)
        if (lacking := TCN_STEPS - x_FKC.shape[1]) > 0:
            x_FKC = torch.cat([x_FKC, x_FKC[:, -1:].expand(-1, lacking, -1)], 1)
        for convolution, norm in zip(self.convolutions, self.norms, strict=True):
            x_FKC = convolution(torch.cat([x_FKC[:, :-2:2], x_FKC[:, 1:-1:2], x_FKC[:, 2::2]], 2))
            x_FKC = F.relu(norm(x_FKC.flatten(0, 1))).view_as(x_FKC)
        result: Tensor = self.head(x_FKC.mean(1))[:, :, None, None]
        return result

    def arrays(self) -> list[np.ndarray]:
        """Return each convolution fused with its batch norm, as (3 inputs + 1, outputs); the bias is last."""
        layers = []
        for convolution, norm in zip(self.convolutions, self.norms, strict=True):
            assert isinstance(convolution, nn.Linear)
            assert isinstance(norm, nn.BatchNorm1d)
            fused = nn.utils.fuse_linear_bn_eval(convolution.eval(), norm.eval())
            layers.append(torch.vstack([fused.weight.T, fused.bias]).numpy(force=True))
        return layers

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the last convolution and the head."""
        return TCN_UNITS * network.width * (3 * TCN_UNITS * network.width + network.features)
