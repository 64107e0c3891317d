"""Opens a network in ONNX Runtime on the CPU, without its telemetry and its log."""

from collections.abc import Sequence
from typing import Any

#: ONNX Runtime's level for fatal errors. It raises the others, so they need no log.
_FATAL = 4


def cpu_session(network: bytes, threads: int = 1, disabled_optimizers: Sequence[str] = ()) -> Any:
    """Return an ``onnxruntime.InferenceSession``.

    Args:
        network: the content of an ONNX file.
        threads: those of one operation. Further threads outlive a call, and are missing in a forked process.
        disabled_optimizers: the names of graph optimisers that must not run.
    """
    import onnxruntime

    onnxruntime.disable_telemetry_events()  # for a program that imported it before cocon
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = threads
    options.log_severity_level = _FATAL
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")  # other jobs share the cores
    return onnxruntime.InferenceSession(
        network, options, providers=["CPUExecutionProvider"], disabled_optimizers=list(disabled_optimizers)
    )
