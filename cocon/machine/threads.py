"""Divides work on a CPU among threads in large parts: a view, a weight matrix, the next batch.

torch divides every single operation among its threads. The operations of a small network take about a
millisecond, too short for that: threads that sleep between them wake too slowly, and threads that spin stall
when another program takes a core. A part is computed in the same way by whichever thread takes it, so results
do not depend on the number of threads as long as each operation has one.
"""

import contextlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextvars import ContextVar
from typing import Any, TypeVar

import torch
from torch import Tensor
from torch.autograd.function import once_differentiable

ResultT = TypeVar("ResultT")
#: pixels in a batch of one view for each thread of an operation: the recipe small has 0.7 times as many, the
#: paper 20 times
_PIXELS = 2**19
_pool: ContextVar[ThreadPoolExecutor | None] = ContextVar("pool", default=None)  # None in its own threads


@contextlib.contextmanager
def divided_threads(device: torch.device, pixels: int, parts: int = 1) -> Iterator[None]:
    """Give torch's threads to :func:`parallel_map` within the block; with a GPU, do nothing.

    Operations get several threads only if they are large, and if there are threads to spare for every part.

    Args:
        device: where the networks compute.
        pixels: frames times height times width in a batch of the largest view.
        parts: networks that compute side by side.
    """
    total = torch.get_num_threads()
    per_operation = max(1, min(total // parts, pixels // _PIXELS)) if device.type == "cpu" else total
    with contextlib.ExitStack() as stack:
        if per_operation < total:
            stack.callback(torch.set_num_threads, total)
            torch.set_num_threads(per_operation)
        if total // per_operation > 1:
            # A new thread has the mode for denormal numbers of the one that starts it on Linux only.
            pool = ThreadPoolExecutor(total // per_operation, "cocon", _begin, (per_operation, _flushes()))
            stack.callback(_pool.reset, _pool.set(stack.enter_context(pool)))
        yield


@contextlib.contextmanager
def flushed_denormals() -> Iterator[None]:
    """Treat numbers below 1e-38 as zero within the block: a CPU computes far slower with them."""
    before = _flushes()
    torch.set_flush_denormal(True)
    try:
        yield
    finally:
        torch.set_flush_denormal(before)


def _flushes() -> bool:
    return torch.tensor(1e-38).mul(0.1).item() == 0


def _begin(threads: int, flushes: bool) -> None:
    torch.set_num_threads(threads)
    torch.set_flush_denormal(flushes)


def parallel_map(function: Callable[..., ResultT], *arguments: Iterable[Any]) -> list[ResultT]:
    """Map a function, in parallel within :func:`divided_threads`; grad mode and autocast carry over.

    The calls must not draw from torch's global generator, and must not write to the same tensor.
    """
    calls = list(zip(*arguments, strict=True))
    pool = _pool.get()
    if pool is None or len(calls) < 2:
        return [function(*call) for call in calls]
    grad = torch.is_grad_enabled()
    autocast = torch.get_autocast_dtype("cpu"), torch.is_autocast_enabled("cpu")

    def run(call: tuple[Any, ...]) -> ResultT:
        with torch.set_grad_enabled(grad), torch.autocast("cpu", *autocast):
            return function(*call)

    futures = [pool.submit(run, call) for call in calls]
    wait(futures)  # also after an error: none may still write when the caller goes on
    return [future.result() for future in futures]


def parallel_networks(
    networks: Sequence[Callable[[Tensor], Tensor]], inputs: Sequence[Tensor]
) -> list[Tensor]:
    """Apply networks that share no weights to their inputs; forward and backward run side by side.

    ``backward()`` reaches the weights; ``torch.autograd.grad`` and the hooks of DDP do not.
    """
    outputs = parallel_map(lambda network, x: network(x), networks, inputs)
    if _pool.get() is None or not all(output.requires_grad for output in outputs):
        return outputs
    leaves = (output.detach().requires_grad_() for output in outputs)
    return list(_ParallelBackward.apply(outputs, *leaves))  # type: ignore[no-untyped-call]


class _ParallelBackward(torch.autograd.Function):
    """Collects the gradients of all outputs, then gives each graph to a thread."""

    @staticmethod
    def forward(ctx: Any, outputs: list[Tensor], *leaves: Tensor) -> tuple[Tensor, ...]:
        ctx.outputs = outputs
        ctx.set_materialize_grads(False)  # with a gradient of 0, weight decay would erase an unused network
        return tuple(leaf.detach() for leaf in leaves)

    @staticmethod
    @once_differentiable
    def backward(ctx: Any, *gradients: Tensor | None) -> tuple[None, ...]:
        used = [place for place, gradient in enumerate(gradients) if gradient is not None]
        parallel_map(lambda place: ctx.outputs[place].backward(gradients[place]), used)
        return (None,) * (1 + len(gradients))


def prefetched(items: Iterator[ResultT]) -> Iterator[ResultT]:
    """Yield the items, none of which may be None; within :func:`divided_threads`, fetch one ahead."""
    pool = _pool.get()
    if pool is None:
        yield from items
        return
    coming = pool.submit(next, items, None)
    while (item := coming.result()) is not None:
        coming = pool.submit(next, items, None)
        yield item
