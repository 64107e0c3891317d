"""Patches of what Snakemake's jobs ask of a SLURM cluster, for what a profile cannot express."""

import re
from collections.abc import Callable, Iterable
from typing import Any

from cocon.errors import ConfigError
from cocon.wiring import checked
from cocon.wiring.cluster_requests import GPU_GRES
from cocon.wiring.patches import internal, optional, replace
from cocon.wiring.patches.planning import plans_for_cluster

#: the resource with the options for sbatch that a rule cannot do without
_OWN_OPTIONS = "sbatch_options"
#: the resources that send a job to other clusters, in the executor's order
_CLUSTER_RESOURCES = ("cluster", "clusters", "slurm_cluster")
#: the same among the options for sbatch; the executor refuses only the long form
_CLUSTER_OPTION = re.compile(r"""(?:^|[\s'"])-M\s*([\w,.-]+)""")


@optional()
def join_options(rules: Iterable[Any]) -> None:
    """Reconcile the resources of our rules with the ``slurm_extra`` and ``gres`` of the user's profile."""
    for rule in rules:
        replace(rule, "expand_resources", _joined(rule, internal(rule, "expand_resources")))


def require_joined_options(rules: Iterable[Any]) -> None:
    """Stop a run on a cluster if :func:`join_options` was left out: trainings would lose their signal."""
    for rule in rules:
        if _OWN_OPTIONS in rule.resources:
            internal(rule, "expand_resources")


def _joined(rule: Any, expand: Callable[..., Any]) -> Callable[..., Any]:
    def expand_and_join(*arguments: Any, **named: Any) -> Any:
        resources = expand(*arguments, **named)
        if not resources.get("gres") and not resources.get(_OWN_OPTIONS):
            return resources
        values = dict(resources.items())
        if "gres" in values and plans_for_cluster(rule.workflow):
            values = _with_gres_alone(rule.name, values)
        return type(resources)(fromdict=_with_own_options(values))

    return expand_and_join


@checked
def _with_gres_alone(rule: str, values: dict[str, Any]) -> dict[str, Any]:
    """Return resources that ask for GPUs by ``gres`` alone; the executor would add ``--gpus``.

    A ``gres`` without a number gets that of the job, so that one line of a profile serves all rules.

    Raises:
        ConfigError: it has a number, and the job needs more.
    """
    gres = GPU_GRES.fullmatch(str(values["gres"]))
    if not gres:
        return values
    needed = values.get("gpu", 0) // values.get("nodes", 1)
    count = int(gres["count"] or needed)
    if count < needed:
        raise ConfigError(
            f"{rule} needs {needed} GPUs on a node, but the profile's gres is {gres[0]}",
            f"write `gres: {gres['kind']}`, and each job asks for as many as it needs",
        )
    joined = {name: value for name, value in values.items() if name not in ("gres", "gpu_model")}
    joined["gpu"] = 0  # the job then takes the GPUs that SLURM shows it, without a lease
    if count:
        joined["gres"] = f"{gres['kind']}:{count}"
    if options := values.get(_OWN_OPTIONS):
        joined[_OWN_OPTIONS] = " ".join(word for word in options.split() if not word.startswith("--gpus"))
    return joined


def _with_own_options(values: dict[str, Any]) -> dict[str, Any]:
    """Add ``sbatch_options`` to ``slurm_extra``. If a rule set that itself, the user's would be lost."""
    if _OWN_OPTIONS not in values:
        return values
    site = values.get("slurm_extra", "")
    required = values.pop(_OWN_OPTIONS)
    # sbatch takes the last --signal: a site may move the time of ours, but not replace it.
    in_order = (required, site) if re.search(r"--signal[= ](SIG)?USR1@", site) else (site, required)
    return values | {"slurm_extra": " ".join(in_order).strip()}


@optional()
def limit_time_of_group(job: Any, minutes: int) -> None:
    """Let a group ask for these minutes at most, unless one of its jobs needs more, and not for their sum."""
    if job.is_group() and isinstance(total := job.resources.get("runtime"), int):
        allowed = max(minutes, *(member.resources.get("runtime", 0) for member in job))
        ask_for(job, runtime=min(total, allowed))


@optional()
def ask_for(job: Any, **amounts: int) -> None:
    """Replace resources of a job or a group for its next attempt, whichever setting they have come from."""
    values = dict(job.resources.items()) | {name: amount for name, amount in amounts.items() if amount}
    replace(job, "_resources", values if job.is_group() else type(job.resources)(fromdict=values))


def named_clusters(job: Any) -> list[str]:
    """Return the clusters to which a job's resources send it; none if they leave that to sbatch."""
    resources = job.resources
    lists = _CLUSTER_OPTION.findall(str(resources.get("slurm_extra") or ""))
    lists += [str(resources.get(key)) for key in _CLUSTER_RESOURCES if resources.get(key)][:1]
    return [name for names in lists for name in names.split(",")]
