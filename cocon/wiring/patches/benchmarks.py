"""A patch of Snakemake's benchmark files for the jobs of :mod:`cocon.machine.preloader`, and SLURM steps."""

import functools
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from snakemake import benchmark

from cocon.machine.forked_usage import Usage, forked_for, processes_of
from cocon.wiring.patches import internal, optional, replace


@functools.cache
@optional()
def count_forked_jobs() -> None:
    """Add forked jobs and steps to the figures of a rule. Snakemake samples only its shell's descendants."""

    @contextmanager
    def benchmarked(pid: int | None = None, *arguments: Any, **options: Any) -> Iterator[Any]:
        with forked_for(pid or os.getpid()) as usages, sampled(pid, *arguments, **options) as record:
            yield record
        if usages:
            _add(record, usages)

    def create_timer(timer: Any, *arguments: Any, **options: Any) -> None:
        create(timer, *arguments, **options)
        timer.main.children = lambda recursive: processes_of(timer.main.pid)

    sampled = replace(benchmark, "benchmarked", benchmarked)
    create = replace(internal(benchmark, "BenchmarkTimer"), "__init__", create_timer)


def _add(record: Any, usages: Sequence[Usage]) -> None:
    """Add the usage of jobs that ran one after the other to Snakemake's record."""
    cpu_seconds = sum(usage.cpu_seconds for usage in usages)
    record.data_collected = True
    record.cpu_time += cpu_seconds
    record.cpu_usage += 100 * cpu_seconds  # per cent times seconds; `mean_load` follows from it
    record.max_rss = max(record.max_rss or 0, *(usage.memory for usage in usages))
    record.io_in = (record.io_in or 0) + sum(usage.read for usage in usages)
    record.io_out = (record.io_out or 0) + sum(usage.written for usage in usages)
    record.max_vms = None
    record.max_uss = None
    record.max_pss = None
