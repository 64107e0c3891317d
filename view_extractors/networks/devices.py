"""Helpers for the torch networks: their device and precision, the transfer of frames, and batch sizes."""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import os
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from cocon.errors import CoConError
from cocon.installation import failed_import, how_to_install
from cocon.machine.gpu.check import Precision
from cocon.machine.gpu.choice import choose_device, free_memory
from view_extractors.base import Resources, require_finite

if TYPE_CHECKING:
    import torch

#: part of the free memory of a GPU that one step may fill
_MEMORY_SHARE = 0.5
#: torch's names of the devices that are GPUs; tests add the CPU, to run the same code there
_GPUS = ("cuda",)
#: torch's name of the type of half precision
_HALF = "float16"


def import_for(backend: str, module: str, install: str = "") -> Any:
    """Import a module that a backend needs.

    Args:
        backend: the backend's name, for the error.
        module: the module's full name.
        install: how to install the package, unless an extra of this project does that.

    Raises:
        CoConError: it cannot be imported.
    """
    try:
        with _without_chosen_plots():
            return importlib.import_module(module)
    except ImportError as error:
        package = module.partition(".")[0]
        install = install or how_to_install(package)
        raise CoConError(*failed_import(f"the backend '{backend}'", package, error, install)) from error


@contextlib.contextmanager
def _without_chosen_plots() -> Iterator[None]:
    """Hide ``MPLBACKEND`` from packages that import matplotlib, though nothing is drawn.

    A notebook sets it to a module that a backend's own environment lacks, and the import would fail.
    """
    chosen = os.environ.pop("MPLBACKEND", None)
    try:
        yield
    finally:
        if chosen is not None:
            os.environ["MPLBACKEND"] = chosen


def uses_gpu(resources: Resources, part: str = "convolutions") -> bool:
    """Return whether a backend that also works without torch will run on a GPU.

    Raises:
        CoConError: a GPU is requested and cannot be used.
        ModuleNotFoundError: a GPU is requested and torch is missing.
    """
    lacks_torch = resources.device == "auto" and not importlib.util.find_spec("torch")
    return not lacks_torch and choose_device(resources.device, part) != "cpu"


def torch_device(resources: Resources, part: str = "convolutions") -> torch.device:
    """Return the device that :func:`cocon.machine.gpu.choice.choose_device` picks, and set a CPU's threads.

    Raises:
        CoConError: a GPU is requested and cannot be used.
    """
    import torch

    device = torch.device(choose_device(resources.device, part))
    if device.type == "cpu":
        torch.set_num_threads(resources.threads)
    return device


def is_gpu(device: torch.device) -> bool:
    """Return whether networks on this device use half precision, and have their frames scaled there."""
    return device.type in _GPUS


def placed(network: Any, device: torch.device, in_float32: Sequence[str] = ()) -> Any:
    """Move a network to a device for inference, with folded batch norms and, on a GPU, its channels last.

    Half precision has 11 bits: steps of 0.5 px at coordinates above 512, and steps between the logits of a
    heatmap that move its maximum. The last layers, from which such numbers come, cost little in float32.

    Args:
        network: a module of torch.
        device: where it runs.
        in_float32: names of modules, at any depth, that compute in float32 even inside
            :func:`half_precision`, and raise a NotFiniteError after an overflow, which would otherwise pass
            for a frame without persons. The name of a list of modules stands for all its members.
    """
    import torch

    from view_extractors.networks.folding import fold_batch_norms

    fold_batch_norms(network.eval())
    network = network.to(device)
    if is_gpu(device):
        network.to(memory_format=torch.channels_last)
    for path, module in network.named_modules():
        names = [part for part in path.split(".") if not part.isdigit()]
        if names and names[-1] in in_float32:
            module.forward = functools.partial(call_in_float32, module.forward, device)
    return network


def half_precision(device: torch.device) -> torch.autocast:
    """Return a context in which a GPU computes convolutions and matrix products in half precision.

    See :func:`placed` for the layers whose results become coordinates and scores.
    """
    import torch

    return torch.autocast(device.type, getattr(torch, _HALF), enabled=is_gpu(device) and Precision.half)


def call_in_float32(function: Callable[..., Any], device: torch.device, *inputs: Any) -> Any:
    """Call a function outside of :func:`half_precision`, and require a finite result."""
    import torch

    with torch.autocast(device.type, enabled=False):
        result = function(*_float32(inputs))
    require_finite(result)
    return result


def _float32(value: Any) -> Any:
    """Convert floating-point tensors to float32, also inside nested lists and tuples."""
    import torch

    if isinstance(value, list | tuple):
        return type(value)(map(_float32, value))
    return value.float() if isinstance(value, torch.Tensor) and value.is_floating_point() else value


def host_bytes(shape: tuple[int, ...], device: torch.device) -> torch.Tensor:
    """Allocate ``uint8`` host memory, page-locked if a GPU is to read or write it.

    Page-locked memory comes from torch's cache, which waits for pending copies before it reuses a block.
    """
    import torch

    from cocon.machine.host_to_device import empty_on_host

    return empty_on_host(shape, torch.uint8, device)


def stacked_on(pictures: Sequence[np.ndarray], device: torch.device) -> torch.Tensor:
    """Stack ``uint8`` pictures of one shape on the device, (B, ...); a GPU copies asynchronously."""
    host = host_bytes((len(pictures), *pictures[0].shape), device)
    np.stack(pictures, out=host.numpy())
    return host.to(device, non_blocking=True)


def upload(pictures: Sequence[np.ndarray], device: torch.device) -> torch.Tensor:
    """Copy ``uint8`` pictures of one size (H, W, C) to the device, as (B, C, H, W)."""
    return stacked_on(pictures, device).permute(0, 3, 1, 2)


def at_once(device: torch.device, bytes_each: int) -> int:
    """Return how many items of this size fit into one batch; on a CPU 1, because more are no faster."""
    return max(1, int(_MEMORY_SHARE * free_memory(device)) // bytes_each) if device.type == "cuda" else 1


def in_parts(items: Sequence[Any] | torch.Tensor, device: torch.device, bytes_each: int) -> Iterator[Any]:
    """Split items of about ``bytes_each`` bytes into batches that fit the device's memory."""
    step = at_once(device, bytes_each)
    return (items[first : first + step] for first in range(0, len(items), step))
