"""Turns the CUDA errors that are not bugs into sentences for users."""

import contextlib
import re
import sys
from collections.abc import Iterator

from cocon.errors import CoConError

#: cuBLAS, cuDNN and CUDA itself allocate without torch, and have errors of their own
_NO_MEMORY = re.compile(r"CUDA error: out of memory|CU[A-Z]+_STATUS_\w*ALLOC(ATION)?_FAILED")
_BUSY = "busy or unavailable"
#: the hint for each error, by a part of its message
_HINTS = {
    "no kernel image": "this build of torch does not support the card; `cocon gpu` says which one does",
    "driver version is insufficient": "`cocon gpu` says which driver or build of torch to install",
    "unsupported toolchain": "the driver is older than this build of torch; update it",
    _BUSY: "another program has exclusive use of it, see `nvidia-smi`; run the same command again when it "
    "is free",
    "uncorrectable ECC error": "its memory is faulty; run the same command again on another GPU",
}


def gibibytes(size: float) -> str:
    """Format a number of bytes in GiB, the unit of nvidia-smi and torch."""
    return f"{size / 2**30:.1f} GiB"


def first_line(error: object) -> str:
    """Return the first line of an error, without torch's advice for debugging."""
    return str(error).strip().partition("\n")[0] or type(error).__name__


def is_out_of_memory(error: BaseException) -> bool:
    """Return whether an error means that a GPU has run out of memory."""
    torch_error = getattr(sys.modules.get("torch"), "OutOfMemoryError", ())
    return isinstance(error, torch_error) or (
        isinstance(error, RuntimeError) and bool(_NO_MEMORY.search(str(error)))
    )


def free_memory(device: object) -> int:
    """Return the bytes that this process could still allocate on its GPU, those of torch's cache included."""
    cuda = sys.modules["torch"].cuda
    free, _ = cuda.mem_get_info(device)
    return int(free + cuda.memory_reserved(device) - cuda.memory_allocated(device))


def is_taken(error: BaseException) -> bool:
    """Return whether an error means that the GPU is full or busy, and not that it is faulty."""
    return is_out_of_memory(error) or _BUSY in str(error)


def explain_gpu(error: BaseException) -> CoConError | None:
    """Return a GPU's error in the form that users are shown, or None for bugs and other errors."""
    if is_out_of_memory(error):
        return _no_memory()
    if isinstance(error, RuntimeError) and "CUDA" in str(error):
        for sign, hint in _HINTS.items():
            if sign in str(error):
                return CoConError(f"{_the_gpu()} cannot compute: {first_line(error)}", hint)
    return None


@contextlib.contextmanager
def sized_by(key: str = "") -> Iterator[None]:
    """Turn a GPU's out-of-memory error into a CoConError, whose hint says to lower the setting ``key``."""
    try:
        yield
    except RuntimeError as error:
        if not is_out_of_memory(error):
            raise
        raise _no_memory(key) from error


def _no_memory(key: str = "") -> CoConError:
    cure = f"lower {key}" if key else "use the CPU (`device: cpu`, `--device cpu`)"
    return CoConError(
        f"{_the_gpu()} is out of memory",
        f"end other programs that use it (`nvidia-smi` lists them), or {cure}; finished work is kept",
    )


def _the_gpu() -> str:
    try:
        cuda = sys.modules["torch"].cuda
        card = cuda.get_device_properties(cuda.current_device())
    except (KeyError, RuntimeError, AssertionError):  # a build without CUDA asserts
        return "the GPU"
    return f"the GPU {card.name} ({gibibytes(card.total_memory)})"
