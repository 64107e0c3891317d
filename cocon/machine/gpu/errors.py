"""Recognises the errors of a GPU that are not bugs, and turns them into sentences for users."""

import contextlib
import os
import re
import shutil
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path

from cocon.errors import CoConError

#: tells a job how many jobs may share its card
JOBS_PER_GPU = "COCON_JOBS_PER_GPU"
#: exit status of a job that has run out of memory on a card that it shares
CROWDED = 76
_NO_SHARED_MEMORY = r"(?si:nccl.*(shared memory segment|/dev/shm|posix_fallocate))"
#: Libraries that allocate without torch have their own words, and some do not mention the memory.
_NO_MEMORY = (
    r"(CUDA|Cuda|HIP)\b.*out of memory",
    r"CU[A-Z]+_STATUS_\w*ALLOC(ATION)?_FAILED",
    r"CUBLAS_STATUS_NOT_INITIALIZED when calling `cublasCreate",
    r"Unable to find a valid cuDNN algorithm|unable to find an engine to execute",
    r"NVML_SUCCESS == r INTERNAL ASSERT FAILED.*CUDACachingAllocator",  # on a MIG slice
    _NO_SHARED_MEMORY,
)
_BUSY = "busy or unavailable"
#: the hint for each error, by a part of its message
_HINTS = {
    "no kernel image": "this build of torch does not support the card; `cocon gpu` says which one does",
    "driver version is insufficient": "`cocon gpu` says which driver or build of torch to install",
    "unsupported toolchain": "the driver is older than this build of torch; update it",
    _BUSY: "another program has exclusive use of it, see `nvidia-smi`; run the same command again later",
    "uncorrectable ECC error": "its memory is faulty; run the same command again on another GPU",
}


def gibibytes(size: float) -> str:
    """Format a number of bytes in GiB, the unit of nvidia-smi and torch."""
    return f"{size / 2**30:.1f} GiB"


def first_line(error: object) -> str:
    """Return the first line of an error, without torch's advice for debugging."""
    return str(error).strip().partition("\n")[0] or type(error).__name__


def sharing_jobs() -> int:
    """Return how many jobs may share the card of this process; 1 if it has the card to itself."""
    return int(os.environ.get(JOBS_PER_GPU, "1"))


def is_out_of_memory(error: BaseException) -> bool:
    """Return whether an error means that a GPU, or the way between several, has run out of memory."""
    if isinstance(error, getattr(sys.modules.get("torch"), "OutOfMemoryError", ())):
        return True
    return isinstance(error, RuntimeError) and any(re.search(words, str(error)) for words in _NO_MEMORY)


def is_taken(error: BaseException) -> bool:
    """Return whether an error means that the GPU is full or busy, and not that it is faulty."""
    return is_out_of_memory(error) or _BUSY in str(error)


def explain_gpu(error: BaseException, key: str = "") -> CoConError | None:
    """Return a GPU's error for users, or None for bugs and other errors. ``key`` is what sizes the work."""
    if is_out_of_memory(error) and re.search(_NO_SHARED_MEMORY, str(error)):
        hint = "give the container more (docker run --shm-size=8g), or set NCCL_SHM_DISABLE=1"
        return CoConError("/dev/shm has too little shared memory for the exchange between GPUs", hint)
    if is_out_of_memory(error):
        cure = f"lower {key}" if key else "use the CPU (`device: cpu`, `--device cpu`)"
        hint = f"end other programs that use it (`nvidia-smi` lists them), or {cure}; finished work is kept"
        explained = CoConError(f"{_the_gpu()} is out of memory", hint)
        if sharing_jobs() > 1:
            explained = CoConError(f"{explained.message}, beside other jobs")
            explained.exit_code = CROWDED
        return explained
    for sign, hint in _HINTS.items():
        if isinstance(error, RuntimeError) and "CUDA" in str(error) and sign in str(error):
            return CoConError(f"{_the_gpu()} cannot compute: {first_line(error)}", hint)
    return None


@contextlib.contextmanager
def sized_by(key: str = "") -> Iterator[None]:
    """Turn a GPU's errors into CoConErrors. After a lack of memory, the hint is to lower ``key``."""
    try:
        yield
    except RuntimeError as error:
        if explained := explain_gpu(error, key):
            raise explained from error
        raise


def why_without_triton(error: Exception) -> str:
    """Return the cause and the cure of an error of fused kernels. A lack of memory is raised again."""
    if is_out_of_memory(error):
        raise error
    if isinstance(error, OSError) and error.filename and not isinstance(error, FileNotFoundError):
        return f"{first_line(error)}; set TRITON_CACHE_DIR to a folder that can be written"
    if not (os.environ.get("CC") or shutil.which("gcc") or shutil.which("clang")):
        return "Triton needs a C compiler; install gcc, or name one in CC"
    if not Path(sysconfig.get_paths()["include"], "Python.h").exists():
        return "Triton needs Python's headers (Python.h); install them, on Debian and Ubuntu as python3-dev"
    return first_line(error)


def _the_gpu() -> str:
    try:
        cuda = sys.modules["torch"].cuda
        card = cuda.get_device_properties(cuda.current_device())
    except (KeyError, RuntimeError, AssertionError):  # a build without CUDA asserts
        return "the GPU"
    return f"the GPU {card.name} ({gibibytes(card.total_memory)})"
