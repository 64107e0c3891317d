"""Loads batches of clips onto a device, for pretraining, fine-tuning and features alike.

Workers only read and decode; :mod:`cocon.data.transfer` has the way from there.
"""

import contextlib
import functools
import gc
import itertools
import logging
import mmap
import os
import pickle
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Generic, NamedTuple, TypeVar

import torch
from torch import Tensor
from torch.utils.data import DataLoader, Dataset
from torch.utils.data._utils.collate import collate, default_collate_fn_map

from cocon import system
from cocon.config.schema import Clip
from cocon.config.schema.training import Workers
from cocon.data.cropping import crop_size
from cocon.data.cutouts import Cutout
from cocon.data.order import Key
from cocon.data.transfer import LARGEST_CROP, Buffers, Packed, Packer, Undrawn, unpacked
from cocon.errors import CoConError
from cocon.machine.host_to_device import Pinning, pinned
from cocon.registry.plugins import load_plugins
from cocon.registry.views import view_named
from cocon.shards import ShardSet
from cocon.text import messages

log = logging.getLogger(__name__)
_PREFETCHED = 2  # batches per worker
#: buffers beside those of the workers: one has just arrived, and a GPU may still read the one before
_ARRIVED = 2
#: Default limit on the workers of a process; this many load clips faster than an H200 trains on them.
MOST_WORKERS = 16
_OUT_OF_SHARED_MEMORY = re.compile(r"shared memory|Bus error|No space left|</torch_\w+>")
_DEAD_WORKER = re.compile(r"DataLoader worker \(pid\(?s?\)? [\d, ]+\)(.*)")
_CPU = torch.device("cpu")

ItemT = TypeVar("ItemT")


class WorkerError(CoConError):
    """A data worker ran out of memory or died."""


class CutClips(Dataset[ItemT], ABC):
    """A data set whose pictures a :class:`Loader` gets as cutouts, and all others as tensors."""

    @property
    @abstractmethod
    def item_bytes(self) -> int:
        """The most bytes that the crops of an item take, see :func:`clip_bytes`."""

    @abstractmethod
    def read(self, key: Key) -> ItemT:
        """Return an item with a :class:`~cocon.data.cutouts.Cutout` in the place of each clip."""

    def __getitem__(self, key: Key) -> ItemT:
        """Return an item whose clips are ``uint8`` (T, C, crop, crop), channels last in memory."""
        item: ItemT = _replaced(self.read(key), Cutout, _as_tensor)
        return item

    def __getitems__(self, keys: Sequence[Key]) -> Iterator[ItemT]:
        """Read the items of a batch one by one, so that only the frames of one are in memory."""
        return map(self.read, keys)


def _as_tensor(cutout: Cutout) -> Tensor:
    return torch.from_numpy(cutout.pixels()).contiguous().permute(0, 3, 1, 2)


class Loader(Generic[ItemT]):
    """Loads batches in worker processes, in order. Their cutouts arrive on the device, as ``uint8`` clips.

    Args:
        dataset: the data set. Its method ``__getitems__``, if it has one, reads the items of a batch.
        batches: the keys of each batch.
        batch_bytes: the most bytes that the cutouts of a batch take.
        device: where the clips go. Other tensors stay on the host. For a GPU, all is pinned if it may be.
        workers: processes that load; 0: this one.
        once: the batches are loaded once: the workers end with them.

    Raises:
        WorkerError: there is too little shared memory.
    """

    def __init__(
        self,
        dataset: Dataset[ItemT],
        batches: Iterable[Sequence[Any]],
        batch_bytes: int = 0,
        device: torch.device = _CPU,
        *,
        workers: int = 0,
        once: bool = False,
    ) -> None:
        buffers = _PREFETCHED * workers + _ARRIVED
        memory_NX = torch.empty(buffers, batch_bytes, dtype=torch.uint8)
        if workers and batch_bytes and system.CAN_FORK:
            # Forks inherit memory without a name, which takes nothing of a container's small /dev/shm.
            unnamed = mmap.mmap(-1, buffers * batch_bytes)
            memory_NX = torch.frombuffer(unnamed, dtype=torch.uint8).view(buffers, batch_bytes)
        elif workers and batch_bytes:
            with workers_watched():
                memory_NX.share_memory_()
        self._pin = Pinning.is_on and device.type == "cuda"
        self._buffers = Buffers(memory_NX, device)
        self._must_start_workers = workers > 0
        self._loader: DataLoader[Any] = DataLoader(
            _Packing(dataset, memory_NX),
            batch_size=None,
            sampler=_Requests(batches, self._buffers),
            collate_fn=_unchanged,
            num_workers=workers,
            persistent_workers=workers > 0 and not once,
            prefetch_factor=_PREFETCHED if workers else None,
            # Workers end when their parent dies. With forkserver, the default of Python 3.14, that parent
            # would be the server, which outlives a killed training.
            multiprocessing_context="fork" if workers and system.CAN_FORK else None,
            worker_init_fn=functools.partial(_init_worker, messages.level()),
        )

    def __iter__(self) -> Iterator[ItemT]:
        """Yield the batches, in which every tensor has a leading axis B.

        Raises:
            WorkerError: a worker ran out of shared memory or died.
            CoConError: errors of the data set, unchanged from a worker.
        """
        with workers_watched():
            if self._must_start_workers:
                # A fork would collect this garbage too, and CUDA aborts it if that frees a tensor of the GPU.
                gc.collect()
            batches = iter(self._loader)
            if self._loader.persistent_workers:
                self._must_start_workers = False
            if self._pin:
                self._buffers.pin()  # only now, since a fork need not inherit pinned memory
            for batch in batches:
                if isinstance(batch, CoConError):
                    raise batch
                yield self._collated(batch)

    def _collated(self, batch: "_PackedBatch") -> Any:
        bytes_X = self._buffers.send(batch.buffer, batch.used)

        def stacked(clips: Sequence[Packed | Undrawn], **_: object) -> Tensor:
            return unpacked(clips, bytes_X)

        by_type: dict[Any, Callable[..., Any]] = default_collate_fn_map | {Packed: stacked, Undrawn: stacked}
        collated = collate(batch.items, collate_fn_map=by_type)
        return _replaced(collated, Tensor, pinned) if self._pin else collated


