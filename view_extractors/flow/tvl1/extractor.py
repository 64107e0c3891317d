"""The backend ``tvl1``."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import numpy as np

from cocon.video import Instant
from view_extractors.base import Resources
from view_extractors.flow.base import FlowExtractor
from view_extractors.flow.tvl1 import cpu
from view_extractors.flow.tvl1.scheme import scheme_of
from view_extractors.networks.devices import torch_device, uses_gpu

if TYPE_CHECKING:
    from view_extractors.flow.tvl1.on_gpu import FlowQueue


class Tvl1(FlowExtractor):
    """TV-L1 flow (Zach, Pock and Bischof 2007; Sánchez et al. 2013) in our own code, see docs/views.md.

    On a CPU each thread takes a part of the pairs. On a GPU many are computed at once, and results are
    pending.

    Raises:
        CoConError: a GPU is requested and there is none.
        ModuleNotFoundError: a GPU is requested, and torch is not installed.
    """

    backend = "tvl1"

    def __init__(self, settings: Any) -> None:
        super().__init__(settings)
        self._scheme = scheme_of(self.options)

    def prepare(self, resources: Resources) -> None:
        """Choose the device."""
        super().prepare(resources)
        self._queue: FlowQueue | None = None
        if uses_gpu(resources, "flow"):
            from view_extractors.flow.tvl1.on_gpu import FlowQueue, Tvl1OnGpu

            self._queue = FlowQueue(Tvl1OnGpu(self._scheme, torch_device(resources, "flow")))

    def process_instants(self, instants: Sequence[Instant]) -> list[Any]:
        """Return the flow of each frame's pair; on a CPU, the pairs are divided among the threads."""
        if self._queue or self.resources.threads == 1:
            return super().process_instants(instants)
        with ThreadPoolExecutor(self.resources.threads) as pool:
            return self._flow_of_instants(instants, pool.map)

    def between(self, pictures: list[np.ndarray], scale: float = 1.0) -> list[Any]:
        """Return float flow on a CPU, and ``Pending`` quantised flow on a GPU."""
        if self._queue:
            return self._queue.submit(pictures, self.stored_size, self.settings.bound, scale)
        return super().between(pictures, scale)

    def flows(self, pictures: np.ndarray) -> np.ndarray:
        """Compute the flow between consecutive pictures on the CPU, see :meth:`FlowExtractor.flows`."""
        pairs = len(pictures) - 1
        threads = self.resources.threads
        if threads == 1 or pairs == 1:
            return np.stack(list(cpu.flows(pictures, self._scheme)))
        ends = [pairs * part // threads for part in range(threads + 1)]
        parts = [pictures[begin : end + 1] for begin, end in pairwise(ends) if end > begin]
        with ThreadPoolExecutor(threads) as pool:
            done = pool.map(lambda part: list(cpu.flows(part, self._scheme)), parts)
            return np.stack([flow for part in done for flow in part])
