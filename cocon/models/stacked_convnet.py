"""A small 2D network that reads the frames of a block as channels, and keeps where things are.

The first frame shows the posture, and the differences between frames show the movement (Wang et al. 2016,
arXiv 1608.00859). It is cheap enough for the many steps that contrast between observed views needs. Stored
encoders depend on every number here.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import initialise

#: the channels of each 3x3 convolution with stride 2, in multiples of ``network.width``
_LAYERS = (1, 2, 3)
#: places along a side of the grid
_GRID = 4
#: hidden units of the head, in multiples of ``network.width``
_UNITS = 8
#: Differences are multiplied by this, since they are faint beside the picture.
_GAIN = 4


class StackedConvNet(EncoderNetwork):
    """Three convolutions on the first, the middle and the last frame of a block, and a head on a grid.

    Args:
        channels: channels of the view.
        width: channels of the first convolution.
        features: D, outputs of the head.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        layers: list[nn.Module] = []
        inputs = 3 * channels
        for multiple in _LAYERS:
            convolution = nn.Conv2d(inputs, multiple * width, 3, stride=2, padding=1, bias=False)
            inputs = convolution.out_channels
            layers += [convolution, nn.BatchNorm2d(inputs), nn.ReLU(inplace=True)]
        self.trunk = nn.Sequential(*layers).apply(initialise)
        self.head = nn.Sequential(
            nn.Linear(_GRID**2 * inputs, _UNITS * width, bias=False),
            nn.BatchNorm1d(_UNITS * width),
            nn.ReLU(inplace=True),
            nn.Linear(_UNITS * width, features),
        )

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, 1, 1)."""
        first, middle, last = (x_FCKHW[:, :, frame] for frame in (0, x_FCKHW.shape[2] // 2, -1))
        maps = self.trunk(torch.cat([first, _GAIN * (middle - first), _GAIN * (last - middle)], 1))
        result: Tensor = self.head(F.adaptive_avg_pool2d(maps, _GRID).flatten(1))[:, :, None, None]
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the head."""
        return _UNITS * network.width * (_GRID**2 * _LAYERS[-1] * network.width + network.features)
