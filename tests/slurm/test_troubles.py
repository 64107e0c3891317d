"""A cluster's ordinary troubles, and its limits, with the words that the real daemons have for them."""

import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.slurm.cluster import Cluster, wait_until, why_not
from tests.slurm.conftest import Run
from tests.tiny import RECIPE, own_videos
from tests.workflow.conftest import with_keys

pytestmark = [pytest.mark.slurm, pytest.mark.timeout(1200)]

MANIFEST = "results/mine/manifest.csv"
SHARDS = [f"results/mine/shards/rgb/0000{number}.h5" for number in range(2)]
IN_QUEUE = "pending,running,completing"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A cluster of this module's own, whose limits and outages no other test meets."""
    if reason := why_not(has_accounts=True):
        pytest.skip(reason)
    started = Cluster(tmp_path_factory.mktemp("limited"), has_accounts=True)
    try:
        started.start()
        yield started
    finally:
        started.stop()


@pytest.fixture
def run(repository: Path, cluster: Cluster, tmp_path: Path) -> Iterator[Run]:
    """A project of two shards, which has its list of videos."""
    run = Run(repository, tmp_path, cluster)
    own_videos(tmp_path)
    configure(run)
    run.finish(run.start_here(MANIFEST))
    yield run
    for process in run.processes:
        process.kill()
        process.wait()
    limit(cluster, "MaxSubmitJobs=-1", "MaxWall=-1")


def configure(run: Run, **keys: Any) -> None:
    mine = {"kind": "folder", "recipe": "tiny", "shards": 2, "videos": "videos", "table": "table.csv"}
    document = {"device": "cpu", "views": ["rgb"], "datasets": {"mine": mine}, "recipes": {"tiny": RECIPE}}
    run.configure(document | keys)


def limit(cluster: Cluster, *limits: str) -> None:
    command = ["sacctmgr", "--immediate", "modify", "user", "root", "set", *limits]
    subprocess.run(
        command, env=cluster.environment, capture_output=True, check=False
    )  # fails without a change


def output_of(run: Run) -> str:
    return (run.folder / "snakemake.log").read_text()


def test_a_full_queue_uses_up_no_attempt(run: Run, cluster: Cluster, sbatch) -> None:
    limit(cluster, "MaxSubmitJobs=1")
    other = sbatch("true", "--hold")
    process = run.start(*SHARDS, "--retries", "0")
    wait_until(lambda: "the run waits" in output_of(run) or process.poll() is not None, "a refusal", 300)
    cluster.ask("scancel", other)
    output = run.finish(process)
    assert output.count("the run waits until SLURM takes extract: AssocMaxSubmitJobLimit") == 1
    assert [(job.state, job.memory) for job in run.sent("extract")] == [("COMPLETED", "4000M")] * 2


def test_a_job_whose_answer_is_lost_is_not_sent_twice(run: Run, cluster: Cluster) -> None:
    """The controller freezes as sbatch begins, and takes the job when sbatch has given up."""
    sbatch = cluster.folder / "bin/sbatch"
    script = sbatch.read_text()
    sbatch.write_text(script.replace("exec ", f"kill -STOP {cluster.controller.pid}\nexec "))
    try:
        process = run.start(SHARDS[0], "--retries", "0")
        wait_until(lambda: "the run waits" in output_of(run) or process.poll() is not None, "a timeout", 300)
    finally:
        sbatch.write_text(script)
        cluster.controller.send_signal(signal.SIGCONT)
    assert "Socket timed out" in run.finish(process)
    assert [job.state for job in run.sent("extract")] == ["COMPLETED"]


def test_the_time_limit_of_a_partition_stops_the_run_until_the_hint_is_followed(
    run: Run, cluster: Cluster
) -> None:
    in_short = ("--default-resources", "slurm_partition=short")
    warning = run.finish(run.start(*SHARDS, "--dry-run", *in_short))
    assert "extract asks for 4 h, but the partition short allows 5 min" in warning

    assert run.start(*SHARDS, *in_short).wait(300) == 1
    output = output_of(run)
    assert "SLURM cannot start extract with 1 core, 4000 MB for 240 minutes: PartitionTimeLimit" in output
    assert "hint: lower jobs.extract.runtime_minutes in your settings" in output
    assert "Traceback" not in output
    assert not cluster.jobs(state=IN_QUEUE)

    configure(run, jobs={"extract": {"runtime_minutes": 5}})
    run.finish(run.start(SHARDS[0], *in_short))


@pytest.mark.parametrize(
    ("limits", "resource", "hint"),
    [
        ("MaxWall=10", "runtime=20", "lower runtime of extract under set-resources"),
        ("", "mem_mb=900000", "lower mem_mb of extract under set-resources"),
        ("", "slurm_partition=nowhere", "correct slurm_account, slurm_partition or qos"),
        ("", "slurm_account=nobody", "correct slurm_account, slurm_partition or qos"),
        ("", "gres=gpu:other:1", "constraint, gpu_model or gres"),
    ],
)
def test_what_can_never_start_is_not_tried_again(
    run: Run, cluster: Cluster, limits: str, resource: str, hint: str
) -> None:
    if limits:
        limit(cluster, limits)
    assert run.start(SHARDS[0], "--set-resources", f"extract:{resource}").wait(300) == 1
    output = output_of(run)
    assert hint in output
    assert "Trying to restart" not in output
    assert "Traceback" not in output
    assert not cluster.jobs(state=IN_QUEUE)


def test_jobs_ask_by_gres_for_what_the_dry_run_shows(run: Run, cluster: Cluster) -> None:
    small = {"threads": 2, "memory_mb": 3000}
    jobs = {"pretrain_stage1": small | {"nodes": 2, "runtime_minutes": 90}, "features": small}
    recipe = with_keys(RECIPE, {"evaluation.pretrainings": ["random"]})
    configure(run, device="auto", jobs=jobs, recipes={"tiny": recipe})
    targets = ["results/mine/pretrain/stage1/rgb.safetensors", "results/mine/summary.json"]
    site = ("--default-resources", "gres=gpu:fake")
    table = run.finish(run.start(*targets, "--dry-run", *site))
    assert re.search(r"^extract +cpu +2 +1 +0 +1 +4 GB +4 h$", table, re.M)
    assert re.search(r"^pretrain_stage1 +cpu +1 +2 +1 +2 +3 GB +90 min$", table, re.M)
    assert re.search(r"^evaluate_features \+ features +cpu +1 +1 +1 +2 +4 GB +4 h$", table, re.M)

    run.finish(run.start(*targets, *site))
    requests = dict(line.split(" ", 1) for line in cluster.jobs("%i %D %b %c %m %l"))
    assert requests[run.sent("extract")[0].number] == "1 N/A 1 4000M 4:00:00"
    (training,) = run.sent("pretrain_stage1")
    assert re.fullmatch(r"2 gres.gpu:fake:1 2 3000M 1:30:00", requests[training.number])
    assert "TresPerJob" not in cluster.ask("scontrol", "show", "job", training.number)
    (group,) = run.sent("probes")
    assert re.fullmatch(r"1 gres.gpu:fake:1 2 4000M 4:00:00", requests[group.number])
