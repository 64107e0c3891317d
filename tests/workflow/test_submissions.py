"""Each way in which sbatch fails has an outcome; tests/slurm has the real executor and daemons."""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from cocon.errors import CoConError
from cocon.machine.slurm_queue import OWN_CLUSTER
from cocon.wiring import cluster_jobs
from cocon.wiring.patches import submissions
from tests.machine.test_slurm import pretend
from tests.workflow.test_cluster import job_of

FAILED = "sbatch: error: Batch job submission failed: "
POLICY = f"{FAILED}Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)"
FULL_QUEUE = f"sbatch: error: QOSMaxSubmitJobPerUserLimit\n{POLICY}"
TIMEOUT = f"{FAILED}Socket timed out on send/recv operation"
TOO_LARGE = f"sbatch: error: Memory specification can not be satisfied\n{FAILED}Requested node configuration"


class Site:
    """An executor whose sbatch has some refusals to give, and pauses that last until :meth:`go_on`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.refusals: list[str | Exception] = []
        self.offered: list[Any] = []
        self.accepted: list[Any] = []
        self.failed: list[Any] = []
        self.errors: list[CoConError] = []
        self.pauses: list[float] = []
        self._paused: list[Callable[[], None]] = []
        self.logger = Mock()
        self.executor = Mock(
            run_uuid="run",
            run_job=self._sbatch,
            _job_submission_executor=Mock(submit=lambda function, *arguments: function(*arguments)),
            _report_job_submission_threadsafe=self.accepted.append,
            _report_job_error_threadsafe=lambda submitted, message: self.failed.append(submitted.job),
        )
        monkeypatch.setattr(submissions, "logger", self.logger)
        monkeypatch.setattr(submissions.threading, "Timer", self._timer)
        submissions.Submissions(self.executor, self.errors.append)

    def _sbatch(self, job: Any) -> None:
        self.offered.append(job)
        submitted = Mock(job=job, external_jobid=str(len(self.offered)))
        if not self.refusals:
            self.executor._report_job_submission_threadsafe(submitted)
            return
        refusal = self.refusals.pop(0)
        if isinstance(refusal, Exception):
            raise refusal
        call = "sbatch --parsable --output 'my logs/%j.log' --export=ALL --comment 'rule_extract_é' -p cpu"
        message = (
            f"SLURM sbatch failed. The error message was '{refusal}'.\n    sbatch call:\n        {call}\n"
        )
        self.executor._report_job_error_threadsafe(submitted, message)

    def _timer(self, seconds: float, function: Callable[..., None], arguments: list[Any]) -> Mock:
        self.pauses.append(seconds)
        self._paused.append(lambda: function(*arguments))
        return Mock()

    def go_on(self, times: int = 1) -> None:
        for _ in range(times):
            self._paused.pop(0)()


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Site:
    monkeypatch.chdir(tmp_path)
    Path(".snakemake").mkdir()
    cluster_jobs.note_clusters([OWN_CLUSTER])
    pretend(tmp_path, monkeypatch, squeue="true")
    return Site(monkeypatch)


@pytest.mark.parametrize(
    "refusal",
    [
        f"{FAILED}Unexpected message received",
        f"{FAILED}Unable to contact slurm controller (connect failure)",
        f"{FAILED}Resource temporarily unavailable",
        TIMEOUT,
        FULL_QUEUE,
        POLICY,
        RuntimeError("Failed to run sinfo: Unable to contact slurm controller (connect failure)"),
    ],
)
def test_a_refusal_that_may_pass_is_no_failed_attempt(site: Site, refusal: str | Exception) -> None:
    site.refusals = [refusal] * 6
    site.executor.run_job(job_of("extract"))
    site.go_on(6)
    assert (len(site.accepted), site.failed, site.errors) == (1, [], [])
    assert site.pauses == [5, 10, 20, 40, 60, 60]
    site.logger.warning.assert_called_once()


def test_jobs_wait_behind_that_of_their_rule_and_other_rules_pass(site: Site) -> None:
    first, second, other = job_of("finetune"), job_of("finetune"), job_of("extract")
    site.refusals = [FULL_QUEUE]
    for job in (first, second, other):
        site.executor.run_job(job)
    site.go_on()
    assert site.offered == [first, other, first, second]
    assert [submitted.job for submitted in site.accepted] == [other, first, second]


def test_a_job_that_has_arrived_without_an_answer_is_taken_over(
    site: Site, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = job_of("extract")
    site.executor.run_job(job)  # its first attempt, which gets the number 1
    site.refusals = [TIMEOUT]
    site.executor.run_job(job)
    pretend(tmp_path, monkeypatch, squeue="exit 1")
    site.go_on()
    rows = "'1|rule_extract_é|TIMEOUT' '5|rule_extract_é|FAILED' '6|other|RUNNING' '7|rule_extract_é|RUNNING'"
    pretend(tmp_path, monkeypatch, squeue=f"printf '%s\\n' {rows}")
    site.go_on()
    assert len(site.offered) == 2
    assert [submitted.external_jobid for submitted in site.accepted] == ["1", "7"]
    assert site.accepted[1].aux == {"slurm_logfile": Path("my logs/7.log")}


@pytest.mark.parametrize(
    ("refusal", "setting"),
    [
        (f"sbatch: error: QOSMaxWallDurationPerJobLimit\n{POLICY}", "jobs.extract.runtime_minutes"),
        (f"{FAILED}Requested time limit is invalid (missing or exceeds some limit)", "runtime_minutes"),
        (TOO_LARGE, "jobs.extract.memory_mb"),
        ("sbatch: error: Requested GRES option unsupported by configured SelectType plugin", "gres: gpu"),
        (f"{FAILED}Invalid account or account/partition combination specified", "slurm_account"),
    ],
)
def test_a_refusal_for_good_stops_the_run(site: Site, refusal: str, setting: str) -> None:
    site.refusals = [refusal]
    site.executor.run_job(job_of("extract"))
    (error,) = site.errors
    assert setting in error.hint
    assert (site.failed, site.pauses) == ([], [])


@pytest.mark.parametrize(("refusal", "attempt"), [("sbatch: error: ask the help desk", 1), (TOO_LARGE, 3)])
def test_any_other_refusal_fails_only_its_attempt(site: Site, refusal: str, attempt: int) -> None:
    job = job_of("extract")
    job.attempt = attempt
    site.refusals = [refusal]
    site.executor.run_job(job)
    site.executor.run_job(job_of("extract"))
    assert (site.failed, len(site.accepted), site.errors) == ([job], 1, [])
    assert site.logger.error.call_args.args[0].startswith("SLURM refused extract: ")
