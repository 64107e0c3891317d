"""The rehearsal of `make gpu-report`."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [
    pytest.mark.gpu,
    pytest.mark.skipif("simulated_cuda" not in sys.modules, reason="the GPU is not simulated"),
]


@pytest.mark.timeout(1800)
def test_all_parts_end_well_in_one_file_that_names_no_folder(repository: Path, tmp_path: Path) -> None:
    file = tmp_path / "report.txt"
    command = [sys.executable, "-m", "benchmarks.gpu_report", "--quick", "--minutes", "28", "--output", file]
    done = subprocess.run(command, cwd=repository, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    report = file.read_text()
    found = json.loads(report.splitlines()[-1])
    assert [name for name in found if name.endswith("skipped")] == ["exchange between cards: skipped"]
    for name in (
        "checks: s", "card bf16: TFLOP/s", "tvl1 64x48 exact: agrees", "step check: agrees",
        "stage 2: clips/s", "stage 2: keeping_nothing", "fine-tunings together: pose",
        "features check: agrees", "extraction flow exact: frames/s", "run: s", "the whole experiment: hours",
        "card fp16: TFLOP/s", "stage 2 cudnn.benchmark: clips/s", "tests: s",
    ):  # fmt: skip
        assert found[name], name
    assert found["stage 2: kept_passes"] == 16
    assert found["stage 2 fp16: switches"].startswith("fp16")
    assert "Fine-tuning, top-1" in report
    assert str(repository) not in report
