"""The texts that SLURM's commands print; tests/slurm asks the real ones."""

import os
from pathlib import Path
from unittest import mock

import pytest

from cocon.errors import CoConError
from cocon.machine.gpu.lease import take
from cocon.machine.slurm import ask, keep_configuration, port_of_step
from cocon.machine.slurm_queue import cancel_jobs
from tests.machine.test_launch import cocon


def pretend(folder: Path, monkeypatch: pytest.MonkeyPatch, **commands: str) -> None:
    """Put programs of these names on the path, each a line for the shell."""
    for name, command in commands.items():
        (folder / name).write_text(f"#!/bin/sh\n{command}\n")
        (folder / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(folder), prepend=":")


def test_an_unknown_command_and_a_failing_one_are_named() -> None:
    with pytest.raises(CoConError, match="there is no 'no-such-command'"):
        ask("no-such-command")
    with pytest.raises(CoConError, match="'ls /nowhere' failed"):
        ask("ls", "/nowhere")


def test_orphans_are_the_rules_of_this_folder(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    folder = tmp_path / "with | a bar"
    folder.mkdir()
    (tmp_path / "link").symlink_to(folder, target_is_directory=True)
    queue = [
        f"1|rule_extract_wildcards_demo_rgb_00000|{folder}",
        f"2|(null)|{folder}",  # the job in which Snakemake itself runs, for instance
        f"3|rule_extract_wildcards_demo_rgb_00001|{tmp_path}",
        f"4_1|rule_probes|{folder}",
    ]
    (tmp_path / "queue").write_text("\n".join(queue))
    scancel = f"echo $* > {tmp_path}/cancelled; : > {tmp_path}/queue"
    pretend(tmp_path, monkeypatch, squeue=f"cat {tmp_path}/queue", scancel=scancel)
    assert cancel_jobs(tmp_path / "link") == ["1", "4_1"]
    assert (tmp_path / "cancelled").read_text() == "1 4_1\n"
    assert cancel_jobs(folder) == []


@pytest.mark.parametrize(("status", "state"), [(75, "RUNNING"), (75, "COMPLETING"), (1, "RUNNING")])
def test_a_step_that_has_saved_its_state_requeues_its_job_unless_that_is_cancelled(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, status: int, state: str
) -> None:
    refuse = "echo disabled >&2; exit 1"
    pretend(tmp_path, monkeypatch, srun=f"echo $*; exit {status}", squeue=f"echo {state}", scontrol=refuse)
    done = cocon("launch", "-q", "--threads", "4", "--gpus", "1", "--", "true", SLURM_JOB_ID="7")
    assert done.returncode == status
    assert {"--ntasks=1", "--cpus-per-task=4", "--nodes=1"} <= set(done.stdout.split())
    assert done.stdout.endswith(" -m cocon rank --quiet --gpus 1 -- true\n")
    asked = "the job is not requeued: 'scontrol requeue 7' failed: disabled" in done.stderr
    assert asked == ((status, state) == (75, "RUNNING"))


def test_a_stopped_step_saves_its_state_and_is_not_requeued(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    srun = "trap 'echo saved; exit 75' USR1; kill -TERM $PPID; while kill -0 $PPID; do sleep 0.1; done"
    pretend(tmp_path, monkeypatch, srun=srun, squeue="echo RUNNING", scontrol=f"touch {tmp_path}/requeued")
    done = cocon("launch", "--", "true", SLURM_JOB_ID="7")
    assert (done.returncode, done.stdout) == (75, "saved\n")
    assert not (tmp_path / "requeued").exists()


def test_a_step_leaves_the_gpus_of_others_in_its_job(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    task = "CUDA_VISIBLE_DEVICES=5,6 SLURM_PROCID=0 SLURM_LOCALID=0 SLURM_STEP_NUM_TASKS=1"
    pretend(tmp_path, monkeypatch, srun=f'while [ "${{1#-}}" != "$1" ]; do shift; done; {task} "$@"')
    job = {"SLURM_JOB_ID": "7", "CUDA_VISIBLE_DEVICES": "2,3", "COCON_GPU_LOCKS": str(tmp_path)}
    with mock.patch.dict(os.environ, job):
        of_other = take(1)
    assert cocon("launch", "--gpus", "1", "--", "printenv", "CUDA_VISIBLE_DEVICES", **job).stdout == "6\n"
    for lock in of_other:
        lock.release()


def test_steps_and_jobs_on_one_node_have_their_own_ports(monkeypatch: pytest.MonkeyPatch) -> None:
    ports = set()
    for number in range(400):
        monkeypatch.setenv("SLURM_JOB_ID", str(number // 20))
        monkeypatch.setenv("SLURM_STEP_ID", str(number % 20))
        ports.add(port_of_step())
    assert len(ports) == 400


def test_commands_keep_their_configuration(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    pretend(tmp_path, monkeypatch, squeue='echo "$SLURM_CONF|$1"')
    monkeypatch.setenv("SLURM_CONF", "the site's $file")
    for _ in range(2):  # no wrapper calls itself
        keep_configuration(tmp_path / "wrappers")
    monkeypatch.delenv("SLURM_CONF")
    assert ask("squeue", "a b") == "the site's $file|a b"
