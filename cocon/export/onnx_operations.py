"""Operations of our encoders that torch's tracing exporter to ONNX lacks or gets wrong, in terms of others.

Its other exporter needs a further package. Only the first axis, that of the batch, may vary.
"""

import math
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor
from torch.overrides import TorchFunctionMode


class ExportableOperations(TorchFunctionMode):
    """A context in which these operations are replaced, so that the encoders need not know of ONNX."""

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        return _REPLACED.get(func, func)(*args, **(kwargs or {}))


def _adaptive_avg_pool2d(x_FCHW: Tensor, places: int) -> Tensor:
    for axis in (2, 3):
        size = int(x_FCHW.shape[axis])
        ends = [(place * size // places, math.ceil((place + 1) * size / places)) for place in range(places)]
        x_FCHW = torch.stack([x_FCHW.narrow(axis, a, b - a).mean(axis) for a, b in ends], axis)
    return x_FCHW


def _gradient(x: Tensor, dim: int) -> tuple[Tensor]:
    x = x.transpose(0, dim)
    return (torch.cat([x[1:2] - x[:1], (x[2:] - x[:-2]) / 2, x[-1:] - x[-2:-1]]).transpose(0, dim),)


def _movedim(x: Tensor, source: int, destination: int) -> Tensor:
    """The exporter writes a negative axis into the file."""
    return x.movedim(source % x.dim(), destination % x.dim())


def _triu_indices(rows: int, columns: int, offset: int, device: torch.device) -> Tensor:
    indices = np.triu_indices(int(rows), offset, int(columns))
    return torch.tensor([each.tolist() for each in indices], device=device)


def _unflatten(x: Tensor, dim: int, sizes: Sequence[int]) -> Tensor:
    """The exporter takes the size of the batch for a constant."""
    return x.reshape(*x.shape[:dim], *sizes, *x.shape[dim:][1:])


_REPLACED: dict[Any, Callable[..., Any]] = {
    F.adaptive_avg_pool2d: _adaptive_avg_pool2d,
    torch.gradient: _gradient,
    torch.triu_indices: _triu_indices,
    Tensor.movedim: _movedim,
    Tensor.unflatten: _unflatten,
}