class _Requests:
    """The keys of each batch, with the number of the buffer that it is written to. They take turns."""

    def __init__(self, batches: Iterable[Sequence[Any]], buffers: Buffers) -> None:
        self._batches = batches
        self._buffers = buffers

    def __iter__(self) -> Iterator[tuple[Sequence[Any], int]]:
        for keys, buffer in zip(self._batches, itertools.cycle(range(len(self._buffers)))):
            self._buffers.wait_for(buffer)
            yield keys, buffer


class _PackedBatch(NamedTuple):
    """The items of a batch, without their crops, which are the first ``used`` bytes of a buffer."""

    items: list[Any]
    buffer: int
    used: int


class _Packing(Dataset[_PackedBatch | CoConError]):
    """The work of a worker. It returns errors, since PyTorch would turn their messages into tracebacks."""

    def __init__(self, dataset: Dataset[Any], memory_NX: Tensor) -> None:
        self._dataset = dataset
        self._memory_NX = memory_NX

    def __getitem__(self, request: tuple[Sequence[Any], int]) -> _PackedBatch | CoConError:
        keys, buffer = request
        packer = Packer(self._memory_NX[buffer])
        read = getattr(self._dataset, "__getitems__", functools.partial(map, self._dataset.__getitem__))
        try:
            items = [_replaced(item, Cutout, packer.pack) for item in read(keys)]
        except CoConError as error:
            return error
        # Arrays take the pipe. Each tensor would get a file of shared memory.
        return _PackedBatch(_replaced(items, Tensor, Tensor.numpy), buffer, packer.used)


def as_a_worker(dataset: CutClips[Any]) -> Callable[[Key], bytes]:
    """Return a function that does all the work of a worker for one item, so that this can be timed."""
    packing = _Packing(dataset, torch.empty(1, dataset.item_bytes, dtype=torch.uint8))
    return lambda key: pickle.dumps(packing[[key], 0])


def _unchanged(batch: ItemT) -> ItemT:
    return batch


def _replaced(value: Any, kind: type, function: Callable[[Any], Any]) -> Any:
    """Apply a function to all objects of a kind, within dictionaries, lists and named tuples."""
    if isinstance(value, kind):
        return function(value)
    if isinstance(value, dict):
        return {key: _replaced(part, kind, function) for key, part in value.items()}
    if isinstance(value, list):
        return [_replaced(part, kind, function) for part in value]
    if hasattr(value, "_make"):
        return value._make(_replaced(part, kind, function) for part in value)
    return value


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
            raise WorkerError(
                "there is too little shared memory for the workers", "lower workers, to 0 if need be"
            ) from error
        if dead is None:
            raise
        what_happened = dead[1].split(". ")[0].rstrip(". ")
        raise WorkerError(
            f"a process that loads data{what_happened}",
            "the kernel may have killed it for lack of memory: reduce workers or cache_megabytes",
        ) from error


def number_of_workers(wanted: Workers, device: torch.device) -> int:
    """Return how many worker processes should load data for a process that computes on a device.

    ``auto`` means as many as the process has threads on a GPU, but for the one that launches kernels, and at
    most :data:`MOST_WORKERS`; none on a CPU, whose threads compute.
    """
    automatic = min(torch.get_num_threads() - 1, MOST_WORKERS) if device.type == "cuda" else 0
    return automatic if wanted == "auto" else wanted


def clip_bytes(clip: Clip, shards: ShardSet, is_resized: bool = False) -> int:
    """Return the most bytes that a clip of a view takes in a loader's buffer.

    Args:
        clip: frames and crop sizes.
        shards: those of the view.
        is_resized: whether its crops may have another size than the encoder sees.
    """
    view = view_named(shards.view)
    if not view.is_picture or all(shard.codec == "keypoints" for shard in shards.shards):
        return 0
    final_bytes = clip.frames * crop_size(clip, view.name) ** 2 * view.channels
    return LARGEST_CROP * final_bytes if is_resized else final_bytes


def _init_worker(level: int, number: int) -> None:
    """Give a worker the message level and the plugins of its parent; it may be a new interpreter."""
    messages.set_up(level)
    load_plugins()
    log.debug("worker %d is process %d", number, os.getpid())
