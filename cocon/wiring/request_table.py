"""Ends a dry run on a cluster with a table of what its jobs will ask for."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from snakemake.logging import logger

from cocon.machine.slurm_queue import DEFAULT_PARTITION, Partition, partitions
from cocon.machine.slurm_reasons import Obstacle
from cocon.text.terminal import aligned, printable
from cocon.wiring.cluster_requests import Request, cure, members_of
from cocon.wiring.patches import cluster, dry_run, optional, planning, scheduler


class _Key(NamedTuple):
    """What the jobs of one row share. The title names their rule, or the rules of their group."""

    title: str
    partition: str
    nodes: int
    gpus: int


class RequestTable:
    """The requests of the jobs that Snakemake's ``workflow`` has planned.

    Args:
        workflow: Snakemake's workflow.
        group_minutes: the longest time that a group of jobs requests.
    """

    def __init__(self, workflow: Any, group_minutes: int) -> None:
        self._workflow = workflow
        self._group_minutes = group_minutes
        self._rows: dict[_Key, dict[Any, Request]] = defaultdict(dict)

    @optional()
    def install(self) -> None:
        """Let the table follow Snakemake's list of jobs, which would push it off the screen."""
        planning.after_execution(self._workflow, self._show)
        planning.around_planning(self._workflow, before=self._prepare, after=lambda: None)

    @optional()
    def _prepare(self) -> None:
        if self._workflow.dryrun and planning.plans_for_cluster(self._workflow):
            dry_run.lift_limit_of_cores(self._workflow)
            scheduler.around_jobs(self._workflow, self._collect_and_list)  # only then are there groups

    def _collect_and_list(self, list_jobs: Callable[[], bool]) -> bool:
        self._collect()
        return list_jobs()

    @optional()
    def _collect(self) -> None:
        partition_of = dry_run.choice_of_partition()
        for job in dry_run.jobs_to_submit(self._workflow):
            cluster.limit_time_of_group(job, self._group_minutes)
            request = Request.of(job)
            partition = partition_of(job) or DEFAULT_PARTITION
            self._rows[_Key(_title_of(job), partition, request.nodes, request.gpus)][job] = request

    def _show(self) -> None:
        if not self._rows:
            return
        has_other_clusters = any(cluster.named_clusters(job) for jobs in self._rows.values() for job in jobs)
        known = {} if has_other_clusters else partitions()
        table = printable(self._table(known), keep="\n")
        logger.info(f"\nWhat each job asks of the cluster at its first attempt, per node:\n{table}")
        for warning in dict.fromkeys(self._warnings_of_time(known)):
            logger.warning(printable(warning, keep="\n"))

    def _table(self, known: Mapping[str, Partition]) -> str:
        rows = [["rule", "partition", "jobs", "nodes", "GPUs", "cores", "memory", "time"]]
        titles = [key.title for key in self._rows]
        for key in sorted(self._rows, key=lambda key: (titles.index(key.title), key)):
            title, partition, nodes, gpus = key
            requests = self._rows[key].values()
            name = known[partition].name if partition in known else partition
            cores = _range_of([request.cores for request in requests], str)
            memory = _range_of([request.memory_mb for request in requests], _gigabytes)
            time = _range_of([request.minutes for request in requests], _time)
            rows.append([title, name, str(len(requests)), str(nodes), str(gpus), cores, memory, time])
        return aligned(rows, left=2)

    def _warnings_of_time(self, known: Mapping[str, Partition]) -> Iterable[str]:
        """Yield a warning for each row that would stop the run, perhaps after days."""
        for (title, partition, _, _), jobs in self._rows.items():
            job, request = max(jobs.items(), key=lambda item: item[1].minutes)
            if partition in known and request.minutes > known[partition].minutes:
                limit = f"the partition {known[partition].name} allows {_time(known[partition].minutes)}"
                hint = cure(job, Obstacle.TIME)
                yield f"{title} asks for {_time(request.minutes)}, but {limit}\n  hint: {hint}"


def _title_of(job: Any) -> str:
    return " + ".join(sorted({member.rule.name for member in members_of(job)}))


def _range_of(amounts: Sequence[int], in_words: Callable[[int], str]) -> str:
    """Return the least and the greatest amount in words, or only one of them if these are the same."""
    ends = [in_words(amount) if amount else "?" for amount in (min(amounts), max(amounts))]
    return " to ".join(dict.fromkeys(ends))


def _gigabytes(megabytes: int) -> str:
    return f"{round(megabytes / 1000, 1):g} GB"


def _time(minutes: float) -> str:
    return f"{minutes:.0f} min" if minutes % 60 else f"{minutes / 60:.0f} h"
