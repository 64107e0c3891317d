"""The wordings are those of public reports of torch, cuDNN, Triton and NCCL."""

import sysconfig
from pathlib import Path

import pytest
import torch

from cocon.errors import CoConError
from cocon.machine.gpu.errors import (
    CROWDED,
    JOBS_PER_GPU,
    explain_gpu,
    is_out_of_memory,
    sized_by,
    why_without_triton,
)

SMALL_SHM = (
    "NCCL error in: NCCLUtils.cpp:94, unhandled system error, NCCL version 2.29.7\nLast error:\n"
    "Error while creating shared memory segment /dev/shm/nccl-abcdef (size 9637888)"
)


@pytest.mark.parametrize(
    "text",
    [
        "CUDA error: out of memory",
        "CUDA driver error: out of memory",
        "Triton Error [CUDA]: out of memory",
        "NCCL error, unhandled cuda error\nLast error:\nCuda failure 2 'out of memory'",
        "CUDA error: CUBLAS_STATUS_ALLOC_FAILED when calling `cublasCreate(handle)`",
        "CUDA error: CUBLAS_STATUS_NOT_INITIALIZED when calling `cublasCreate(handle)`",
        "cuDNN error: CUDNN_STATUS_INTERNAL_ERROR_DEVICE_ALLOCATION_FAILED",
        "Unable to find a valid cuDNN algorithm to run convolution",
        "FIND was unable to find an engine to execute this computation",
        'NVML_SUCCESS == r INTERNAL ASSERT FAILED at "c10/cuda/CUDACachingAllocator.cpp":1154',
    ],
)
def test_a_lack_of_memory_names_the_setting(text: str) -> None:
    with pytest.raises(CoConError, match="is out of memory") as error, sized_by("batch_size"):
        raise RuntimeError(text)
    assert "lower batch_size" in error.value.hint
    assert error.value.exit_code == 2


@pytest.mark.parametrize(
    "text",
    [
        "CUDA error: an illegal memory access was encountered",
        "NCCL error: remote process exited or there was a network error",
        "DefaultCPUAllocator: not enough memory",
        "unable to allocate shared memory(shm) for file </torch_7_1_0>",
    ],
)
def test_other_errors_are_none(text: str) -> None:
    assert not is_out_of_memory(RuntimeError(text))
    with pytest.raises(RuntimeError), sized_by("batch_size"):
        raise RuntimeError(text)


def test_too_little_shared_memory_is_not_blamed_on_the_card_or_the_network() -> None:
    error = explain_gpu(torch.distributed.DistBackendError(SMALL_SHM), "batch_size")
    assert "/dev/shm" in error.message
    assert "--shm-size" in error.hint


def test_beside_other_jobs_it_has_a_status_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(JOBS_PER_GPU, "2")
    assert explain_gpu(torch.OutOfMemoryError()).exit_code == CROWDED


def test_a_failure_of_triton_names_its_cure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    failure = RuntimeError("gcc returned 1\nand more")
    monkeypatch.setattr(sysconfig, "get_paths", lambda: {"include": str(tmp_path)})
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CC", raising=False)
    assert "C compiler" in why_without_triton(failure)
    monkeypatch.setenv("CC", "gcc")
    assert "python3-dev" in why_without_triton(failure)
    (tmp_path / "Python.h").touch()
    assert why_without_triton(failure) == "gcc returned 1"
    assert "TRITON_CACHE_DIR" in why_without_triton(PermissionError(13, "denied", "/home/.triton"))
    with pytest.raises(torch.OutOfMemoryError):
        why_without_triton(torch.OutOfMemoryError())
