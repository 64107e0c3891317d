"""Patches of how Snakemake plans a run, that is, how it builds its graph of jobs (the DAG)."""

import gc
from collections.abc import Callable, Collection, Iterable
from functools import partial
from pathlib import Path
from typing import Any

from snakemake import io, jobs
from snakemake.logging import logger
from snakemake.settings.types import DeploymentMethod, RerunTrigger
from snakemake_interface_logger_plugins.common import LogEvent
from snakemake_interface_storage_plugins.io import Mtime

from cocon.datasets.manifest import no_collection
from cocon.wiring.patches import MissingInternalError, internal, optional, replace

#: For each trigger, the method with which Snakemake compares a job with its metadata.
_COMPARISONS = {
    RerunTrigger.CODE: "code_changed",
    RerunTrigger.INPUT: "input_changed",
    RerunTrigger.PARAMS: "params_changed",
    RerunTrigger.SOFTWARE_ENV: "software_stack_changed",
}


def around_planning(workflow: Any, before: Callable[[], None], after: Callable[[], None]) -> None:
    """Call two functions around the planning.

    While the Snakefile is read, neither the executor nor the targets are known. Snakemake's first hook,
    ``onstart``, comes after the planning, and not at all in a dry run.

    Args:
        workflow: Snakemake's workflow.
        before: is called when all options are known, and no job is planned yet.
        after: is called when the jobs are planned.
    """

    def build_with_hooks() -> None:
        before()
        with no_collection():  # the jobs live until the end, so the garbage collector would find nothing
            build_dag()
            if workflow.dag_settings.until:  # Snakemake would drop the later jobs only after our checks
                with optional():
                    internal(workflow.dag, "cleanup")()
            gc.freeze()
        after()

    build_dag = replace(workflow, "_build_dag", build_with_hooks)


def after_execution(workflow: Any, after: Callable[[], None]) -> None:
    """Call ``after`` when a run or a dry run has ended, in whatever way. A dry run has no hooks."""

    def execute_with_hook(*arguments: Any, **named: Any) -> Any:
        try:
            return execute(*arguments, **named)
        finally:
            after()

    execute = replace(workflow, "execute", execute_with_hook)


def after_replanning(dag: Any, prepare: Callable[[], None]) -> None:
    """Call ``prepare`` when a download has added jobs, for which Snakemake does not repeat ``onstart``."""

    async def update_and_prepare(jobs: Any = None) -> Any:
        former_count = len(dag)
        updated = await update(jobs)
        if len(dag) > former_count:
            prepare()
            with optional():
                table, counts = internal(dag, "stats")()
                logger.info(table, extra={"event": LogEvent.RUN_INFO, "stats": counts})
        return updated

    update = replace(dag, "update_checkpoint_dependencies", update_and_prepare)


def set_rerun_triggers(workflow: Any, triggers: Iterable[Any]) -> None:
    """Choose what Snakemake itself compares, which a Snakefile cannot do otherwise.

    The parameters and commands in its metadata change with every release, and would repeat all jobs. For
    the same reason, it need not warn that a copied project lacks this metadata.
    """
    workflow.dag_settings.rerun_triggers = frozenset(triggers)
    with optional():
        replace(workflow, "log_missing_metadata_info", lambda: None)


@optional()
def add_rerun_triggers(workflow: Any, triggers: Collection[Any], except_for: Collection[str]) -> None:
    """Let Snakemake apply further triggers to all rules but the named ones. Its option is for all rules."""
    persistence = internal(workflow, "persistence")

    def skipping_named_rules(has_changed: Callable[..., Any]) -> Callable[..., Any]:
        return lambda job, **options: () if job.rule.name in except_for else has_changed(job, **options)

    added = _COMPARISONS.keys() & set(triggers) - workflow.dag_settings.rerun_triggers
    for trigger in added:
        name = _COMPARISONS[trigger]
        replace(persistence, name, skipping_named_rules(internal(persistence, name)))
    workflow.dag_settings.rerun_triggers |= added


def forced_rules_and_files(workflow: Any) -> tuple[set[Any], set[str]]:
    """Return what ``--forcerun``, ``--force`` and ``--forceall`` repeat, as Snakemake has resolved it."""
    asked = workflow.dag_settings
    if not (asked.forcerun or asked.forcetargets or asked.forceall):
        return set(), set()
    return set(internal(workflow.dag, "forcerules")), set(internal(workflow.dag, "forcefiles"))


def enable_conda(workflow: Any) -> None:
    """Act as if ``--sdm conda`` were given, which a Snakefile cannot ask for otherwise.

    Snakemake creates the environments after each planning, and hands the option on to the jobs of a cluster.
    """
    settings = workflow.deployment_settings
    settings.deployment_method = {*settings.deployment_method, DeploymentMethod.CONDA}


