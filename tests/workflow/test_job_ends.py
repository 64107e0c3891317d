"""Each way in which SLURM ends a job has an outcome; tests/slurm has the real executor and daemons."""

import asyncio
import os
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from snakemake_interface_executor_plugins.executors.base import SubmittedJobInfo

from cocon.errors import CoConError
from cocon.machine.run_guard import stopping
from cocon.machine.slurm_queue import OWN_CLUSTER
from cocon.wiring import cluster_jobs
from cocon.wiring.attempts import Attempts
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import job_ends
from cocon.wiring.patches.submissions import Submissions
from tests.machine.test_slurm import pretend
from tests.workflow.test_cluster import job_of

FAILURES = [
    "BOOT_FAIL",
    "CANCELLED",
    "DEADLINE",
    "FAILED",
    "NODE_FAIL",
    "OUT_OF_MEMORY",
    "PREEMPTED",
    "REVOKED",
    "TIMEOUT",
]
#: what squeue does in the place of naming a state
NO_STATE = {"forgotten": "true", "down": "exit 1"}


class Watched:
    """One job of an executor that decides nothing, and drops it at each check."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.chdir(folder)
        Path(".snakemake").mkdir()
        cluster_jobs.note_clusters([OWN_CLUSTER])
        self.folder = folder
        self.monkeypatch = monkeypatch
        self.has_results = False
        self.outcomes: list[str] = []
        self.executor = Mock(
            run_uuid="run",
            tmpdir=folder / "scripts",
            check_active_jobs=self.drop,
            report_job_success=lambda job: self.outcomes.append("finished"),
            report_job_error=lambda job, message: self.outcomes.append("failed"),
        )
        attempts = Attempts(self.executor, lambda job: self.has_results, Orphans(None), Mock(), 240)
        job_ends.JobEnds(self.executor, attempts)
        self.active = [SubmittedJobInfo(job_of("extract"), "7")]
        self.executor.report_job_submission(self.active[0])

    async def drop(self, jobs: list[Any]) -> AsyncIterator[Any]:
        for job in jobs[:0]:
            yield job

    async def check(self) -> None:
        self.active = [job async for job in self.executor.check_active_jobs(self.active)]

    def errors(self) -> list[str]:
        """The errors with which the run was stopped."""
        calls = self.executor.workflow.scheduler.executor_error_callback.call_args_list
        return [str(call.args[0]) for call in calls]

    def outcome_of(self, *states: str) -> list[str]:
        for state in states:
            pretend(self.folder, self.monkeypatch, squeue=NO_STATE.get(state, f"echo '7|{state}'"))
            asyncio.run(self.check())
        return self.outcomes + ["awaited"] * len(self.active)


@pytest.fixture
def watched(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Watched]:
    yield Watched(tmp_path, monkeypatch)
    stopping.clear()


@pytest.mark.parametrize("has_results", [False, True])
@pytest.mark.parametrize("state", [*FAILURES, "forgotten"])
def test_an_ended_job_has_failed_unless_it_has_its_results(
    watched: Watched, state: str, has_results: bool
) -> None:
    watched.has_results = has_results
    assert watched.outcome_of(state, state, state) == ["finished" if has_results else "failed"]


def test_a_job_outlasts_a_requeue_and_an_outage(watched: Watched) -> None:
    assert watched.outcome_of("PREEMPTED", "PENDING", "NODE_FAIL", "down", "down", "SUSPENDED") == ["awaited"]
    assert watched.outcome_of("COMPLETED", "forgotten") == ["finished"]


@pytest.mark.parametrize("state", ["SPECIAL_EXIT", "REQUEUE_HOLD", "PENDING|launch failed requeued held"])
def test_a_held_job_is_named_once(watched: Watched, monkeypatch: pytest.MonkeyPatch, state: str) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(job_ends, "logger", Mock(warning=warnings.append))
    assert watched.outcome_of(state, state) == ["awaited"]
    (warning,) = warnings
    assert "`scontrol release 7`" in warning


@pytest.mark.parametrize(
    ("reasons", "setting"),
    [
        (["PartitionTimeLimit"], "jobs.extract.runtime_minutes"),
        (["PartitionConfig", "PartitionTimeLimit"], "jobs.extract.runtime_minutes"),
        (["Priority", "QOSMaxWallDurationPerJobLimit"], "jobs.extract.runtime_minutes"),
        (["MaxMemPerLimit"], "jobs.extract.memory_mb"),
        (["QOSMaxCpuPerJobLimit"], "jobs.extract.threads"),
        (["PartitionConfig", "PartitionConfig"], "slurm_partition"),
    ],
)
def test_a_job_that_can_never_start_stops_the_run(watched: Watched, reasons: list[str], setting: str) -> None:
    watched.outcome_of(*(f"PENDING|{reason}" for reason in reasons))
    (error,) = watched.errors()
    message, hint = error.splitlines()
    assert message == f"SLURM cannot start extract with 1 core, 4000 MB for 240 minutes: {reasons[-1]}"
    assert setting in hint
    watched.executor.shutdown()
    watched.executor.cancel_jobs.assert_called_once_with(watched.active)


@pytest.mark.parametrize(
    ("reason", "partition", "is_named"),
    [
        ("Priority", "cpu", False),
        ("QOSMaxJobsPerUserLimit", "cpu", False),
        ("QOSMaxGRESPerUser", "cpu", False),
        ("AssocGrpCpuLimit", "cpu", False),
        ("PartitionDown", "cpu", True),
        ("ReqNodeNotAvail, Reserved for maintenance", "cpu", True),
        ("PartitionTimeLimit", "short,long", True),
    ],
)
def test_a_job_that_may_start_later_is_awaited(
    watched: Watched, monkeypatch: pytest.MonkeyPatch, reason: str, partition: str, is_named: bool
) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(job_ends, "logger", Mock(warning=warnings.append))
    watched.active[0].job.resources["slurm_partition"] = partition
    assert watched.outcome_of(*[f"PENDING|{reason}"] * 3) == ["awaited"]
    assert not watched.errors()
    assert warnings == [f"SLURM keeps extract waiting: {reason}"] * is_named


def test_a_retry_that_has_grown_too_large_fails_alone(watched: Watched) -> None:
    watched.active[0].job.attempt = 3
    watched.outcome_of("PENDING|MaxMemPerLimit")
    watched.executor.cancel_jobs.assert_called_once_with(watched.active)
    assert watched.outcome_of("CANCELLED", "CANCELLED") == ["failed"]
    assert not watched.errors()


def test_ctrl_c_cancels_a_job_that_the_executor_is_asking_about(watched: Watched) -> None:
    watched.outcome_of("RUNNING")
    watched.executor.cancel()
    watched.executor.cancel_jobs.assert_called_once_with(watched.active)


def test_a_run_does_not_go_on_beside_jobs_that_it_cannot_cancel(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path(".snakemake").mkdir()
    pretend(tmp_path, monkeypatch, squeue="true")
    cluster_jobs.begin()
    pretend(tmp_path, monkeypatch, squeue="exit 1")
    with pytest.raises(CoConError, match="may be left on the cluster") as error:
        cluster_jobs.cancel_orphans()
    Path(error.value.hint.rpartition("delete ")[2]).unlink()
    cluster_jobs.cancel_orphans()


def test_jobs_that_were_left_are_cancelled_once_slurm_answers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path(".snakemake").mkdir()
    pretend(tmp_path, monkeypatch, squeue="true")
    cluster_jobs.begin()
    pretend(tmp_path, monkeypatch, squeue="exit 1")
    with pytest.raises(CoConError, match="ends or awaits them once SLURM answers"):
        cluster_jobs.end(has_succeeded=False)
    queue = f"[ -e cancelled ] || echo '7|rule_extract|{tmp_path.resolve()}'"
    pretend(tmp_path, monkeypatch, squeue=queue, scancel='echo "$@" > cancelled')
    assert cluster_jobs.may_be_left()
    cluster_jobs.cancel_orphans()
    assert Path("cancelled").read_text() == "7\n"
    assert not cluster_jobs.may_be_left()


def two_clusters(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Job 7 runs on the cluster b once the file ``running`` exists. Any filter hides it."""
    monkeypatch.chdir(folder)
    Path(".snakemake").mkdir(exist_ok=True)
    is_shown = """env | grep -qE '^(SQUEUE_|SCANCEL_|SLURM_CLUSTERS)' && exit 0
case "$*" in *--clusters=b*) ;; *) exit 0;; esac"""
    squeue = f"""{is_shown}
echo 'CLUSTER: b'
[ -e running ] || exit 0
case "$*" in *%k*) echo '7|rule_extract|{folder.resolve()}';; *) echo '7|RUNNING|None';; esac"""
    pretend(folder, monkeypatch, squeue=squeue, scancel=f"{is_shown}\nrm running", sacctmgr="echo a; echo b")


