"""Patches of Snakemake and its SLURM executor, for what a profile cannot express."""

import re
from collections.abc import Callable, Iterable
from typing import Any

from cocon.machine.run_guard import stopping
from cocon.wiring import cluster_jobs
from cocon.wiring.patches import internal, optional, replace

#: the resource with the options for sbatch that a rule cannot do without
_OWN_OPTIONS = "sbatch_options"
#: the resources that send a job to other clusters, in the executor's order
_CLUSTER_RESOURCES = ("cluster", "clusters", "slurm_cluster")
#: the same among the options for sbatch; the executor refuses only the long form
_CLUSTER_OPTION = re.compile(r"""(?:^|[\s'"])-M\s*([\w,.-]+)""")
#: how the executor reports what sbatch said; the whole call follows
_REFUSAL = re.compile(r"SLURM sbatch failed\. The error message was '(.*?)'\.\n +sbatch call:", re.S)


@optional()
def join_options(rules: Iterable[Any]) -> None:
    """Add the ``sbatch_options`` of rules to the ``slurm_extra`` of the user's profile.

    If a rule set ``slurm_extra`` itself, either its own value or the user's would be lost.
    """
    for rule in rules:
        if _OWN_OPTIONS in rule.resources:
            replace(rule, "expand_resources", _with_own_options(internal(rule, "expand_resources")))


def require_joined_options(rules: Iterable[Any]) -> None:
    """Stop a run on a cluster if :func:`join_options` was left out: trainings would lose their signal."""
    for rule in rules:
        if _OWN_OPTIONS in rule.resources:
            internal(rule, "expand_resources")


def _with_own_options(expand: Callable[..., Any]) -> Callable[..., Any]:
    def expand_and_join(*arguments: Any, **named: Any) -> Any:
        resources = expand(*arguments, **named)
        values = dict(resources.items())
        site = values.get("slurm_extra", "")
        required = values.pop(_OWN_OPTIONS, "")
        # sbatch takes the last --signal: a site may move the time of ours, but not replace it.
        in_order = (required, site) if re.search(r"--signal[= ](SIG)?USR1@", site) else (site, required)
        return type(resources)(fromdict=values | {"slurm_extra": " ".join(in_order).strip()})

    return expand_and_join


def supervise(executor: Any, minutes: int, tell: Callable[[str], object]) -> None:
    """Keep groups of jobs within a time limit, note the cluster of a job, and say why one was not submitted.

    Args:
        executor: Snakemake's executor for the cluster.
        minutes: the longest time that a group requests, unless one of its jobs needs more. Snakemake would
            add up the times of its jobs.
        tell: prints a reason. Snakemake drops those of a group, and ``cocon run`` shows only a job's log.
    """
    submit = internal(executor, "run_job")

    def run_job(job: Any) -> None:
        if stopping.is_set():
            return
        try:
            if job.is_group() and (total := job.resources.get("runtime")):
                allowed = max(minutes, *(member.resources.get("runtime", 0) for member in job))
                with optional():
                    internal(job, "_resources")["runtime"] = min(total, allowed)
            submit(job)
        except Exception as error:
            # The executor's own handler fails for a group, in a thread, and the run would wait for ever.
            tell(f"{job.name} was not submitted: {error.__context__ or error}")
            executor.workflow.scheduler.error_callback(job)

    def print_job_error(submitted: Any, msg: str | None = None, **named: Any) -> None:
        if refusal := _REFUSAL.match(msg or ""):
            tell(f"SLURM refused {submitted.job.name}: {refusal[1]}")
        elif msg and submitted.job.is_group():
            tell(f"{submitted.job.name}: {msg}")
        print_error(submitted, msg, **named)

    def note_submission(submitted: Any) -> None:
        cluster_jobs.note_clusters(_named_clusters(submitted.job.resources))
        report_submission(submitted)

    replace(executor, "run_job", run_job)
    with optional():
        report_submission = internal(executor, "_report_job_submission_threadsafe")
        replace(executor, "_report_job_submission_threadsafe", note_submission)
    with optional():
        print_error = internal(executor, "print_job_error")
        replace(executor, "print_job_error", print_job_error)


def _named_clusters(resources: Any) -> list[str]:
    """Return the clusters to which a job's resources send it; none if they leave that to sbatch."""
    lists = _CLUSTER_OPTION.findall(str(resources.get("slurm_extra") or ""))
    lists += [str(resources.get(key)) for key in _CLUSTER_RESOURCES if resources.get(key)][:1]
    return [name for names in lists for name in names.split(",")]
