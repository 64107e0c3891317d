"""Sets up the device, threads and process group of a run, from torchrun's environment variables."""

import contextlib
import os
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import torch
from torch import Tensor, distributed

from cocon.errors import CoConError
from cocon.machine.gpu.choice import choose_device
from cocon.machine.gpu.errors import is_out_of_memory
from cocon.machine.host_to_device import PendingCopy
from cocon.machine.process_group import LISTENER, LOST
from cocon.machine.threads import flushed_denormals
from cocon.system import keep_freed_memory

ResultT = TypeVar("ResultT")


class LostContactError(CoConError):
    """Another process of the run does not respond, so this one cannot continue."""

    exit_code = LOST


@dataclass(frozen=True)
class World:
    """This process within a distributed run.

    Attributes:
        device: the device of its networks.
        rank: its rank.
        size: the number of processes.
    """

    device: torch.device
    rank: int = 0
    size: int = 1

    @property
    def leads(self) -> bool:
        """Whether this is the process that writes files and prints."""
        return self.rank == 0

    def vote(self, *flags: bool) -> PendingCopy:
        """Return 1 for each flag that any process has set, and 0 for the others, without waiting for them."""
        votes = torch.stack([torch.full((), float(flag), device=self.device) for flag in flags])
        if self.size > 1:
            distributed.all_reduce(votes, distributed.ReduceOp.MAX)
        return PendingCopy(votes)

    def share(self, tensors: Iterable[Tensor]) -> None:
        """Give all processes the values that the leading one has, in place."""
        if self.size > 1:
            for tensor in tensors:
                distributed.broadcast(tensor, 0)

    def mean(self, values: Tensor) -> Tensor:
        """Return the mean of a tensor over all processes; the tensor is overwritten."""
        if self.size > 1:
            distributed.all_reduce(values)
        return values / self.size

    def complete_gradients(self, parameters: Sequence[Tensor]) -> None:
        """Give a gradient of 0 to the weights that only other processes have used; this waits for them."""
        if self.size == 1:
            return
        used = torch.tensor([float(parameter.grad is not None) for parameter in parameters])
        shares = self.mean(used.to(self.device)).tolist()
        for parameter, share in zip(parameters, shares, strict=True):
            if share and parameter.grad is None:
                parameter.grad = torch.zeros_like(parameter)

    def average_gradients(self, parameters: Iterable[Tensor]) -> None:
        """Replace each gradient by its mean over all processes, in one exchange."""
        if self.size == 1:
            return
        gradients = [parameter.grad for parameter in parameters if parameter.grad is not None]
        means = self.mean(torch.cat([gradient.flatten() for gradient in gradients]))
        sizes = [gradient.numel() for gradient in gradients]
        for gradient, mean in zip(gradients, means.split(sizes), strict=True):
            gradient.copy_(mean.view_as(gradient))

    def gather(self, value: Any) -> list[Any]:
        """Return the value of every process, in rank order; it may be anything that can be pickled."""
        if self.size == 1:
            return [value]
        values: list[Any] = [None] * self.size
        distributed.all_gather_object(values, value)
        return values

    def of_leader(self, work: Callable[[], ResultT]) -> ResultT:
        """Run ``work`` in the leading process only; all processes get the result.

        Raises:
            CoConError: in all processes, when the leading one raises it.
        """
        result: ResultT | CoConError | None = None
        if self.leads:
            try:
                result = work()
            except CoConError as error:
                result = error
        shared: ResultT | CoConError = self.gather(result)[0]
        if isinstance(shared, CoConError):
            raise shared
        return shared

    def wait(self) -> None:
        """Wait until all processes reach this point (a barrier)."""
        if self.size > 1:
            distributed.barrier()


def resolve_device(name: str, local_rank: int | None = None) -> torch.device:
    """Return the device for the encoders; ``auto`` gives a GPU if one works, and else the CPU.

    Raises:
        ConfigError: when ``cuda`` is requested but cannot be used.
    """
    return torch.device(choose_device(name, "training", local_rank) if name in ("auto", "cuda") else name)


def autocast(device: torch.device, amp: str) -> torch.autocast:
    """Return the context of a mixed precision: ``off``, ``bf16`` or ``fp16``."""
    precision = {"off": torch.float32, "bf16": torch.bfloat16, "fp16": torch.float16}[amp]
    return torch.autocast(device.type, precision, enabled=amp != "off")


@contextlib.contextmanager
def world(device: str = "auto", threads: int | None = None) -> Iterator[World]:
    """Set up device, threads and, where ``WORLD_SIZE`` is more than 1, the process group.

    Args:
        device: ``auto``, ``cpu`` or ``cuda``.
        threads: threads of this process; None leaves torch's choice.

    Raises:
        LostContactError: another process of the group does not answer.
    """
    if threads is not None:
        torch.set_num_threads(threads)
    keep_freed_memory()
    with flushed_denormals(), _process_group(device) as here:
        granted = os.environ.get("OMP_NUM_THREADS", "")
        if threads is None and here.device.type == "cuda" and granted.isdecimal():
            # torch stops at the physical cores, but each logical one can load clips.
            torch.set_num_threads(max(1, int(granted)))
        yield here


@contextlib.contextmanager
def _process_group(device: str) -> Iterator[World]:
    size = int(os.environ.get("WORLD_SIZE", "1"))
    chosen = resolve_device(device, int(os.environ.get("LOCAL_RANK", "0")) if size > 1 else None)
    if size == 1:
        yield World(chosen)
        return
    try:
        _meet("nccl" if chosen.type == "cuda" else "gloo", size)
        yield World(chosen, distributed.get_rank(), size)
    except RuntimeError as error:
        if is_out_of_memory(error) or not _lost_contact(error):
            raise
        reason = re.sub(r"^\[\S+\] ", "", str(error).partition("\n")[0])
        raise LostContactError(
            f"another process of this run does not respond ({reason.partition('. ')[0]})",
            "it may have ended, see its message; with several nodes, check the network between them",
        ) from error
    finally:
        if distributed.is_initialized():
            distributed.destroy_process_group()


def _meet(backend: str, size: int) -> None:
    """Wait for the other processes; ``cocon launch`` has opened the socket for that already."""
    listener = os.environ.get(LISTENER)
    if listener is None:
        distributed.init_process_group(backend)
        return
    rank = int(os.environ["RANK"])
    store = distributed.TCPStore(
        os.environ["MASTER_ADDR"],
        int(os.environ["MASTER_PORT"]),
        size,
        is_master=rank == 0,
        master_listen_fd=int(listener) if rank == 0 else None,
    )
    distributed.init_process_group(backend, store=store, rank=rank, world_size=size)


def _lost_contact(error: RuntimeError) -> bool:
    """Return whether an error comes from communication; gloo has no exception class for that."""
    return isinstance(error, distributed.DistError) or "gloo" in str(error)
