"""The simulated GPU refuses what a real one does. `make test-simulated-gpu` switches it on."""

import multiprocessing
import sys

import pytest
import torch

pytestmark = [
    pytest.mark.gpu,
    pytest.mark.skipif("simulated_cuda" not in sys.modules, reason="the GPU is not simulated"),
]
FAULTS = {
    "mixed devices": (lambda x: x + torch.ones(2, 2), "same device"),
    "a network left on the host": (lambda x: torch.nn.Linear(2, 2)(x), "same device"),
    "an index on the device": (lambda x: torch.ones(2)[x.long()], "same device"),
    "numpy": (lambda x: x.numpy(), "can't convert"),
    "the host's generator": (lambda x: x.uniform_(generator=torch.Generator()), "for generator"),
    "mixed precision": (lambda x: x.half() @ x, "same dtype"),
    "a product of integers": (lambda x: x.long() @ x.long(), "not implemented"),
}


def ones() -> torch.Tensor:
    return torch.ones(2, 2, device="cuda")


@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_is_an_error(fault: str) -> None:
    compute, message = FAULTS[fault]
    with pytest.raises((RuntimeError, TypeError), match=message):
        compute(ones())


def test_an_asynchronous_copy_arrives_with_the_synchronisation() -> None:
    copy = ones().to("cpu", non_blocking=True)
    assert copy.isnan().all()
    torch.cuda.synchronize()
    assert copy.sum() == 4


def test_waiting_can_be_forbidden() -> None:
    total = ones().sum()
    torch.cuda.set_sync_debug_mode("error")
    try:
        with pytest.raises(RuntimeError, match="synchronizing"):
            total.item()
    finally:
        torch.cuda.set_sync_debug_mode("default")


def test_a_fork_cannot_use_the_device() -> None:
    ones()
    child = multiprocessing.get_context("fork").Process(target=ones)
    child.start()
    child.join()
    assert child.exitcode == 1
