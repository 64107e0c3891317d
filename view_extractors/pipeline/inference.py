"""Where an extractor's inference runs, by which network, and in batches that fit into a GPU's memory."""

import sys
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from pydantic import BaseModel

from cocon.registry.backends import BACKENDS
from cocon.video import Instant
from view_extractors.base import Extractor, Resources, SharedNetwork
from view_extractors.networks.devices import uses_gpu

T = TypeVar("T")
R = TypeVar("R")


def on_gpu(extractor: Extractor, resources: Resources) -> bool:
    """Whether an extractor's inference runs on a GPU."""
    entry = BACKENDS.get(extractor.view, {}).get(extractor.backend)
    return entry is not None and entry.may_use_gpu(resources.device) and uses_gpu(resources)


def frames_at_once(gpu: bool) -> int:
    """Frames per batch by default: few leave a GPU mostly idle, and a CPU gains nothing by many."""
    return 64 if gpu else 16


NetworkKey = tuple[type[SharedNetwork], BaseModel | None]


def network_key(extractor: Extractor) -> NetworkKey | None:
    """Extractors with the same key share a network."""
    return (extractor.network, extractor.options) if extractor.network else None


def work_of(
    extractor: Extractor, batch: Sequence[Instant], found: Sequence[Any]
) -> tuple[Callable[[Sequence[Any]], list[Any]], Sequence[Any]]:
    """The method that processes a batch, and its argument: pairs, or what was ``found`` in the frames."""
    if extractor.motion and batch[0].pair:
        return extractor.process_pairs, [instant.pair for instant in batch]
    return extractor.process, found


class FittingBatches:
    """Calls functions on batches that fit the GPU's memory, and keeps the batch size that fitted.

    The results do not change: no backend's result depends on how frames are cut into batches, and one that
    raises keeps its state (see :meth:`view_extractors.base.Extractor.process`).

    Args:
        halved: called with the new size of the batches.
    """

    def __init__(self, halved: Callable[[int], None]) -> None:
        self._halved = halved
        self._largest = sys.maxsize

    def __call__(self, function: Callable[[Sequence[T]], list[R]], batch: Sequence[T]) -> list[R]:
        """The results of ``function`` for the whole batch, one or several parts at a time.

        Raises:
            Exception: what the function raises, if that is not a lack of GPU memory for several frames.
        """
        results: list[R] = []
        done = 0
        while done < len(batch):
            part = batch[done : done + self._largest]
            try:
                results += function(part)
                done += len(part)
                continue
            except Exception as error:
                if len(part) == 1 or not _out_of_memory(error):
                    raise
            # The exception has been released by now, and with it the memory of the failed call.
            self._largest = len(part) // 2
            sys.modules["torch"].cuda.empty_cache()
            self._halved(self._largest)
        return results


def _out_of_memory(error: Exception) -> bool:
    """Whether this is torch's error; torch is only imported where a backend uses it."""
    torch = sys.modules.get("torch")
    return torch is not None and isinstance(error, torch.OutOfMemoryError)
