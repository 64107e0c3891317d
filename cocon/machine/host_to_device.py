"""Transfers numbers between host and device without blocking.

A blocking copy waits until the device has finished all earlier work, and so leaves it idle until the host
launches the next operation. This applies to a copy from memory that is not pinned, and for constants:
``x.new_tensor([...])`` on a GPU is such a copy.
"""

import contextlib
import logging
from collections.abc import Hashable, Iterator, Mapping
from functools import cache
from typing import TypeVar

import torch
from torch import Tensor

from cocon.machine.gpu.errors import first_line

log = logging.getLogger(__name__)
KeyT = TypeVar("KeyT", bound=Hashable)


class Pinning:
    """Whether this process pins memory of the host. ``pin_memory: false`` or a refusal turns that off."""

    is_on = True


@contextlib.contextmanager
def _unless_refused() -> Iterator[None]:
    """Go on without pinned memory if the system refuses it, as WSL may."""
    try:
        yield
    except RuntimeError as error:
        Pinning.is_on = False
        log.warning("pinned memory was refused (%s); copies are slower without it", first_line(error))


def pinned(x: Tensor) -> Tensor:
    """Return a tensor of the host in pinned memory, if that is to be had; one of a GPU stays as it is."""
    if Pinning.is_on and not x.is_cuda:
        with _unless_refused():
            return x.pin_memory()
    return x


def empty_on_host(shape: tuple[int, ...], dtype: torch.dtype, device: torch.device) -> Tensor:
    """Allocate memory of the host that a device is to read or write; for a GPU it is :func:`pinned`."""
    if Pinning.is_on and device.type == "cuda":
        with _unless_refused():
            return torch.empty(shape, dtype=dtype, pin_memory=True)
    return torch.empty(shape, dtype=dtype)


def sent(x: Tensor, device: torch.device) -> Tensor:
    """Copy a small tensor from the host to the device; returns ``x`` itself if it is already there."""
    if x.device == device:
        return x
    if device.type == "cuda":
        x = pinned(x)
    return x.to(device, non_blocking=True)


def sent_together(parts: Mapping[KeyT, Tensor], device: torch.device) -> dict[KeyT, Tensor]:
    """Copy vectors from the host to the device, all in one transfer; float32."""
    if not parts or all(part.device == device for part in parts.values()):
        return dict(parts)
    whole = sent(torch.cat(list(parts.values())), device)
    return dict(zip(parts, whole.split([len(part) for part in parts.values()]), strict=True))


@cache
def constant(values: tuple[float, ...], device: torch.device, dtype: torch.dtype) -> Tensor:
    """Return numbers as a tensor on a device. It is cached, so it must not be written to."""
    return sent(torch.tensor(values, dtype=dtype), device)


class PendingCopy:
    """A pending transfer to the host of numbers that a device may still be computing.

    Args:
        values: a tensor that is not written to any more.
    """

    def __init__(self, values: Tensor) -> None:
        self._copied: torch.cuda.Event | None = None
        if values.device.type != "cuda":
            self._host = values.to("cpu", non_blocking=True)
        else:  # `to` would pin its result in any case
            self._host = empty_on_host(values.shape, values.dtype, values.device)
            self._host.copy_(values, non_blocking=True)
            self._copied = torch.cuda.Event()
            self._copied.record(torch.cuda.current_stream(values.device))

    def tensor(self) -> Tensor:
        """Wait for the numbers and return them, on the host; later work of the device is not waited for."""
        if self._copied is not None:
            self._copied.synchronize()
        return self._host

    def read(self) -> list[float]:
        """Wait for the numbers of a one-dimensional tensor, and return them as a list."""
        numbers: list[float] = self.tensor().tolist()
        return numbers
