"""Keeps how a run was made with the results of its jobs; see :mod:`cocon.workflow.records.runs`."""

import os
import re
import secrets
import shlex
import shutil
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from snakemake.logging import logger

from cocon.config import kept
from cocon.config.defaults import defaults_in_use
from cocon.config.keys_read import Document
from cocon.config.schema import FolderDataset
from cocon.config.schema.made import Made
from cocon.errors import OutputError
from cocon.files import atomic_path, write_text
from cocon.files.addresses import without_secrets
from cocon.registry.plugin_source import modules_beside
from cocon.registry.plugins import LOADED_FILES, installed_plugins
from cocon.text.terminal import printable
from cocon.training.provenance import provenance, uncommitted_changes
from cocon.wiring.request import Request
from cocon.wiring.reruns import Reruns
from cocon.wiring.run import PartOfRun, Run
from cocon.workflow.records.runs import RUNS, SETTINGS, code_of_run
from cocon.workflow.records.store import RUN_VARIABLE

_COMMENT = """\
# The settings of a run. A key that they leave out had the value under `made: defaults`.
# In an empty folder with the same videos and weights, this repeats the run:
#   {command}
"""
#: the options of Snakemake's plugins that take a secret, such as --storage-s3-secret-key
_SECRET_OPTION = re.compile(r"--[\w-]*(key|token|secret|password)[\w-]*")


