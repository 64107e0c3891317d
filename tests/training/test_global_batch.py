"""One and two processes, which cache gradients, against four, which have one batch each and do not."""

import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import torch

from cocon.training.initialise import write_initial_encoders
from tests import warm
from tests.training import global_batch_process
from tests.training.global_batch_process import CASES, train, whole_training
from tests.training.small import CPU, interrupt, read_log
from tests.training.test_processes import free_port


def train_together(dataset: Path, output: Path, size: int) -> None:
    command = warm.python(global_batch_process.__file__, dataset, output)
    environment = os.environ | {
        "PYTHONPATH": str(Path(__file__).parents[2]),
        "WORLD_SIZE": str(size),
        "MASTER_ADDR": "127.0.0.1",
        "MASTER_PORT": str(free_port()),
    }
    processes = [
        subprocess.Popen(command, env=environment | {"RANK": str(rank)}, text=True, stderr=subprocess.PIPE)
        for rank in range(size)
    ]
    for process in processes:
        _, errors = process.communicate(timeout=600)
        assert process.returncode == 0, errors


@pytest.fixture(scope="module")
def folder(dataset: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Train in a subfolder per number of processes. Two and four continue what one process has begun."""
    folder = tmp_path_factory.mktemp("global_batch")
    stopped = whole_training(dataset, folder / "stopped")
    write_initial_encoders(stopped.views, stopped.init, stopped.settings, 0)
    interrupt(stopped, 3)
    train(dataset, folder / "1", CPU)
    for size in (2, 4):
        shutil.copytree(folder / "stopped", folder / str(size))
        train_together(dataset, folder / str(size), size)
    return folder


def result(folder: Path, size: int, rank: int = 0) -> dict[str, Any]:
    return torch.load(folder / str(size) / f"{rank}.pt", weights_only=True)


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize("size", [1, 2])
@pytest.mark.thorough
def test_a_step_is_that_of_four_processes(folder: Path, size: int, case: str) -> None:
    tolerance = 2e-2 if case == "mixed precision" else 2e-3
    four = result(folder, 4)["steps"][case]
    for rank in range(size):
        found = result(folder, size, rank)["steps"][case]
        assert found["terms"]["loss"] == pytest.approx(four["terms"]["loss"], rel=tolerance)
        assert (found["gradient"] - four["gradient"]).norm() < tolerance * four["gradient"].norm()
        assert found["validation"] == pytest.approx(four["validation"], rel=tolerance)
    buffers = result(folder, size)["steps"][case]["buffers"]  # running statistics, and the queue
    torch.testing.assert_close(buffers, four["buffers"], rtol=0, atol=tolerance)


@pytest.mark.parametrize("size", [2, 4])
@pytest.mark.thorough
def test_a_stopped_training_continues_with_more_processes(folder: Path, size: int) -> None:
    rows = result(folder, size)["rows"]
    before_the_stop = read_log(folder / "stopped/out/log.running.jsonl")
    assert rows[:1] == before_the_stop, "the first epoch was not repeated: it has the same timings"
    for row, straight in zip(rows, result(folder, 1)["rows"], strict=True):
        assert row["step"] == straight["step"]
        assert row["loss"] == pytest.approx(straight["loss"], rel=2e-3)
