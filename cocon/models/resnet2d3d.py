"""The encoder f: a ResNet whose first half is 2D (per frame) and whose second half is 3D.

Source: DPC (Han et al. 2019, arXiv 1909.04656), as used by CoCon (Rai et al. 2021,
arXiv 2104.14764).
"""

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.config.schema import Network
from cocon.models.encoder import EncoderNetwork
from cocon.models.layers import Conv7x7, convolutions_2d, convolutions_3d, initialise, residual_stages

#: The differences of frames are multiplied by this, since they are faint beside the picture.
_GAIN = 2


class Stem(nn.Module):
    """7x7 convolution of stride 2, batch norm, 3x3 max-pool of stride 2, ReLU; frame by frame.

    ReLU follows the pool: the two commute, and the pooled map is four times smaller.
    """

    def __init__(self, channels: int, width: int) -> None:
        super().__init__()
        self.conv = Conv7x7(channels, width)
        self.norm = nn.BatchNorm2d(width)
        self.pool = nn.MaxPool2d(3, stride=2, padding=1)

    def forward(self, x_FCHW: Tensor) -> Tensor:
        """Frames (F, C, H, W) to (F, width, ceil(H / 4), ceil(W / 4))."""
        return F.relu(self.pool(self.norm(self.conv(x_FCHW))), inplace=True)


class ResNet2d3d(EncoderNetwork):
    """2D3D-ResNet: stem and stages 1-2 per frame, stages 3-4 over space and time.

    The convolutions of the first half have a temporal extent of 1, so they are 2D convolutions over
    merged (clip, frame): the same numbers as 1xkxk 3D convolutions, but faster. Their weights are
    therefore (out, in, k, k); ``weight.unsqueeze(2)`` gives the 3D form of other code bases.

    Args:
        channels: channels of the view.
        layers: residual blocks in each of the four stages; (2, 2, 2, 2) is ResNet-18.
        width: channels of the stem and stage 1; stages 2 and 3 have twice and four times as many.
        features: channels of stage 4, D.
        differences: whether the stem also reads the differences of neighbouring frames, as further channels
            (Wang et al. 2016, arXiv 1608.00859).
    """

    def __init__(
        self, channels: int, layers: Sequence[int], width: int, features: int, differences: bool = False
    ) -> None:
        super().__init__(channels, features)
        self.differences = differences
        self.stem = Stem(2 * channels if differences else channels, width)
        kinds = 2 * [(convolutions_2d, nn.BatchNorm2d)] + 2 * [(convolutions_3d, nn.BatchNorm3d)]
        self.stage1, self.stage2, self.stage3, self.stage4 = residual_stages(kinds, layers, width, features)
        self.apply(initialise)

    def encode(self, x_FCKHW: Tensor) -> Tensor:
        """Blocks (F, C, K, H, W) to (F, D, S, S) with S = ceil(H / 32); 5 frames become 2 time steps."""
        result: Tensor = self.stage4(self.stage3(self._first_half(x_FCKHW))).mean(2)
        return result

    def stages(self, x_FCKHW: Tensor) -> list[Tensor]:
        """Return the maps of the fourth, the third and the second stage, each averaged over time.

        The second stage still knows where things are, so each quarter of its map gets channels of its own.
        """
        second_FCKHW = self._first_half(self._checked(x_FCKHW))
        third_FCKHW = self.stage3(second_FCKHW)
        return [self.stage4(third_FCKHW).mean(2), third_FCKHW.mean(2), _quarters(second_FCKHW.mean(2))]

    def _first_half(self, x_FCKHW: Tensor) -> Tensor:
        """Apply the stem and two stages frame by frame: (F, C, K, H, W) to (F, 2 width, K, H / 8, W / 8)."""
        if self.differences:
            x_FCKHW = _with_differences(x_FCKHW)
        y = self.stage2(self.stage1(self.stem(x_FCKHW.transpose(1, 2).flatten(0, 1))))
        result: Tensor = y.unflatten(0, (x_FCKHW.shape[0], -1)).transpose(1, 2)
        return result

    @staticmethod
    def fewest_weights(network: Network) -> int:
        """Return the number of weights of the second convolutions of all blocks."""
        channels = (network.width, 2 * network.width, 4 * network.width, network.features)
        taps = (9, 9, 27, 27)
        return sum(n * c * c * k for n, c, k in zip(network.layers, channels, taps, strict=True))


def _with_differences(x_FCKHW: Tensor) -> Tensor:
    """Append to each frame its change to the next, (F, 2 C, K, H, W). The last repeats the one before."""
    x_FKHWC = x_FCKHW.movedim(1, -1)  # the order in memory
    if x_FKHWC.shape[1] == 1:
        changes_FKHWC = torch.zeros_like(x_FKHWC)
    else:
        between = _GAIN * (x_FKHWC[:, 1:] - x_FKHWC[:, :-1])
        changes_FKHWC = torch.cat([between, between[:, -1:]], 1)
    return torch.cat([x_FKHWC, changes_FKHWC], -1).movedim(-1, 1)


def _quarters(y_FCSS: Tensor) -> Tensor:
    """Return the means of the four quarters of maps, (F, 4 C, 1, 1). Those of an odd side overlap."""
    half = (int(y_FCSS.shape[2]) + 1) // 2  # ONNX has no adaptive pooling of odd sides
    halves = slice(None, half), slice(-half, None)
    quarters = [y_FCSS[:, :, rows, columns] for rows in halves for columns in halves]
    return torch.cat([quarter.mean((2, 3), keepdim=True) for quarter in quarters], 1)
