"""Notes which settings a command gave, and finds the results for which a later command lacks some.

``<results>/<data set>/.given_settings.json`` notes, for each extraction and training, the ``--configfile``
and the ``--config`` of the last run that has needed it. The options of ``cocon run`` that no file keeps
arrive as ``--config``. A run that lacks some of these describes its jobs a second time, with them, and so
knows whether they are the cause of a rerun. A file that was deleted or renamed is not asked for, but one that
was moved into a subfolder is. Of a result without a note, only the values in its record can tell.

Settings that change only evaluations or ``jobs`` may be left out at any time, a key of ``--config`` may
be given another value, and a key of a file may be given one in another place.

The message also names the kept ``settings.yaml`` of the earlier run, which ``--configfile`` takes instead.
That file repeats its run with the table as it was then, unless ``--table`` names an edited one.
"""

import glob
import json
import logging
import os
import shlex
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged
from cocon.config.advised_commands import OPTIONS_OF_KEYS
from cocon.config.defaults import FILE as DEFAULTS_FILE
from cocon.config.defaults import has_new_defaults
from cocon.config.keys_read import defaults_of
from cocon.config.load import first_file
from cocon.config.schema import FolderDataset
from cocon.config.sweeps import add_variants
from cocon.config.under_snakemake import as_snakemake_reads, different
from cocon.errors import CoConError, ConfigError, OutputError
from cocon.files import fingerprint, write_text
from cocon.text.words import listed
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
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
    """The settings that a command gives.

    Attributes:
        files: those after ``--configfile``.
        changes: the document of its ``--config``.
        overridden: fingerprints of the entries that a later file or ``--config`` overrides; None if unknown.
    """

    files: list[str]
    changes: dict[str, Any]
    overridden: list[str] | None = None


