"""Stops a run that would replace an extraction or a training because it lacks a file of ``--configfile``.

``<results>/<data set>/.settings_files.json`` lists, for each such result, the files of the last run that has
needed it. A run that lacks one of them describes its jobs a second time, with that file, and so knows
whether the file is the cause of a rerun. A file that was deleted or renamed is not asked for.
"""

import json
import os
import shlex
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config.sweeps import add_variants
from cocon.errors import CoConError, ConfigError, OutputError
from cocon.files import write_text
from cocon.shards.writer import work_folder
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.wiring.request import Request
from cocon.wiring.reruns import Reruns
from cocon.wiring.settings import given_files, settings_with_files
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.records.store import read
from cocon.workflow.setup.fit import CALLED_BY_FIT
from cocon.workflow.stages.shared_paths import SharedPaths

FILE = ".settings_files.json"


class ForgottenFiles:
    """The files of settings of a ``project``'s results, in one run of Snakemake's ``workflow``."""

    def __init__(self, workflow: Any, project: Project, reruns: Reruns, request: Request) -> None:
        self._workflow = workflow
        self._project = project
        self._reruns = reruns
        self._request = request
        self._given = [_as_stored(file) for file in given_files(workflow)]
        self._stored_at_start = cache(self._stored)
        self._project_with = cache(self._new_project)

    def check(self) -> None:
        """Refuse a plan that replaces costly results for the lack of a file. A dry run only says so.

        Forcing one of the first of these results shows that the file was left out on purpose.
        """
        if not self._request.is_run or self._workflow.touch:
            return
        if os.environ.get(CALLED_BY_FIT):  # its arguments are all its settings, and it takes no files
            return
        dag = self._workflow.dag
        for dataset_nodes in self._replacing_nodes().values():
            forgotten: dict[Any, tuple[Job, list[str]]] = {}
            for node, job in dataset_nodes:
                if files := self._causes(node, self._former_files(job)):
                    forgotten[node] = job, files
            first = [node for node in forgotten if self._follows_none_of(node, forgotten)]
            if not first or any(map(self._reruns.is_node_forced, first)):
                continue
            node = min(first, key=lambda node: forgotten[node][0].results)
            job, _ = forgotten[node]
            # The rule would also repeat those of its results that the file does not change.
            is_whole_rule = all(other in forgotten for other in dag.jobs if other.rule is node.rule)
            to_force = node.rule.name if is_whole_rule else self._output_of(node)
            error = self._error(forgotten.values(), self._former_files(job), to_force)
            if self._request.is_real_run:
                raise error
            logger.warning(printable(f"A run would stop: {error}", keep="\n"))

    def save(self, datasets: Collection[str]) -> None:
        """Note the given files for the costly results of the plan, which are up to date or about to be."""
        names_by_dataset = defaultdict(set)
        dag = self._workflow.dag
        for node, job in self._costly(dag.jobs):
            stays_outdated = not dag.needrun(node) and self._project.records.reasons(job)  # as with --until
            if job.dataset in datasets and not stays_outdated:
                names_by_dataset[job.dataset].add(_name_of(job))
        for dataset, names in names_by_dataset.items():
            stored = self._stored(dataset)
            updated = stored | dict.fromkeys(names, self._given)
            updated = {name: files for name, files in updated.items() if files}
            if updated != stored:
                with suppress(OSError, OutputError):  # read-only results cannot be replaced either
                    write_text(self._file_of(dataset), json.dumps(updated, sort_keys=True, indent=1) + "\n")

    def _file_of(self, dataset: str) -> Path:
        return self._project.config.results / dataset / FILE

    def _stored(self, dataset: str) -> dict[str, list[str]]:
        """Return the files by result; none if the list is damaged."""
        stored = read(self._file_of(dataset))
        return {name: list(map(str, files)) for name, files in stored.items() if isinstance(files, list)}

    def _costly(self, nodes: Iterable[Any]) -> Iterator[tuple[Any, Job]]:
        """Yield the extractions and the trainings among some nodes, each with its job."""
        for node, job in self._reruns.with_jobs(nodes):
            if job.is_costly:
                yield node, job

    def _replacing_nodes(self) -> dict[str, list[tuple[Any, Job]]]:
        """Return, by data set, the costly jobs whose record is out of date, or whose shard is half done."""
        records = self._project.records
        nodes = defaultdict(list)
        for node, job in self._costly(self._workflow.dag.needrun_jobs()):
            if records.settings(job):
                replaces = bool(records.reasons(job))
            else:
                replaces = not job.is_training and work_folder(records.root / job.results[0]).exists()
            if replaces:
                nodes[job.dataset].append((node, job))
        return nodes

    def _former_files(self, job: Job) -> list[str]:
        """Return the files of a job's last run. A new one of the same name stands for one, as in a copy."""
        stored = self._stored_at_start(job.dataset).get(_name_of(job), [])
        new = {Path(file).name: file for file in self._given if file not in stored}
        return [file if file in self._given else new.get(Path(file).name, file) for file in stored]

    def _with(self, files: Collection[str], former: Sequence[str]) -> tuple[str, ...]:
        """Return the given files with some former ones in their places. New files override these."""
        kept = [file for file in former if file in files or file in self._given]
        return (*kept, *(file for file in self._given if file not in former))

    def _causes(self, node: Any, former: Sequence[str]) -> list[str]:
        """Return the missing ones of a node's former files that would give it other settings."""
        missing = [file for file in former if file not in self._given and os.path.isfile(file)]

        def changes_job(files: Collection[str]) -> bool:
            with_them = self._project_with(self._with(files, former))
            without = self._project_with(self._with((), former))
            if not with_them or not without:
                return False
            return self._reruns.job_in(with_them, node).depends != self._reruns.job_in(without, node).depends

        if not missing or not changes_job(missing):
            return []
        return [file for file in missing if changes_job([file])] or missing

    def _new_project(self, files: Sequence[str]) -> Project | None:
        """Return the project that other files would give, or None if a run would refuse these."""
        try:
            config = settings_with_files(self._workflow, list(map(Path, files)))
            add_variants(config)
        except CoConError:
            return None
        project = Project(config)
        project.records = self._project.records
        if config.variants:
            project.paths = SharedPaths(project)
        return project

    def _follows_none_of(self, node: Any, others: Collection[Any]) -> bool:
        dag = self._workflow.dag
        return not any(
            earlier in others for earlier in dag.bfs(dag.dependencies, node) if earlier is not node
        )

    def _output_of(self, node: Any) -> str:
        """Return what ``--forcerun`` takes for one job: a file of it, or its rule if that is in a bucket."""
        return str(node.rule.name if node.output[0].is_storage else node.output[0])

    def _error(
        self, forgotten: Collection[tuple[Job, list[str]]], former: Sequence[str], to_force: str
    ) -> ConfigError:
        titles = listed(sorted({job.title for job, _ in forgotten}), 3, quoted=False)
        causes = {file for _, files in forgotten for file in files}
        missing = [file for file in dict.fromkeys([*former, *sorted(causes)]) if file in causes]
        wanted = dict.fromkeys([*self._with(missing, former), *missing])
        return ConfigError(
            f"the command lacks {listed(missing, quoted=False)} of an earlier run, and so would replace "
            f"these results: {titles}",
            f"keep them with `--configfile {shlex.join(wanted)}`, or replace them by adding "
            f"`--forcerun {shlex.quote(to_force)}`",
        )


def _name_of(job: Job) -> str:
    """Return a result's name in the list. The shards of a view have one together."""
    name = job.results[0].partition("/")[2]
    return name if job.is_training else os.path.dirname(name)


def _as_stored(file: Path) -> str:
    """Return a file's path from the working folder if it is in there, so that a copy has its own."""
    path = file.parent.resolve() / file.name
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)
