"""Patches that make Snakemake's command-line options work with downloads and shards.

The jobs of a public data set are unknown until it is downloaded. Options that select jobs should mean the
same before the download as after it. Every function takes Snakemake's graph of jobs, the DAG.
"""

import shutil
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from snakemake.io import is_flagged
from snakemake_interface_common.exceptions import WorkflowError

from cocon.shards.writer import previous_shard, work_folder
from cocon.wiring.patches import internal, optional, replace


def waiting_targets(dag: Any) -> set[Any]:
    """Return the targets whose jobs are unknown until a download has finished."""
    return {job for job in dag.targetjobs if any(is_flagged(file, "checkpoint_target") for file in job.input)}


def nothing_selected(option: str, names: Iterable[str]) -> Exception:
    """Return the error for an option whose rules or files are no part of the plan."""
    error: Exception = WorkflowError(
        f"{option} {' '.join(sorted(names))} selects none of the jobs of these targets\n"
        "  hint: `--dry-run --forceall` in its place lists their rules"
    )
    return error


def keep_waiting_targets(dag: Any) -> None:
    """Let ``--until`` keep a target that waits for a download; Snakemake would drop both."""
    apply_until = internal(dag, "set_until_jobs")
    after_download = (internal(dag, "untilrules") - {"get"}) | internal(dag, "untilfiles")
    if not after_download:
        return

    def apply_until_to_known_jobs() -> None:
        waiting = waiting_targets(dag)
        apply_until()
        dag.targetjobs |= waiting
        if not dag.targetjobs:
            raise nothing_selected("--until", after_download)

    replace(dag, "set_until_jobs", apply_until_to_known_jobs)


def request_last_outputs(dag: Any) -> None:
    """Run the jobs at which ``--until`` or ``--omit-from`` end.

    When Snakemake plans again after a download, it would skip them because nothing reads their outputs.
    """
    target_files = internal(dag, "targetfiles")
    apply_until = internal(dag, "set_until_jobs")
    apply_omit_from = internal(dag, "delete_omitfrom_jobs")

    async def request_and_plan() -> None:
        # Early versions of Snakemake 9 forget both options at a checkpoint, and would run all jobs.
        apply_until()
        apply_omit_from()
        target_files.update(file for job in dag.targetjobs for file in job.output)
        await plan_again()

    plan_again = replace(dag, "postprocess_after_update", request_and_plan)


@optional()
def redirect_target_files(dag: Any, rule_for: Callable[[str], Any]) -> None:
    """Replace each file of the command line by the rule ``rule_for(file)``, unless that is None.

    Snakemake cannot plan a single file whose data set is not downloaded yet, but a rule can wait for it.
    """
    target_files = internal(dag, "targetfiles")
    target_rules = internal(dag, "targetrules")
    for file in sorted(target_files):
        if rule := rule_for(file):
            target_files.remove(file)
            target_rules.add(rule)


@optional()
def delete_hidden_shards(dag: Any) -> None:
    """Let ``--delete-all-output`` also delete the hidden files that would keep the space of the shards."""

    async def clean_with_hidden_files(only_temp: bool = False, dryrun: bool = False) -> None:
        await clean(only_temp=only_temp, dryrun=dryrun)
        if only_temp or dryrun:
            return
        extractions = [job for job in dag.jobs if job.wildcards.get("shard")]
        for shard in (Path(file) for job in extractions for file in job.output):
            if not shard.exists():
                previous_shard(shard).unlink(missing_ok=True)
                shutil.rmtree(work_folder(shard), ignore_errors=True)

    clean = replace(dag, "clean", clean_with_hidden_files)