@optional()
def list_changes_by(dag: Any, has_changed: Callable[[Any, str], bool]) -> None:
    """Answer ``--list-changes`` by ``has_changed(job, kind)``, where the kind is code, input or params.

    Snakemake's own answer lists the parameters of an unchanged project, and misses edited Python code.
    """

    async def changed_outputs(change_type: Any, include_needrun: bool = True) -> list[str]:
        jobs = [job for job in dag.jobs if include_needrun or not dag.needrun(job)]
        return [file for job in jobs if has_changed(job, str(change_type)) for file in job.output]

    replace(dag, "get_outputs_with_changes", changed_outputs)


@optional()
def summarise_by(workflow: Any, has_changed: Callable[[Any, str], bool], own_rules: Collection[str]) -> None:
    """Let ``--summary`` judge the jobs of the named rules by ``has_changed``, see :func:`list_changes_by`.

    Snakemake would call a finished job changed, since some inputs and parameters exist only while it is due.
    """
    persistence = internal(workflow, "persistence")
    comparisons = {kind: internal(persistence, f"{kind}_changed") for kind in ("code", "input", "params")}

    def compare(kind: str, job: Any, **options: Any) -> Any:
        return has_changed(job, kind) if job.rule.name in own_rules else comparisons[kind](job, **options)

    def summary_by_records(*arguments: Any, **named: Any) -> Any:
        for kind in comparisons:
            replace(persistence, f"{kind}_changed", partial(compare, kind))
        return summary(*arguments, **named)

    summary = replace(workflow.dag, "summary", summary_by_records)


def count_with_times(
    workflow: Any, time_of: Callable[[str], float | None], own_rules: Collection[str]
) -> None:
    """Let Snakemake compare other times than those on the disk, which a copy of the project has changed.

    Args:
        workflow: Snakemake's workflow.
        time_of: returns the time that a local file counts with, or None for its own.
        own_rules: the names of the rules whose outputs need not be newer than their inputs on the disk.
    """
    try:
        file_class = internal(io, "_IOFile")
        time_on_disk = internal(file_class, "mtime_uncached")
    except MissingInternalError as error:
        logger.warning(f"with this Snakemake, a copied project may be computed again\n  hint: {error.hint}")
        return

    async def counted_time(file: Any, *arguments: Any, **named: Any) -> Any:
        time = None if file.is_storage else time_of(str(file))
        return await time_on_disk(file, *arguments, **named) if time is None else Mtime(local=time)

    replace(file_class, "mtime_uncached", counted_time)
    with optional():

        async def check_other_rules(job: Any, *arguments: Any, **named: Any) -> None:
            if job.rule.name not in own_rules:
                await check_clocks(job, *arguments, **named)

        check_clocks = replace(workflow.dag, "check_output_mtime", check_other_rules)


@optional()
def date_jobs(rule_names: Collection[str], has_content_of: Callable[[str, float], bool]) -> None:
    """Repeat no job of these rules for an old benchmark, or for newer inputs that hold what it has read."""
    job_class = internal(jobs, "Job")
    with_benchmark = internal(job_class, "output_mintime.fget")

    async def oldest_output(job: Any) -> Any:
        if job.rule.name not in rule_names:
            return await with_benchmark(job)
        times = [(await file.mtime()).local_or_storage() for file in job.output if await file.exists()]
        if (made_at := min(times, default=None)) is None:
            return None
        newer = [file for file in job.input if await file.exists() and await file.is_newer(made_at)]
        if any(file.is_storage or not has_content_of(file, made_at) for file in newer):
            return made_at
        return max([(await file.mtime()).local_or_storage() for file in newer], default=made_at)

    replace(job_class, "output_mintime", property(oldest_output))


def forget_interruption(workflow: Any, files: Iterable[Path]) -> None:
    """Do what ``--cleanup-metadata`` does: Snakemake would take files that we put back for incomplete."""
    for file in files:
        output = internal(io, "IOFile")(str(file), next(iter(workflow.rules)))
        internal(workflow, "persistence.cleanup_metadata")(output)


def command_was_edited(workflow: Any, rule: Any, file: str) -> bool:
    """Return whether a rule's shell command differs from the one that Snakemake noted for a file."""
    recorded = None
    with optional():
        recorded = internal(workflow, "persistence.code")(internal(io, "IOFile")(file, rule))
    return bool(recorded and recorded != rule.shellcmd)


def plans_for_cluster(workflow: Any) -> bool:
    """Return whether the jobs go to a cluster, or would do so without ``--dry-run``."""
    if not workflow.dryrun:
        return bool(workflow.non_local_exec or workflow.remote_exec)
    if workflow.resource_settings.nodes is None:  # a cluster requires --jobs
        return False
    # A dry run hides the executor, but one that is not local leaves this trace.
    return bool(workflow.execution_settings.use_threads)
