"""Resolves the settings of ``snakemake``, ``cocon run`` and ``fit``, and ``--settings`` of single commands.

A key has the value of the last of these that sets it:

1. the defaults of the schema;
2. the files that are included, such as those with our recipes;
3. ``config.yaml``, see :func:`first_file`;
4. the settings that were written for a new project, see :mod:`cocon.own.setup.new_project`;
5. the files of ``--configfile``;
6. ``--config``, or the ``settings`` of ``fit``.

A project stores 1 and our recipes when it begins, see :mod:`cocon.config.defaults`. The file that a run has
kept replaces all that comes before it, see :mod:`cocon.config.kept`.
"""

import json
import logging
import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic import BaseModel, Field

from cocon.config import PROGRAM, flat, kept, merged
from cocon.config.backends import apply_stored_backends
from cocon.config.bundled import bundled_recipes, is_bundled
from cocon.config.defaults import apply_stored_defaults
from cocon.config.migrations.settings import without_retired
from cocon.config.problems import SectionT, validated
from cocon.config.reading import parse, read_file
from cocon.config.schema import AnyDataset, Config, FolderDataset, Section, ViewExtraction
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.config.schema.made import KEY, Made
from cocon.config.schema.network import without_unread_shape
from cocon.config.typed import as_meant, expanded
from cocon.config.under_snakemake import as_snakemake_reads, different
from cocon.errors import ConfigError
from cocon.registry.plugins import load_plugins
from cocon.text.words import listed

log = logging.getLogger(__name__)


class _Plugins(Section):
    """The key that is read before all others, since plugins add keys."""

    plugins: tuple[Path, ...] = Field(description="as in the configuration")


def first_file(workdir: Path = Path()) -> Path:
    """Return the working folder's ``config.yaml`` if it exists, and otherwise the bundled one."""
    local_file = workdir / "config.yaml"
    return local_file if local_file.exists() else PROGRAM / local_file.name


def load_settings(
    workdir: Path = Path(),
    files: Sequence[Path] = (),
    changes: Mapping[str, Any] | None = None,
    *,
    lenient: bool = False,
    upcoming: Collection[str] = (),
) -> Config:
    """Return the configuration that the workflow would use in a folder.

    Args:
        workdir: the working folder.
        files: further files, as for ``--configfile``.
        changes: single settings, as for ``--config``.
        lenient: see :func:`load_config`.
        upcoming: see :func:`load_config`.
    """
    paths = [first_file(workdir), *files]
    return load_config(
        *paths,
        overrides=merged(*map(as_snakemake_reads, paths), changes or {}),
        lenient=lenient,
        workdir=workdir,
        upcoming=upcoming,
    )


def load_config(
    *paths: Path,
    overrides: Mapping[str, Any] | None = None,
    lenient: bool = False,
    workdir: Path = Path(),
    upcoming: Collection[str] = (),
) -> Config:
    """Read, merge and validate configuration files, after loading the plugins that they name.

    Args:
        paths: ``config.yaml`` and the files that override it.
        overrides: see :func:`stacked`.
        lenient: whether to set a faulty data set or ablation aside, so that it stops only the targets that
            need it (``Config.check``). Unknown keys and wrong types are errors in any case.
        workdir: the folder that the paths of plugins start from.
        upcoming: data sets whose settings are yet to be written. Mere changes of these are left out.

    Raises:
        ConfigError: a file is invalid. The message lists every problem with its line.
    """
    name = " + ".join(map(_display_name, paths))
    log.debug("reading %s", name)
    _refuse_foreign(paths[0])
    document, places, sources = stacked(paths, overrides)
    made = Made()
    if kept_files := [file.path for file in sources if file.path in paths and KEY in file.document]:
        made = kept.read_made(kept_files[0])
        del document[KEY]
        document = kept.completed(document, made, workdir)
    named = validated(_Plugins, {"plugins": document.get("plugins", ())}, name, places)
    load_plugins(workdir / file for file in named.plugins)
    default_recipes, users_keys = _defaults_and_users_keys(sources)
    if isinstance(recipes := document.get("recipes"), Mapping):
        document["recipes"] = {
            recipe: without_unread_shape(keys, {key.removeprefix(f"{recipe}.") for key in users_keys})
            for recipe, keys in recipes.items()
        }
    if isinstance(datasets := document.get("datasets"), Mapping):
        changed = [
            key for key in upcoming if isinstance(datasets.get(key), Mapping) and "kind" not in datasets[key]
        ]
        document["datasets"] = {key: section for key, section in datasets.items() if key not in changed}
    config = validated(Config, document, name, places, lenient=lenient)
    for part in (config.results, *config.results.parents):
        if os.path.lexists(part) and not part.is_dir():
            fault = f"{name}: 'results' is {config.results}, but {part} is a file"
            raise ConfigError(fault, "give the name of a folder")
    config.note_sources(default_recipes | kept.default_recipes(made), users_keys, made)
    apply_stored_backends(config, lenient=lenient)
    for dataset, section in config.datasets.items():
        if isinstance(section, FolderDataset):
            config.datasets[dataset] = with_known_files(section, config.results / dataset)
    apply_stored_defaults(config, lenient=lenient)
    return config


