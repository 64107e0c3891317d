"""The encoder R(2+1)D-18: a ResNet-18 with each 3D convolution split into a spatial and a temporal one.

Source: Tran et al. 2018, arXiv 1711.11248, with the widths of torchvision's ``r2plus1d_18``: both
convolutions of a block have the hidden channels of the first one, and the stem has 45.
"""

from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import Conv7x7, PerFrame, TemporalConv, initialise, residual_stages

_STEM_HIDDEN = 45
_WIDTH = 64
_LAYERS = (2, 2, 2, 2)


def hidden_channels(inputs: int, outputs: int) -> int:
    """Return the channels between spatial and temporal convolution that match the weights of a 3x3x3."""
    return (27 * inputs * outputs) // (9 * inputs + 3 * outputs)


class Conv2plus1d(nn.Sequential):
    """A spatial convolution, batch norm, ReLU, and a temporal convolution of size 3.

    Args:
        spatial: the convolution of frames.
        hidden: its channels.
        outputs: channels of the temporal convolution.
        stride: the stride of the temporal convolution.
    """

    def __init__(self, spatial: nn.Module, hidden: int, outputs: int, stride: int = 1) -> None:
        super().__init__(
            PerFrame(spatial),
            nn.BatchNorm3d(hidden),
            nn.ReLU(inplace=True),
            TemporalConv(hidden, outputs, stride=stride),
        )


class R2plus1d18(EncoderNetwork):
    """R(2+1)D-18: a (2+1)D stem and four stages of two blocks.

    As published except for the end: the last stage has ``features`` channels (published: 512) and no final
    ReLU.

    Args:
        channels: channels of the view.
        width: channels of the stem and stage 1 (published: 64); stages 2 and 3 have twice and four times as
            many.
        features: channels of stage 4, D.
    """

    def __init__(self, channels: int, width: int, features: int) -> None:
        super().__init__(channels, features)
        hidden = max(1, round(_STEM_HIDDEN * width / _WIDTH))
        self.stem = nn.Sequential(
            Conv2plus1d(Conv7x7(channels, hidden), hidden, width),
            nn.BatchNorm3d(width),
            nn.ReLU(inplace=True),
        )
        kinds = 4 * [(convolutions, nn.BatchNorm3d)]
        self.stage1, self.stage2, self.stage3, self.stage4 = residual_stages(kinds, _LAYERS, width, features)
        self.apply(initialise)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S) with S = ceil(H / 16); 5 frames become one time step."""
        y: Tensor = self.stage2(self.stage1(self.stem(x_FCKHW)))
        result: Tensor = self.stage4(self.stage3(y)).mean(2)
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the last convolution of every stage."""
        widths = (network.width, 2 * network.width, 4 * network.width, network.features)
        return sum(12 * channels * hidden_channels(channels, channels) for channels in widths)


def convolutions(inputs: int, outputs: int, stride: int) -> tuple[nn.Module, nn.Module]:
    """Return the two (2+1)D convolutions of a residual block."""
    hidden = hidden_channels(inputs, outputs)
    first = Conv2plus1d(nn.Conv2d(inputs, hidden, 3, stride, padding=1, bias=False), hidden, outputs, stride)
    return first, Conv2plus1d(nn.Conv2d(outputs, hidden, 3, padding=1, bias=False), hidden, outputs)