class KeptRun(PartOfRun):
    """The folders that a run keeps: one for each data set that has jobs."""

    def __init__(self, run: Run, reruns: Reruns, request: Request) -> None:
        super().__init__(run)
        self._reruns = reruns
        self._request = request
        self._name = f"{time.strftime('%Y-%m-%d_%H%M%S')}_{secrets.token_hex(2)}"
        self._planned_nodes: set[Any] = set()
        self._folders: dict[str, Path] = {}
        self._settings: Document = {}
        self._made = Made()

    def before_planning(self) -> None:
        """If an earlier run is repeated, name the copies that are read, and give new results its ledgers."""
        made = self._config.made
        for path in made.replaced.values():
            line = f"{path} is missing or has changed, so its copy in {made.file.parent} is read"
            logger.info(printable(line), extra={"decision": True})
        for dataset, name in made.known_files.items() if self._request.is_real_run else ():
            ledger = getattr(self._config.datasets.get(dataset), "known_files", None)
            copy = made.file.parent / name
            if ledger and copy.is_file() and not ledger.exists():
                with atomic_path(ledger) as temporary:
                    shutil.copyfile(copy, temporary)

    def before_jobs(self) -> None:
        """Write the folders, and let the jobs name them in their records."""
        os.environ[RUN_VARIABLE] = self._name
        self._planned_nodes.update(self._workflow.dag.needrun_jobs())
        self._describe()
        copies = self._name_copies()
        changes = uncommitted_changes()
        for dataset in self._datasets_of(self._planned_nodes):
            folder = self._folders[dataset] = self._config.results / dataset / RUNS / self._name
            with suppress(OSError, OutputError):  # its jobs will say that the results cannot be written
                for copy, original in copies.items():
                    (folder / copy).parent.mkdir(parents=True, exist_ok=True)
                    shutil.copyfile(original, folder / copy)
                if changes:
                    write_text(folder / "changes.patch", changes)
        self._write_settings()

    def after_jobs(self, has_finished: Callable[[Any], bool]) -> None:
        """Note what the run has made. A data set of which it has made nothing loses the run's folder."""
        if not os.environ.pop(RUN_VARIABLE, None):  # no job was started
            return
        made_here = [
            node
            for node, job in self._reruns.with_jobs(self._planned_nodes)
            if self._records.run(job) == self._name
        ]
        for dataset in self._folders.keys() - self._datasets_of(made_here):
            shutil.rmtree(self._folders.pop(dataset), ignore_errors=True)
        self._made.finished = all(map(has_finished, self._planned_nodes))
        self._made.trained_by = self._trained_by(has_finished)
        self._write_settings()

    def _datasets_of(self, nodes: Iterable[Any]) -> set[str]:
        """Return the data sets of some jobs. The variants of a sweep count as their original."""
        names = {job.dataset for _, job in self._reruns.with_jobs(nodes)}
        return set(map(self._config.original_of, names & self._config.datasets.keys()))

    def _describe(self) -> None:
        """Collect the settings, and what the file says about the run as a whole."""
        config = self._config
        nodes = list(self._workflow.dag.jobs)
        ablations = {node.wildcards.get("ablation") for node in nodes}
        self._settings = kept.settings_of(config, self._datasets_of(nodes), ablations)
        self._settings["plugins"] = list(map(config.made.as_named, self._plugins()))
        datasets = self._settings["datasets"]
        packages = {entry.dist.name: entry.dist.version for entry in installed_plugins() if entry.dist}
        self._made = Made(
            command=shlex.join(_without_secrets([_program(), *sys.argv[1:]])),
            versions=provenance() | packages,
            trained_by=self._trained_by(has_finished=lambda node: False),
            hidden=kept.hide_secrets(self._settings),
            backends={name: chosen for name, chosen in config.chosen_backends.items() if name in datasets},
            defaults={name: defaults_in_use(config, name) for name in datasets},
        )

    def _plugins(self) -> list[Path]:
        """Return the files of plugins that the settings name, and then those of the environment."""
        named = {file.resolve() for file in self._config.plugins}
        return [*self._config.plugins, *(file for file in LOADED_FILES if file not in named)]

    def _name_copies(self) -> dict[Path, Path]:
        """Note where the plugins, tables and ledgers are copied to, and return the original of each copy."""
        sections = {name: self._config.datasets[name] for name in self._settings["datasets"]}
        plugins = self._plugins()
        tables = [keys.table for keys in sections.values() if isinstance(keys, FolderDataset) and keys.table]
        originals = {}
        for number, file in enumerate(filter(Path.is_file, dict.fromkeys([*plugins, *tables]))):
            copy = Path("files", str(number), file.name)  # they keep their names, which may be equal
            self._made.copies[self._config.made.as_named(file)] = copy
            originals[copy] = file
            for module in modules_beside(file) if file in plugins else ():
                originals[copy.parent / module] = file.resolve().parent / module
        for name, section in sections.items():
            if isinstance(section, FolderDataset) and section.known_files and section.known_files.is_file():
                copy = Path("files", f"{name}.known_files.json")
                self._made.known_files[name] = copy
                originals[copy] = section.known_files
        return originals

    def _trained_by(self, has_finished: Callable[[Any], bool]) -> dict[str, str]:
        """Return the code behind each finished training of the plan, by the path of its encoders."""
        code = {}
        for node, job in self._reruns.with_jobs(self._workflow.dag.jobs):
            if job.is_training and (node not in self._planned_nodes or has_finished(node)):
                results = self._config.results / self._config.original_of(job.dataset)
                name = job.results[0].removesuffix("log.jsonl").rstrip("./")
                code[name] = code_of_run(results, self._records.run(job))
        return dict(sorted(code.items()))

    def _write_settings(self) -> None:
        text = kept.as_text(self._settings, self._made)
        for folder in self._folders.values():
            command = printable(self._command_to_repeat(folder / SETTINGS))
            with suppress(OSError, OutputError):
                write_text(folder / SETTINGS, _COMMENT.format(command=command) + text)

    def _command_to_repeat(self, file: Path) -> str:
        """Return the command that makes the run's targets anew, and writes only into its working folder."""
        config = self._config
        targets = [target for target in self._request.targets if target != "all"]
        if not targets or "all" in self._request.targets:
            targets += [f"eval_{name}" for name in list(config.listed_datasets)[:1]]
        changes = ["shard_storage="] if config.shard_storage else []
        if config.results.is_absolute() or os.pardir in config.results.parts:
            changes.append("results=results")
            targets = [re.sub(f"^{re.escape(str(config.results))}/", "results/", name) for name in targets]
        words = ["cocon", "run", *targets, "--configfile", str(file.absolute())]
        if cores := self._workflow.resource_settings.cores:  # the threads of a job decide how it rounds
            words += ["--cores", str(cores)]
        return shlex.join([*words, "--config", *changes] if changes else words)


def _program() -> str:
    """Return the name of this program, also if it was started with ``python -m``."""
    path = Path(sys.argv[0])
    return path.parent.name if path.stem == "__main__" else path.name


def _without_secrets(words: Sequence[str]) -> Iterator[str]:
    """Yield the words of a command with stars for the secrets of addresses, and for those of options."""
    is_secret = False
    for word in words:
        option, equals, _ = word.partition("=")
        if word.startswith("-"):
            is_secret = bool(_SECRET_OPTION.fullmatch(option))
            yield f"{option}=***" if is_secret and equals else without_secrets(word)
        else:
            yield "***" if is_secret else without_secrets(word)
