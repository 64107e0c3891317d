"""Sets up Snakemake's scheduler and executor, for one machine or for a cluster."""

import signal
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.schema import Config
from cocon.machine.preloader import preload_jobs
from cocon.machine.slurm import keep_configuration
from cocon.wiring.machine import Machine
from cocon.wiring.patches import cluster, internal, optional, scheduler
from cocon.wiring.patches.job_ends import JobEnds


class Execution:
    """How Snakemake's ``workflow`` starts and awaits its jobs on a ``machine``."""

    def __init__(
        self, workflow: Any, config: Config, machine: Machine, own_name: Callable[[str], str]
    ) -> None:
        self._workflow = workflow
        self._config = config
        self._machine = machine
        self._own_name = own_name
        self._sigterm_handler: Any = None

    def configure(self) -> None:
        """Do what must come before Snakemake creates its scheduler."""
        self._sigterm_handler = signal.getsignal(signal.SIGTERM)
        if self._machine.is_cluster():
            keep_configuration(Path(".snakemake/slurm_commands"))
            cluster.require_joined_options({job.rule for job in self._workflow.dag.needrun_jobs()})
        else:
            # Each finished job adds a timer of this limit, and each timer looks at all waiting jobs.
            self._workflow.scheduling_settings.max_jobs_per_timespan = None

    def restore_sigterm(self) -> None:
        """Replace the scheduler's handler, which silently waits for the jobs, though they may take days."""
        if callable(self._sigterm_handler) and threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, self._sigterm_handler)

    def start(self, has_finished: Callable[[Any], bool]) -> None:
        """Adapt the scheduler. ``has_finished`` tells by its results whether one of its jobs has finished."""
        workflow = self._workflow
        scheduler.wait_in_short_steps(workflow)
        if self._machine.is_cluster():
            executor = internal(workflow, "scheduler._executor")
            cluster.supervise(executor, self._config.jobs.features.runtime_minutes, logger.error)
            with optional():
                JobEnds(executor, has_finished).install()
            return
        scheduler.prefer_gpu_jobs(workflow, self._own_name)
        scheduler.reserve_for_gpu_jobs(workflow)
        # A job of the fork server has no terminal for a debugger.
        if not self._config.container and not workflow.execution_settings.debug:
            preload_jobs()