@pytest.mark.parametrize(
    ("resources", "variables"),
    [
        ({"slurm_cluster": "b"}, {}),
        ({"clusters": "a,b"}, {}),
        ({"slurm_extra": "'--exclude=node7 -M b'"}, {}),
        ({}, {"SBATCH_CLUSTERS": "b"}),
        ({}, {"SLURM_CLUSTERS": "all"}),
    ],
)
def test_a_job_on_another_cluster_is_awaited_and_can_be_cancelled(
    watched: Watched, tmp_path: Path, resources: dict[str, str], variables: dict[str, str]
) -> None:
    monkeypatch = watched.monkeypatch
    two_clusters(tmp_path, monkeypatch)
    with monkeypatch.context() as killed_run:
        for name, value in (variables | {"SQUEUE_PARTITION": "other"}).items():
            killed_run.setenv(name, value)
        cluster_jobs.begin()
        assert "SQUEUE_PARTITION" not in os.environ, "the executor's own squeue would get it"
        watched.executor._report_job_submission_threadsafe = watched.executor.report_job_submission
        Submissions(watched.executor, print)
        watched.active[0].job.resources |= resources
        watched.executor._report_job_submission_threadsafe(watched.active[0])
        Path("running").touch()
        for _ in range(3):
            asyncio.run(watched.check())
        assert watched.outcome_of() == ["awaited"]
    monkeypatch.setenv("SQUEUE_ACCOUNT", "other")
    monkeypatch.setenv("SCANCEL_STATE", "PENDING")
    monkeypatch.setenv("SLURM_CLUSTERS", "c")
    cluster_jobs.cancel_orphans()
    assert not Path("running").exists()


def test_a_cluster_that_this_folder_has_not_used_is_left_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    two_clusters(tmp_path, monkeypatch)
    Path("running").touch()  # it may have other files under the same path
    cluster_jobs.begin()
    cluster_jobs.end(has_succeeded=False)
    assert Path("running").exists()
