"""The attempts at a job on any cluster: each is noted, and the next one answers the cause of its failure.

In this module, a ``job`` is what Snakemake submits, and a ``node`` is that job or a member of that group.
"""

import math
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from snakemake.logging import logger
from snakemake_interface_executor_plugins.executors.base import SubmittedJobInfo

from cocon.errors import CoConError
from cocon.machine import slurm_queue as queue
from cocon.machine.run_guard import stopping
from cocon.wiring import cluster_jobs
from cocon.wiring.cluster_requests import Request, members_of
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import cluster, internal, replace
from cocon.wiring.reruns import MARKER
from cocon.workflow.watch import job_logs
from cocon.workflow.watch.submissions import Submission, note_of, refresh

#: A job that fails after this share of its time has met its limit, whatever the scheduler calls that.
_LATE = 0.9


class Attempts:
    """Stands between Snakemake's scheduler and the ``executor`` of a cluster, whose methods it replaces.

    ``has_finished`` tells whether a node has written all its results in this run. ``note`` is given a node
    and its submission whenever that changes. ``open`` has the executor's object for each job in the queue.
    """

    def __init__(
        self,
        executor: Any,
        has_finished: Callable[[Any], bool],
        orphans: Orphans,
        note: Callable[..., None],
        group_minutes: int,
    ) -> None:
        self._has_finished = has_finished
        self._orphans = orphans
        self._note = note
        self._group_minutes = group_minutes
        self._name = getattr(executor, "run_uuid", "")
        self._retry = internal(executor, "workflow.scheduler.error_callback")
        self.open: dict[Any, Any] = {}
        self._submissions: dict[Any, dict[Any, Submission]] = {}
        self._requests: dict[Any, Request] = {}
        self._work_left: dict[Any, int] = {}
        self._own_submit = replace(executor, "run_job", self._submit)
        self._own_submission = replace(executor, "report_job_submission", self._note_submission)
        self._own_success = replace(executor, "report_job_success", self._succeed)
        self._own_error = replace(executor, "report_job_error", self._fail)
        if not self._name:  # at Ctrl-C, an executor would miss the jobs that it is just asking about
            cancel: Any = replace(executor, "cancel_jobs", lambda _: cancel(list(self.open.values())))

    def states_of(self, jobs: list[Any]) -> dict[str, queue.JobState]:
        """Return the states of submitted jobs by number, or raise ``CoConError`` if SLURM does not answer."""
        by_node = {node: its for job in jobs for node, its in self._submissions.get(job, {}).items()}
        former_states = {node: submission.state for node, submission in by_node.items()}
        refresh(by_node.values())
        for node, submission in by_node.items():
            if submission.state != former_states[node]:
                self._note(node, submission)
        return {submission.number: submission.state for submission in by_node.values()}

    def _submit(self, job: Any) -> None:
        """Await a job if an earlier run has left it in the queue, and submit it otherwise."""
        if stopping.is_set():
            return
        cluster.limit_time_of_group(job, self._group_minutes)
        request = self._requests.setdefault(job, Request.of(job))
        if request != Request.of(job):
            cluster.ask_for(job, mem_mb=request.memory_mb, runtime=request.minutes)
        keys = {node: _outputs_of(node)[0] for node in members_of(job)}
        left = {node: self._orphans[key] for node, key in keys.items() if key in self._orphans}
        self._submissions[job] = {}
        if not left:
            for node, key in keys.items():
                for file in (note_of(key), *map(job_logs.position_file, node.log)):
                    file.unlink(missing_ok=True)
            self._own_submit(job)
            return
        orphan = next(iter(left.values()))
        for node in [node for node in left if left[node].number == orphan.number]:
            self._submissions[job][node] = self._orphans.pop(keys[node])
            self._note(node, left[node])
        logger.info(f"awaiting {job.name} with external jobid {orphan.number}", extra={"decision": True})
        self.open[job] = SubmittedJobInfo(job, orphan.number, {"slurm_logfile": Path(orphan.log)})
        self._own_submission(self.open[job], register_job=False)

    def _note_submission(self, submitted: Any) -> None:
        nodes = members_of(submitted.job)
        made_here = {str(MARKER), *(file for node in nodes for file in node.output)}
        for node in nodes:
            submission = self._submissions.setdefault(submitted.job, {})[node] = Submission(
                number=str(submitted.external_jobid),
                name=self._name,
                clusters=sorted(cluster_jobs.clusters()),
                log=str((submitted.aux or {}).get("slurm_logfile", "")),
                outputs=_outputs_of(node),
                inputs=[str(file) for file in node.input if file not in made_here and not file.is_storage],
                settings=self._orphans.settings_of(node),
                at=time.time(),
                state=queue.JobState(queue.PENDING, submitted=time.time()),
            )
            self._note(node, submission)
        self.open[submitted.job] = submitted
        self._own_submission(submitted)

    def _succeed(self, submitted: Any) -> None:
        job = submitted.job
        self.open.pop(job, None)
        if not self._name:  # SLURM is asked for all jobs at once
            self.states_of([job])
        if len(self._submissions[job]) < len(members_of(job)):  # an orphan had only a part of this group
            job.attempt -= 1
            self._retry(job)
            return
        for benchmark in filter(None, (node.benchmark for node in members_of(job))):
            benchmark.touch_or_create()  # Snakemake writes it after the command, and insists on it
        self._own_success(submitted)

    def _fail(self, submitted: Any, msg: str | None = None, **named: Any) -> None:
        """Have a job retried, unless it has done its work before it was ended."""
        job = submitted.job
        if self.open.pop(job, None):
            with suppress(CoConError):
                self.states_of([job])
            failed = next(iter(self._submissions[job].values()))
            if failed.state.name == queue.COMPLETED or all(map(self._has_finished, self._submissions[job])):
                self._succeed(submitted)
                return
            for node, submission in () if failed.state.is_final else self._submissions[job].items():
                submission.state = submission.state._replace(name=queue.FAILED, ended=time.time())
                self._note(node, submission)
            self._requests[job] = self._answer(job, failed.state, Path(failed.log))
        if not stopping.is_set():
            if msg and job.is_group():  # Snakemake drops the reason of a group
                logger.error(f"{job.name}: {msg}")
            self._own_error(submitted, msg, **named)

    def _answer(self, job: Any, state: queue.JobState, log_of_scheduler: Path) -> Request:
        """Return the next request. Snakemake retries a job unless its ``attempt`` exceeds ``retries``."""
        request = self._requests.get(job) or Request.of(job)
        partitions = queue.partitions() if self._name else {}
        most = partitions.get(state.partition or queue.DEFAULT_PARTITION, queue.Partition(""))
        logs = [Path(log) for node in members_of(job) for log in node.log]
        is_vague = state.name in (queue.FAILED, queue.FORGOTTEN)
        is_late = 0 < state.started < (state.ended or time.time()) - _LATE * 60 * request.minutes
        is_killed = is_vague and not any(job_logs.names_error(job_logs.last_words(log)) for log in logs)
        if state.name == queue.TIMEOUT or (is_vague and is_late):
            left = sum(at.total - at.done for at in map(job_logs.position_in, logs) if at)
            if not 0 < left < self._work_left.get(job, math.inf):
                return request._replace(minutes=_doubled(request.minutes, most.minutes))
            self._work_left[job] = left
            job.attempt -= 1
        elif state.name == queue.CANCELLED and not job_logs.names_memory(log_of_scheduler):
            job.attempt = job.restart_times + 1
        elif state.name == queue.OUT_OF_MEMORY or is_killed or job_logs.names_memory(*logs, log_of_scheduler):
            return request._replace(memory_mb=_doubled(request.memory_mb, most.memory_mb))
        return request


def _outputs_of(node: Any) -> list[str]:
    return list(map(str, node.output)) or [node.name]


def _doubled(amount: int, limit: float) -> int:
    return max(amount, int(min(2 * amount, limit)))
