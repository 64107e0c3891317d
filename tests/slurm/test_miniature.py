"""`eval_hmdb51` in miniature goes to its report, through all that can happen to a training on a cluster."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.slurm.cluster import Cluster, wait_until
from tests.slurm.conftest import Run
from tests.tiny import HMDB51, RECIPE
from tests.video_files import moving, write
from tests.workflow.conftest import with_keys

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(3600)]

#: Three ensembles share a job, and would ask for more than a node of this cluster has.
COMMAND = ("eval_hmdb51", "--set-resources", "ensemble:mem_mb=1000")
EPOCHS = 100
PATIENCE = 900
IN_QUEUE = "pending,running,completing"
#: Stage 2 rests after each epoch while the file `slow` exists, so that it lasts without taking a core.
#: It also lists its positions, since srun passes on no output once its job is cancelled.
BRAKE = """\
import os, sys, time

def rest(event, arguments):
    if event == "os.rename" and str(arguments[1]).endswith("pretrain/cocon.log.position"):
        with open(arguments[0]) as position, open("positions", "a") as positions:
            print(position.read(), file=positions)
        time.sleep(6 * os.path.exists("slow"))

sys.addaudithook(rest)
"""


def prepare(run: Run, disk: Path) -> None:
    """Write two classes of five clips, with the lists of one split, and the settings."""
    lists = run.folder / HMDB51["lists"]
    lists.mkdir(parents=True)
    for number, label in enumerate(("cartwheel", "wave")):
        folder = run.folder / HMDB51["videos"] / label
        folder.mkdir(parents=True)
        names = [f"film_{film}_{label}_u_cm_np1_fr_med_0.avi" for film in range(5)]
        for film, name in enumerate(names):
            write(folder / "clip.mp4", moving(18 + 5 * number + film, 48, 64)).rename(folder / name)
        rows = (f"{name} {flag}\n" for name, flag in zip(names, "11112", strict=True))
        (lists / f"{label}_test_split1.txt").write_text("".join(rows))
    small = {"threads": 1, "memory_mb": 2000}
    training = small | {"copy_shards_to": str(disk)}
    jobs = {"extract": small | {"trial": False}, "features": small}
    jobs |= dict.fromkeys(("pretrain_stage1", "pretrain_stage2", "finetune"), training)
    keys = {"pretraining.stage2.epochs": EPOCHS, "evaluation.protocols": ["linear", "finetune"]}
    keys |= {"evaluation.finetune": {"epochs": 1, "batch_size": 4}}
    run.configure(
        {
            "device": "cpu",
            "views": ["rgb", "flow"],
            "jobs": jobs,
            "datasets": {"hmdb51": HMDB51 | {"splits": ["1"], "from_archives": []}},
            "recipes": {"tiny": with_keys(RECIPE, keys)},
        }
    )


def status(run: Run, *options: str) -> str:
    command = [sys.executable, "-m", "cocon", "status", *options]
    return subprocess.check_output(command, cwd=run.folder, env=run.cluster.environment, text=True)


def agreeing_status(run: Run) -> dict[str, Any]:
    """The status, which has exactly the jobs of squeue, with their states and nodes."""
    (document,) = json.loads(status(run, "--json"))
    for kind, state in (("running", "running"), ("queued", "pending")):
        attempts = [job["attempts"][-1] for job in document[kind]]
        rows = {f"{attempt['number']}|{attempt['state']['node']}" for attempt in attempts}
        assert rows == set(run.cluster.jobs("%i|%N", state)), document
    return dict(document)


def test_the_miniature_outlives_a_requeue_a_timeout_a_scancel_and_a_kill(
    new_run, cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = new_run(tmp_path / "project")
    disk = tmp_path / "disk"
    disk.mkdir()
    prepare(run, disk)
    (tmp_path / "sitecustomize.py").write_text(BRAKE)
    path = f"{tmp_path}:{cluster.environment.get('PYTHONPATH', run.repository)}"
    monkeypatch.setitem(cluster.environment, "PYTHONPATH", path)
    (run.folder / "slow").touch()
    results = run.folder / "results/hmdb51"
    log = results / "logs/pretrain/cocon.log"

    def has_said(words: str) -> bool:
        return words in (run.folder / "snakemake.log").read_text()

    def training(start: int) -> str:
        """Wait until stage 2 has done an epoch since it has started so often, and return its job."""
        former = log.with_suffix(f".{start - 1}.log")

        def has_epoch() -> bool:
            assert process.poll() is None, (run.folder / "snakemake.log").read_text()[-4000:]
            return (start == 1 or former.exists()) and log.exists() and "clips/s" in log.read_text()

        wait_until(has_epoch, f"an epoch after start {start}", PATIENCE)
        (job,) = run.sent("pretrain_stage2", "RUNNING")
        return str(job.number)

    def queued() -> dict[str, Any]:
        """Wait until stage 2 is in the queue of the partition, which is down; return what status says."""
        wait_until(lambda: cluster.jobs("%r", "pending") == ["PartitionDown"], "the queue", PATIENCE)
        (job,) = agreeing_status(run)["queued"]
        assert "PENDING (PartitionDown)" in status(run)
        return dict(job)

    process = run.start(*COMMAND)
    first = training(1)
    assert list(disk.glob("*/shards/flow/00000.h5"))
    cluster.ask("scontrol", "update", "PartitionName=cpu", "State=DOWN")
    cluster.ask("scancel", "--signal=USR1", first)  # as five minutes before its time limit
    assert [attempt["number"] for attempt in queued()["attempts"]] == [first]
    cluster.ask("scontrol", "update", "PartitionName=cpu", "State=UP")

    assert training(2) == first
    cluster.ask("scontrol", "update", "PartitionName=cpu", "State=DOWN")
    # A limit that is still ahead would only send the signal.
    wait_until(lambda: not cluster.ask("squeue", "-hj", first, "-o%M").startswith("0:"), "a minute", PATIENCE)
    cluster.ask("scontrol", "update", f"JobId={first}", "TimeLimit=1")
    wait_until(lambda: len(run.sent("pretrain_stage2")) == 2, "the job after the timeout", PATIENCE)
    timed_out = queued()["attempts"][0]["state"]
    assert timed_out["name"] == "TIMEOUT"
    assert 0 < timed_out["submitted"] <= timed_out["started"] < timed_out["ended"]
    assert "It has reached its time limit" in status(run)
    cluster.ask("scontrol", "update", "PartitionName=cpu", "State=UP")

    second = training(3)
    process.kill()
    process.wait()
    killed = agreeing_status(run)
    assert (killed["state"], killed["running"][0]["position"]["total"]) == ("killed", EPOCHS)
    process = run.start(*COMMAND)
    wait_until(lambda: has_said(f"awaiting pretrain_stage2 with external jobid {second}"), "that", PATIENCE)
    assert agreeing_status(run)["state"] == "running"

    cluster.ask("scancel", second)
    assert process.wait(PATIENCE) == 1
    assert agreeing_status(run)["state"] == "failed"
    assert "It was cancelled" in status(run)
    assert not cluster.jobs(state=IN_QUEUE)

    process = run.start(*COMMAND)
    training(4)
    process.kill()
    process.wait()
    (run.folder / "slow").unlink()
    wait_until(lambda: not cluster.jobs(state=IN_QUEUE), "the end of stage 2", PATIENCE)
    stages = {stage["stage"]: stage["state"] for stage in agreeing_status(run)["stages"]}
    assert stages["stage 2"] == "done"
    run.finish(run.start(*COMMAND))

    assert "cartwheel" in (results / "report.html").read_text()
    assert agreeing_status(run)["state"] == "done"
    sent = [(job.state, job.memory) for job in run.sent("pretrain_stage2")]
    assert sent == [("TIMEOUT", "2000M"), ("CANCELLED", "2000M"), ("COMPLETED", "2000M")]
    positions = map(json.loads, (run.folder / "positions").read_text().splitlines())
    assert [position["done"] for position in positions] == list(range(1, EPOCHS)), "each epoch comes once"
    assert "stopped by SIGUSR1" in log.with_suffix(".1.log").read_text()
    assert "TIME LIMIT" in log.with_suffix(".2.log").read_text()
    assert not list(disk.iterdir())
    names, values = map(str.split, (results / "benchmarks/pretrain/cocon.tsv").read_text().splitlines())
    own_peak = json.loads((results / "pretrain/cocon/log.jsonl").read_text().splitlines()[-1])
    assert float(values[names.index("max_rss")]) > own_peak["peak_memory_mb"] / 2
    assert "Nothing to be done" in run.finish(run.start(*COMMAND, "--dry-run"))
