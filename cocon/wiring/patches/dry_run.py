"""Recovers what a dry run hides of a cluster: the jobs that it gets, their cores, and their partitions."""

import logging
import os
import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from snakemake import jobs

from cocon.wiring.patches import internal, optional, replace


@optional()
def lift_limit_of_cores(workflow: Any) -> None:
    """Let jobs have all their threads unless ``--cores`` is given; a dry run would take that to be 1."""
    parser = internal(_outermost_call(), "parser")
    sources = internal(parser, "get_source_to_settings_dict")()
    _, words = sources.get("command_line", {}).get("", (None, []))
    given, _ = parser.parse_known_args(words)
    if given.cores is None:
        workflow.register_resource("_cores", None)


def jobs_to_submit(workflow: Any) -> list[Any]:
    """Return the jobs and groups that would be submitted, in the order of their rules."""
    local_rules = internal(workflow, "_localrules")
    group_of = internal(workflow.dag, "get_job_group")
    positions = {rule.name: position for position, rule in enumerate(workflow.rules)}
    submitted = []
    for job in sorted(workflow.dag.needrun_jobs(), key=lambda job: positions[job.rule.name]):
        if group := group_of(job):
            submitted.append(group)
        elif not job.rule.norun and job.rule.name not in local_rules:
            submitted.append(job)
    submitted = list(dict.fromkeys(submitted))
    for job in submitted:
        if job.is_group():
            _merge_as_on_cluster(job)
    return submitted


def _merge_as_on_cluster(group: Any) -> None:
    """Let the jobs of a group that follow each other share cores and memory; a dry run would add them up."""
    merged = internal(jobs, "GroupResources.basic_layered")(
        toposorted_jobs=internal(group, "toposorted"),
        constraints=internal(group, "global_resources"),
        run_local=False,
        additive_resources=["runtime"],
        sortby=["runtime"],
    )
    replace(group, "_resources", merged)


def choice_of_partition() -> Callable[[Any], str]:
    """Return a function that gives the partition for a job as the executor does, or "" for the default."""
    file = getattr(internal(_outermost_call(), "args"), "slurm_partition_config", None)
    if not isinstance(file, str | Path):  # unless it is set, it is a placeholder
        file = os.environ.get("SNAKEMAKE_SLURM_PARTITIONS")
    chooser = sys.modules.get("snakemake_executor_plugin_slurm.partitions")  # loaded with Snakemake's options
    candidates = internal(chooser, "read_partition_file")(Path(file)) if file and chooser else []
    silent = logging.Logger("partitions", logging.CRITICAL)

    def partition_of(job: Any) -> str:
        partition = job.resources.get("slurm_partition")
        if not partition and candidates:
            partition = internal(chooser, "get_best_partition")(candidates, job, silent)
        return str(partition or "")

    return partition_of


def _outermost_call() -> SimpleNamespace:
    """Return the variables of the function that starts Snakemake, which alone keeps the options."""
    for frame, _ in traceback.walk_stack(None):
        if frame.f_code.co_name == "args_to_api":
            return SimpleNamespace(**frame.f_locals)
    return SimpleNamespace()
