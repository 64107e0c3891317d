"""A training is stopped in every way: it saves its state, and no job is left or awaited for ever."""

import os
import signal
from pathlib import Path

import psutil
import pytest

from tests.slurm.cluster import CPUS, NODES, Cluster, wait_until
from tests.slurm.conftest import Run
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import with_keys

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(1200)]

ENCODER = "results/mine/pretrain/stage1/rgb.safetensors"
LOG = "results/mine/logs/pretrain/stage1_rgb.log"
IN_QUEUE = "pending,running,completing"


def configure(run: Run, epochs: int) -> None:
    mine = {"kind": "folder", "recipe": "tiny", "shards": 1, "videos": "videos", "table": "table.csv"}
    recipe = with_keys(RECIPE, {"pretraining.stage1.epochs": epochs})
    jobs = {"pretrain_stage1": {"threads": 1, "memory_mb": 2000, "checkpoint_every": 100_000}}
    run.configure(
        {
            "device": "cpu",
            "views": ["rgb"],
            "jobs": jobs,
            "datasets": {"mine": mine},
            "recipes": {"tiny": recipe},
        }
    )


@pytest.fixture(scope="module")
def trained(new_run, tmp_path_factory: pytest.TempPathFactory) -> Run:
    run = new_run(tmp_path_factory.mktemp("stops"))
    own_videos(run.folder)
    configure(run, epochs=1)
    run.finish(run.start_here(ENCODER))
    return run


@pytest.fixture
def run(trained: Run) -> Run:
    """A finished project, whose settings now ask for a training without an end."""
    configure(trained, epochs=100_000)
    (trained.folder / LOG).unlink(missing_ok=True)
    return trained


def checkpoints(run: Run) -> set[Path]:
    """With these settings, a training writes one only when it is stopped."""
    return set(run.folder.glob("results/mine/pretrain/.state/*/step_*.pt"))


def wait_for_training(run: Run) -> set[Path]:
    """Wait until a new job has resumed and done an epoch, and return the checkpoints of that time."""
    log = run.folder / LOG
    wait_until(lambda: log.exists() and "/100000" in log.read_text(), f"an epoch in {log}", 150)
    assert "resuming" in log.read_text()
    log.unlink()
    return checkpoints(run)


def test_pre_emption_and_scancel_lose_nothing_and_ctrl_c_empties_the_queue(
    run: Run, cluster: Cluster, sbatch
) -> None:
    process = run.start(ENCODER)
    at_start = wait_for_training(run)
    sbatch("true", "--partition=urgent", f"--nodes={NODES}", f"--cpus-per-task={CPUS}")
    after_pre_emption = wait_for_training(run)
    cluster.ask("scancel", *cluster.jobs(state=IN_QUEUE))
    assert process.wait(300) == 1
    process = run.start(ENCODER)
    after_scancel = wait_for_training(run)
    os.killpg(process.pid, signal.SIGINT)
    assert process.wait(120) == 1
    assert not cluster.jobs(state=IN_QUEUE)
    assert at_start != after_pre_emption != after_scancel != checkpoints(run)
    assert [job.state for job in run.sent("pretrain_stage1")[-3:]] == ["PREEMPTED", "CANCELLED", "CANCELLED"]


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_mistaken_training_does_not_outlast_a_kill_and_a_local_run(
    run: Run, cluster: Cluster, number: int
) -> None:
    former = (run.folder / ENCODER).read_bytes()
    process = run.start(ENCODER, "--no-hooks")
    before = wait_for_training(run)
    process.send_signal(number)
    process.wait(120)
    assert bool(cluster.jobs(state=IN_QUEUE)) == (number == signal.SIGKILL)
    configure(run, epochs=1)
    assert "Nothing to be done" in run.finish(run.start_here(ENCODER))
    assert not cluster.jobs(state=IN_QUEUE)
    assert checkpoints(run) - before
    assert (run.folder / ENCODER).read_bytes() == former


@pytest.mark.parametrize("how", ["Ctrl-C", "kill", "kill -9"])
def test_a_run_in_an_allocation_has_its_memory_and_saves_when_stopped(
    run: Run, cluster: Cluster, sbatch, tmp_path: Path, how: str
) -> None:
    snakemake = f"snakemake -s {run.repository}/Snakefile -d {run.folder} --cores 1 {ENCODER}"
    job = sbatch(
        f"setsid --wait sh -c 'echo $$ > pid; exec {snakemake}'; sleep 600", "--nodes=2", "--mem=1500"
    )
    before = wait_for_training(run)
    process = int((tmp_path / "pid").read_text())
    if how == "Ctrl-C":
        os.killpg(process, signal.SIGINT)
    else:
        os.kill(process, signal.SIGTERM if how == "kill" else signal.SIGKILL)
    wait_until(lambda: not psutil.pid_exists(process), "the run's end")
    assert bool(checkpoints(run) - before) == (how != "kill -9")
    wait_until(lambda: f"{job}.0" not in cluster.ask("squeue", "--steps", "--format=%i"), "the step's end")
    assert cluster.jobs(state="running") == [job], "the user's allocation is not requeued"
    cluster.ask("scancel", job)
    wait_until(lambda: not cluster.jobs(state=IN_QUEUE), "the allocation's end")
    assert "more than the 1.5 GB of memory" in (tmp_path / f"{job}.out").read_text()


def test_a_training_that_has_ended_unnoticed_stays_finished(run: Run) -> None:
    configure(run, epochs=2)
    process = run.start(ENCODER, "--slurm-init-seconds-before-status-checks", "600")
    wait_until(lambda: run.sent("pretrain_stage1", "COMPLETED"), "the training", 300)
    os.killpg(process.pid, signal.SIGINT)
    assert process.wait(120) == 1
    assert "Nothing to be done" in run.finish(run.start(ENCODER, "--dry-run"))
