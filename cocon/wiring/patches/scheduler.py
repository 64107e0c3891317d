"""Patches of Snakemake's scheduler."""

import inspect
import sys
from collections.abc import Callable, Collection, Mapping
from functools import cache, partial
from typing import Any

from snakemake import jobs

from cocon.registry.rules import rule_named
from cocon.wiring.patches import internal, optional, replace

_STEP_SECONDS = 0.5
_LIMITED = ("_cores", "gpu", "_nodes")
#: Together, these stay below the 1 by which a rule is usually put before others.
_GPU_PREFERENCE = 0.5
_PREFERENCE_PER_TRAINING = 0.1


def around_jobs(workflow: Any, run_jobs: Callable[[Callable[[], bool]], bool]) -> None:
    """Let a function run the jobs, by calling the one that it is given, which tells whether all succeeded.

    Snakemake's handlers would not do: it calls none with ``--no-hooks``, in a module, or after an exception.
    """
    module = inspect.getmodule(workflow)
    scheduler_class = internal(module, "JobScheduler")

    def schedule_within(scheduler: Any) -> Any:
        if scheduler.workflow is not workflow:
            return schedule(scheduler)
        return run_jobs(partial(schedule, scheduler))

    schedule = replace(scheduler_class, "schedule", schedule_within)


@optional()
def skip_jobs(workflow: Any, skip: Callable[[list[Any]], bool]) -> None:
    """Count a planned job or group as done if ``skip``, given its jobs, says so when its turn comes."""
    scheduler = internal(workflow, "scheduler")
    job_class = internal(jobs, "Job")
    touch_outputs = internal(job_class, "postprocess")
    skipped: set[Any] = set()

    def run_others(selected: Collection[Any], **named: Any) -> None:
        others = []
        for job in selected:
            members = list(job) if job.is_group() else [job]
            if skip(members):
                skipped.update(members)
                scheduler.finish_callback(job)
            else:
                others.append(job)
        run(others, **named)

    async def postprocess(job: Any, *arguments: Any, **named: Any) -> None:
        if job not in skipped:
            await touch_outputs(job, *arguments, **named)

    run = replace(scheduler, "run", run_others)
    replace(job_class, "postprocess", postprocess)


@optional()
def wait_in_short_steps(workflow: Any) -> None:
    """Let the scheduler's wait for jobs look for signals now and then.

    Python would handle one that comes just before the wait only when a job ends.
    """
    semaphore = internal(workflow, "scheduler._open_jobs")

    def acquire_in_steps() -> bool:
        while not acquire(timeout=_STEP_SECONDS):
            pass
        return True

    acquire = replace(semaphore, "acquire", acquire_in_steps)


@optional()
def prefer_gpu_jobs(workflow: Any, own_name: Callable[[str], str]) -> None:
    """Among jobs of the same priority, start those for a GPU first, and then those that trainings wait for.

    The scheduler would give each freed core to a job of one core, and the GPU would wait until none is left.
    It would also use up the jobs that could keep a second GPU busy during stage 2. A rule's ``priority``
    cannot depend on the job in all versions of Snakemake.
    """
    successors = internal(workflow.dag, "depending")

    @cache
    def trainings_ahead(job: Any) -> int:
        """Count the trainings on the longest chain of jobs that begins with this one."""
        later = max(map(trainings_ahead, successors.get(job, ())), default=0)
        return later + bool(rule_named(own_name(job.rule.name)).trains)

    def priority(job: Any) -> Any:
        preference = _GPU_PREFERENCE if job.resources.get("gpu") else 0
        return priority_of_rule(job) + preference + _PREFERENCE_PER_TRAINING * trainings_ahead(job)

    priority_of_rule = replace(workflow.dag, "priority", priority)


@optional()
def share_gpus(workflow: Any) -> None:
    """Count a job with the resource ``jobs_per_gpu`` as that fraction of its GPU.

    Snakemake's resources are whole numbers, and ``gpu`` keeps its unit for clusters and a lab's own rules.
    """
    job_class = internal(jobs, "Job")

    def with_share(job: Any) -> Any:
        resources = resources_of(job)
        if job.dag.workflow is not workflow or not resources.get("gpu"):
            return resources
        return resources | {"gpu": resources["gpu"] / resources.get("jobs_per_gpu", 1)}

    resources_of = replace(job_class, "_get_scheduler_resources", with_share)


