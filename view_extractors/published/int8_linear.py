"""Linear layers with int8 products, by the oneDNN library that torch has for x86 processors.

Video encoders run so. For their long sequences oneDNN is faster than ONNX Runtime, and they need no export,
which would hold several copies of their weights in memory.

Axes: N tokens, I input features, O output features.
"""

import platform
from collections.abc import Container

import cv2
import torch
from torch import Tensor, nn

from view_extractors.published.int8 import LARGEST_WEIGHT

_LARGEST_BYTE = 255
_TINY = 1e-12
#: This many values are rounded at a time, so that they stay in the processor's cache between the steps.
_BLOCK_VALUES = 1 << 17


def has_int8() -> bool:
    """Return whether this machine's torch has the operators that :class:`Int8Linear` calls."""
    return platform.machine().lower() in ("x86_64", "amd64") and torch.backends.mkldnn.is_available()


def quantise_linear_layers(network: nn.Module, spared: Container[nn.Module] = ()) -> None:
    """Replace every linear layer of a network by an :class:`Int8Linear`, except in the ``spared`` parts."""
    for name, child in network.named_children():
        if isinstance(child, nn.Linear):
            setattr(network, name, Int8Linear(child))
        elif child not in spared:
            quantise_linear_layers(child, spared)


class Int8Linear(nn.Module):
    """Approximates a linear layer, for inference on the CPU.

    Weights get a scale per output feature. Each token is spread over the range of a byte by itself, so that
    a few tokens with outliers do not cost the others their precision.
    """

    def __init__(self, linear: nn.Linear) -> None:
        super().__init__()
        weight_OI = linear.weight.detach()
        self.scale_O = weight_OI.abs().amax(1).clamp_min(_TINY) / LARGEST_WEIGHT
        rounded_OI = (weight_OI / self.scale_O[:, None]).round_()
        self.packed = torch.ops.onednn.qlinear_prepack(rounded_OI.to(torch.int8), None)
        self.zero_points_O = torch.zeros(len(weight_OI), dtype=torch.int64)
        self.weight_sum_O = rounded_OI.sum(1) * self.scale_O
        self.bias_O = torch.zeros(len(weight_OI)) if linear.bias is None else linear.bias.detach().clone()

    def forward(self, x: Tensor) -> Tensor:
        """Map ``float32`` tokens (..., I) to (..., O)."""
        x_NI = x.flatten(0, -2)
        blocks = [_as_bytes(block) for block in x_NI.split(max(1, _BLOCK_VALUES // x_NI.shape[1]))]
        bytes_NI, lowest_N1, step_N1 = (torch.cat(parts) for parts in zip(*blocks, strict=True))
        y_NO: Tensor = torch.ops.onednn.qlinear_pointwise(
            bytes_NI,
            x_scale=1.0,
            x_zero_point=0,
            qw=self.packed,
            w_scale=self.scale_O,
            w_zero_point=self.zero_points_O,
            bias=None,
            output_scale=1.0,
            output_zero_point=0,
            output_dtype=torch.float32,
            post_op_name="none",
            post_op_args=[],
            post_op_algorithm="",
        )
        # A token is lowest + step * bytes, and the layer is linear in both parts.
        torch.addcmul(self.bias_O, y_NO, step_N1, out=y_NO)
        y_NO.addcmul_(lowest_N1, self.weight_sum_O)
        return y_NO.view(*x.shape[:-1], -1)


def _as_bytes(x_NI: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """Return tokens as ``uint8`` (N, I), with the value of the byte 0 and of one step, both (N, 1)."""
    lowest_N1 = x_NI.amin(1, keepdim=True)
    step_N1 = (x_NI.amax(1, keepdim=True) - lowest_N1).clamp_min(_TINY) / _LARGEST_BYTE
    steps_NI = (x_NI - lowest_N1).mul_(1 / step_N1)
    # OpenCV rounds to bytes with vector instructions, and torch does not.
    return torch.from_numpy(cv2.convertScaleAbs(steps_NI.numpy())), lowest_N1, step_N1
