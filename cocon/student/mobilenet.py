"""MobileNetV3-Large without its classifier (Howard et al. 2019, arXiv 1905.02244, table 1).

The layers have the names of timm's weights. timm itself is not used, since it imports torchvision.

Axes: N frames, C channels, H x W positions.
"""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import torch
from safetensors.torch import load_file
from torch import nn
from torch.nn import functional

Activation = Callable[[torch.Tensor], torch.Tensor]


class _Row(NamedTuple):
    """A row of the paper's table. ``squeezed`` is the width of squeeze-and-excitation, or 0 for none."""

    kernel: int
    expanded: int
    channels: int
    squeezed: int
    stride: int


#: The stages after the first block. The first two use ReLU, and the others hard swish.
_STAGES = (
    (_Row(3, 64, 24, 0, 2), _Row(3, 72, 24, 0, 1)),
    (_Row(5, 72, 40, 24, 2), _Row(5, 120, 40, 32, 1), _Row(5, 120, 40, 32, 1)),
    (_Row(3, 240, 80, 0, 2), _Row(3, 200, 80, 0, 1), _Row(3, 184, 80, 0, 1), _Row(3, 184, 80, 0, 1)),
    (_Row(3, 480, 112, 120, 1), _Row(3, 672, 112, 168, 1)),
    (_Row(5, 672, 160, 168, 2), _Row(5, 960, 160, 240, 1), _Row(5, 960, 160, 240, 1)),
)
_STAGES_WITH_RELU = 2
_STEM_CHANNELS = 16
MIDDLE_CHANNELS = 112
LAST_CHANNELS = 960


def _convolution(inputs: int, outputs: int, kernel: int = 1, stride: int = 1, groups: int = 1) -> nn.Conv2d:
    return nn.Conv2d(inputs, outputs, kernel, stride, kernel // 2, groups=groups, bias=False)


class _SqueezeAndExcitation(nn.Module):
    def __init__(self, channels: int, squeezed: int) -> None:
        super().__init__()
        self.conv_reduce = nn.Conv2d(channels, squeezed, 1)
        self.conv_expand = nn.Conv2d(squeezed, channels, 1)

    def forward(self, x_NCHW: torch.Tensor) -> torch.Tensor:
        squeezed_NC11 = self.conv_reduce(functional.adaptive_avg_pool2d(x_NCHW, 1)).relu()
        return x_NCHW * functional.hardsigmoid(self.conv_expand(squeezed_NC11))


class _FirstBlock(nn.Module):
    def __init__(self, channels: int) -> None:
        super().__init__()
        self.conv_dw = _convolution(channels, channels, 3, groups=channels)
        self.bn1 = nn.BatchNorm2d(channels)
        self.conv_pw = _convolution(channels, channels)
        self.bn2 = nn.BatchNorm2d(channels)

    def forward(self, x_NCHW: torch.Tensor) -> torch.Tensor:
        y_NCHW: torch.Tensor = self.bn1(self.conv_dw(x_NCHW)).relu()
        y_NCHW = self.bn2(self.conv_pw(y_NCHW))
        return x_NCHW + y_NCHW


class _InvertedResidual(nn.Module):
    def __init__(self, inputs: int, row: _Row, activation: Activation) -> None:
        super().__init__()
        self.conv_pw = _convolution(inputs, row.expanded)
        self.bn1 = nn.BatchNorm2d(row.expanded)
        self.conv_dw = _convolution(row.expanded, row.expanded, row.kernel, row.stride, groups=row.expanded)
        self.bn2 = nn.BatchNorm2d(row.expanded)
        self.se = _SqueezeAndExcitation(row.expanded, row.squeezed) if row.squeezed else nn.Identity()
        self.conv_pwl = _convolution(row.expanded, row.channels)
        self.bn3 = nn.BatchNorm2d(row.channels)
        self._activation = activation
        self._is_residual = row.stride == 1 and inputs == row.channels

    def forward(self, x_NCHW: torch.Tensor) -> torch.Tensor:
        y_NCHW = self._activation(self.bn1(self.conv_pw(x_NCHW)))
        y_NCHW = self._activation(self.bn2(self.conv_dw(y_NCHW)))
        output_NCHW: torch.Tensor = self.bn3(self.conv_pwl(self.se(y_NCHW)))
        return x_NCHW + output_NCHW if self._is_residual else output_NCHW


class _LastBlock(nn.Module):
    def __init__(self, inputs: int) -> None:
        super().__init__()
        self.conv = _convolution(inputs, LAST_CHANNELS)
        self.bn1 = nn.BatchNorm2d(LAST_CHANNELS)

    def forward(self, x_NCHW: torch.Tensor) -> torch.Tensor:
        return functional.hardswish(self.bn1(self.conv(x_NCHW)))


class MobileNet(nn.Module):
    """Maps normalised frames (N, 3, H, W) to the maps of its last two resolutions.

    These are (N, 112, H / 16, W / 16) and (N, 960, H / 32, W / 32).
    """

    def __init__(self) -> None:
        super().__init__()
        self.conv_stem = _convolution(3, _STEM_CHANNELS, 3, stride=2)
        self.bn1 = nn.BatchNorm2d(_STEM_CHANNELS)
        self.blocks = nn.Sequential(nn.Sequential(_FirstBlock(_STEM_CHANNELS)))
        channels = _STEM_CHANNELS
        for number, rows in enumerate(_STAGES):
            activation: Activation = functional.relu if number < _STAGES_WITH_RELU else functional.hardswish
            stage = nn.Sequential()
            for row in rows:
                stage.append(_InvertedResidual(channels, row, activation))
                channels = row.channels
            self.blocks.append(stage)
        self.blocks.append(nn.Sequential(_LastBlock(channels)))

    def forward(self, x_NCHW: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
        """Return the middle map and the last one."""
        stem_NCHW = functional.hardswish(self.bn1(self.conv_stem(x_NCHW)))
        middle_NCHW = self.blocks[:-2](stem_NCHW)
        return middle_NCHW, self.blocks[-2:](middle_NCHW)


def load_mobilenet(path: Path) -> MobileNet:
    """Return the frozen network with the weights of a ``model.safetensors`` of timm."""
    weights = load_file(path)
    network = MobileNet()
    network.load_state_dict({name: weights[name] for name in network.state_dict()})
    return network.eval().requires_grad_(False)
