import pickle
import platform
import subprocess
import sys
from typing import Any
from unittest.mock import Mock

import pytest
import torch

from cocon.data.loader import number_of_workers
from cocon.errors import CheckpointError, ConfigError
from cocon.training.devices import World, resolve_device, world


def test_device() -> None:
    assert resolve_device("cpu") == torch.device("cpu")
    assert resolve_device("auto").type == ("cuda" if torch.cuda.is_available() else "cpu")


@pytest.mark.skipif(torch.cuda.is_available(), reason="there is a GPU")
def test_missing_gpu() -> None:
    with pytest.raises(ConfigError, match="no CUDA device"):
        resolve_device("cuda")


def test_threads() -> None:
    before = torch.get_num_threads()
    try:
        for threads in (before + 1, before + 2):
            with world("cpu", threads=threads) as alone:
                assert torch.get_num_threads() == threads
                assert (alone.rank, alone.size) == (0, 1)
        with world("cpu"):
            assert torch.get_num_threads() == before + 2
    finally:
        torch.set_num_threads(before)


def test_a_gpu_has_a_loader_for_each_further_core_of_its_job(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cocon.training.devices.choose_device", lambda *_: "cuda:0")
    monkeypatch.setenv("OMP_NUM_THREADS", "13")
    before = torch.get_num_threads()
    try:
        with world("cuda") as here:
            assert number_of_workers("auto", here.device) == 12
    finally:
        torch.set_num_threads(before)


COUNT_FAULTS = """
import resource, torch
from cocon.training.devices import keep_freed_memory

def faults():
    for _ in range(20):  # malloc needs some rounds until it has a place
        torch.ones(16_000_000)
    before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    for _ in range(5):
        torch.ones(16_000_000)  # 64 MB
    return resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before

first = faults()
keep_freed_memory()
print(first, faults())
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="acts on glibc only")
@pytest.mark.thorough
def test_kept_memory_is_not_cleared_again() -> None:
    """The kernel hands pages out one by one, as faults; what malloc has kept needs none."""
    done = subprocess.run([sys.executable, "-c", COUNT_FAULTS], capture_output=True, text=True, check=True)
    usual, kept = map(int, done.stdout.split())
    assert usual > 100
    assert kept < usual / 10


def test_the_others_have_the_result_of_the_leader_or_its_error(monkeypatch: pytest.MonkeyPatch) -> None:
    sent: list[bytes] = []

    def gather(world: World, value: Any) -> list[Any]:
        if world.leads:
            sent.append(pickle.dumps(value))
        return [pickle.loads(sent[-1]), None]

    monkeypatch.setattr(World, "gather", gather)
    leader, other = (World(torch.device("cpu"), rank, 2) for rank in range(2))
    assert leader.of_leader(lambda: "newest.pt") == other.of_leader(pytest.fail) == "newest.pt"
    for process in (leader, other):
        with pytest.raises(CheckpointError, match="locked") as caught:
            process.of_leader(Mock(side_effect=CheckpointError("locked", "wait")))
        assert caught.value.hint == "wait"
