"""Patches of Snakemake's scheduler."""

import inspect
import signal
from contextlib import ExitStack
from typing import Any

from cocon.wiring.patches import internal, optional, replace

_STEP_SECONDS = 0.5
#: less than the 1 by which a rule is usually put before others
_GPU_PREFERENCE = 0.5


@optional()
def remove_rate_limit(workflow: Any) -> None:
    """Switch off the limit of submissions per second, which local jobs do not need.

    Snakemake 9 keeps the limit with timers. Every round of scheduling starts another round a second later,
    and every finished job adds one. After a hundred jobs, it looks at all input files of all waiting jobs a
    hundred times a second.
    """
    replace(internal(workflow, "scheduler"), "job_rate_limiter", None)


@optional()
def keep_handler_of_sigterm(workflow: Any, until: ExitStack) -> None:
    """Let the present handler of SIGTERM stay, until a stack is closed.

    The scheduler installs its own, which silently waits for the running jobs, though they may take days.
    """
    module = inspect.getmodule(workflow)
    scheduler_class = internal(module, "JobScheduler")
    waiting_handler = internal(scheduler_class, "exit_gracefully")
    handler = signal.getsignal(signal.SIGTERM)
    if callable(handler):
        replace(scheduler_class, "exit_gracefully", staticmethod(handler))
        until.callback(replace, scheduler_class, "exit_gracefully", waiting_handler)


@optional()
def wait_in_short_steps(workflow: Any) -> None:
    """Let the scheduler's wait for jobs look for signals now and then.

    Python would handle one that comes just before the wait only when a job ends.
    """
    semaphore = internal(workflow, "scheduler._open_jobs")
    acquire = internal(semaphore, "acquire")

    def acquire_in_steps() -> bool:
        while not acquire(timeout=_STEP_SECONDS):
            pass
        return True

    replace(semaphore, "acquire", acquire_in_steps)


@optional()
def prefer_gpu_jobs(workflow: Any) -> None:
    """Start the jobs that ask for a GPU before others of the same priority.

    The scheduler would give each freed core to a job of one core, and the GPU would wait until none is left.
    A rule's ``priority`` cannot depend on the job in all versions of Snakemake.
    """
    priority_of_rule = internal(workflow.dag, "priority")

    def priority(job: Any) -> Any:
        return priority_of_rule(job) + (_GPU_PREFERENCE if job.resources.get("gpu") else 0)

    replace(workflow.dag, "priority", priority)
