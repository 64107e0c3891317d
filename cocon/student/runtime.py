"""Runs the student's network with ONNX Runtime on the CPU, without torch."""

import logging
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np

from cocon.errors import AssetError, CheckpointError
from cocon.files import atomic_path
from cocon.files.assets import cache_folder, cache_lock
from cocon.installation import how_to_install, is_installed
from cocon.machine.onnx_session import cpu_session
from cocon.registry.published_models import PINNED
from cocon.registry.views import MOBILENET
from cocon.student.maps import INPUT, Maps

log = logging.getLogger(__name__)

#: The name of the network's file, among the results and in a model.
FILE = f"{MOBILENET}.onnx"
#: Part of the name of the cached file. Raise it when the conversion changes.
_CONVERSION = 1


class Network:
    """The student's network, with or without its keypoint head.

    Its threads end with each call. Those of ONNX Runtime would stay, and be missing in a forked process.

    Args:
        path: its ONNX file; None for the backbone alone.
        threads: the number of threads that share the frames of a call.

    Raises:
        CoConError: the file is missing or damaged, or the backbone's cannot be made here.
    """

    def __init__(self, path: Path | None = None, threads: int = 1) -> None:
        # A run never repeats a training unasked, so it would not replace a deleted result.
        hint = "copy it again, or repeat your `cocon run` with --forcerun teach"
        if path is None:
            path = untaught_file()
            hint = "delete it, and run the same command again"
        try:
            self._session = cpu_session(path.read_bytes())
        except ImportError:  # a missing package says nothing about the file
            raise
        except Exception as error:  # those of ONNX Runtime have no other base in common
            raise CheckpointError(f"the network {path} is missing or damaged", hint) from error
        self._threads = threads

    @property
    def has_head(self) -> bool:
        """Whether it is distilled, and so gives heatmaps."""
        return len(self._session.get_outputs()) == len(Maps._fields)

    def __call__(self, frames_NHWC: np.ndarray) -> Maps:
        """Return the maps of at least one ``uint8`` RGB frame of the network's size."""
        inputs = [{INPUT: frame_HWC[None]} for frame_HWC in frames_NHWC]
        with ThreadPoolExecutor(self._threads) as pool:
            outputs = list(pool.map(lambda frame: self._session.run(None, frame), inputs))
        return Maps(*(np.concatenate(maps) for maps in zip(*outputs, strict=True)))


def untaught_file() -> Path:
    """Return the ONNX file of the backbone alone in the cache. It is downloaded and converted once.

    Raises:
        AssetError: that is necessary, and the weights are out of reach or torch is not installed.
    """
    checksum = PINNED[MOBILENET].files["model.safetensors"]
    path = cache_folder() / "published" / f"{MOBILENET}-{checksum[:16]}-{_CONVERSION}.onnx"
    if path.is_file():
        return path
    if not is_installed("torch"):
        raise AssetError(
            f"{PINNED[MOBILENET].title} is converted with torch at its first use, and torch is not installed",
            how_to_install("transformers"),
        )
    from cocon.student.network import Student

    with cache_lock(path.name):
        if not path.is_file():
            log.info("converting %s to ONNX; this happens once", MOBILENET)
            network = Student().as_onnx()
            with atomic_path(path) as temporary:
                temporary.write_bytes(network)
    return path
