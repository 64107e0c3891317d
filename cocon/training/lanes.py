"""Two cores encode two views at a time, forwards and backwards.

The operations of small networks are too short to share: two threads of torch spend a third of a step waking
each other, and threads that stay awake take the cores from other programs. Views have nothing in common
before the loss, so each gets a thread for itself. ``python -m benchmarks.neighbour`` measures it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

import torch
from torch import Tensor

from cocon.models.network import ViewNetwork

LANES = 2


class Lanes:
    """The threads. Results do not depend on which of them takes a view."""

    def __init__(self) -> None:
        self._pool = ThreadPoolExecutor(LANES, "lane", initializer=_single_thread)

    @staticmethod
    def suit(networks: Mapping[str, ViewNetwork]) -> bool:
        """Whether views can keep both lanes busy, with an encoder that is known to draw no random numbers."""
        return len(networks) > LANES and all(n.settings.encoder == "resnet2d3d" for n in networks.values())

    def encode(self, networks: Mapping[str, ViewNetwork], inputs: Mapping[str, Tensor]) -> dict[str, Tensor]:
        """By view :meth:`ViewNetwork.encode` of its input, without autocast; only weights get gradients."""
        work = [partial(networks[view].encode, x_BNCKHW) for view, x_BNCKHW in inputs.items()]
        anchor = torch.empty(0, requires_grad=True)  # or autograd would not call backward
        features = _InThreads.apply(anchor, self._pool, work)  # type: ignore[no-untyped-call]
        return dict(zip(inputs, features, strict=True))


def _single_thread() -> None:
    torch.get_num_threads()  # a thread's first call takes over the number of the process
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)


class _InThreads(torch.autograd.Function):
    """Each piece of work has a graph of its own, and on a CPU a graph runs in the thread that asks for it."""

    @staticmethod
    def forward(
        ctx: Any, anchor: Tensor, pool: ThreadPoolExecutor, work: Sequence[Callable[[], Tensor]]
    ) -> tuple[Tensor, ...]:
        ctx.pool, ctx.results = pool, list(pool.map(lambda piece: piece(), work))
        return tuple(result.detach() for result in ctx.results)

    @staticmethod
    def backward(ctx: Any, *gradients: Tensor) -> tuple[None, None, None]:
        list(ctx.pool.map(torch.autograd.backward, ctx.results, gradients))
        return None, None, None
