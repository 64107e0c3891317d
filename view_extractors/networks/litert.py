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
"""A function that maps ``uint8`` pictures of one size (H, W, 3) to one array each."""
_STDERR = threading.Lock()


def import_litert(module: str, user: str) -> Any:
    """Import ``ai_edge_litert.<module>``; ``user`` names what needs it, for the error.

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
    """A LiteRT network with one input. It is not thread-safe.

    Raises:
        AssetError: ai-edge-litert is not installed.
    """

    def __init__(self, path: Path, threads: int = 1) -> None:
        litert = import_litert("interpreter", path.name)
        # On Windows it cannot open a path with letters outside ASCII, such as those of a user's name.
        self._interpreter = litert.Interpreter(model_content=path.read_bytes(), num_threads=threads)
        self._input = self._interpreter.get_input_details()[0]
        self._shape: tuple[int, ...] = ()

    def __call__(self, picture_HWC: np.ndarray) -> dict[tuple[int, ...], np.ndarray]:
        """Run the network on a picture of its input's type, and return the outputs by their shapes."""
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
    """Return a function that runs a network on many pictures, with one copy of the network per thread.

    Args:
        path: the TensorFlow Lite file.
        threads: the number of threads.
        work: computes the result from a network and one picture.
    """
    idle_networks: SimpleQueue[LiteRt] = SimpleQueue()
    for _ in range(threads):
        idle_networks.put(LiteRt(path))
    map_pictures: Callable[..., Any] = ThreadPoolExecutor(threads).map if threads > 1 else map

    def run_picture(picture: np.ndarray) -> np.ndarray:
        network = idle_networks.get()
        try:
            return work(network, picture)
        finally:
            idle_networks.put(network)

    return lambda pictures: list(map_pictures(run_picture, pictures))
