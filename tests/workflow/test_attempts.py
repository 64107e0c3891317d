"""A retry answers the cause of the failure; tests/slurm has the real executors and daemons."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from snakemake.rules import ResourceList
from snakemake_interface_executor_plugins.executors.base import SubmittedJobInfo

from cocon.files import write_json
from cocon.machine.slurm_queue import OWN_CLUSTER
from cocon.text.progress import POSITION, note_position
from cocon.wiring import cluster_jobs
from cocon.wiring.attempts import Attempts
from cocon.wiring.orphans import Orphans
from cocon.workflow.watch.submissions import note_of
from tests.machine.test_slurm import pretend
from tests.workflow.test_cluster import job_of


class Job(Mock):
    """Like Snakemake's, it forgets its resources when it gets another attempt, and they would grow."""

    @property
    def resources(self) -> Any:
        return self._resources

    def set_attempt(self, attempt: int) -> None:
        self.attempt = attempt
        self._resources = ResourceList(fromdict={"mem_mb": 3000 * attempt, "runtime": 60})


class Site:
    """One job with two retries, on nodes of 8 GB with a limit of three hours."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch, name: str = "run") -> None:
        monkeypatch.chdir(folder)
        Path(".snakemake").mkdir()
        cluster_jobs.note_clusters([OWN_CLUSTER])
        monkeypatch.setenv(POSITION, "extract.log.position")
        pretend(folder, monkeypatch, squeue="cat state", sinfo="echo 'cpu*|3:00:00|8000'")
        self.requests: list[tuple[int, int]] = []
        self.job = Job(is_group=lambda: False, threads=1, restart_times=2, benchmark=None, params=[])
        self.job.configure_mock(input=[], output=["shard"], log=["extract.log"])
        self.job.set_attempt(1)
        self.success = Mock()
        self.executor = Mock(run_uuid=name, run_job=self._take, report_job_success=self.success)
        self.executor.report_job_error = self._retry
        self.note = Mock()
        self.attempts = Attempts(self.executor, lambda node: False, Orphans(None), self.note, 240)
        self.executor.run_job(self.job)

    def _take(self, job: Any) -> None:
        self.requests.append((job.resources.get("mem_mb"), job.resources.get("runtime")))
        self.executor.report_job_submission(SubmittedJobInfo(job, "7", {"slurm_logfile": "7.log"}))

    def _retry(self, submitted: Any, message: str | None) -> None:
        if self.job.attempt <= self.job.restart_times:
            self.job.set_attempt(self.job.attempt + 1)
            self.executor.run_job(self.job)

    def end(self, state: str, log: str = "", videos_left: int = 0) -> None:
        Path("state").write_text(f"7|{state}")
        Path("7.log" if log.startswith("slurmstepd") else "extract.log").write_text(log)
        if videos_left:
            note_position("video", 1, 1 + videos_left, 1.0)
        self.executor.report_job_error(self.attempts.open[self.job])


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Site:
    return Site(tmp_path, monkeypatch)


MORE_MEMORY = [(3000, 60), (6000, 60), (8000, 60)]
MORE_TIME = [(3000, 60), (3000, 120), (3000, 180)]
THE_SAME = [(3000, 60)] * 3


@pytest.mark.parametrize(
    ("state", "log", "requests"),
    [
        ("OUT_OF_MEMORY", "", MORE_MEMORY),
        ("FAILED", "[1/9] a: 40 frames, ok", MORE_MEMORY),
        ("FAILED", "cocon features: not enough memory", MORE_MEMORY),
        ("CANCELLED", "slurmstepd: error: StepId=7.0 exceeded memory limit", MORE_MEMORY),
        ("TIMEOUT", "", MORE_TIME),
        ("FAILED", "cocon features: a.h5 is damaged", THE_SAME),
        ("NODE_FAIL", "", THE_SAME),
        ("PREEMPTED", "", THE_SAME),
        ("CANCELLED", "a worker process has died, perhaps for lack of memory", [(3000, 60)]),
    ],
)
def test_a_retry_gets_what_was_lacking_as_far_as_the_partition_has_it(
    site: Site, state: str, log: str, requests: list[tuple[int, int]]
) -> None:
    while site.attempts.open:
        site.end(state, log)
    assert site.requests == requests


def test_a_timeout_uses_up_no_attempt_for_as_long_as_it_makes_progress(site: Site) -> None:
    for videos_left in (50, 40, 30, 20, 10, 10, 5, 0, 0):
        site.end("TIMEOUT", videos_left=videos_left)
    assert [minutes for _, minutes in site.requests] == [60] * 6 + [120, 120, 180]
    assert {memory for memory, _ in site.requests} == {3000}
    assert not site.attempts.open


@pytest.mark.parametrize(("minutes", "second_request"), [(59, (3000, 120)), (5, (6000, 60))])
def test_without_slurm_the_time_of_a_job_tells_a_timeout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, minutes: int, second_request: tuple[int, int]
) -> None:
    monkeypatch.setattr("time.time", lambda: 1e6)
    site = Site(tmp_path, monkeypatch, name="")
    write_json(note_of("shard"), {"name": "RUNNING", "started": 1e6 - 60 * minutes})
    site.end("unknown")
    assert site.requests[1] == second_request
    write_json(note_of("shard"), {"name": "COMPLETED"})
    site.end("unknown")
    site.success.assert_called_once()


def test_an_orphan_with_a_part_of_a_group_is_awaited_before_the_group_is_submitted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    members = [job_of("ensemble"), job_of("audit")]
    group = Mock(is_group=lambda: True, resources={}, threads=1, attempt=1, __iter__=lambda _: iter(members))
    orphans = Orphans(None)
    orphans["ensemble.out"] = Mock(number="7", log="")
    executor = Mock(run_uuid="run")
    submit, succeed = executor.run_job, executor.report_job_success
    attempts = Attempts(executor, lambda node: False, orphans, Mock(), 240)
    executor.run_job(group)
    assert (attempts.open[group].external_jobid, submit.called) == ("7", False)
    executor.report_job_success(attempts.open[group])
    executor.workflow.scheduler.error_callback.assert_called_once_with(group)
    executor.run_job(group)
    assert (submit.called, succeed.called) == (True, False)
