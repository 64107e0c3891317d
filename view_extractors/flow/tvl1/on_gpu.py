"""TV-L1 on a GPU, from grey pictures to quantised flow.

Pictures are uploaded as bytes, and two bytes per stored pixel are downloaded. Importing this imports torch.
"""

import functools
import logging
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

import numpy as np
import torch
from torch import Tensor

from cocon.machine.gpu.errors import is_out_of_memory, why_without_triton
from view_extractors.base import Pending
from view_extractors.flow.base import stored_bytes
from view_extractors.flow.tvl1 import batched
from view_extractors.flow.tvl1.scheme import Scheme
from view_extractors.networks.devices import at_once, host_bytes, stacked_on

log = logging.getLogger(__name__)

#: The largest number of pixels in a batch of pairs, which is enough to keep a large GPU busy.
_PIXELS = 1 << 25
#: bytes of memory per pixel of a pair, with the planes of all levels
_BYTES_PER_PIXEL = 250
#: How far (px) the fused kernels may differ from plain torch in :func:`check`.
_TOLERANCE = 0.01


class Tvl1OnGpu:
    """Computes the flow of many pairs at once, or of fewer if the memory is too small.

    Args:
        scheme: the parameters of the method.
        device: where to compute; a CPU can stand in for a GPU.
        refine: how a level is computed; by default by fused kernels, if Triton can be used.
    """

    def __init__(self, scheme: Scheme, device: torch.device, refine: batched.Refine | None = None) -> None:
        self._scheme = scheme
        self._device = device
        self._refine = refine or best_refine(device)
        self._pixels = _PIXELS

    def at_once(self, height: int, width: int) -> int:
        """Return how many pairs of such pictures to compute together."""
        pairs = max(1, self._pixels // (height * width))
        if self._device.type != "cuda":
            return pairs
        return min(pairs, at_once(self._device, _BYTES_PER_PIXEL * height * width))

    def flows(self, pictures: Sequence[np.ndarray]) -> np.ndarray:
        """Return the flow (px) between ``uint8`` pictures (H, W), as ``float32`` (T - 1, H, W, 2)."""
        parts = [flow.permute(0, 2, 3, 1).contiguous() for flow in self._parts(pictures)]
        return np.concatenate([part.cpu().numpy() for part in parts])

    def stored(
        self, pictures: Sequence[np.ndarray], size: tuple[int, int], bound: float | np.ndarray
    ) -> np.ndarray:
        """Return the flow scaled to ``size`` and quantised, as ``uint8`` (T - 1, h, w, 2).

        The bytes are those of :func:`~view_extractors.flow.base.rescale_flow` and
        :func:`~view_extractors.flow.base.flow_to_bytes`; ``bound`` is one for all pairs, or one for each.
        """
        output = host_bytes((len(pictures) - 1, *size, 2), self._device)
        bounds = np.full(len(pictures) - 1, bound, np.float32)
        done = 0
        for flow in self._parts(pictures):
            part = slice(done, done + len(flow))
            output[part].copy_(stored_bytes(flow, size, bounds[part]), non_blocking=True)
            done += len(flow)
        if self._device.type == "cuda":
            torch.cuda.current_stream(self._device).synchronize()
        return output.numpy()

    @torch.inference_mode()
    def _parts(self, pictures: Sequence[np.ndarray]) -> Iterator[Tensor]:
        """Yield the flow (n, 2, H, W) on the device, for as many pairs at a time as fit."""
        height, width = pictures[0].shape
        pixels_THW = stacked_on(pictures, self._device)
        begin = 0
        while begin < len(pictures) - 1:
            part = pixels_THW[begin : begin + self.at_once(height, width) + 1]
            flow = self._flow(part)
            if flow is not None:
                yield flow
                begin += len(flow)

    def _flow(self, part_THW: Tensor) -> Tensor | None:
        """Return the flow of some pictures; if memory runs out, halve later batches and return None."""
        try:
            if self._device.type == "cuda":
                torch.cuda.set_device(part_THW.device)  # each thread has its own, on which Triton works
            return batched.flow_of_pairs(part_THW.float(), self._scheme, self._refine)
        except RuntimeError as error:
            if len(part_THW) == 2 or not is_out_of_memory(error):
                raise
        # The exception has been released by now, and with it the memory of the failed call.
        torch.cuda.empty_cache()
        self._pixels = (len(part_THW) - 1) // 2 * part_THW[0].numel()
        return None


@dataclass(frozen=True)
class Request:
    """Consecutive pictures of one video whose flow is to be computed.

    Attributes:
        pictures: ``uint8`` (H, W), at least two.
        size: height and width of the stored flow.
        bound: px of the stored size that the largest byte stands for.
        scale: the flow is multiplied by this.
        stored: the result, ``uint8`` (T - 1, h, w, 2).
    """

    pictures: Sequence[np.ndarray]
    size: tuple[int, int]
    bound: float
    scale: float = 1.0
    stored: Future[np.ndarray] = field(default_factory=Future)

    def fits(self, other: "Request") -> bool:
        """Return whether this request can share a batch with another."""
        same = (self.size, self.bound) == (other.size, other.bound)
        return same and self.pictures[0].shape == other.pictures[0].shape


class FlowQueue:
    """Computes flow in a thread of its own, for one or several videos.

    A small batch leaves a GPU mostly idle. While a batch is computed, requests collect; the next batch
    consists of all that wait then, up to the number of pairs that the GPU takes at once. So batches are
    as large as the other stages of the extraction allow, and nothing waits for a batch to become full.
    A result does not depend on the batch that it was in.
    """

    def __init__(self, gpu: Tvl1OnGpu) -> None:
        self._gpu = gpu
        self._waiting: deque[Request] = deque()
        self._thread = ThreadPoolExecutor(1, "flow")

    def submit(
        self, pictures: Sequence[np.ndarray], size: tuple[int, int], bound: float, scale: float = 1.0
    ) -> list[Pending]:
        """Queue a :class:`Request`, and return a pending ``uint8`` flow (h, w, 2) for each pair."""
        request = Request(pictures, size, bound, scale)
        self._waiting.append(request)
        self._thread.submit(self._work)
        return [Pending(request.stored, index) for index in range(len(pictures) - 1)]

    def _work(self) -> None:
        """Compute the request at the head of the queue, with those that follow and fit into its batch."""
        waiting = self._waiting
        if not waiting:  # the request was part of an earlier batch
            return
        first = waiting.popleft()
        batch = [first]
        try:
            room = self._gpu.at_once(*first.pictures[0].shape) - len(first.pictures)
            while waiting and waiting[0].fits(first) and len(waiting[0].pictures) <= room:
                room -= len(waiting[0].pictures)
                batch.append(waiting.popleft())
            pictures, begins = joined(batch)
            pair_counts = np.diff([*begins, len(pictures) - 1])
            scales = np.repeat([request.scale for request in batch], pair_counts)
            stored = self._gpu.stored(pictures, first.size, first.bound / scales)
        except BaseException as error:
            for request in batch:
                request.stored.set_exception(error)
        else:
            for request, begin in zip(batch, begins, strict=True):
                request.stored.set_result(stored[begin : begin + len(request.pictures) - 1])


def joined(batch: Sequence[Request]) -> tuple[list[np.ndarray], list[int]]:
    """Concatenate the pictures of all requests; also return the index of each request's first one.

    A request that continues the previous one shares a picture with it. At other boundaries, the flow of one
    pair is computed and not used.
    """
    pictures: list[np.ndarray] = []
    begins = []
    for request in batch:
        if pictures and pictures[-1] is request.pictures[0]:
            pictures.pop()
        begins.append(len(pictures))
        pictures += request.pictures
    return pictures, begins


@functools.cache
def best_refine(device: torch.device) -> batched.Refine:
    """Return the fused kernels if they work on this device; otherwise warn, and return plain torch.

    Triton comes with torch where there is a GPU, but it needs a C compiler and a GPU that it supports.
    """
    if device.type != "cuda":
        return batched.refine
    try:
        from view_extractors.flow.tvl1 import fused

        check(fused.refine, device)
    except Exception as error:
        reason = why_without_triton(error)
        log.warning("TV-L1 runs without its fused kernels, several times slower: %s", reason)
        return batched.refine
    return fused.refine


def check(refine: batched.Refine, device: torch.device) -> None:
    """Compare a way to compute levels with single torch operations, on a small pair.

    Raises:
        ArithmeticError: the flows differ.
    """
    scheme = Scheme(0.15, 0.3, 2, 0.8, warps=2, iterations=7, epsilon=0.0, median_filter=3)
    y_H1 = torch.arange(45.0, device=device)[:, None]
    x_W = torch.arange(70.0, device=device)
    pair_2HW = torch.stack(
        [120 + 60 * torch.sin((x_W + shift) / 4) * torch.cos((y_H1 - shift) / 5) for shift in (0.0, 0.7)]
    )
    with torch.inference_mode():
        actual = batched.flow_of_pairs(pair_2HW, scheme, refine)
        expected = batched.flow_of_pairs(pair_2HW, scheme, batched.refine)
    difference = float((actual - expected).abs().max())
    if not difference < _TOLERANCE:  # also true for NaN
        raise ArithmeticError(f"their flow is {difference:.3g} px away from the correct flow")
