"""A training is stopped in every way: it saves its state, and no job is left or awaited for ever."""

import os
import signal
from pathlib import Path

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
    jobs = {"pretrain_stage1": {"threads": 1, "memory_mb": 2000}}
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
    (trained.folder / LOG).write_text("")
    return trained


def wait_for_log(run: Run, text: str) -> None:
    def has_text() -> bool:
        try:
            return text in (run.folder / LOG).read_text()
        except FileNotFoundError:
            return False

    wait_until(has_text, f"'{text}' in {run.folder / LOG}", 300)


def test_pre_emption_and_scancel_are_resumed_and_ctrl_c_empties_the_queue(
    run: Run, cluster: Cluster, sbatch
) -> None:
    process = run.start(ENCODER)
    wait_for_log(run, "/100000")
    sbatch("true", "--partition=urgent", f"--nodes={NODES}", f"--cpus-per-task={CPUS}")
    for stop in (
        lambda: cluster.ask("scancel", *cluster.jobs(state=IN_QUEUE)),
        lambda: os.killpg(process.pid, signal.SIGINT),
    ):
        wait_for_log(run, "the state is saved")
        (run.folder / LOG).unlink()
        wait_for_log(run, "resuming")
        wait_for_log(run, "/100000")
        stop()
    assert process.wait(120) == 1
    assert not cluster.jobs(state=IN_QUEUE)
    assert "the state is saved" in (run.folder / LOG).read_text()
    assert [job.state for job in run.sent("pretrain_stage1")[-3:]] == ["PREEMPTED", "CANCELLED", "CANCELLED"]


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_mistaken_training_does_not_outlast_a_kill_and_a_local_run(
    run: Run, cluster: Cluster, number: int
) -> None:
    former = (run.folder / ENCODER).read_bytes()
    process = run.start(ENCODER, "--no-hooks")
    wait_for_log(run, "/100000")
    process.send_signal(number)
    process.wait(120)
    assert bool(cluster.jobs(state=IN_QUEUE)) == (number == signal.SIGKILL)
    configure(run, epochs=1)
    assert "Nothing to be done" in run.finish(run.start_here(ENCODER))
    assert not cluster.jobs(state=IN_QUEUE)
    assert "the state is saved" in (run.folder / LOG).read_text()
    assert (run.folder / ENCODER).read_bytes() == former


@pytest.mark.parametrize("how", ["Ctrl-C", "kill"])
def test_a_run_in_an_allocation_has_its_memory_and_saves_when_stopped(
    run: Run, cluster: Cluster, sbatch, tmp_path: Path, how: str
) -> None:
    snakemake = f"snakemake -s {run.repository}/Snakefile -d {run.folder} --cores 1 {ENCODER}"
    job = sbatch(f"setsid --wait sh -c 'echo $$ > pid; exec {snakemake}'", "--nodes=2", "--mem=3000")
    wait_for_log(run, "/100000")
    process = int((tmp_path / "pid").read_text())
    if how == "kill":
        os.kill(process, signal.SIGTERM)
    else:
        os.killpg(process, signal.SIGINT)
    wait_until(lambda: not cluster.jobs(state=IN_QUEUE), "the allocation's end")
    assert "the state is saved" in (run.folder / LOG).read_text()
    assert "mem_mb=3000" in (tmp_path / f"{job}.out").read_text()


def test_a_training_that_has_ended_unnoticed_stays_finished(run: Run) -> None:
    configure(run, epochs=2)
    process = run.start(ENCODER, "--slurm-init-seconds-before-status-checks", "600")
    wait_until(lambda: run.sent("pretrain_stage1", "COMPLETED"), "the training", 300)
    os.killpg(process.pid, signal.SIGINT)
    assert process.wait(120) == 1
    assert "Nothing to be done" in run.finish(run.start(ENCODER, "--dry-run"))
