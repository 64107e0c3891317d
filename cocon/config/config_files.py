"""The files of a configuration, one on top of the other, and the line that each key is on."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from cocon.config.reading import Location, read_file
from cocon.config.typed import as_meant, expanded
from cocon.config.under_snakemake import as_snakemake_reads, different
from cocon.errors import ConfigError

#: folder with the Snakefile, config.yaml, config/ and profiles/; in a clone it has links to them
PROGRAM = Path(__file__).resolve().parents[1] / "program"
INCLUDE = "include"


def merged(*documents: Mapping[str, Any]) -> dict[str, Any]:
    """One document with the keys of all; sections are merged recursively, and the last value counts."""
    result: dict[str, Any] = {}
    for document in documents:
        for key, value in document.items():
            known = result.get(key)
            if isinstance(value, Mapping) and isinstance(known, Mapping):
                result[key] = merged(known, value)
            else:
                result[key] = value
    return result


def filled(document: Mapping[str, Any], below: Mapping[str, Any]) -> dict[str, Any]:
    """A document followed by the keys that only ``below`` has; the same within sections that both have."""
    return merged(document, below, document)  # once for the order, once for the values


@dataclass(frozen=True)
class ConfigFile:
    """One file.

    Attributes:
        path: of the file.
        name: in errors.
        document: its keys.
        lines: the line of each key, counted from 1.
    """

    path: Path
    name: str
    document: dict[str, Any]
    lines: dict[Location, int]

    @classmethod
    def read(cls, path: Path, name: str = "") -> ConfigFile:
        """Read a file.

        Raises:
            ConfigError: when it is missing, no YAML, or no mapping.
        """
        name = name or shown(path)
        if not path.is_file():
            raise ConfigError(f"there is no configuration file {name}")
        document, lines = read_file(path, name)
        if document is not None and not isinstance(document, dict):
            raise ConfigError(f"{name} has no keys", "write lines like `seed: 0`")
        return cls(path, name, document or {}, lines)

    @property
    def includes(self) -> list[str]:
        """The names of the files that it includes."""
        names = as_meant(self.document.get(INCLUDE), tuple[str, ...], INCLUDE)
        return names if isinstance(names, list) and all(isinstance(name, str) for name in names) else []

    def included(self) -> Iterator[ConfigFile]:
        """The files that it includes, searched in its own folder, the working folder and that of the program.

        Raises:
            ConfigError: when one is missing, or includes others.
        """
        for index, name in enumerate(self.includes):
            line = self.lines.get((INCLUDE, index)) or self.lines.get((INCLUDE,), 1)
            try:
                found = expanded(name)
            except ValueError as error:
                raise ConfigError(f"{self.name}, line {line}: 'include': {error} (it is {name!r})") from None
            places = (self.path.resolve().parent, Path(), PROGRAM)
            path = next((place / found for place in places if (place / found).is_file()), None)
            if path is None:
                hint = "it is looked for from the folder of the file, the working folder, and the program's"
                raise ConfigError(f"{self.name}, line {line}: there is no file {name} to include", hint)
            file = ConfigFile.read(path, name)
            if INCLUDE in file.document:
                line = file.lines[(INCLUDE,)]
                raise ConfigError(
                    f"{name}, line {line}: a file that is included cannot include others",
                    f"name all of them in {self.name}",
                )
            yield file


def stacked(
    paths: Sequence[Path], overrides: Mapping[str, Any] | None = None
) -> tuple[dict[str, Any], dict[Location, str]]:
    """The merged document of several files, and the place of each of its keys.

    Later files count over earlier ones, and all of them over what they include. The keys of included files
    come last, so that the first data set is one of the files themselves.

    Args:
        paths: the files.
        overrides: the document that Snakemake merged from the same files and ``--config``, or that a module
            was given. Of the first, only what it has changed counts; lines are still those of the files.

    Raises:
        ConfigError: when a file cannot be read.
    """
    files = [ConfigFile.read(path) for path in paths]
    document = merged(*(file.document for file in files))
    sources = files
    if overrides is not None:
        theirs = merged(*map(as_snakemake_reads, paths))
        # a template, a part of the files for a module, or keys are gone
        if merged(theirs, overrides) != overrides:
            document = theirs = {}
        changes = different(overrides, theirs)
        document = merged(document, changes)
        command_line = ConfigFile(Path("--config"), "--config", changes, {})
        known = {name for file in files for name in file.includes}
        more = [name for name in command_line.includes if name not in known]
        sources = [*files, replace(command_line, document={INCLUDE: more})]
    below: dict[Path, ConfigFile] = {}
    for source in sources:
        for file in source.included():
            below.setdefault(file.path.resolve(), file)
    places: dict[Location, str] = {}
    for file in [*below.values(), *files]:
        replaced = set(_values(file.document))
        places = {path: place for path, place in places.items() if not _is_in(path, replaced)}
        named = len(files) > 1 or file not in files
        prefix = f"{file.name}, " if named else ""
        places |= {path: f"{prefix}line {line}" for path, line in file.lines.items()}
    return filled(document, merged(*(file.document for file in below.values()))), places


def _values(document: Any, path: Location = ()) -> Iterator[Location]:
    """The places of values that replace others instead of being merged with them."""
    if not isinstance(document, Mapping):
        yield path
        return
    for key, value in document.items():
        yield from _values(value, (*path, str(key)))


def _is_in(path: Location, replaced: set[Location]) -> bool:
    return any(path[:length] in replaced for length in range(1, len(path) + 1))


def shown(path: Path) -> str:
    """A file's name in errors: relative to the working folder, if it is inside."""
    if path.is_absolute() and path.is_relative_to(Path.cwd()):
        return os.path.relpath(path)
    return str(path)
