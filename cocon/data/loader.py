"""Groups clips into batches, alike in every process, and loads them in workers."""

import contextlib
import functools
import logging
import os
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Generic, TypeVar

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import DataLoader, Dataset, Sampler, default_collate, default_convert, get_worker_info

from cocon import system
from cocon.config.schema import Clip
from cocon.config.schema.training import Workers
from cocon.data.clips import Key, crop_size
from cocon.data.order import RecordingRuns
from cocon.data.training_videos import steps_per_epoch as steps_per_epoch
from cocon.errors import CoConError
from cocon.registry.encoders import TCN_STEPS
from cocon.registry.plugins import load_plugins
from cocon.registry.views import view_named
from cocon.text import messages

log = logging.getLogger(__name__)
_SHARED_MEMORY = Path("/dev/shm")
_PREFETCHED = 2  # batches per worker
#: Default limit on the workers of a process; this many load clips faster than an H100 trains on them.
MOST_WORKERS = 16
_OUT_OF_SHARED_MEMORY = re.compile(r"shared memory|Bus error|No space left|</torch_\w+>")
_DEAD_WORKER = re.compile(r"DataLoader worker \(pid\(?s?\)? [\d, ]+\)(.*)")

ItemT = TypeVar("ItemT")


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
        self.epoch = 0
        self.first = 0
        self.steps = steps_per_epoch(self.videos, self.batch_size, size=self.size)

    def __len__(self) -> int:
        return self.steps - self.first

    def __iter__(self) -> Iterator[list[Key]]:
        pass_number, part = divmod(self.epoch, self.per_video)
        generator = np.random.default_rng([self.seed, pass_number])
        order_V = generator.permutation(self.videos)
        if self.runs:
            order_V = self.runs.arrange(order_V, generator)
        videos_per_batch = self.batch_size // self.per_video
        for step in range(part * self.steps + self.first, (part + 1) * self.steps):
            begin = (step * self.size + self.rank) * videos_per_batch
            yield _keys(self.epoch, order_V[begin : begin + videos_per_batch].tolist(), self.per_video)


def _keys(epoch: int, numbers: Iterable[int], per_video: int) -> list[Key]:
    """Return the keys of these videos' clips, with the clips of each video next to each other."""
    return [(epoch, number * per_video + part) for number in numbers for part in range(per_video)]


def fixed_batches(
    videos: int, batch_size: int, *, rank: int = 0, size: int = 1, per_video: int = 1
) -> list[list[Key]]:
    """Return this process's validation batches, which are always the same and keep the videos' order.

    A last, smaller batch is left out (the loss depends on the number of candidates), unless it is the only
    one: then every process takes an equal share of it. When there are fewer videos than processes, every
    process takes all of them, and each has to compute the loss separately.

    Args:
        videos: number of videos.
        batch_size: clips per process.
        rank: number of this process.
        size: number of processes.
        per_video: clips of each video.
    """
    if videos < size:
        rank = 0
        size = 1
    videos_per_batch = min(batch_size // per_video, videos // size)
    count = videos // (videos_per_batch * size)
    starts = [(step * size + rank) * videos_per_batch for step in range(count)]
    return [_keys(0, range(begin, begin + videos_per_batch), per_video) for begin in starts]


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
        batching: dict[str, Any] = {"batch_size": None} if batches is None else {"batch_sampler": batches}
        self._loader: DataLoader[Any] = DataLoader(
            _ErrorsAsItems(dataset),
            **batching,
            collate_fn=functools.partial(_collated, collate),
            num_workers=workers,
            persistent_workers=workers > 0 and batches is not None and not once,
            prefetch_factor=_PREFETCHED if workers else None,
            pin_memory=pin,
            # Workers end when their parent dies. With forkserver, the default of Python 3.14, that parent
            # would be the server, which outlives a killed training.
            multiprocessing_context="fork" if workers and system.CAN_FORK else None,
            worker_init_fn=functools.partial(_init_worker, messages.level()),
        )

    def __iter__(self) -> Iterator[ItemT]:
        """Yield the batches or items.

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
        dead = _DEAD_WORKER.search(text)
        if _OUT_OF_SHARED_MEMORY.search(text):
            raise _shared_memory_error("there is too little shared memory for the workers") from error
        if dead is None:
            raise
        what_happened = dead[1].split(". ")[0].rstrip(". ")
        raise WorkerError(
            f"a process that loads data{what_happened}",
            "the kernel may have killed it for lack of memory: reduce workers or cache_megabytes",
        ) from error


def number_of_workers(
    wanted: Workers, device: torch.device, item_bytes: int, *, at_most: bool = False
) -> int:
    """Return how many worker processes should load data for a process that computes on a device.

    ``auto`` means as many as the process has threads on a GPU, but for the one that launches kernels, at most
    :data:`MOST_WORKERS`, and no more than shared memory suffices for; none on a CPU, whose threads compute.

    Args:
        wanted: the configured number, or ``auto``.
        device: where the process computes.
        item_bytes: size of what a worker loads at a time.
        at_most: whether fewer workers than wanted are acceptable.

    Raises:
        WorkerError: the batches that the wanted workers prefetch do not fit into the free space of
            /dev/shm, and fewer workers are not acceptable.
    """
    automatic = min(torch.get_num_threads() - 1, MOST_WORKERS) if device.type == "cuda" else 0
    workers = automatic if wanted == "auto" else wanted
    if not workers or not _SHARED_MEMORY.is_dir():
        return workers
    bytes_per_worker = item_bytes * _PREFETCHED * int(os.environ.get("LOCAL_WORLD_SIZE", "1"))
    status = os.statvfs(_SHARED_MEMORY)
    free = status.f_bavail * status.f_frsize
    if workers * bytes_per_worker <= free:
        return workers
    message = (
        f"{workers} workers load up to {workers * bytes_per_worker / 2**20:.0f} MiB in advance, "
        f"and {_SHARED_MEMORY} has {free / 2**20:.0f} MiB free"
    )
    if wanted != "auto" and not at_most:
        raise _shared_memory_error(message)
    fitting = int(free // bytes_per_worker)
    log.warning("%s; %d are used. A container can have more (docker run --shm-size=8g)", message, fitting)
    return fitting


def clip_bytes(clip: Clip, views: Iterable[str]) -> int:
    """Return the bytes of a loaded clip or window of these views."""
    total = 0
    for view in map(view_named, views):
        if view.is_observed:
            bytes_per_channel = 2 * clip.blocks * TCN_STEPS  # float16
        else:
            bytes_per_channel = clip.frames * crop_size(clip, view.name) ** 2
        total += view.channels * bytes_per_channel
    return total


def _shared_memory_error(message: str) -> WorkerError:
    return WorkerError(
        message, "give the container more (docker run --shm-size=8g), or lower workers, to 0 if need be"
    )


def _init_worker(level: int, number: int) -> None:
    """Give a worker the message level and the plugins of its parent; it may be a new interpreter."""
    messages.set_up(level)
    load_plugins()
    log.debug("worker %d is process %d", number, os.getpid())


class _ErrorsAsItems(Dataset[Any]):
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
    """Move all tensors of a nested batch into shared memory."""
    if isinstance(value, Tensor) and not value.is_shared():
        value.share_memory_()
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            _share(item)
