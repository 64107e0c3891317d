"""Divides held-out clips into the same batches after every epoch, whatever the number of processes."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain

from cocon.data.clips import ClipDataset, Clips, Key
from cocon.data.loader import Loader, fixed_batches
from cocon.training.step import in_groups


@dataclass(frozen=True)
class ValidationBatches:
    """The batches that one process validates.

    Attributes:
        clips: the held-out clips.
        batch_size: the clips of a batch.
        contrasted_batches: the batches of all processes that enter one loss.
        positions: the places of this process's batches among them.
    """

    clips: ClipDataset
    batch_size: int
    contrasted_batches: int
    positions: range

    @property
    def are_too_few(self) -> bool:
        """Whether there are fewer videos than batches. Every process then takes all of them in one batch."""
        return len(self.clips) < self.contrasted_batches

    @property
    def taken_positions(self) -> range:
        """The positions of the batches that this process loads."""
        return range(1) if self.are_too_few else self.positions

    def by_loss(self, workers: int, *, pin: bool) -> Iterator[list[Clips]]:
        """Yield the batches of each loss, loaded by at most so many processes, perhaps into pinned memory."""
        keys_by_position = map(self._keys_at, self.taken_positions)
        keys = list(chain.from_iterable(zip(*keys_by_position, strict=True)))
        loader = Loader(self.clips, keys, workers=min(workers, len(keys)), pin=pin, once=True)
        return in_groups(loader, len(self.taken_positions))

    def _keys_at(self, position: int) -> list[list[Key]]:
        return fixed_batches(
            len(self.clips),
            self.batch_size,
            rank=position,
            size=self.contrasted_batches,
            per_video=self.clips.per_video,
        )
