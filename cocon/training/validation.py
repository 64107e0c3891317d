"""Measures a loss on held-out clips, whose batches depend neither on the epoch nor on the processes."""

import contextlib
from collections.abc import Callable, Iterator, Sequence
from functools import reduce
from itertools import chain

import torch
from torch import Tensor

from cocon.data.clips import ClipDataset, Clips
from cocon.data.loader import Loader
from cocon.data.order import fixed_batches
from cocon.machine.distributed import alone
from cocon.training.loop import Loop
from cocon.training.step import in_groups

#: Returns the values of one loss, given its batches and its number.
ValidationStep = Callable[[Sequence[Clips], int], dict[str, Tensor]]


@torch.no_grad()
def validate(loop: Loop[Clips], clips: ClipDataset, validation_step: ValidationStep) -> dict[str, float]:
    """Return the mean values of all losses of some clips, in evaluation mode.

    All processes use the statistics of batch norm of the leading one, which are those that are stored.
    """
    loop.world.share(loop.module.buffers())
    loop.model.eval()
    contrasted_batches = loop.batches_per_loss * loop.world.size
    # With fewer videos than batches, every process evaluates all of them in one batch.
    are_too_few = len(clips) < contrasted_batches
    positions = range(1) if are_too_few else loop.positions
    values_by_loss = []
    for number, batches in enumerate(_batches_by_loss(loop, clips, positions, contrasted_batches)):
        if loop.has_plugins:  # they may draw masks in evaluation too
            loop.seed_globally("validation", number, positions[0])
        with alone() if are_too_few else contextlib.nullcontext():
            values_by_loss.append(validation_step(batches, number))
    rows = [torch.stack([*values.values()]).double() for values in values_by_loss]
    means = loop.world.mean(reduce(torch.add, rows) / len(rows))
    return dict(zip(values_by_loss[0], means.tolist(), strict=True))


def _batches_by_loss(
    loop: Loop[Clips], clips: ClipDataset, positions: range, contrasted_batches: int
) -> Iterator[list[Clips]]:
    """Yield the batches that each loss has at these positions, among the ``contrasted_batches`` of all."""
    keys_by_position = [
        fixed_batches(
            len(clips), loop.batch_size, rank=position, size=contrasted_batches, per_video=clips.per_video
        )
        for position in positions
    ]
    keys = list(chain.from_iterable(zip(*keys_by_position, strict=True)))
    batch_bytes = loop.batch_size * clips.item_bytes
    workers = min(loop.workers, len(keys))
    loader = Loader(clips, keys, batch_bytes, loop.world.device, workers=workers, once=True)
    return in_groups(loader, len(positions))
