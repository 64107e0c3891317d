"""Replacements for the operations of our encoders that torch's tracing ONNX exporter cannot handle.

Torch's other exporter would need a further package. Only the batch axis, which is the first, may vary.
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


def _adaptive_avg_pool2d(x_FCHW: Tensor, output_size: int | Sequence[int]) -> Tensor:
    """Average the maps on a grid, even if its sides do not divide theirs."""
    grid = output_size if isinstance(output_size, Sequence) else (output_size, output_size)
    for axis, cells in zip((2, 3), grid, strict=True):
        size = int(x_FCHW.shape[axis])
        bounds = [(cell * size // cells, math.ceil((cell + 1) * size / cells)) for cell in range(cells)]
        x_FCHW = torch.stack(
            [x_FCHW.narrow(axis, start, stop - start).mean(axis) for start, stop in bounds], axis
        )
    return x_FCHW


def _movedim(x: Tensor, source: int, destination: int) -> Tensor:
    """Move an axis by non-negative indices, because the exporter would write a negative one as it is."""
    return x.movedim(source % x.dim(), destination % x.dim())


def _triu_indices(rows: int, columns: int, offset: int, device: torch.device) -> Tensor:
    """Return the indices of the upper triangle as a constant."""
    indices = np.triu_indices(int(rows), offset, int(columns))
    return torch.tensor([axis_indices.tolist() for axis_indices in indices], device=device)


def _unflatten(x: Tensor, dim: int, sizes: Sequence[int]) -> Tensor:
    """Unflatten by reshaping, because the exporter would take the batch size for a constant."""
    return x.reshape(*x.shape[:dim], *sizes, *x.shape[dim:][1:])


_REPLACED: dict[Any, Callable[..., Any]] = {
    F.adaptive_avg_pool2d: _adaptive_avg_pool2d,
    torch.triu_indices: _triu_indices,
    Tensor.movedim: _movedim,
    Tensor.unflatten: _unflatten,
}
