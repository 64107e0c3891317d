"""Gathering tensors over the processes of a distributed run."""

import contextlib
from collections.abc import Callable, Hashable, Iterator, Mapping
from typing import Any, TypeVar

import torch
import torch.distributed as dist
from torch import Tensor
from torch.autograd.function import once_differentiable

KeyT = TypeVar("KeyT", bound=Hashable)
# torch 2.13 has renamed both
_all_gather = getattr(dist, "all_gather_single", None) or dist.all_gather_into_tensor
_reduce_scatter = getattr(dist, "reduce_scatter_single", None) or dist.reduce_scatter_tensor
_alone = False


@contextlib.contextmanager
def alone() -> Iterator[None]:
    """Turn gathering and summing off, so that every process computes as if it were the only one."""
    global _alone
    before = _alone
    _alone = True
    try:
        yield
    finally:
        _alone = before


class Exchanges:
    """What this process has received during some work, so that it can repeat that work on its own.

    The other processes may be further ahead. So a repetition takes the former results of the exchanges that
    were complete, and meets the others at the first one that was not.
    """

    current: "Exchanges | None" = None

    def __init__(self) -> None:
        self.received: list[Tensor] = []
        self.count = 0

    def __enter__(self) -> None:
        """Begin an attempt at the work."""
        self.count = 0
        Exchanges.current = self

    def __exit__(self, *error: object) -> None:
        Exchanges.current = None


def _exchange(collective: Callable[[Tensor, Tensor], object], own: Tensor, length: int) -> Tensor:
    """Return the vector of this length that a collective operation gives, see :class:`Exchanges`."""
    exchanges = Exchanges.current or Exchanges()
    if exchanges.count == len(exchanges.received):
        result = own.new_empty(length)
        collective(result, own)
        exchanges.received.append(result)
    exchanges.count += 1
    return exchanges.received[exchanges.count - 1]


def rank_and_world_size() -> tuple[int, int]:
    """Return this process's rank and the number of processes; (0, 1) if it computes alone."""
    if not _alone and dist.is_available() and dist.is_initialized():
        return dist.get_rank(), dist.get_world_size()
    return 0, 1


def gather_together(parts: Mapping[KeyT, Tensor]) -> dict[KeyT, Tensor]:
    """Gather the rows of all processes in rank order, in one call; gradients flow back to each.

    The gradient of a row is the sum of the gradients that all processes' losses send to it. After the
    averaging of DistributedDataParallel, a loss on gathered rows therefore has the gradient of a single
    process with the whole batch, whether every process computes all of the loss or the mean of its part.

    Args:
        parts: (M, ...) each, which may differ in shape and type; names, their order and shapes are the same
            on every process.

    Returns:
        (world size * M, ...) under the same names; the tensors themselves when torch.distributed is not
        initialised or there is one process.
    """
    if rank_and_world_size()[1] == 1 or not parts:
        return dict(parts)
    gathered = _Gather.apply(*parts.values())  # type: ignore[no-untyped-call]
    return dict(zip(parts, gathered, strict=True))


def sum_with_gradient(x: Tensor) -> Tensor:
    """Return the elementwise sum of ``x`` over all processes; gradients flow back to each.

    Args:
        x: the same shape on every process; small, since each gets all summands.

    Returns:
        ``x`` itself when torch.distributed is not initialised or there is one process.
    """
    if rank_and_world_size()[1] == 1:
        return x
    return gather_together({"x": x[None]})["x"].sum(0)


class _Gather(torch.autograd.Function):
    """All parts travel as bytes in one buffer, so their types may differ; their gradients as numbers."""

    @staticmethod
    def forward(ctx: Any, *parts: Tensor) -> tuple[Tensor, ...]:
        ctx.parts = [(part.shape, part.dtype) for part in parts]
        ctx.size = rank_and_world_size()[1]
        ctx.set_materialize_grads(False)  # a detached part gets no gradient, as in a single process
        local_bytes = torch.cat([part.contiguous().view(-1).view(torch.uint8) for part in parts])
        all_bytes = _exchange(_all_gather, local_bytes, ctx.size * len(local_bytes))
        sizes = [part.numel() * part.element_size() for part in parts]
        columns = all_bytes.view(ctx.size, -1).split(sizes, dim=1)
        gathered = [
            column.contiguous().view(part.dtype).view(-1, *part.shape[1:])
            for column, part in zip(columns, parts, strict=True)
        ]
        constants = [x for x, wanted in zip(gathered, ctx.needs_input_grad, strict=True) if not wanted]
        ctx.mark_non_differentiable(*constants)
        return tuple(gathered)

    @staticmethod
    @once_differentiable
    def backward(ctx: Any, *grads: Tensor | None) -> tuple[Tensor | None, ...]:
        needed = {place: grad for place, grad in enumerate(grads) if grad is not None}
        columns = torch.cat([grad.reshape(ctx.size, -1) for grad in needed.values()], dim=1)
        total = _exchange(_reduce_scatter, columns.view(-1), columns.shape[1])
        result: list[Tensor | None] = [None] * len(grads)
        sizes = [ctx.parts[place][0].numel() for place in needed]
        for place, part in zip(needed, total.split(sizes), strict=True):
            shape, dtype = ctx.parts[place]
            result[place] = part.view(shape).to(dtype)
        return tuple(result)
