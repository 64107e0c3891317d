"""Runs the encoder of time steps or of windows with ONNX Runtime, on the CPU."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np

from cocon.machine.onnx_session import cpu_session

# The names of the input and the output in the ONNX graph.
INPUT = "frames"
OUTPUT = "features"
#: These optimizers move the scaling of colours to a channels-last layout, where it is many times slower.
_HARMFUL = ["TransposeOptimizer", "TransposeOptimizer_CPUExecutionProvider"]
#: In ONNX Runtime 1.20, this one keeps our encoders from loading.
_FAULTY = ["MatMul_BatchNormalization_Fusion"]


class OnnxEncoder:
    """Maps blocks or windows of frames to features.

    Its threads end with each call. Those of ONNX Runtime would stay, and be missing in a forked process.

    Args:
        network: the content of an ONNX file.
        threads: the number of threads that share a batch.
        part: the number of blocks or windows that each thread encodes at a time.
    """

    def __init__(self, network: bytes, threads: int = 1, part: int = 16) -> None:
        self._session = cpu_session(network, disabled_optimizers=_HARMFUL + _FAULTY)
        self._threads = threads
        self._part = part

    def __call__(self, batch: np.ndarray) -> np.ndarray:
        """Return the features, float32 (B, D), of B blocks or windows."""
        parts = [{INPUT: batch[first : first + self._part]} for first in range(0, len(batch), self._part)]
        with ThreadPoolExecutor(self._threads) as pool:
            return np.concatenate(list(pool.map(lambda part: self._session.run([OUTPUT], part)[0], parts)))
