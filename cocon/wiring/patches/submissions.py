"""A patch of Snakemake's SLURM executor, by which a job waits until SLURM takes it.

The executor has no setting for this. To it, every failure of sbatch is one of the job, which is then tried
again at once, until its attempts are used up.

With the patch, a job is offered again at least once a minute while the controller is busy or down, or the
user's queue is full. A job whose answer was lost is not sent twice. Any other refusal, also that of a retry's
larger request, is printed and counts as a failed attempt.
"""

import logging
import re
import shlex
import threading
from collections import defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from snakemake.logging import logger
from snakemake_interface_executor_plugins.executors.base import SubmittedJobInfo

from cocon.errors import CoConError
from cocon.machine.run_guard import stopping
from cocon.machine.slurm_queue import job_comments
from cocon.machine.slurm_reasons import may_pass, obstacle_in
from cocon.wiring import cluster_jobs
from cocon.wiring.cluster_requests import cannot_start
from cocon.wiring.patches import internal, replace
from cocon.wiring.patches.cluster import named_clusters

#: The seconds before a job is offered again. They double from the first to the second.
_FIRST_PAUSE = 5
_LONGEST_PAUSE = 60
#: how the executor reports what sbatch said; the whole call follows
_REFUSAL = re.compile(r"SLURM sbatch failed\. The error message was '(.*?)'\.\n +sbatch call:", re.S)
#: two options of that call, each quoted for a shell
_CALL = re.compile(r" --output (?P<log>.*?) --export=ALL --comment (?P<comment>'.*?'(?= )|\S+)")


@dataclass
class _Line:
    """The jobs of one rule that are not submitted yet. Only the first is offered, to spare the controller.

    Other rules have their own lines, since their partitions may have room.

    Attributes:
        jobs: Snakemake's jobs.
        failure: what the executor has said of the first, if that has been offered.
        pause: the seconds that it has waited last.
    """

    jobs: deque[Any] = field(default_factory=deque)
    failure: str = ""
    pause: float = 0


class Submissions:
    """Submits the jobs of an ``executor`` one at a time, by replacing its methods.

    Args:
        executor: Snakemake's executor for SLURM.
        stop_run: ends the run with an error.
    """

    def __init__(self, executor: Any, stop_run: Callable[[CoConError], None]) -> None:
        self._stop_run = stop_run
        self._job_name = internal(executor, "run_uuid")
        self._threads = internal(executor, "_job_submission_executor")
        self._lock = threading.Lock()
        self._lines: dict[str, _Line] = defaultdict(_Line)
        #: the numbers of all jobs that SLURM is known to have taken
        self._numbers: set[str] = set()
        #: the refusals that have been shown since jobs began to wait
        self._shown: set[str] = set()
        self._own_note = replace(executor, "_report_job_submission_threadsafe", self._note_submission)
        self._own_error = replace(executor, "_report_job_error_threadsafe", self._note_failure)
        self._own_submit = replace(executor, "run_job", self._line_up)
        logger.addFilter(_is_no_traceback)

    def _line_up(self, job: Any) -> None:
        with self._lock:
            line = self._lines[job.name]
            line.jobs.append(job)
            is_first = len(line.jobs) == 1
        if is_first:
            self._submit_all(line)

    def _submit_all(self, line: _Line) -> None:
        """Submit the jobs of a line, until one has to wait."""
        with self._lock:
            while line.jobs and not stopping.is_set():
                self._offer_first(line)
                if line.failure and may_pass(_words_of(line.failure)):
                    self._wait(line)
                    return
                job = line.jobs.popleft()
                if line.failure:
                    self._fail(job, line.failure)
                line.failure = ""
                line.pause = 0
            if not any(other.jobs for other in self._lines.values()):
                self._shown.clear()

    def _offer_first(self, line: _Line) -> None:
        """Try to submit the first job of a line. Afterwards, the line has a failure unless SLURM has it."""
        job = line.jobs[0]
        try:
            arrived = self._arrived_unanswered(job, line.failure)
        except CoConError:  # the controller is still silent
            return
        line.failure = ""
        if arrived:
            self._note_submission(arrived)
            return
        try:
            self._own_submit(job)
        except Exception as error:  # the executor's own handler fails for a group
            line.failure = str(error.__context__ or error) or repr(error)

    def _arrived_unanswered(self, job: Any, failure: str) -> SubmittedJobInfo | None:
        """Return a job that the controller has taken although sbatch failed, as it may after a timeout.

        Raises:
            CoConError: the controller does not answer.
        """
        call = _CALL.search(failure)
        if not call:
            return None
        comment = " ".join(shlex.split(call["comment"]))
        log = " ".join(shlex.split(call["log"]))
        cluster_jobs.note_clusters(named_clusters(job))
        for number, its_comment in job_comments(self._job_name, cluster_jobs.clusters()).items():
            if its_comment == comment and number not in self._numbers:
                return SubmittedJobInfo(job, number, {"slurm_logfile": Path(log.replace("%j", number))})
        return None

    def _wait(self, line: _Line) -> None:
        words = _words_of(line.failure)
        if words not in self._shown:
            self._shown.add(words)
            logger.warning(f"the run waits until SLURM takes {line.jobs[0].name}: {words}")
        line.pause = min(2 * line.pause or _FIRST_PAUSE, _LONGEST_PAUSE)
        timer = threading.Timer(line.pause, self._resume, [line])
        timer.daemon = True
        timer.start()

    def _resume(self, line: _Line) -> None:
        with suppress(RuntimeError):  # the run has ended, and with it these threads
            self._threads.submit(self._submit_all, line)

    def _fail(self, job: Any, failure: str) -> None:
        """Stop the run if a job can never start, and otherwise count its attempt as failed."""
        if stopping.is_set():  # Ctrl-C has ended sbatch
            return
        words = _words_of(failure)
        obstacle = obstacle_in(words)
        if obstacle and job.attempt == 1:  # a later attempt asks for more than the settings do
            self._stop_run(cannot_start(job, obstacle, words))
            return
        event = f"SLURM refused {job.name}" if _REFUSAL.match(failure) else f"{job.name} was not submitted"
        logger.error(f"{event}: {words}")
        self._own_error(SubmittedJobInfo(job), None if job.is_group() else failure)

    def _note_submission(self, submitted: Any) -> None:
        self._numbers.add(submitted.external_jobid)
        cluster_jobs.note_clusters(named_clusters(submitted.job))
        self._own_note(submitted)

    def _note_failure(self, submitted: Any, msg: str) -> None:
        line = self._lines.get(submitted.job.name)
        if line and line.jobs and line.jobs[0] is submitted.job:
            line.failure = msg
        else:  # the executor submits a job array by itself
            self._fail(submitted.job, msg)


def _words_of(failure: str) -> str:
    """Return in one line what SLURM has said, without the call of sbatch."""
    refusal = _REFUSAL.match(failure)
    words = refusal[1] if refusal else failure.removeprefix("Job submission failed with exception: ")
    lines = (line.strip().removeprefix("sbatch: ").removeprefix("error: ") for line in words.splitlines())
    return "; ".join(dict.fromkeys(filter(None, lines)))


def _is_no_traceback(record: logging.LogRecord) -> bool:
    """Drop the executor's traceback of a failed submission, whose reason is shown in a sentence."""
    return not str(record.msg).startswith("Exception in run_job")
