"""Layers shared by several encoders.

Activations are (F, C, K, H, W) with the channels last in memory. Then a 2D convolution per frame, a temporal
convolution and a linear layer per position all read them without a copy: only the shape differs.
"""

from collections.abc import Callable, Sequence

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from cocon.models.conv3d import TapwiseConv

#: from a residual block's inputs, outputs and stride to its two convolutions; the first one has the stride
Convolutions = Callable[[int, int, int], tuple[nn.Module, nn.Module]]


class StridedPointwise(nn.Linear):
    """1x1 (or 1x1x1) convolution without bias: every stride-th position, then a linear layer.

    As a matrix product it is faster than oneDNN's convolution, whose weight gradient for stride 2
    also writes outside its memory when there are few channels (seen in torch 2.14: from 4 channels
    to 8, stride 2, channels last).
    """

    def __init__(self, inputs: int, outputs: int, stride: int = 1) -> None:
        super().__init__(inputs, outputs, bias=False)
        self.stride = stride

    def forward(self, x: Tensor) -> Tensor:
        """(F, inputs, [K,] H, W) to (F, outputs, ...), the other sizes divided by stride, rounded up."""
        every = (slice(None), *[slice(None, None, self.stride)] * (x.dim() - 2))
        # Sliced after the move, so that the gradient has its channels last, too.
        return super().forward(x.movedim(1, -1)[every]).movedim(-1, 1)


class Conv7x7(nn.Conv2d):
    """The first convolution of frames: 7x7, stride 2, padding 3, without bias."""

    def __init__(self, channels: int, outputs: int) -> None:
        super().__init__(channels, outputs, 7, stride=2, padding=3, bias=False)

    def forward(self, x_FCHW: Tensor) -> Tensor:
        """(F, channels, H, W) to (F, outputs, ceil(H / 2), ceil(W / 2))."""
        traced = torch.jit.is_tracing()  # type: ignore[attr-defined, no-untyped-call]
        if not traced and x_FCHW.shape[1] == 1 and x_FCHW.shape[3] % 2 == 0:
            return self._folded(x_FCHW)
        return super().forward(x_FCHW)

    def _folded(self, x_F1HW: Tensor) -> Tensor:
        """Convolve with neighbouring columns folded into two channels, so that 7x7x1 becomes 7x4x2.

        The weight gradient of a one-channel convolution is several times faster this way on a CPU. It cannot
        be traced for ONNX.
        """
        weight = F.pad(self.weight, (1, 0)).unflatten(3, (4, 2))[:, 0].permute(0, 3, 1, 2)
        x_F2HW = F.pad(x_F1HW, (4, 2)).unflatten(3, (-1, 2))[:, 0].permute(0, 3, 1, 2)
        return F.conv2d(x_F2HW, weight, stride=(2, 1), padding=(3, 0))


class PerFrame(nn.Module):
    """A 2D layer, frame by frame: a 3D layer of size 1xkxk whose weights are (out, in, k, k)."""

    def __init__(self, layer: nn.Module) -> None:
        super().__init__()
        self.layer = layer

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        """(F, C, K, H, W) to (F, outputs, K, H', W')."""
        frames = x_FCKHW.transpose(1, 2)
        y: Tensor = self.layer(frames.flatten(0, 1))
        result: Tensor = y.unflatten(0, frames.shape[:2]).transpose(1, 2)
        return result


class TemporalConv(TapwiseConv):
    """kx1x1 convolution over time, without bias, padded by k // 2."""

    def __init__(self, inputs: int, outputs: int, size: int = 3, stride: int = 1) -> None:
        super().__init__(inputs, outputs, (size, 1, 1), (stride, 1, 1))


def convolutions_2d(inputs: int, outputs: int, stride: int) -> tuple[nn.Module, nn.Module]:
    """Return the two 3x3 convolutions of a residual block of frames."""
    first = nn.Conv2d(inputs, outputs, 3, stride=stride, padding=1, bias=False)
    return first, nn.Conv2d(outputs, outputs, 3, padding=1, bias=False)


def convolutions_3d(inputs: int, outputs: int, stride: int) -> tuple[nn.Module, nn.Module]:
    """Return the two 3x3x3 convolutions of a residual block over space and time."""
    first = TapwiseConv(inputs, outputs, (3, 3, 3), (stride, stride, stride))
    return first, TapwiseConv(outputs, outputs, (3, 3, 3), (1, 1, 1))


class ResidualBlock(nn.Module):
    """Two convolutions with batch norm and a residual connection, of frames or over space and time.

    The shortcut is a pointwise convolution with batch norm wherever the shape changes. A 3D block with
    stride 2 halves time as well as space.
    """

    def __init__(
        self, convolutions: Convolutions, norm: type[nn.Module], inputs: int, outputs: int, stride: int
    ) -> None:
        super().__init__()
        first, second = convolutions(inputs, outputs, stride)
        self.conv1 = first
        self.norm1 = norm(outputs)
        self.conv2 = second
        self.norm2 = norm(outputs)
        self.shortcut: nn.Module = nn.Identity()
        if stride != 1 or inputs != outputs:
            self.shortcut = nn.Sequential(StridedPointwise(inputs, outputs, stride), norm(outputs))
        self.final_relu = True

    def forward(self, x: Tensor) -> Tensor:
        """(F, inputs, [K,] H, W) to (F, outputs, ...), the other sizes divided by stride, rounded up."""
        y = F.relu(self.norm1(self.conv1(x)), inplace=True)
        y = self.norm2(self.conv2(y))
        y += self.shortcut(x)  # in place: batch norm does not need its output again
        return F.relu(y, inplace=True) if self.final_relu else y


def residual_stages(
    kinds: Sequence[tuple[Convolutions, type[nn.Module]]], layers: Sequence[int], width: int, features: int
) -> list[nn.Sequential]:
    """Build the four stages of a ResNet. All but the first have stride 2; the last ends without ReLU.

    Args:
        kinds: convolutions and batch norm of each stage.
        layers: residual blocks of each stage.
        width: channels of the input and of stage 1; stages 2 and 3 have twice and four times as many.
        features: channels of stage 4.
    """
    stages: list[nn.Sequential] = []
    inputs = width
    for kind, count, outputs in zip(kinds, layers, (width, 2 * width, 4 * width, features), strict=True):
        blocks = [ResidualBlock(*kind, inputs, outputs, stride=2 if stages else 1)]
        blocks += [ResidualBlock(*kind, outputs, outputs, stride=1) for _ in range(count - 1)]
        stages.append(nn.Sequential(*blocks))
        inputs = outputs
    blocks[-1].final_relu = False
    return stages


def initialise(module: nn.Module) -> None:
    """Initialise the weights of a convolution (He et al. 2015, fan out, ReLU); for ``Module.apply``."""
    if isinstance(module, nn.Conv2d | nn.Conv3d | StridedPointwise):
        nn.init.kaiming_normal_(module.weight, mode="fan_out", nonlinearity="relu")