@optional()
def reserve_for_gpu_jobs(workflow: Any) -> None:
    """Keep freed cores and memory for a job whose GPU is idle, until it has enough.

    A priority only orders the jobs that fit, and a job of four cores never does while cores are freed singly.
    """
    scheduler = internal(workflow, "scheduler")
    free = internal(scheduler, "resources")
    running = internal(scheduler, "running")

    def fits_without_cpu_jobs(job: Any) -> bool:
        held = [other.scheduler_resources for other in running if not other.resources.get("gpu")]
        return all(
            job.scheduler_resources.get(name, 0) <= amount + sum(other.get(name, 0) for other in held)
            for name, amount in free.items()
        )

    def select_for_gpus_first(ready: Collection[Any]) -> list[Any]:
        for_gpu = {job for job in ready if job.resources.get("gpu")}
        if not for_gpu or not free.get("gpu"):
            return list(select(ready))
        lowest = min(job.priority for job in for_gpu)
        urgent = {job for job in ready if job.priority >= lowest}
        selected = list(select(urgent))
        others = set(ready) - urgent
        if others and not any(map(fits_without_cpu_jobs, for_gpu.difference(selected))):
            selected += select(others)
        return selected

    select = replace(scheduler, "job_selector", select_for_gpus_first)


def limits(workflow: Any) -> dict[str, float]:
    """Return the cores, the GPUs and the places in a cluster's queue that a run has, if they are limited."""
    with optional():
        amounts = internal(workflow, "scheduler.global_resources")
        return {name: amounts[name] for name in _LIMITED if 0 < amounts.get(name, 0) < sys.maxsize}
    return {}


def needs_of(job: Any) -> Mapping[str, float]:
    """Return the resources that the scheduler counts for a job."""
    with optional():
        return dict(internal(job, "scheduler_resources"))
    return {}


@optional()
def take_turns(workflow: Any, turn_of: Callable[[Any], int | None]) -> None:
    """Start jobs by the turns of the results that they lead to, and leave room for those of earlier turns.

    A priority only orders the jobs that are ready. Small jobs of a late turn would fill each gap on a GPU, so
    that stage 2, which needs all of it, would wait until they are used up.

    Args:
        workflow: Snakemake's workflow.
        turn_of: returns the turn of a job, from 0; None if it has none of its own.
    """
    scheduler = internal(workflow, "scheduler")
    free = internal(scheduler, "resources")
    running = internal(scheduler, "running")
    successors = internal(workflow.dag, "depending")
    totals = limits(workflow)
    needs = cache(needs_of)

    @cache
    def leads_to(job: Any) -> int | None:
        if job.is_group():
            turns = list(map(leads_to, job))
        else:
            turns = [turn_of(job), *map(leads_to, successors.get(job, ()))]
        return min((turn for turn in turns if turn is not None), default=None)

    def turn(job: Any) -> int:
        is_urgent = job.priority >= 1  # by its rule, or by --prioritize
        return 0 if is_urgent else leads_to(job) or 0

    def withheld_from(late: int, started: Collection[Any]) -> dict[str, float]:
        """Return how much of what is free the jobs of a turn must leave to the largest earlier job."""
        active = {member for job in started for member in (job if job.is_group() else [job])}
        earlier = [job for job in workflow.dag.needrun_jobs() if leads_to(job) in range(late)]
        if not active.intersection(earlier):  # what is left of them waits for a job that has failed
            return {}
        withheld = {}
        for name, total in totals.items():
            largest = max((needs(job).get(name, 0) for job in earlier if job not in active), default=0)
            held = sum(needs(job).get(name, 0) for job in started if turn(job) >= late)
            withheld[name] = max(0, free[name] - max(0, total - largest - held))
        return withheld

    def select_in_turn(ready: Collection[Any]) -> list[Any]:
        selected: list[Any] = []
        for current in sorted(set(map(turn, ready))):
            withheld = withheld_from(current, [*running, *selected]) if current else {}
            for name, amount in withheld.items():
                free[name] -= amount
            selected += select({job for job in ready if turn(job) == current})
            for name, amount in withheld.items():
                free[name] += amount
        return selected

    select = replace(scheduler, "job_selector", select_in_turn)
