"""The encoders R3D-18 and MC3-18: ResNet-18 with 3D convolutions in all stages, or only in the first.

Source: Tran et al. 2018, arXiv 1711.11248, as in torchvision's ``r3d_18`` and ``mc3_18``. Both are as
published except for the end: the last stage has ``features`` channels (published: 512) and no final ReLU.
"""

from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.conv3d import TapwiseConv
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import convolutions_2d, convolutions_3d, initialise, residual_stages

_LAYERS = (2, 2, 2, 2)
_OF_FRAMES = (convolutions_2d, nn.BatchNorm2d)
_OF_BLOCKS = (convolutions_3d, nn.BatchNorm3d)


class R3d18(EncoderNetwork):
    """R3D-18: a 3D stem and four stages of two 3D blocks.

    Args:
        channels: channels of the view.
        width: channels of the stem and stage 1 (published: 64); stages 2 and 3 have twice and four times as
            many.
        features: channels of stage 4, D.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        self.stem = _stem(channels, width)
        kinds = 4 * [_OF_BLOCKS]
        self.stage1, self.stage2, self.stage3, self.stage4 = residual_stages(kinds, _LAYERS, width, features)
        self.apply(initialise)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S) with S = ceil(H / 16); 5 frames become one time step."""
        y: Tensor = self.stage2(self.stage1(self.stem(x_FCKHW)))
        result: Tensor = self.stage4(self.stage3(y)).mean(2)
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the last convolutions of the first and the last stage."""
        return 27 * (network.width**2 + network.features**2)


class Mc318(EncoderNetwork):
    """MC3-18: the stem and stage 1 of :class:`R3d18`, whose arguments it has, and then stages per frame."""

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        self.stem = _stem(channels, width)
        kinds = [_OF_BLOCKS, *3 * [_OF_FRAMES]]
        self.stage1, self.stage2, self.stage3, self.stage4 = residual_stages(kinds, _LAYERS, width, features)
        self.apply(initialise)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S) with S = ceil(H / 16), the mean of all K time steps."""
        frames = self.stage1(self.stem(x_FCKHW)).transpose(1, 2)
        y = self.stage4(self.stage3(self.stage2(frames.flatten(0, 1))))
        result: Tensor = y.unflatten(0, frames.shape[:2]).mean(1)
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the last convolutions of the first and the last stage."""
        return 27 * network.width**2 + 9 * network.features**2


def _stem(channels: int, width: int) -> nn.Sequential:
    convolution = TapwiseConv(channels, width, (3, 7, 7), (1, 2, 2))
    return nn.Sequential(convolution, nn.BatchNorm3d(width), nn.ReLU(inplace=True))
