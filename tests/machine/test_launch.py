import os
import subprocess
import sys
from pathlib import Path

import pytest

# One write per process, for torchrun's children are unbuffered: print would let their words mix.
SHOW = (
    "import os; names = 'RANK', 'WORLD_SIZE', 'OMP_NUM_THREADS'; "
    "os.write(1, (' '.join(str(os.environ.get(n)) for n in names) + '\\n').encode())"
)


def cocon(command: str, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    inherited = {
        k: v for k, v in os.environ.items() if not k.startswith(("SLURM_", "CUDA_", "RANK", "WORLD"))
    }
    line = [sys.executable, "-m", "cocon", command, *arguments]
    return subprocess.run(line, env=inherited | variables, capture_output=True, text=True, timeout=300)


def test_one_process_is_the_command_itself() -> None:
    done = cocon("launch", "--threads", "3", "--", sys.executable, "-c", f"{SHOW}; raise SystemExit(75)")
    assert done.returncode == 75
    assert done.stdout == "None None 3\n"


def test_processes_of_one_machine_share_its_threads() -> None:
    command = [sys.executable, "-c", SHOW]
    done = cocon("launch", "--processes", "2", "--threads", "4", "--", *command)
    assert done.returncode == 0, done.stderr
    assert sorted(done.stdout.splitlines()) == ["0 2 2", "1 2 2"]


def test_the_share_replaces_what_snakemake_sets_for_the_whole_job() -> None:
    of_job = {"MKL_NUM_THREADS": "4", "OPENBLAS_NUM_THREADS": "4"}
    command = ["sh", "-c", "echo $MKL_NUM_THREADS,$OPENBLAS_NUM_THREADS"]
    done = cocon("launch", "--processes", "2", "--threads", "4", "--", *command, **of_job)
    assert done.stdout.split() == ["2,2"] * 2


def test_a_process_each_has_a_gpu(tmp_path: Path) -> None:
    variables = {"CUDA_VISIBLE_DEVICES": "0,1,2", "TMPDIR": str(tmp_path)}
    command = ["--processes", "2", "--gpus", "2", "--", "sh", "-c", "echo $CUDA_VISIBLE_DEVICES"]
    assert cocon("launch", *command, **variables).stdout.split() == ["0,1"] * 2


@pytest.mark.parametrize("processes", [1, 2])
def test_a_container_in_a_slurm_job_trains_without_srun(processes: int, tmp_path: Path) -> None:
    container = {"SLURM_JOB_ID": "7", "PATH": str(tmp_path), "TMPDIR": str(tmp_path)}
    devices = ",".join(map(str, range(processes)))
    counts = ["--processes", str(processes), "--gpus", str(processes)]
    show = ["/bin/sh", "-c", "echo $CUDA_VISIBLE_DEVICES"]
    done = cocon("launch", *counts, "--", *show, **container, CUDA_VISIBLE_DEVICES=devices)
    assert done.stdout.split() == [devices] * processes, done.stderr


def test_a_slurm_job_without_gpus_sees_none() -> None:
    show = ["sh", "-c", 'echo "[$CUDA_VISIBLE_DEVICES]"']
    assert cocon("lease", "--gpus", "0", "--", *show, SLURM_JOB_ID="7").stdout == "[]\n"


def test_a_process_of_a_slurm_step_has_its_rank() -> None:
    step = {"SLURM_PROCID": "3", "SLURM_LOCALID": "1", "SLURM_STEP_NUM_TASKS": "4"}
    assert cocon("rank", "--", "sh", "-c", "echo $RANK $LOCAL_RANK $WORLD_SIZE", **step).stdout == "3 1 4\n"


@pytest.mark.parametrize(
    ("line", "variables", "message"),
    [
        ("launch --nodes 2 -- true", {}, "2 nodes are requested, but this is not a SLURM job"),
        ("launch --processes 4 --gpus 1 -- true", {}, "4 processes need 4 GPUs, but --gpus is 1"),
        ("launch --processes 2 -- no-such", {}, "cocon launch: 'no-such' cannot be run: No such file"),
        ("lease -- no-such", {"CUDA_VISIBLE_DEVICES": ""}, "'no-such' cannot be run"),
        ("lease --gpus 4 -- true", {"CUDA_VISIBLE_DEVICES": "0,1,2"}, "4 GPUs are requested, 3 are visible"),
        ("lease -- true", {"SLURM_JOB_ID": "7"}, "SLURM has assigned 0 to this job"),
        ("rank -- true", {}, "SLURM_PROCID is not set"),
    ],
)
def test_mistakes_are_explained(line: str, variables: dict[str, str], message: str) -> None:
    done = cocon(*line.split(), **variables)
    assert done.returncode == 2
    assert message in done.stderr
