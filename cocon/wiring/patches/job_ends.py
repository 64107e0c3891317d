"""A patch of Snakemake's SLURM executor, by which every submitted job comes to an end.

The executor waits for ever for a job that is not requeued after a pre-emption or the failure of a node, that
the controller has forgotten, or that can never start. It drops all jobs if its queries fail. At Ctrl-C it
misses those that it is just asking about, submits those that it has lined up, and sleeps until its next
query.

With the patch, such jobs have failed unless their results are written. A job that can never start stops the
run, unless it names several partitions: that only gives a warning.
"""

import shutil
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

from snakemake.logging import logger
from snakemake_interface_common.exceptions import WorkflowError

from cocon.errors import CoConError
from cocon.machine.run_guard import stopping
from cocon.machine.slurm_queue import COMPLETED, FINAL_STATES, FORGOTTEN, HELD, PENDING, JobState
from cocon.machine.slurm_reasons import VAGUE_REASON, is_unusual, obstacle_in
from cocon.text.terminal import printable
from cocon.wiring.attempts import Attempts
from cocon.wiring.cluster_requests import cannot_start
from cocon.wiring.patches import internal, replace

#: Seconds until a second look at a job. A final state may just precede a requeue, and a reason a better one.
_SECONDS_TO_CONFIRM = 10


class JobEnds:
    """Decides on the jobs that an ``executor`` leaves open, by replacing its methods.

    Args:
        executor: Snakemake's executor for SLURM.
        attempts: knows its jobs in the queue.
        longest_wait: the most seconds between two queries; None leaves it to the executor, which goes to 180.
    """

    def __init__(self, executor: Any, attempts: Attempts, longest_wait: int | None = None) -> None:
        self._executor = executor
        self._attempts = attempts
        self._longest_wait = longest_wait
        self._submissions = internal(executor, "_job_submission_executor")
        self._end_scheduler = internal(executor, "workflow.scheduler.executor_error_callback")
        self._former_states: dict[str, JobState] = {}
        self._shown_reasons: set[tuple[str, str]] = set()
        self._is_controller_down = False
        self._own_check = replace(executor, "check_active_jobs", self._check)
        replace(executor, "cancel", self._cancel)

    def stop_run(self, error: CoConError) -> None:
        """Cancel all jobs as Ctrl-C does, and end the run with an error. Any thread may call this."""
        if stopping.is_set():
            return
        stopping.set()
        self._executor.shutdown = self._cancel  # what the scheduler calls; it would wait for the next query
        self._end_scheduler(WorkflowError(printable(error, keep="\n")))

    async def _check(self, active_jobs: list[Any]) -> AsyncIterator[Any]:
        """Report the jobs that have ended, and yield the others."""
        async for _ in self._own_check(active_jobs):
            pass
        if self._longest_wait and (wait := self._executor.next_seconds_between_status_checks):
            self._executor.next_seconds_between_status_checks = min(wait, self._longest_wait)
        states = self._ask_about([submitted.job for submitted in active_jobs])
        for submitted in self._still_open(active_jobs):
            state = states.get(submitted.external_jobid)
            if state and state.name == PENDING:
                self._explain_wait(submitted, state.reason)
            elif state:
                self._follow(submitted, state.name)
        self._former_states = states
        for submitted in self._still_open(active_jobs):
            yield submitted

    def _still_open(self, jobs: list[Any]) -> list[Any]:
        return [submitted for submitted in jobs if self._attempts.open.get(submitted.job) is submitted]

    def _ask_about(self, jobs: list[Any]) -> dict[str, JobState]:
        if not jobs or stopping.is_set():
            return {}
        try:
            states = self._attempts.states_of(jobs)
        except CoConError as error:
            if not self._is_controller_down:
                logger.warning(f"the run waits until SLURM answers again: {error.message}")
            self._is_controller_down = True
            return {}
        self._is_controller_down = False
        return states

    def _former_state(self, number: str) -> JobState:
        return self._former_states.get(number, JobState(PENDING))

    def _explain_wait(self, submitted: Any, reason: str) -> None:
        """Stop the run if a pending job can never start, and name any other unusual reason once."""
        if reason == VAGUE_REASON and self._former_state(submitted.external_jobid).reason != reason:
            self._executor.next_seconds_between_status_checks = _SECONDS_TO_CONFIRM
            return
        job = submitted.job
        # SLURM gives the reason of one partition, though another of the job's may take it.
        has_choice = "," in str(job.resources.get("slurm_partition", ""))
        obstacle = None if has_choice else obstacle_in(reason)
        if obstacle and job.attempt == 1:
            self.stop_run(cannot_start(job, obstacle, reason))
        elif obstacle:  # a later attempt asks for more than the settings do, so only that attempt fails
            logger.warning(cannot_start(job, obstacle, reason).message)
            with suppress(WorkflowError):  # the next check tries again
                self._executor.cancel_jobs([submitted])
        elif is_unusual(reason) and (job.name, reason) not in self._shown_reasons:
            self._shown_reasons.add((job.name, reason))
            logger.warning(f"SLURM keeps {job.name} waiting: {reason}")

    def _follow(self, submitted: Any, state: str) -> None:
        number = submitted.external_jobid
        title = f"SLURM job {number} ({submitted.job.name})"
        former_state = self._former_state(number).name
        if state == HELD and former_state != HELD:
            logger.warning(f"{title} is held\n  hint: `scontrol release {number}` lets it start")
        if state not in FINAL_STATES:
            return
        if former_state not in FINAL_STATES:
            self._executor.next_seconds_between_status_checks = _SECONDS_TO_CONFIRM
        elif COMPLETED in (state, former_state):
            self._executor.report_job_success(submitted)
        else:
            end = "is no longer known to SLURM" if state == FORGOTTEN else f"has ended as {state}"
            logger.warning(f"{title} {end}")
            self._executor.report_job_error(submitted)

    def _cancel(self) -> None:
        executor = self._executor
        executor.wait = False  # ends its thread of queries, for which nothing need wait
        self._submissions.shutdown(cancel_futures=True)
        with suppress(WorkflowError):  # the run looks at the queue afterwards
            executor.cancel_jobs(list(self._attempts.open.values()))
        shutil.rmtree(executor.tmpdir, ignore_errors=True)
