"""A container or a SLURM job has less memory than its machine."""

from pathlib import Path

import psutil
import pytest

from cocon.files import write_text
from cocon.machine import memory


@pytest.mark.parametrize(
    ("groups", "files", "expected"),
    [
        ("0::/", {"memory.max": "512000000\n"}, 512),
        ("0::/job/step", {"job/memory.max": "300000000\n", "job/step/memory.max": "max\n"}, 300),
        ("5:cpu:/a\n4:memory:/docker/a", {"memory/memory.limit_in_bytes": "700000000\n"}, 700),
        ("4:memory:/", {"memory/memory.limit_in_bytes": "9223372036854771712\n"}, None),
        ("", {}, None),
    ],
    ids=["container", "limit of a parent", "version 1", "no limit", "not Linux"],
)
def test_the_lowest_limit_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, groups: str, files: dict[str, str], expected: int | None
) -> None:
    monkeypatch.setattr(memory, "_OWN_GROUPS", tmp_path / "own")
    monkeypatch.setattr(memory, "_ALL_GROUPS", tmp_path)
    if groups:
        write_text(tmp_path / "own", groups)
    for name, text in files.items():
        write_text(tmp_path / name, text)
    assert memory.memory_mb() == pytest.approx(expected or psutil.virtual_memory().total / 1e6, abs=1)


@pytest.mark.parametrize(
    "variables",
    [
        {"MEM_PER_NODE": "240", "JOB_NUM_NODES": "2"},
        {"MEM_PER_CPU": "60", "CPUS_ON_NODE": "4", "JOB_CPUS_PER_NODE": "8,4"},
        {"MEM_PER_CPU": "60", "JOB_CPUS_PER_NODE": "4(x2)"},
        {"MEM_PER_GPU": "120", "GPUS_ON_NODE": "2"},
    ],
)
def test_an_allocation_counts_without_cgroups(
    monkeypatch: pytest.MonkeyPatch, variables: dict[str, str]
) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(f"SLURM_{name}", value)
    assert memory.memory_mb() == 240
