"""What CUDA refuses to compute, and which operations make the host wait."""

from dataclasses import dataclass
from typing import Any

import torch
from torch.utils._pytree import tree_leaves

from simulated_cuda.device import CARD, CPU

_PRODUCTS = {"addmm", "baddbmm", "bmm", "convolution", "convolution_backward", "dot", "mm", "mv"}
_INDEXING = {"index", "index_put", "index_put_", "_index_put_impl_"}
#: All other operators accept a tensor of the host that has no dimensions.
_WITHOUT_HOST_SCALARS = _PRODUCTS | {"cat", "gather", "index_select", "stack"}
#: The host needs their result, or its size.
_WAITING = {"_linalg_eigh", "_local_scalar_dense", "equal", "masked_select", "nonzero"}


@dataclass
class Call:
    """One call of an operator of ATen, such as ``add_``, that involves the device."""

    name: str
    arguments: tuple[Any, ...]
    options: dict[str, Any]

    @property
    def is_copy(self) -> bool:
        return self.name in ("copy_", "_to_copy")

    @property
    def ends_on_host(self) -> bool:
        if self.name == "copy_":
            return not self.arguments[0].is_cuda
        if self.name == "_local_scalar_dense":
            return True
        # Autograd's engine takes our gradients for those of the CPU, and makes new tensors like them.
        return self.options.get("device") == CPU and not CARD.in_backward

    @property
    def is_non_blocking(self) -> bool:
        if self.name == "copy_":
            return self.arguments[2:] == (True,)
        return bool(self.options.get("non_blocking"))

    @property
    def half_precision(self) -> torch.dtype | None:
        """The type of a product's factors if all are in half precision; tensor cores sum them in float32."""
        if self.name not in _PRODUCTS:
            return None
        types = {value.dtype for value in self.arguments if isinstance(value, torch.Tensor)}
        return types.pop() if types in ({torch.float16}, {torch.bfloat16}) else None

    def check(self) -> None:
        """Raise the error that CUDA would."""
        if CARD.forbids_waiting and self._makes_host_wait():
            raise RuntimeError(f"called a synchronizing CUDA operation ({self.name})")
        if self.is_copy or CARD.in_backward:
            return
        self._check_devices()
        if self.name.startswith(("_fused_adam", "_fused_sgd")):
            self._check_layouts()
        multiplies_integers = self.name in _PRODUCTS and not self.arguments[0].is_floating_point()
        if multiplies_integers or "mkldnn" in self.name:
            raise NotImplementedError(
                f"{self.name} is not implemented for CUDA and {self.arguments[0].dtype}"
            )

    def _check_devices(self) -> None:
        arguments = list(self.arguments)
        if self.name in _INDEXING:
            del arguments[1]  # indices may be on the host
        for value in tree_leaves((arguments, self.options)):
            if isinstance(value, torch.Generator):
                raise RuntimeError(f"Expected a 'cuda' device type for generator ({self.name})")
            if not isinstance(value, torch.Tensor) or value.is_cuda:
                continue
            is_written = self.name.endswith("_") and value is arguments[0]
            if value.dim() or is_written or self.name in _WITHOUT_HOST_SCALARS:
                raise RuntimeError(f"Expected all tensors to be on the same device ({self.name})")

    def _check_layouts(self) -> None:
        """A fused optimiser needs each weight, its gradient and its moments in the same order in memory."""
        lists = self.arguments[: 4 if "adam" in self.name else 3]
        for tensors in zip(*filter(None, lists), strict=True):
            if len(set(map(_layout, tensors))) > 1:
                raise RuntimeError("params, grads and their state must have same dtype, device, and layout")

    def _makes_host_wait(self) -> bool:
        if self.is_copy:
            source = self.arguments[1 if self.name == "copy_" else 0]
            changes_device = self.ends_on_host or not source.is_cuda
            return changes_device and not self.is_non_blocking and not CARD.in_backward
        if self.name in _INDEXING:
            indices = [index for index in self.arguments[1] if index is not None]
            return any(index.dtype is torch.bool or not index.is_cuda for index in indices)
        return self.name in _WAITING


def _layout(tensor: torch.Tensor) -> tuple[int, ...]:
    return tuple(tensor.stride(axis) for axis, size in enumerate(tensor.shape) if size > 1)
