"""Sets up Snakemake's scheduler and executor, for one machine or for a cluster."""

import os
import platform
import signal
import threading
import time
from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import Any

from cocon.config.schema import Config
from cocon.config.schema.jobs import Job
from cocon.files import write_json
from cocon.machine.preloader import preload_jobs
from cocon.machine.run_guard import guarded_processes
from cocon.machine.slurm import keep_configuration
from cocon.machine.slurm_queue import COMPLETED, FAILED, RUNNING
from cocon.wiring import checked, cluster_jobs
from cocon.wiring.attempts import Attempts
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import cluster, internal, optional, planning, scheduler
from cocon.wiring.patches.job_ends import JobEnds
from cocon.wiring.patches.planning import plans_for_cluster
from cocon.wiring.patches.submissions import Submissions
from cocon.workflow.watch.submissions import note_of

#: Seconds. A job of ten minutes would otherwise wait for up to two more until its end is noticed.
_LONGEST_WAIT = 30


class Execution:
    """How Snakemake's ``workflow`` starts and awaits its jobs; ``note`` is for :class:`Attempts`."""

    def __init__(self, workflow: Any, orphans: Orphans, note: Callable[..., None] = lambda *_: None) -> None:
        self._workflow = workflow
        self._orphans = orphans
        self._note = note
        self._sigterm_handler: Any = None

    def configure(self) -> None:
        """Do what must come before Snakemake creates its scheduler."""
        self._sigterm_handler = signal.getsignal(signal.SIGTERM)
        if plans_for_cluster(self._workflow):
            keep_configuration(Path(".snakemake/slurm_commands"))
            cluster.require_joined_options({job.rule for job in self._workflow.dag.needrun_jobs()})
        else:
            # Each finished job adds a timer of this limit, and each timer looks at all waiting jobs.
            self._workflow.scheduling_settings.max_jobs_per_timespan = None

    def restore_sigterm(self) -> None:
        """Replace the scheduler's handler, which silently waits for the jobs, though they may take days."""
        if callable(self._sigterm_handler) and threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, self._sigterm_handler)

    def start(
        self, has_finished: Callable[[Any], bool], group_minutes: int, longest_wait: int | None = None
    ) -> None:
        """Adapt the scheduler, and the executor of a cluster.

        Args:
            has_finished: tells by its results whether one of the scheduler's jobs has finished.
            group_minutes: the longest time that a group of jobs requests.
            longest_wait: the most seconds between two queries of the cluster, if the executor's are too many.
        """
        self.restore_sigterm()
        scheduler.wait_in_short_steps(self._workflow)
        if plans_for_cluster(self._workflow):
            executor = internal(self._workflow, "scheduler._executor")
            attempts = Attempts(executor, has_finished, self._orphans, self._note, group_minutes)
            with optional():
                Submissions(executor, JobEnds(executor, attempts, longest_wait).stop_run)

    def run(self, schedule: Callable[[], bool], then: Callable[[], None] = lambda: None) -> bool:
        """Return whether ``schedule`` has run all jobs. However it ends, call ``then`` once none is left."""
        is_cluster = plans_for_cluster(self._workflow)
        if is_cluster:
            is_slurm = hasattr(self._workflow.executor_settings, "status_command")
            cluster_jobs.begin(self._orphans.numbers(), is_slurm=is_slurm)
        has_succeeded = False
        try:
            has_succeeded = schedule()
        finally:
            if is_cluster:
                cluster_jobs.end(self._orphans.numbers(), has_succeeded=has_succeeded)
            then()
        return has_succeeded


def speed_up_local_jobs(workflow: Any, config: Config, own_name: Callable[[str], str]) -> None:
    """Keep the GPUs busy, and fork jobs from a server that has their imports."""
    scheduler.prefer_gpu_jobs(workflow, own_name)
    scheduler.share_gpus(workflow)
    scheduler.reserve_for_gpu_jobs(workflow)
    # A job of the fork server has no terminal for a debugger.
    if not config.container and not workflow.execution_settings.debug:
        preload_jobs()


def keep_notes_on_node(workflow: Any) -> None:
    """If this process is a job of a cluster, let it keep the former log, and note its state."""

    def run_noted(schedule: Callable[[], bool]) -> bool:
        nodes = list(workflow.dag.needrun_jobs())
        for log in filter(Path.is_file, (Path(log) for node in nodes for log in node.log)):
            names = (log.with_suffix(f".{number}{log.suffix}") for number in count(1))
            log.rename(next(name for name in names if not name.exists()))
        notes = [note_of(file) for node in nodes for file in node.output[:1] or [node.name]]
        state = {"name": RUNNING, "node": platform.node(), "started": time.time()}
        for note in notes:
            write_json(note, state)
        has_succeeded = schedule()
        for note in notes:
            write_json(note, state | {"name": COMPLETED if has_succeeded else FAILED, "ended": time.time()})
        return has_succeeded

    if workflow.remote_exec:
        scheduler.around_jobs(workflow, run_noted)


def run_as_usual(workflow: Any) -> None:
    """Let the jobs of another Snakefile stop with their run, and use a cluster, as ours do.

    Its outputs have to be written atomically, into a folder that has none of an earlier run.
    """
    cluster.join_options(workflow.rules)
    keep_notes_on_node(workflow)
    if not workflow.is_main_process:
        return
    execution = Execution(workflow, Orphans(workflow))

    def has_finished(job: Any) -> bool:
        return all(map(os.path.exists, job.output))

    @checked
    def run_jobs(schedule: Callable[[], bool]) -> bool:
        execution.start(has_finished, Job().runtime_minutes, _LONGEST_WAIT)
        with guarded_processes():
            return execution.run(schedule)

    planning.around_planning(workflow, before=lambda: None, after=execution.configure)
    scheduler.around_jobs(workflow, run_jobs)
