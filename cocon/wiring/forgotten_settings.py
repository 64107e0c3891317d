"""Stops a run that would replace an extraction or a training because it lacks settings of an earlier command.

``<results>/<data set>/.given_settings.json`` notes, for each such result, the ``--configfile`` and the
``--config`` of the last run that has needed it. The options of ``cocon run`` that no file keeps arrive as
``--config``. A run that lacks some of these describes its jobs a second time, with them, and so knows whether
they are the cause of a rerun. A file that was deleted or renamed is not asked for.

Settings that change only evaluations or ``jobs`` may be left out at any time, and a key of ``--config`` may
be given another value. A dry run says that the run would stop.

The message also names the kept ``settings.yaml`` of the earlier run, which ``--configfile`` takes instead.
That file repeats its run with the table as it was then, unless ``--table`` names an edited one.
"""

import json
import logging
import os
import shlex
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config import flat, merged
from cocon.config.advised_commands import CALLED_BY_FIT, OPTIONS_OF_KEYS
from cocon.config.schema import FolderDataset
from cocon.config.sweeps import add_variants
from cocon.config.under_snakemake import different
from cocon.errors import CoConError, ConfigError, OutputError
from cocon.files import write_text
from cocon.migrations.projects import values_of_lost_files
from cocon.shards.writer import work_folder
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.wiring.request import Request
from cocon.wiring.reruns import Reruns
from cocon.wiring.settings import given_files, settings_with
from cocon.workflow.jobs import Job
from cocon.workflow.project import Project
from cocon.workflow.records.runs import settings_file
from cocon.workflow.records.store import read
from cocon.workflow.stages.shared_paths import SharedPaths

FILE = ".given_settings.json"
#: Among the files that a command lacks, this stands for the keys of ``--config`` that it lacks.
_CONFIG = "--config"


@dataclass(frozen=True)
class _Command:
    """What a command gives after ``--configfile``, and the document of its ``--config``."""

    files: list[str]
    changes: dict[str, Any]


