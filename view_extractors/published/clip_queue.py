"""Gathers the clips of consecutive videos into batches for a GPU."""

import sys
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor

import numpy as np

from cocon.machine.gpu.errors import is_out_of_memory

#: Sixteen clips have about 20,000 tokens, which keep a large GPU busy.
_MOST_CLIPS = 16


class ClipQueue:
    """Encodes clips in a thread of its own, while the next videos are decoded.

    A batch consists of the clips that arrived while the one before was computed, so nothing waits for a batch
    to become full. If the GPU's memory runs out, batches are halved.

    Args:
        encode: maps clips of one shape to one result each.
    """

    def __init__(self, encode: Callable[[Sequence[np.ndarray]], np.ndarray]) -> None:
        self._encode = encode
        self._batch_size = _MOST_CLIPS
        self._waiting: deque[tuple[np.ndarray, Future[np.ndarray]]] = deque()
        self._thread = ThreadPoolExecutor(1, "clips")

    def submit(self, clip: np.ndarray) -> Future[np.ndarray]:
        """Queue a clip, and return its future result."""
        result: Future[np.ndarray] = Future()
        self._waiting.append((clip, result))
        self._thread.submit(self._work)
        return result

    def _work(self) -> None:
        """Encode all clips that wait, those of one shape together."""
        requests = [self._waiting.popleft() for _ in range(len(self._waiting))]
        for shape in dict.fromkeys(clip.shape for clip, _ in requests):
            clips = [clip for clip, _ in requests if clip.shape == shape]
            futures = [future for clip, future in requests if clip.shape == shape]
            try:
                results = self._in_batches(clips)
            except BaseException as error:
                for future in futures:
                    future.set_exception(error)
            else:
                for future, result in zip(futures, results, strict=True):
                    future.set_result(result)

    def _in_batches(self, clips: Sequence[np.ndarray]) -> list[np.ndarray]:
        results: list[np.ndarray] = []
        while batch := clips[len(results) : len(results) + self._batch_size]:
            try:
                results.extend(self._encode(batch))
                continue
            except RuntimeError as error:
                if len(batch) == 1 or not is_out_of_memory(error):
                    raise
            # The exception has been released by now, and with it the memory of the failed call.
            self._batch_size = len(batch) // 2
            sys.modules["torch"].cuda.empty_cache()
        return results
