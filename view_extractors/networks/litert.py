"""Networks in TensorFlow Lite files, run by LiteRT on a CPU."""

import contextlib
import importlib
import os
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue
from typing import Any

import numpy as np

from cocon.errors import AssetError
from cocon.installation import failed_import, how_to_install

Runner = Callable[[Sequence[np.ndarray]], list[np.ndarray]]
"""From pictures of one size, ``uint8`` (H, W, 3), to an array for each."""
_STDERR = threading.Lock()


def import_litert(module: str, user: str) -> Any:
    """The module ``ai_edge_litert.<module>``; ``user`` is what needs it.

    Raises:
        AssetError: ai-edge-litert is not installed.
    """
    try:
        return importlib.import_module(f"ai_edge_litert.{module}")
    except ImportError as error:
        install = how_to_install("ai_edge_litert")
        raise AssetError(*failed_import(user, "ai-edge-litert", error, install)) from error


@contextlib.contextmanager
def _without_info() -> Iterator[None]:
    """Drop the INFO lines that LiteRT's C++ code writes to stderr; no setting turns them off."""
    with _STDERR, tempfile.TemporaryFile() as held, open(os.dup(2), "wb") as stderr:
        os.dup2(held.fileno(), 2)
        try:
            yield
        finally:
            os.dup2(stderr.fileno(), 2)
            held.seek(0)
            stderr.writelines(line for line in held if not line.startswith(b"INFO: "))


class LiteRt:
    """One network with one input. It is for one thread at a time.

    Raises:
        AssetError: ai-edge-litert is not installed.
    """

    def __init__(self, path: Path, threads: int = 1) -> None:
        litert = import_litert("interpreter", path.name)
        self._interpreter = litert.Interpreter(str(path), num_threads=threads)
        self._input = self._interpreter.get_input_details()[0]
        self._shape: tuple[int, ...] = ()

    def __call__(self, picture_HWC: np.ndarray) -> dict[tuple[int, ...], np.ndarray]:
        """The outputs by their shapes, for a picture of the input's type."""
        if picture_HWC.shape != self._shape:
            self._interpreter.resize_tensor_input(self._input["index"], (1, *picture_HWC.shape))
            with _without_info():
                self._interpreter.allocate_tensors()
            self._outputs = {
                tuple(output["shape"].tolist()): output["index"]
                for output in self._interpreter.get_output_details()
            }
            self._shape = picture_HWC.shape
        self._interpreter.set_tensor(self._input["index"], picture_HWC[None])
        self._interpreter.invoke()
        return {shape: self._interpreter.get_tensor(index) for shape, index in self._outputs.items()}


def on_cpu(path: Path, threads: int, work: Callable[[LiteRt, np.ndarray], np.ndarray]) -> Runner:
    """Copies of a file's network, one per thread; the result for a picture is ``work(network, picture)``."""
    free: SimpleQueue[LiteRt] = SimpleQueue()
    for _ in range(threads):
        free.put(LiteRt(path))
    each: Callable[..., Any] = ThreadPoolExecutor(threads).map if threads > 1 else map

    def with_one(picture: np.ndarray) -> np.ndarray:
        network = free.get()
        try:
            return work(network, picture)
        finally:
            free.put(network)

    return lambda pictures: list(each(with_one, pictures))
