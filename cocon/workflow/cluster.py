"""What Snakemake and its SLURM executor need on top of a profile; neither has a hook for it."""

import re
from collections.abc import Callable, Iterable
from typing import Any

#: the resource with the options for sbatch that a rule cannot do without
_OWN_OPTIONS = "sbatch_options"
#: how the executor reports what sbatch said; the whole call follows
_REFUSAL = re.compile(r"SLURM sbatch failed\. The error message was '(.*?)'\.\n +sbatch call:", re.S)


def join_options(rules: Iterable[Any]) -> None:
    """Add the own options of Snakemake's rules to the ``slurm_extra`` of the site, wherever that is set."""
    for rule in rules:
        if _OWN_OPTIONS in rule.resources:
            rule.expand_resources = _with_own_options(rule.expand_resources)


def _with_own_options(expand: Callable[..., Any]) -> Callable[..., Any]:
    def expand_and_join(*arguments: Any, **named: Any) -> Any:
        resources = expand(*arguments, **named)
        values = dict(resources.items())
        site, own = values.get("slurm_extra", ""), values.pop(_OWN_OPTIONS)
        # sbatch takes the last --signal: a site may move the time of ours, but not replace it.
        in_order = (own, site) if re.search(r"--signal[= ](SIG)?USR1@", site) else (site, own)
        return type(resources)(fromdict=values | {"slurm_extra": " ".join(in_order).strip()})

    return expand_and_join


def supervise(executor: Any, minutes: int, tell: Callable[[str], object]) -> None:
    """Keep groups of jobs within a time limit, and say why a job was not submitted.

    Args:
        executor: Snakemake's, for a cluster.
        minutes: that a group asks for at most, unless one of its jobs has more by itself. Snakemake adds up
            their times.
        tell: gets the reasons. Snakemake drops those of a group, and ``cocon run`` shows only a job's log.
    """
    submit, print_error = executor.run_job, executor.print_job_error

    def run_job(job: Any) -> None:
        try:
            if job.is_group() and (total := job.resources.get("runtime")):
                allowed = max(minutes, *(member.resources.get("runtime", 0) for member in job))
                job._resources["runtime"] = min(total, allowed)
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

    executor.run_job, executor.print_job_error = run_job, print_job_error
