"""Stores metadata of a run's videos and results, by which later runs know them after any copy.

Nothing is written before the plan has passed all checks: a refused run may have met a copy that is not
finished.
"""

import math
import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from graphlib import TopologicalSorter
from typing import Any

from cocon.config.defaults import FILE, store_defaults
from cocon.config.migrations.defaults import name_first_release
from cocon.corrections.projects import defaults_after_upgrade
from cocon.datasets.shard_lists import remove_shard_lists, write_shard_lists
from cocon.errors import OutputError
from cocon.shards.writer import forget
from cocon.wiring.patches import planning
from cocon.wiring.repairs import Repairs
from cocon.wiring.reruns import MARKER, Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.records.moved import keep_frames

#: the data set of results that combine several
_COMBINED = ""


class Metadata(PartOfRun):
    """The metadata of a project in a run; ``reruns`` knows the jobs."""

    def __init__(self, run: Run, reruns: Reruns) -> None:
        super().__init__(run)
        self._reruns = reruns
        self._planned_nodes: set[Any] = set()
        self._unwritable: set[str] = set()

    def before_planning(self, own_rules: Collection[str]) -> None:
        """Let results count with the times of their content."""
        planning.count_with_times(self._workflow, self._time_of, own_rules)
        planning.date_jobs(own_rules, self._project.times.has_content_of)
        for dataset, section in self._config.datasets.items():
            if section.rendered:
                self._project.times.load(dataset)

    def _time_of(self, path: str) -> float | None:
        return math.inf if path == str(MARKER) else self._project.times.of(path)

    @property
    def datasets(self) -> list[str]:
        """The data sets whose records the planning has read."""
        used = self._reruns.datasets | self._records.upgraded
        return sorted(used & self._config.datasets.keys())

    @property
    def has_unsaved_records(self) -> bool:
        """Whether :meth:`save_records` has anything to write."""
        has_other_defaults = any(defaults_after_upgrade(self._config, name) for name in self._begun())
        return has_other_defaults or self._records.has_unsaved_notes

    def _begun(self) -> list[str]:
        return [name for name in self.datasets if (self._config.results / name).is_dir()]

    def save_records(self) -> None:
        """Write what the planning has added to the records, and then the defaults, which end an upgrade.

        Results that are read-only stay as they are, and every run upgrades them in memory.
        """
        for dataset in self._records.upgraded:
            with suppress(OSError, OutputError):
                name_first_release(self._config.results / dataset / FILE)
        for node, job in self._reruns.with_jobs(self._workflow.dag.jobs):
            if len(node.output) > len(job.results) and self._records.has_notes_on(job):
                files = [*node.output, *filter(os.path.exists, job.side_outputs)]
                self._records.note(job.results, {"files": files})
        if self._records.has_unsaved_notes:
            self._unwritable |= self._records.save()
            self._project.times.read_new_records()
        self.save_defaults(self._begun())

    def save_defaults(self, datasets: Iterable[str]) -> None:
        """Store the defaults of some data sets, unless they are stored already."""
        for dataset in set(datasets) - self._unwritable:
            if document := defaults_after_upgrade(self._config, dataset):
                with suppress(OSError, OutputError):
                    store_defaults(self._config.results / dataset, document)

    def save(self, free_datasets: Collection[str]) -> None:
        """Store what the jobs and later runs need to recognise the videos and the results of the plan.

        Args:
            free_datasets: those that no other run is using.
        """
        project = self._project
        dag = self._workflow.dag
        nodes = set(dag.needrun_jobs()) - self._planned_nodes
        self._planned_nodes |= nodes
        for dataset in sorted(self._reruns.datasets):
            if project.config.original_of(dataset) in project.lists.identified:
                project.lists.note_files(dataset, project.times)
        self._list_shards(nodes)
        project.times.save([*free_datasets, _COMBINED])
        project.times.will_be_replaced(file for node in nodes for file in self._outputs_of(node))

    def _outputs_of(self, node: Any) -> list[str]:
        side_outputs = [file for _, job in self._reruns.with_jobs([node]) for file in job.side_outputs]
        return [*node.output, *side_outputs]

    def _list_shards(self, nodes: Iterable[Any]) -> None:
        """Hand the videos of their shards to the extractions among some jobs."""
        shards_by_dataset = defaultdict(set)
        for node, job in self._reruns.with_jobs(nodes):
            if shard := node.wildcards.get("shard"):
                shards_by_dataset[job.dataset].add(int(shard))
        config = self._config
        for dataset, shards in shards_by_dataset.items():
            listing = self._project.lists.listing(dataset)
            write_shard_lists(config.results / dataset, config.datasets[dataset], listing, shards)

    def remember_shards(self) -> None:
        """Give the shards that are about to be replaced a second name, by which their frames are reused."""
        nodes = set(self._workflow.dag.needrun_jobs()) - self._planned_nodes
        for _, job in self._reruns.with_jobs(nodes):
            for result in job.results:
                if result.startswith(f"{job.dataset}/shards/") and job.caches:
                    keep_frames(self._config.results / result, are_irreplaceable=bool(job.gone))

    def after_jobs(self, has_finished: Callable[[Any], bool], repairs: Repairs) -> None:
        """Note the results of the jobs that have finished."""
        times = self._project.times
        finished = set(filter(has_finished, self._planned_nodes)) - repairs.skipped
        repaired = set(filter(repairs.has_same_inputs, finished))
        trainings = {node for node, job in self._reruns.with_jobs(finished) if job.is_training}
        times.accept_edits({file for node in finished for file in node.input})
        times.read_new_records()
        for node in TopologicalSorter(self._workflow.dag.dependencies).static_order():
            if node in finished:
                times.note_job(
                    self._outputs_of(node),
                    node.input,
                    is_repair=node in repaired,
                    is_training=node in trainings,
                )
        times.save([*self._reruns.datasets, _COMBINED])
        self.forget_shards(self._reruns.datasets)

    def forget_shards(self, datasets: Iterable[str]) -> None:
        """Remove the lists and the second names of shards. No other run may be using their data sets."""
        for dataset in datasets:
            remove_shard_lists(self._config.results / dataset)
            for link in (self._config.results / dataset).glob("shards/*/.*.last"):
                forget(link.with_name(f"{link.stem.lstrip('.')}.h5"))
