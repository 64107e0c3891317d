"""The accuracies that a run has so far. They pass the same gate as those of its final table."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cocon.config.sweeps import without_variant
from cocon.datasets.manifest import read_manifest
from cocon.errors import CoConError
from cocon.evaluation.gate import Gate
from cocon.evaluation.metrics import Result
from cocon.evaluation.summary import read_results, read_summary
from cocon.grouping import grouped
from cocon.workflow.watch.journal import Entry, Run

#: The rules whose jobs write one row of metrics, and those that write the final tables.
METRICS_RULES = ("evaluate_features", "evaluate_finetuned", "ensemble")
TABLE_RULES = ("summary", "compare")


@dataclass(frozen=True)
class Results:
    """The results of one data set, or of one variant of a sweep.

    Attributes:
        dataset: its name.
        rows: its accuracies. A finished ablation has none here, but in its table.
        tables: the files of its finished tables.
        planned: the number of rows that it is going to have; None if it is complete.
    """

    dataset: str
    rows: Sequence[Result]
    tables: Sequence[str] = ()
    planned: int | None = None


def results_of(run: Run) -> Iterator[Results]:
    """Yield the results of each data set that has any."""
    jobs = [job for job in run.jobs.values() if job.rule in (*METRICS_RULES, *TABLE_RULES)]
    by_dataset = grouped(jobs, lambda job: job.dataset)
    for dataset, its_jobs in sorted(by_dataset.items()):
        # The variants of a sweep have their table in the folder of their data set.
        original = without_variant(dataset)
        tables = [job for job in by_dataset.get(original, ()) if job.rule in TABLE_RULES]
        if tables and all(job.is_done for job in tables):
            if dataset == original:
                yield Results(dataset, _final_rows(tables), [job.result for job in tables])
        elif gate := run.gates.get(dataset):
            metrics = [job for job in its_jobs if job.rule in METRICS_RULES]
            if rows := _rows_so_far(metrics, gate):
                yield Results(dataset, rows, planned=len(metrics))


def _final_rows(tables: Sequence[Entry]) -> list[Result]:
    for job in tables:
        if job.rule == "summary":
            with suppress(CoConError):  # a later run may be replacing it
                return read_summary(Path(job.result)).reported
    return []


def _rows_so_far(jobs: Sequence[Entry], options: Mapping[str, Any]) -> list[Result]:
    """Return the finished rows, without the clips and the splits that the training has seen."""
    gate = Gate()
    if options.get("leave_out"):
        try:
            gate = Gate.of_rows(options["leave_out"], read_manifest(Path(options["manifest"])))
        except CoConError:
            return []
    rows = []
    for path in (Path(job.result) for job in jobs if job.is_done):
        with suppress(CoConError):  # it was deleted, or is of clips with several labels
            stored = read_results([path])[path]
            row = gate.scores(path, stored.task.split).result(stored)
            if row and row.task.split not in options.get("seen", ()):
                rows.append(row)
    return rows
