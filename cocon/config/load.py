"""Resolves the settings of ``snakemake``, ``cocon run`` and ``fit``, and ``--settings`` of single commands.

A key has the value of the last of these that sets it:

1. the schema, whose defaults are the paper's;
2. the files that are included;
3. ``config.yaml``, see :func:`first_file`;
4. the settings that were written for a new project, see :mod:`cocon.workflow.new_project`;
5. the files of ``--configfile``;
6. ``--config``, or the ``settings`` of ``fit``.

An existing project keeps 1, and the unchanged recipes of 3, as they were when it was made.
"""

import json
import logging
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from cocon.config import PROGRAM, flat, merged
from cocon.config.backends import apply_stored_backends
from cocon.config.compat.defaults import with_kept_defaults
from cocon.config.compat.releases import release_of
from cocon.config.problems import SectionT, validated
from cocon.config.reading import parse, read_file
from cocon.config.schema import AnyDataset, Config, ViewExtraction
from cocon.config.typed import as_meant, expanded
from cocon.config.under_snakemake import as_snakemake_reads, different
from cocon.errors import CoConError, ConfigError

log = logging.getLogger(__name__)


def first_file(workdir: Path = Path()) -> Path:
    """The ``config.yaml`` of a working folder; if it has none, the program's."""
    own = workdir / "config.yaml"
    return own if own.exists() else PROGRAM / own.name


def load_settings(
    workdir: Path = Path(),
    files: Sequence[Path] = (),
    changes: Mapping[str, Any] | None = None,
    *,
    lenient: bool = False,
) -> Config:
    """What the workflow in a folder makes of further files and single changes; see :func:`load_config`."""
    paths = [first_file(workdir), *files]
    return load_config(
        *paths, overrides=merged(*map(as_snakemake_reads, paths), changes or {}), lenient=lenient
    )


def load_config(*paths: Path, overrides: Mapping[str, Any] | None = None, lenient: bool = False) -> Config:
    """Read and validate ``config.yaml``, and the files on top of it; :func:`stacked` says how.

    With ``lenient``, a data set or an ablation with a fault is set aside, and stops only those who need it
    (``Config.check``). Unknown keys and values of a wrong type are errors all the same.

    Raises:
        ConfigError: with every problem, its line and the nearest known key.
    """
    name = " + ".join(map(_shown, paths))
    log.debug("reading %s", name)
    document, places = stacked(paths, overrides)
    config = validated(Config, document, name, places, lenient=lenient)
    for part in (config.results, *config.results.parents):
        if os.path.lexists(part) and not part.is_dir():
            fault = f"{name}: 'results' is {config.results}, but {part} is a file"
            raise ConfigError(fault, "give the name of a folder")
    for dataset in list(config.datasets) if lenient else ():
        try:
            release_of(config.results / dataset)
        except CoConError as error:
            config.set_aside(f"datasets.{dataset}", error)
    apply_stored_backends(config, lenient=lenient)
    return with_kept_defaults(config, paths, lenient=lenient)


def stacked(
    paths: Sequence[Path], overrides: Mapping[str, Any] | None = None
) -> tuple[dict[str, Any], dict[str, str]]:
    """The merged document of several files, and the place of each of its dotted keys.

    Later files override earlier ones, key by key, and all of them override what they include. The keys of
    included files come last, so that the first data set is one of the files themselves.

    Args:
        paths: the files.
        overrides: the document that Snakemake merged from the same files and ``--config``, or that a module
            was given. Of the first, only what it has changed counts; lines are still those of the files.

    Raises:
        ConfigError: when a file cannot be read.
    """
    files = [_read(path, _shown(path)) for path in paths]
    document = merged(*(file.document for file in files))
    included = [each for file in files for each in file.included()]
    if overrides is not None:
        theirs = merged(*map(as_snakemake_reads, paths))
        # a template, a part of the files for a module, or keys are gone
        if merged(theirs, overrides) != overrides:
            document = theirs = {}
        changes = different(overrides, theirs)
        document = merged(document, changes)
        command_line = _File(Path("--config"), "--config", changes, {})
        included += command_line.included(known=[name for file in files for name in file.includes])
    below: dict[Path, _File] = {}
    for file in included:
        below.setdefault(file.path.resolve(), file)
    places: dict[str, str] = {}
    for file in [*below.values(), *files]:
        replaced = tuple(f"{key}." for key in flat(file.document))
        places = {key: place for key, place in places.items() if not f"{key}.".startswith(replaced)}
        prefix = "" if [file] == files else f"{file.name}, "
        places |= {key: f"{prefix}line {line}" for key, line in file.lines.items()}
    # The document comes first for the order of the keys, and last for their values.
    return merged(document, merged(*(file.document for file in below.values())), document), places