class ForgottenSettings(PartOfRun):
    """The given settings of a project's results, in a run."""

    def __init__(self, run: Run, reruns: Reruns) -> None:
        super().__init__(run)
        self._reruns = reruns
        self._stored_at_start = cache(self._stored)
        self._project_with = cache(self._new_project)
        self._new_place_of = cache(partial(_new_place_of, results=self._config.results))
        self._new_values = cache(self._find_new_values)

    @cached_property
    def _documents(self) -> list[dict[str, Any]]:
        """The content of ``config.yaml``, of each given file and of ``--config``."""
        files = map(as_snakemake_reads, [first_file(), *given_files(self._workflow)])
        return [different(keys or {}, {}) for keys in (*files, self._workflow.config_settings.config)]

    @cached_property
    def _given(self) -> _Command:
        files = [_as_stored(file) for file in given_files(self._workflow)]
        final = flat(merged(*self._documents))
        entries = (entry for document in self._documents for entry in flat(document).items())
        overridden = {_fingerprint_of(key, value) for key, value in entries if final.get(key) != value}
        return _Command(files, self._documents[-1], sorted(overridden))

    def lacking(self, replaced: Mapping[Any, Job]) -> dict[Any, Job]:
        """Return those of some nodes, with their jobs, that the command lacks settings for."""
        return {node: job for node, job in replaced.items() if self._causes(node, job) or self._lost(job)}

    def has_same_sources(self, job: Job) -> bool:
        """Return whether a job's last run had the same files and the same keys of ``--config`` as this."""
        former = self._former_command(job)
        has_same_keys = flat(former.changes).keys() == flat(self._given.changes).keys()
        return self._is_noted(job) and has_same_keys and set(former.files) == set(self._given.files)

    def save(self, datasets: Collection[str]) -> None:
        """Note the given settings for the costly results of the plan, which are up to date or about to be."""
        names_by_dataset = defaultdict(set)
        dag = self._workflow.dag
        for node, job in self._reruns.with_costly_jobs(dag.jobs):
            stays_outdated = not dag.needrun(node) and self._records.reasons(job)  # as with --until
            if job.dataset in datasets and not stays_outdated:
                names_by_dataset[job.dataset].add(_name_of(job))
        for dataset, names in names_by_dataset.items():
            stored = self._stored(dataset)
            updated = stored | dict.fromkeys(names, self._given)
            if updated != stored:
                document = {name: asdict(updated[name]) for name in sorted(updated)}
                with suppress(OSError, OutputError):  # read-only results cannot be replaced either
                    write_text(self._file_of(dataset), json.dumps(document, indent=1) + "\n")

    def _file_of(self, dataset: str) -> Path:
        return self._config.results / dataset / FILE

    def _stored(self, dataset: str) -> dict[str, _Command]:
        """Return the commands by result, without those whose entry is damaged."""
        commands = {}
        for name, entry in read(self._file_of(dataset)).items():
            match entry:
                case {"files": list(files), "changes": dict(changes)}:
                    commands[name] = _Command(
                        list(map(str, files)), changes, _as_list(entry.get("overridden"))
                    )
        return commands

    def _is_noted(self, job: Job) -> bool:
        return _name_of(job) in self._stored_at_start(job.dataset)

    def _former_command(self, job: Job) -> _Command:
        """Return the settings of a job's last run. A new file stands for one of its name, as in a copy."""
        stored = self._stored_at_start(job.dataset).get(_name_of(job), _Command([], {}))
        given = self._given.files
        new = {Path(file).name: file for file in given if file not in stored.files}
        files = [
            file if file in given else new.get(Path(file).name) or self._new_place_of(file)
            for file in stored.files
        ]
        return replace(stored, files=files)

    def _lost(self, job: Job) -> dict[str, Any]:
        """Return the values in the record of a result without a note that no setting gives today."""
        config = self._config
        records = self._records
        if self._is_noted(job) or has_new_defaults(job.dataset) or records.fault(job):
            return {}
        changes = records.changes(job)
        keys = changes.keys() & flat(job.depends).keys() & defaults_of(config.recipe_of(job.dataset)).keys()
        section = config.datasets[job.dataset]
        for dataset in (job.dataset, section.based_on or job.dataset):
            keys -= config.users_values(config.datasets[dataset].recipe).keys()
        if section.model_views:  # they decide what the crops can follow
            keys.discard("clip.framing")
        # The schedules of two fine-tunings were wrong, and are corrected by their defaults.
        return {key: changes[key][0] for key in sorted(keys) if not key.endswith(".milestones")}

    def _find_new_values(self, files: Sequence[str], overridden: Collection[str]) -> dict[str, Any]:
        """Return the present entries for the keys of some former files, unless these have overridden them."""
        keys: set[str] = set()
        for file in files:
            with suppress(CoConError, yaml.YAMLError, AttributeError):  # a run would refuse it
                keys.update(flat(as_snakemake_reads(Path(file))))
        return _selected(
            merged(*self._documents),
            lambda key, value: key in keys and _fingerprint_of(key, value) not in overridden,
        )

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

    def _causes(self, node: Any, job: Job) -> list[str]:
        """Return the missing parts of a node's former command that would give it other settings."""
        former = self._former_command(job)
        missing = [file for file in former.files if file not in self._given.files and os.path.isfile(file)]
        new_values = {}
        if former.overridden is not None:  # what the user has written elsewhere since then is meant
            new_values = self._new_values(tuple(missing), tuple(former.overridden))
        if self._missing_keys(former):
            missing.append(_CONFIG)

        def job_with(parts: Collection[str]) -> Job | None:
            command = self._with(parts, former)
            return self._job_after(replace(command, changes=merged(command.changes, new_values)), node)

        def changes_job(parts: Collection[str]) -> bool:
            with_them = job_with(parts)
            without = job_with(())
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
        project.records = self._records
        if config.variants:
            project.paths = SharedPaths(project)
        return project

    def error(self, lacking: Mapping[Any, Job], first: Job, effect: str, way_on: str) -> ConfigError:
        """Return the error that names what the command lacks.

        Args:
            lacking: what :meth:`lacking` has returned.
            first: one of these jobs that follows no other.
            effect: what the command would do, such as "replace these results: ...".
            way_on: how to do that on purpose.
        """
        if values := {key: value for job in lacking.values() for key, value in self._lost(job).items()}:
            return self._error_without_names(first, values, effect, way_on)
        forgotten = [(job, self._causes(node, job)) for node, job in lacking.items()]
        former = self._former_command(first)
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
        hint = f"keep them with `{shlex.join(words)}`, or {way_on}"
        if kept := self._kept_settings([job for job, _ in forgotten]):
            hint += f"\n  hint: that run has kept all its settings, for --configfile, in {kept}"
        lacks = listed(missing, quoted=False)
        return ConfigError(f"the command lacks {lacks} of an earlier run, and so would {effect}", hint)

    def _kept_settings(self, jobs: Sequence[Job]) -> Path | None:
        """Return the file of settings of the run that has made some results, if that was a single run."""
        config = self._config
        runs = set(map(self._records.run, jobs))
        results = config.results / config.original_of(jobs[0].dataset)
        return settings_file(results, runs.pop()) if len(runs) == 1 else None

    def _error_without_names(self, job: Job, values: dict[str, Any], effect: str, way_on: str) -> ConfigError:
        """Return the error for results that were made with some values, from files that no run has noted."""
        settings = listed([f"{key}: {value}" for key, value in values.items()], 3, quoted=False)
        defaults = self._config.results / job.dataset / DEFAULTS_FILE
        return ConfigError(
            f"the command lacks settings with which {job.dataset} was made ({settings}), "
            f"and so would {effect}",
            f"give the `--configfile` of your earlier runs, or restore {defaults} if you have deleted or "
            f"renewed it; or else {way_on}",
        )


def _fingerprint_of(key: str, value: Any) -> str:
    return fingerprint(json.dumps([key, value], sort_keys=True, default=str))


def _selected(
    document: Mapping[str, Any], is_kept: Callable[[str, Any], bool], prefix: str = ""
) -> dict[str, Any]:
    """Return the part of a document whose dotted keys and values pass a test. A name may have a dot."""
    kept = {}
    for key, value in document.items():
        if isinstance(value, Mapping):
            if section := _selected(value, is_kept, f"{prefix}{key}."):
                kept[key] = section
        elif is_kept(prefix + key, value):
            kept[key] = value
    return kept


def _as_list(stored: Any) -> list[str] | None:
    return list(map(str, stored)) if isinstance(stored, list) else None


def _new_place_of(file: str, results: Path) -> str:
    """Return the path of a file that has been moved up to two folders down, and else its former one."""
    if os.path.isfile(file):
        return file
    name = glob.escape(os.path.basename(file))
    paths = (path for folders in ("*", "*/*") for path in sorted(glob.glob(f"{folders}/{name}")))
    return next((path for path in paths if not Path(path).resolve().is_relative_to(results.resolve())), file)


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
