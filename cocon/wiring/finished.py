"""Keeps finished results until the jobs that replace them have finished too.

In this module, a ``node`` is a job in Snakemake's graph, and a ``job`` is our description of it.
"""

from pathlib import Path
from typing import Any

from cocon.wiring.patches import planning
from cocon.wiring.reruns import Reruns
from cocon.workflow.records import backups
from cocon.workflow.records.store import Records, read


class FinishedResults:
    """The finished results that one run of Snakemake's ``workflow`` is going to replace."""

    def __init__(self, workflow: Any, records: Records, reruns: Reruns) -> None:
        self._workflow = workflow
        self._records = records
        self._reruns = reruns
        self._records_at_start: dict[Any, dict[str, Any]] = {}

    def settle(self, dataset: str) -> None:
        """Put back the results of a data set whose jobs have not finished."""
        planning.forget_interruption(self._workflow, backups.settle(self._records, dataset))

    def before_jobs(self) -> None:
        """Back up the trainings that are repeated."""
        nodes = [node for node in self._workflow.dag.needrun_jobs() if node not in self._records_at_start]
        for node, job in self._reruns.with_jobs(nodes):
            self._records_at_start[node] = read(self._records.path(job.results[0]))
            if job.is_training:
                backups.back_up(self._records, job, [Path(file) for file in node.output])

    def after_jobs(self) -> None:
        """Put back the trainings that were not replaced, and keep unfinished jobs planned."""
        for dataset in self._reruns.datasets:
            self.settle(dataset)
        # If a run is stopped just as a job ends, Snakemake deletes its outputs, but it has a new record.
        for node, job in self._reruns.with_jobs(self._records_at_start):
            has_new_record = read(self._records.path(job.results[0])) != self._records_at_start[node]
            if has_new_record and not self._workflow.dag.finished(node):
                self._records.mark_pending(job)
        self._records.save()