class ForgottenSettings:
    """The given settings of a ``project``'s results, in one run of Snakemake's ``workflow``."""

    def __init__(self, workflow: Any, project: Project, reruns: Reruns, request: Request) -> None:
        self._workflow = workflow
        self._project = project
        self._reruns = reruns
        self._request = request
        files = [_as_stored(file) for file in given_files(workflow)]
        self._given = _Command(files, different(workflow.config_settings.config or {}, {}))
        self._stored_at_start = cache(self._stored)
        self._project_with = cache(self._new_project)

    def check(self) -> None:
        """Refuse a plan that replaces costly results for the lack of settings. A dry run only says so.

        Forcing one of the first of these results shows that they were left out on purpose.
        """
        if not self._request.is_run or self._workflow.touch:
            return
        if os.environ.get(CALLED_BY_FIT):  # its arguments are all its settings, and it takes no files
            return
        dag = self._workflow.dag
        for dataset_nodes in self._replacing_nodes().values():
            forgotten: dict[Any, tuple[Job, list[str]]] = {}
            lost_values: dict[str, Any] = {}
            for node, job in dataset_nodes:
                if causes := self._causes(node, self._former_command(job)):
                    forgotten[node] = job, causes
                elif values := values_of_lost_files(self._project.config, self._project.records, job):
                    forgotten[node] = job, []
                    lost_values |= values
            first = [node for node in forgotten if self._follows_none_of(node, forgotten)]
            if not first or any(map(self._reruns.is_node_forced, first)):
                continue
            node = min(first, key=lambda node: forgotten[node][0].results)
            job, _ = forgotten[node]
            # The rule would also repeat those of its results that these settings do not change.
            is_whole_rule = all(other in forgotten for other in dag.jobs if other.rule is node.rule)
            to_force = node.rule.name if is_whole_rule else self._output_of(node)
            if lost_values:
                error = _error_without_names(job, lost_values, to_force)
            else:
                error = self._error(forgotten.values(), self._former_command(job), to_force)
            if self._request.is_real_run:
                raise error
            logger.warning(printable(f"A run would stop: {error}", keep="\n"))

    def save(self, datasets: Collection[str]) -> None:
        """Note the given settings for the costly results of the plan, which are up to date or about to be."""
        names_by_dataset = defaultdict(set)
        dag = self._workflow.dag
        for node, job in self._costly(dag.jobs):
            stays_outdated = not dag.needrun(node) and self._project.records.reasons(job)  # as with --until
            if job.dataset in datasets and not stays_outdated:
                names_by_dataset[job.dataset].add(_name_of(job))
        for dataset, names in names_by_dataset.items():
            stored = self._stored(dataset)
            updated = stored | dict.fromkeys(names, self._given)
            updated = {name: given for name, given in updated.items() if given.files or given.changes}
            if updated != stored:
                document = {name: asdict(updated[name]) for name in sorted(updated)}
                with suppress(OSError, OutputError):  # read-only results cannot be replaced either
                    write_text(self._file_of(dataset), json.dumps(document, indent=1) + "\n")

    def _file_of(self, dataset: str) -> Path:
        return self._project.config.results / dataset / FILE

    def _stored(self, dataset: str) -> dict[str, _Command]:
        """Return the commands by result, without those whose entry is damaged."""
        commands = {}
        for name, entry in read(self._file_of(dataset)).items():
            match entry:
                case {"files": list(files), "changes": dict(changes)}:
                    commands[name] = _Command(list(map(str, files)), changes)
        return commands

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

    def _former_command(self, job: Job) -> _Command:
        """Return the settings of a job's last run. A new file stands for one of its name, as in a copy."""
        stored = self._stored_at_start(job.dataset).get(_name_of(job), _Command([], {}))
        given = self._given.files
        new = {Path(file).name: file for file in given if file not in stored.files}
        files = [file if file in given else new.get(Path(file).name, file) for file in stored.files]
        return _Command(files, stored.changes)

    def _with(self, added: Collection[str], former: _Command) -> _Command:
        """Return the present command with some parts of a former one in their places. New ones override."""
        given = self._given
        kept = [file for file in former.files if file in added or file in given.files]
        new = [file for file in given.files if file not in former.files]
        changes = merged(former.changes, given.changes) if _CONFIG in added else given.changes
        return _Command([*kept, *new], changes)

    def _missing_keys(self, former: _Command) -> dict[str, Any]:
        """Return the part of a former ``--config`` that the present one does not set."""
        return different(self._with([_CONFIG], former).changes, self._given.changes)

    def _causes(self, node: Any, former: _Command) -> list[str]:
        """Return the missing parts of a node's former command that would give it other settings."""
        missing = [file for file in former.files if file not in self._given.files and os.path.isfile(file)]
        if self._missing_keys(former):
            missing.append(_CONFIG)

        def changes_job(parts: Collection[str]) -> bool:
            with_them = self._job_after(self._with(parts, former), node)
            without = self._job_after(self._with((), former), node)
            return bool(with_them and without and with_them.depends != without.depends)

        if not missing or not changes_job(missing):
            return []
        return [part for part in missing if changes_job([part])] or missing

    def _job_after(self, command: _Command, node: Any) -> Job | None:
        """Return the job that another command would give a node, or None if a run would refuse it."""
        disabled = logging.root.manager.disable
        logging.disable(logging.WARNING)  # what that run would say is not true of this one
        try:
            project = self._project_with(tuple(command.files), json.dumps(command.changes))
            return self._reruns.job_in(project, node)
        except CoConError:
            return None
        finally:
            logging.disable(disabled)

    def _new_project(self, files: Sequence[str], changes_as_json: str) -> Project:
        config = settings_with(self._workflow, list(map(Path, files)), json.loads(changes_as_json))
        # A kept run brings its copy of an edited table, but an edit is no forgotten setting.
        for name, section in config.datasets.items():
            if isinstance(section, FolderDataset) and section.table:
                table = Path(config.made.as_named(section.table))
                if table.is_file():
                    config.datasets[name] = section.model_copy(update={"table": table})
        add_variants(config)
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
        self, forgotten: Collection[tuple[Job, list[str]]], former: _Command, to_force: str
    ) -> ConfigError:
        titles = listed(sorted({job.title for job, _ in forgotten}), 3, quoted=False)
        causes = {part for _, parts in forgotten for part in parts}
        # Each result may have had other settings.
        files = list(former.files)
        changes = former.changes
        for job, _ in forgotten:
            other = self._former_command(job)
            files += [file for file in other.files if file in causes and file not in files]
            changes = merged(other.changes, changes)
        former = _Command(files, changes)
        wanted = self._with(causes, former)
        missing = [file for file in files if file in causes]
        words = ["--configfile", *wanted.files] if missing else []
        if _CONFIG in causes:
            missing += _options_of(self._missing_keys(former))
            words += [_CONFIG, *(_as_argument(key, value) for key, value in wanted.changes.items())]
        hint = (
            f"keep them with `{shlex.join(words)}`, or replace them by adding "
            f"`--forcerun {shlex.quote(to_force)}`"
        )
        if kept := self._kept_settings([job for job, _ in forgotten]):
            hint += f"\n  hint: that run has kept all its settings, for --configfile, in {kept}"
        return ConfigError(
            f"the command lacks {listed(missing, quoted=False)} of an earlier run, and so would replace "
            f"these results: {titles}",
            hint,
        )

    def _kept_settings(self, jobs: Sequence[Job]) -> Path | None:
        """Return the file of settings of the run that has made some results, if that was a single run."""
        config = self._project.config
        runs = set(map(self._project.records.run, jobs))
        results = config.results / config.original_of(jobs[0].dataset)
        return settings_file(results, runs.pop()) if len(runs) == 1 else None


def _error_without_names(job: Job, values: dict[str, Any], to_force: str) -> ConfigError:
    """Return the error for results that were made with some values, from files that no run has noted."""
    settings = listed([f"{key}: {value}" for key, value in values.items()], 3, quoted=False)
    return ConfigError(
        f"the command lacks settings with which {job.dataset} was made ({settings}), and so would replace "
        f"its {job.title.removesuffix(f' of {job.dataset}')}",
        "keep the results by giving the `--configfile` of your earlier runs, or replace them by adding "
        f"`--forcerun {shlex.quote(to_force)}`",
    )


def _options_of(changes: dict[str, Any]) -> list[str]:
    """Return the options that set the keys of a document, such as ``--view`` or ``--config seed``."""
    options = []
    for key in flat(changes):
        match key.split("."):
            case ["datasets", _, name, *_] if name in OPTIONS_OF_KEYS:
                options.append(OPTIONS_OF_KEYS[name])
            case _:
                options.append(f"{_CONFIG} {key}")
    return list(dict.fromkeys(options))


def _as_argument(key: str, value: Any) -> str:
    """Return a key and its value as ``--config`` takes them."""
    return f"{key}={value if isinstance(value, str) else json.dumps(value)}"


def _name_of(job: Job) -> str:
    """Return a result's name in the list. The shards of a view have one together."""
    name = job.results[0].partition("/")[2]
    return name if job.is_training else os.path.dirname(name)


def _as_stored(file: Path) -> str:
    """Return a file's path from the working folder if it is in there, so that a copy has its own."""
    path = file.parent.resolve() / file.name
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)