def _defaults_and_users_keys(sources: Sequence["_File"]) -> tuple[dict[str, Any], set[str]]:
    """Return our recipes among some sources of settings, and the dotted keys that the user sets in any."""
    defaults: dict[str, Any] = {}
    users_keys: set[str] = set()
    for source in sources:
        recipes = source.document.get("recipes")
        if not isinstance(recipes, Mapping):
            continue
        if is_bundled(source.path):
            defaults |= {name: bundled_recipes()[name] for name in recipes}
        else:
            users_keys |= flat(recipes).keys()
    return defaults, users_keys


def with_known_files(section: FolderDataset, results: Path) -> FolderDataset:
    """Fill in ``known_files``, given the data set's results. Its jobs get no other part of the settings."""
    if section.known_files:
        return section
    return section.model_copy(update={"known_files": results / KNOWN_FILES})


def _refuse_foreign(path: Path) -> None:
    """Raise a ConfigError if the ``config.yaml`` of the working folder has mostly keys that are not ours."""
    if path.name != "config.yaml" or path.parent == PROGRAM:
        return
    keys = _read(path, _display_name(path)).document.keys()
    foreign = [str(key) for key in keys if key not in Config.model_fields]
    if len(foreign) > 1 and 2 * len(foreign) > len(keys):
        raise ConfigError(
            f"{_display_name(path)} is read as CoCon's settings, but seems to be another program's: it has "
            f"the keys {listed(foreign, 3)}",
            "work in another folder, as with `cocon run /path/to/videos --directory project`",
        )


def stacked(
    paths: Sequence[Path], overrides: Mapping[str, Any] | None = None
) -> tuple[dict[str, Any], dict[str, str], list["_File"]]:
    """Merge several files, and return the document, the file and line of each dotted key, and its sources.

    Later files override earlier ones, key by key, and all of them override what they include. The keys of
    included files come last, so that the first data set is one of the files themselves. A file that a run has
    kept is complete, so those before it are left out.

    Args:
        paths: the files.
        overrides: the document that Snakemake merged from the same files and ``--config``, or that a module
            was given. Of the first, only what it has changed counts; lines are still those of the files.

    Raises:
        ConfigError: when a file cannot be read.
    """
    files = [_read(path, _display_name(path)) for path in paths]
    first = max((number for number, file in enumerate(files) if KEY in file.document), default=0)
    files = files[first:]
    document = merged(*(file.document for file in files))
    included = [included_file for file in files for included_file in file.included()]
    sources = list(files)
    if overrides is not None:
        snakemake_document = merged(*map(as_snakemake_reads, paths))
        # The overrides lack keys of the files, as after a template or in a module. They then replace the
        # files.
        if merged(snakemake_document, overrides) != overrides:
            document = snakemake_document = {}
            sources = []
        changes = different(overrides, snakemake_document)
        document = merged(document, changes)
        command_line = _File(Path("--config"), "--config", changes, {})
        sources.append(command_line)
        included += command_line.included(known=[name for file in files for name in file.includes])
    included_by_path: dict[Path, _File] = {}
    for file in included:
        included_by_path.setdefault(file.path.resolve(), file)
    places: dict[str, str] = {}
    for file in [*included_by_path.values(), *files]:
        replaced = tuple(f"{key}." for key in flat(file.document))
        places = {key: place for key, place in places.items() if not f"{key}.".startswith(replaced)}
        prefix = "" if [file] == files else f"{file.name}, "
        places |= {key: f"{prefix}line {line}" for key, line in file.lines.items()}
    # The document comes first for the order of the keys, and last for their values.
    included_document = merged(*(file.document for file in included_by_path.values()))
    document = without_retired(merged(document, included_document, document))
    return document, places, [*included_by_path.values(), *sources]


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
        """Yield the included files, except the ``known`` ones.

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
                hint = "it is searched for in the file's folder, the working folder and the program's folder"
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


def _display_name(path: Path) -> str:
    """Return a file's name for messages: relative to the working folder, if it is inside that."""
    return os.path.relpath(path) if path.is_relative_to(Path.cwd()) else str(path)


def parse_settings(text: str, section: type[SectionT]) -> SectionT:
    """Validate one section that is given as JSON or YAML text, or as the path of such a file.

    A configuration with a single data set stands for the section of that data set.

    Raises:
        ConfigError: when it is neither, or does not fit the section.
    """
    name = "--settings"
    prefix = ""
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
            raise ConfigError(f"{name} has {len(names)} datasets", "give the section of one of them")
        document = document["datasets"][names[0]]
        prefix = f"datasets.{names[0]}."
    places = {
        key.removeprefix(prefix): f"line {line}" for key, line in lines.items() if key.startswith(prefix)
    }
    return validated(section, document or {}, name, places)


def dump_settings(section: BaseModel) -> str:
    """Serialise a section as canonical JSON, which :func:`parse_settings` reads back."""
    if isinstance(section, ViewExtraction):
        document = section.in_use()
    else:
        document = section.model_dump(mode="json", by_alias=True)
    return json.dumps(document, sort_keys=True, separators=(",", ":"))
