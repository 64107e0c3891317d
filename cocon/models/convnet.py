"""A small 2D network for fixed cameras, whose features keep where things are.

A ResNet's output is averaged over all places. Here a coarse grid of places is flattened, and only the loss
sees it through a projection head (Chen et al. 2020, arXiv 2002.05709). Stored encoders depend on every number
here.
"""

import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import initialise

#: for each 3x3 convolution: its channels in multiples of ``network.width``, and its stride
_LAYERS = ((1, 2), (2, 2), (2, 1), (4, 2), (4, 1), (6, 2))
#: places along a side of the grid
_GRID = 3
#: hidden units of the projection head, in multiples of ``network.width``
_UNITS = 16


class ConvNet(EncoderNetwork):
    """Six convolutions on each frame, the mean over a block, and a projection head on a grid of 3 x 3.

    Args:
        channels: channels of the view.
        width: channels of the first convolution; the last has six times as many.
        features: D, outputs of the head.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        layers: list[nn.Module] = []
        for multiple, stride in _LAYERS:
            convolution = nn.Conv2d(channels, multiple * width, 3, stride, padding=1, bias=False)
            channels = convolution.out_channels
            layers += [convolution, nn.BatchNorm2d(channels), nn.ReLU(inplace=True)]
        self.trunk = nn.Sequential(*layers).apply(initialise)
        self.head = nn.Sequential(
            nn.Linear(_GRID**2 * channels, _UNITS * width, bias=False),
            nn.BatchNorm1d(_UNITS * width),
            nn.ReLU(inplace=True),
            nn.Linear(_UNITS * width, features),
        )

    def grid(self, x_FCKHW: Tensor) -> Tensor:
        """Return the flattened grid (F, 54 * width) of blocks (F, C, K, H, W), before the projection head."""
        if self.channels == 2:  # flow: the root keeps slow movements visible beside fast ones
            x_FCKHW = x_FCKHW.sign() * x_FCKHW.abs().sqrt()
        maps = self.trunk(x_FCKHW.transpose(1, 2).flatten(0, 1))
        return F.adaptive_avg_pool2d(maps, _GRID).reshape(x_FCKHW.shape[0], x_FCKHW.shape[2], -1).mean(1)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, 1, 1)."""
        result: Tensor = self.head(self.grid(x_FCKHW))[:, :, None, None]
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the head."""
        return _UNITS * network.width * (_GRID**2 * _LAYERS[-1][0] * network.width + network.features)
