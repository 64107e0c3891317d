"""Runs the encoder of time steps with ONNX Runtime, on the CPU."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np

# The names of the input and the output in the ONNX graph.
INPUT = "frames"
OUTPUT = "features"
#: Each thread encodes this many blocks at a time.
_PART = 16
#: These optimizers move the scaling of colours to a channels-last layout, where it is many times slower.
_HARMFUL = ["TransposeOptimizer", "TransposeOptimizer_CPUExecutionProvider"]


class OnnxEncoder:
    """Maps blocks of frames to features, as a :data:`~cocon.timelines.features.blocks.BlockEncoder`.

    Its threads end with each call. Those of ONNX Runtime would stay, and be missing in a forked process.

    Args:
        network: the content of an ONNX file.
        threads: the number of threads that share a batch.
    """

    def __init__(self, network: bytes, threads: int = 1) -> None:
        import onnxruntime

        onnxruntime.disable_telemetry_events()  # for a program that imported it before cocon
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        options.log_severity_level = 4  # errors are raised as well
        self._session = onnxruntime.InferenceSession(
            network, options, providers=["CPUExecutionProvider"], disabled_optimizers=_HARMFUL
        )
        self._threads = threads

    def __call__(self, x_BKHWC: np.ndarray) -> np.ndarray:
        """Return the features, float32 (B, D), of uint8 blocks of K frames."""
        parts = [{INPUT: x_BKHWC[first : first + _PART]} for first in range(0, len(x_BKHWC), _PART)]
        with ThreadPoolExecutor(self._threads) as pool:
            return np.concatenate(list(pool.map(lambda part: self._session.run([OUTPUT], part)[0], parts)))
