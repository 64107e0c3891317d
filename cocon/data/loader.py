"""Groups clips into batches, alike in every process, and loads them in workers."""

import contextlib
import functools
import logging
import math
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Generic, TypeVar

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import DataLoader, Dataset, Sampler, default_collate, default_convert, get_worker_info

from cocon.config.schema import Clip
from cocon.config.schema.training import Workers
from cocon.data.clips import Key, crop_size
from cocon.data.order import RecordingRuns
from cocon.errors import CoConError, DatasetError
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.views import view_named
from cocon.text import messages

log = logging.getLogger(__name__)
_SHARED_MEMORY = Path("/dev/shm")
_PREFETCHED = 2  # batches per worker
#: of a process, by default: as many load more clips than an H100 trains on
MOST_WORKERS = 16
_TOO_SMALL = re.compile(r"shared memory|Bus error|No space left|</torch_\w+>")
_DEAD = re.compile(r"DataLoader worker \(pid\(?s?\)? [\d, ]+\)(.*)")

ItemT = TypeVar("ItemT")


def steps_per_epoch(videos: int, batch_size: int, *, accumulate: int = 1, size: int = 1) -> int:
    """Steps of the optimiser in an epoch of ``size`` processes.

    Only full batches count; the last step takes what is left of ``accumulate`` batches.

    Raises:
        DatasetError: when there are too few videos for one batch.
    """
    if videos < batch_size * size:
        raise DatasetError(
            f"{videos} training videos do not fill one batch of {batch_size * size} clips",
            "lower pretraining.<stage>.batch_size, use fewer processes, or add videos",
        )
    return math.ceil(videos // (batch_size * size) / accumulate)


@dataclass
class EpochBatches(Sampler[list[Key]]):
    """Batches of keys for :class:`~cocon.data.clips.ClipDataset`, a new random order in every epoch.

    Process r of W takes the r-th part of every batch of W * ``batch_size`` clips, so that W processes see
    what one process with batches of that size would see. The remainder is dropped for this epoch.

    With n clips per video an epoch has as many batches and clips as with one, of an n-th of the videos: n
    epochs in a row show every video once.

    Args:
        videos: number of videos.
        batch_size: clips per process.
        seed: seed of the order.
        rank: number of this process.
        size: number of processes.
        per_video: clips of a video in a batch, one after another; ``batch_size`` is a multiple of it.
        runs: keeps videos of the same recording together; None: their order is entirely random.

    Attributes:
        epoch: which epoch to iterate over.
        first: batches to skip, because an interrupted run has already used them.
        steps: batches per epoch.

    Raises:
        DatasetError: when there are too few videos for one batch.
    """

    videos: int
    batch_size: int
    seed: int
    rank: int = 0
    size: int = 1
    per_video: int = 1
    runs: RecordingRuns | None = None

    def __post_init__(self) -> None:
        self.epoch = self.first = 0
        self.steps = steps_per_epoch(self.videos, self.batch_size, size=self.size)

    def __len__(self) -> int:
        return self.steps - self.first

    def __iter__(self) -> Iterator[list[Key]]:
        pass_, part = divmod(self.epoch, self.per_video)
        generator = np.random.default_rng([self.seed, pass_])
        order_V = generator.permutation(self.videos)
        if self.runs:
            order_V = self.runs.arrange(order_V, generator)
        share = self.batch_size // self.per_video
        for step in range(part * self.steps + self.first, (part + 1) * self.steps):
            begin = (step * self.size + self.rank) * share
            yield _keys(self.epoch, order_V[begin : begin + share].tolist(), self.per_video)


def _keys(epoch: int, numbers: Iterable[int], per_video: int) -> list[Key]:
    """The clips of videos, those of one video one after another."""
    return [(epoch, number * per_video + part) for number in numbers for part in range(per_video)]


def fixed_batches(
    videos: int, batch_size: int, *, rank: int = 0, size: int = 1, per_video: int = 1
) -> list[list[Key]]:
    """Batches for validation: always the same, in the given order.

    A last, smaller batch is left out (the loss depends on the number of candidates), unless it is the only
    one: then every process takes an equal share of it. When there are fewer videos than processes, every
    process takes all of them, and each has to compute the loss separately.
    """
    if videos < size:
        rank, size = 0, 1
    share = min(batch_size // per_video, videos // size)
    count = videos // (share * size)
    starts = [(step * size + rank) * share for step in range(count)]
    return [_keys(0, range(begin, begin + share), per_video) for begin in starts]


class WorkerError(CoConError):
    """A data worker ran out of memory or died."""


class Loader(Generic[ItemT]):
    """Loads the items of a data set for given keys in worker processes, in order.

    Args:
        dataset: the data set.
        batches: lists of keys, one collated batch each; None: single items, arrays as tensors.
        workers: processes that load; 0: this one.
        pin: put batches into pinned memory.
        once: the batches are loaded once: the workers end with them.
    """

    def __init__(
        self,
        dataset: Dataset[ItemT],
        batches: Iterable[list[Key]] | None = None,
        *,
        workers: int = 0,
        pin: bool = False,
        once: bool = False,
    ) -> None:
        collate = default_convert if batches is None else default_collate
        chosen: dict[str, Any] = {"batch_size": None} if batches is None else {"batch_sampler": batches}
        self._loader: DataLoader[Any] = DataLoader(
            _Careful(dataset),
            **chosen,
            collate_fn=functools.partial(_collated, collate),
            num_workers=workers,
            persistent_workers=workers > 0 and batches is not None and not once,
            prefetch_factor=_PREFETCHED if workers else None,
            pin_memory=pin,
            # Workers end when their parent dies. With forkserver, the default of Python 3.14, that parent
            # would be the server, which outlives a killed training.
            multiprocessing_context="fork" if workers and sys.platform == "linux" else None,
            worker_init_fn=functools.partial(_begin, messages.level()),
        )

    def __iter__(self) -> Iterator[ItemT]:
        """The batches or items.

        Raises:
            WorkerError: a worker ran out of shared memory or died.
            CoConError: errors of the data set, unchanged from a worker.
        """
        with workers_watched():
            for batch in self._loader:
                if isinstance(batch, CoConError):
                    raise batch
                yield batch


@contextlib.contextmanager
def workers_watched() -> Iterator[None]:
    """Turn PyTorch's errors about its workers, which may come at any moment, into :class:`WorkerError`."""
    try:
        yield
    except RuntimeError as error:
        # the cause of "exited unexpectedly" has the signal, if PyTorch records it
        text = "\n".join(str(part) for part in (error.__cause__, error) if part is not None)
        dead = _DEAD.search(text)
        if _TOO_SMALL.search(text):
            raise _shared_memory_error("there is too little shared memory for the workers") from error
        if dead is None:
            raise
        raise WorkerError(
            f"a process that loads data{dead[1].split('. ')[0].rstrip('. ')}",
            "the kernel may have killed it for lack of memory: reduce workers or cache_megabytes",
        ) from error


def number_of_workers(
    wanted: Workers, device: torch.device, item_bytes: int, *, at_most: bool = False
) -> int:
    """Processes that load data for a process that computes on a device.

    ``auto`` means as many as the process has threads on a GPU, but for the one that launches kernels, at most
    :data:`MOST_WORKERS`, and no more than shared memory suffices for; none on a CPU, whose threads compute.

    Args:
        wanted: from the settings.
        device: where the process computes.
        item_bytes: size of what a worker loads at a time.
        at_most: fewer than are wanted will do as well.

    Raises:
        WorkerError: what as many workers as are wanted load in advance does not fit into the free space of
            /dev/shm, and fewer will not do.
    """
    automatic = min(torch.get_num_threads() - 1, MOST_WORKERS) if device.type == "cuda" else 0
    workers = automatic if wanted == "auto" else wanted
    if not workers or not _SHARED_MEMORY.is_dir():
        return workers
    each = item_bytes * _PREFETCHED * int(os.environ.get("LOCAL_WORLD_SIZE", "1"))
    status = os.statvfs(_SHARED_MEMORY)
    free = status.f_bavail * status.f_frsize
    if workers * each <= free:
        return workers
    message = (
        f"{workers} workers load up to {workers * each / 2**20:.0f} MiB in advance, "
        f"and {_SHARED_MEMORY} has {free / 2**20:.0f} MiB free"
    )
    if wanted != "auto" and not at_most:
        raise _shared_memory_error(message)
    fitting = int(free // each)
    log.warning("%s; %d are used. A container can have more (docker run --shm-size=8g)", message, fitting)
    return fitting


def clip_bytes(clip: Clip, views: Iterable[str]) -> int:
    """Bytes of a clip or window of these views, as it is loaded."""
    of_measures = 2 * clip.blocks * TCN_STEPS
    return sum(
        view.channels * (of_measures if view.is_observed else clip.frames * crop_size(clip, view.name) ** 2)
        for view in map(view_named, views)
    )


def _shared_memory_error(message: str) -> WorkerError:
    return WorkerError(
        message, "give the container more (docker run --shm-size=8g), or lower workers, to 0 if need be"
    )


def _begin(level: int, number: int) -> None:
    """Set the message level of a worker to its parent's; it may be a new interpreter."""
    messages.set_up(level)
    log.debug("worker %d is process %d", number, os.getpid())


class _Careful(Dataset[Any]):
    """A data set that returns its errors; PyTorch would turn their messages into tracebacks."""

    def __init__(self, dataset: Dataset[Any]) -> None:
        self.dataset = dataset

    def __len__(self) -> int:
        return len(self.dataset)  # type: ignore[arg-type]

    def __getitem__(self, key: Any) -> Any:
        try:
            return self.dataset[key]
        except CoConError as error:
            return error


def _collated(collate: Callable[[Any], Any], items: Any) -> Any:
    """Collate, unless an item failed, and move the result into shared memory.

    PyTorch would move it in a thread whose errors are lost, and the run would hang.
    """
    for item in items if isinstance(items, list) else [items]:
        if isinstance(item, CoConError):
            return item
    batch = collate(items)
    if get_worker_info() is not None:
        _share(batch)
    return batch


def _share(value: Any) -> None:
    if isinstance(value, Tensor) and not value.is_shared():
        value.share_memory_()
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            _share(item)