@dataclass(frozen=True)
class _File:
    """One file, with its name in errors, its keys, and the line of each."""

    path: Path
    name: str
    document: dict[str, Any]
    lines: dict[str, int]

    @property
    def includes(self) -> list[str]:
        """The names of the files that it includes."""
        names = as_meant(self.document.get("include"), tuple[str, ...], "include")
        return names if isinstance(names, list) and all(isinstance(name, str) for name in names) else []

    def included(self, known: Sequence[str] = ()) -> Iterator["_File"]:
        """These files, but for known ones, from its own folder, the working folder or that of the program.

        Raises:
            ConfigError: when one is missing, or includes others.
        """
        folders = (self.path.resolve().parent, Path(), PROGRAM)
        for index, name in enumerate(name for name in self.includes if name not in known):
            where = f"{self.name}, line {self.lines.get(f'include.{index}') or self.lines.get('include', 1)}"
            try:
                paths = [folder / expanded(name) for folder in folders]
            except ValueError as error:
                raise ConfigError(f"{where}: 'include': {error} (it is {name!r})") from None
            path = next(filter(Path.is_file, paths), None)
            if path is None:
                hint = "it is looked for from the folder of the file, the working folder, and the program's"
                raise ConfigError(f"{where}: there is no file {name} to include", hint)
            file = _read(path, name)
            if "include" in file.document:
                where = f"{name}, line {file.lines.get('include', 1)}"
                hint = f"name all of them in {self.name}"
                raise ConfigError(f"{where}: a file that is included cannot include others", hint)
            yield file


def _read(path: Path, name: str) -> _File:
    if not path.is_file():
        raise ConfigError(f"there is no configuration file {name}")
    document, lines = read_file(path, name)
    if document is not None and not isinstance(document, dict):
        raise ConfigError(f"{name} has no keys", "write lines like `seed: 0`")
    return _File(path, name, document or {}, lines)


def _shown(path: Path) -> str:
    """A file's name in errors: relative to the working folder, if it is inside."""
    return os.path.relpath(path) if path.is_relative_to(Path.cwd()) else str(path)


def parse_settings(text: str, section: type[SectionT]) -> SectionT:
    """Validate one section that is given as JSON or YAML text, or as the path of such a file.

    A configuration with a single data set stands for the section of that data set.

    Raises:
        ConfigError: when it is neither, or does not fit the section.
    """
    name, prefix = "--settings", ""
    if not text.strip() or text.lstrip().startswith("{"):
        document, lines = parse(text, name)
    elif os.path.isfile(text):
        name = text
        document, lines = read_file(Path(text), name)
    else:
        raise ConfigError(
            f"{name} is neither JSON nor a file: {text!r}", "give '{...}' or the path of a file"
        )
    if issubclass(section, AnyDataset) and isinstance(document, dict) and "datasets" in document:
        names = list(document["datasets"]) if isinstance(document["datasets"], dict) else []
        if len(names) != 1:
            raise ConfigError(f"{name} has {len(names)} data sets", "give the section of one of them")
        document, prefix = document["datasets"][names[0]], f"datasets.{names[0]}."
    places = {key.removeprefix(prefix): f"line {n}" for key, n in lines.items() if key.startswith(prefix)}
    return validated(section, document or {}, name, places)


def dump_settings(section: BaseModel) -> str:
    """The section as canonical JSON, as :func:`parse_settings` reads it back."""
    if isinstance(section, ViewExtraction):
        document = section.in_use()
    else:
        document = section.model_dump(mode="json", by_alias=True)
    return json.dumps(document, sort_keys=True, separators=(",", ":"))
