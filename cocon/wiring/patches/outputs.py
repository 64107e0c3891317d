"""Patches of how Snakemake treats the outputs of a job that it repeats, or that it is asked to delete."""

import os
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

from snakemake import io, jobs

from cocon.files import ownership
from cocon.wiring.patches import internal, optional, replace


@optional()
def leave_in_place(
    workflow: Any, is_guarded: Callable[[Any], bool], begin: Callable[[Any], Collection[str]]
) -> None:
    """Keep Snakemake from deleting some jobs' outputs, or marking them as incomplete.

    It deletes them when a job starts, and again if it fails. Its flag ``update`` would copy them each time,
    and put the copies back file by file.

    Args:
        workflow: Snakemake's workflow.
        is_guarded: tells whether the caller sees to it that a job is repeated if it does not finish.
        begin: is called just before such a job, in the process that runs it; returns the outputs that stay.
    """
    job_class = internal(jobs, "Job")
    remove_before = internal(job_class, "remove_existing_output")
    remove_after_failure = internal(job_class, "cleanup")
    mark_incomplete = internal(job_class, "register")

    def applies_to(job: Any) -> bool:
        return job.dag.workflow is workflow and is_guarded(job)

    async def remove_existing_output(job: Any) -> None:
        if not applies_to(job):
            await remove_before(job)
            return
        staying = begin(job)
        for file in (*job.output, *job.log):
            if file not in staying:
                await file.remove()

    async def cleanup(job: Any, *arguments: Any, **named: Any) -> None:
        if not applies_to(job):
            await remove_after_failure(job, *arguments, **named)

    def register(job: Any, *arguments: Any, **named: Any) -> None:
        if not applies_to(job):
            mark_incomplete(job, *arguments, **named)

    replace(job_class, "remove_existing_output", remove_existing_output)
    replace(job_class, "cleanup", cleanup)
    replace(job_class, "register", register)


@optional()
def spare_foreign_files(workflow: Any, rules: Collection[str]) -> None:
    """Let Snakemake delete only our files of the folders that the rules with these names write.

    It removes such a folder before a job, after a failure, and for ``--delete-all-output``.
    """
    file_class = internal(io, "_IOFile")

    async def remove(file: Any, *arguments: Any, **named: Any) -> None:
        folder = Path(file)
        is_ours = file.rule and file.rule.workflow is workflow and file.rule.name in rules
        if not is_ours or file.is_storage or not folder.is_dir() or folder.is_symlink():
            await remove_whole(file, *arguments, **named)
            return
        ownership.remove_own_files(folder)
        if folder.exists():  # what is left is older than any input, and so is no finished result
            (folder / ownership.TIMESTAMP).touch()
            os.utime(folder / ownership.TIMESTAMP, (1, 1))

    remove_whole = replace(file_class, "remove", remove)
