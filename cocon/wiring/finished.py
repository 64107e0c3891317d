"""Keeps finished results until the jobs that replace them have finished too.

Our commands replace each file or folder in one step. So the former outputs of a job stay in their places
while it runs, and other programs can go on reading them. Its record is marked as pending when it starts, and
the next run repeats it unless it has written a new one.

Repeating is too costly for a training whose settings were only changed by mistake. It gets a backup instead
of the mark, as does a job that needs an empty folder; see :mod:`cocon.workflow.records.backups`.

In this module, a ``node`` is a job in Snakemake's graph, and a ``job`` is our description of it.
"""

import os
from collections.abc import Collection
from pathlib import Path
from typing import Any

from snakemake.io import is_flagged

from cocon.export.folder import describes_itself
from cocon.files import leftovers
from cocon.wiring.orphans import Orphans
from cocon.wiring.patches import outputs, planning
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.jobs import Job
from cocon.workflow.records import backups
from cocon.workflow.records.store import read, without_contents


class FinishedResults(PartOfRun):
    """The finished results that a run is going to replace."""

    def __init__(self, run: Run, reruns: Reruns, orphans: Orphans) -> None:
        super().__init__(run)
        self._orphans = orphans
        self._reruns = reruns
        self._own_rules: Collection[str] = ()
        self._is_guarded_by_node: dict[Any, bool] = {}
        self._records_at_start: dict[Any, dict[str, Any]] = {}
        self._cleared_datasets: set[str] = set()

    def guard(self, own_rules: Collection[str]) -> None:
        """Guard the outputs of the rules with these names, and of all others that keep a record."""
        self._own_rules = own_rules
        outputs.leave_in_place(self._workflow, self._is_guarded, self._begin)
        outputs.spare_foreign_files(self._workflow, own_rules)

    def settle(self, dataset: str) -> None:
        """Put back the results of a data set that have a backup, unless their jobs have finished."""
        in_progress = {Path(file) for orphan in self._orphans.values() for file in orphan.outputs}
        planning.forget_interruption(self._workflow, backups.settle(self._records, dataset, in_progress))

    def before_jobs(self) -> None:
        """Clear away what killed jobs have left, and make the backups. The data sets must be locked."""
        for dataset in () if self._orphans else self._reruns.datasets - self._cleared_datasets:
            leftovers.clear_below(self._records.root / dataset)
            self._cleared_datasets.add(dataset)
        nodes = [node for node in self._workflow.dag.needrun_jobs() if node not in self._records_at_start]
        for node, job in self._reruns.with_jobs(nodes):
            self._records_at_start[node] = self._record_of(job)
            is_at_risk = job.is_training or not all(map(_can_stay, node.output))
            if is_at_risk and node.output[0] not in self._orphans:
                backups.back_up(self._records, job, [Path(file) for file in node.output])

    def has_finished(self, node: Any) -> bool:
        """Return whether a job has finished in this run, even if Snakemake has not learned of that."""
        if self._workflow.dag.finished(node):
            return True
        # An output in a bucket is only uploaded after the record is written.
        are_in_place = all(os.path.exists(file) and not file.is_storage for file in node.output)
        return are_in_place and self._has_new_record(node)

    def _has_new_record(self, node: Any) -> bool:
        if node not in self._records_at_start:
            return False
        _, job = next(self._reruns.with_jobs([node]))
        record = self._record_of(job)
        return bool(record) and not record.get("pending") and record != self._records_at_start[node]

    def after_jobs(self) -> None:
        """Put back what has a backup and was not replaced, and keep only unfinished jobs planned."""
        for dataset in self._reruns.datasets:
            self.settle(dataset)
        for node, job in self._reruns.with_jobs(self._records_at_start):
            if self._workflow.dag.finished(node):
                continue
            if self.has_finished(node):
                planning.forget_interruption(self._workflow, map(Path, node.output))
            elif self._has_new_record(node):  # it was stopped as it ended, and Snakemake deleted its outputs
                self._records.mark_pending(job)
        self._records.save()

    def _is_guarded(self, node: Any) -> bool:
        """Return whether a node replaces finished results. Its own work does not change the answer."""
        if node not in self._is_guarded_by_node:
            self._is_guarded_by_node[node] = self._replaces_results(node)
        return self._is_guarded_by_node[node]

    def _replaces_results(self, node: Any) -> bool:
        if node.is_checkpoint or not all(map(self._is_result, node.output)):
            return False
        for _, job in self._reruns.with_jobs([node]):
            # An extraction would copy frames from a shard in its place, even if it is forced.
            makes_shards = job.results[0].startswith(f"{job.dataset}/shards/")
            return not makes_shards and bool(self._record_of(job))
        # Without a record, a job is repeated for as long as its output is older than its inputs.
        return node.rule.name in self._own_rules and len(node.output) == 1

    def _is_result(self, file: Any) -> bool:
        is_among_results = Path(file).absolute().is_relative_to(self._records.root.absolute())
        return is_among_results and not file.is_storage and not is_flagged(file, "temp")

    def _begin(self, node: Any) -> list[str]:
        """Note that the job of a guarded node starts, and return the outputs that stay."""
        for _, job in self._reruns.with_jobs([node]):
            if not backups.exists(self._records, job):
                self._records.mark_pending(job)
                self._records.save()
        return list(filter(_can_stay, node.output))

    def _record_of(self, job: Job) -> dict[str, Any]:
        return without_contents(read(self._records.path(job.results[0])))


def _can_stay(output: str) -> bool:
    """Return whether a command replaces this output as a whole. Other folders are filled, or refused."""
    return not os.path.isdir(output) or describes_itself(Path(output))
