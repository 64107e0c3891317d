"""Reconciles our reading of configuration files with Snakemake's, which comes first and uses YAML 1.1.

We read the files ourselves, and take from Snakemake only what it has changed, mainly by ``--config``.
"""

import json
import os
import shlex
import sys
from argparse import ArgumentParser
from collections.abc import Mapping, Sequence
from copy import deepcopy
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import Any

import yaml

from cocon.config import PROGRAM
from cocon.config.reading import read_file
from cocon.errors import CoConError, ConfigError
from cocon.installation import require_slurm_executor
from cocon.text.decoding import read_text

#: The options for settings, each with its other name. Of a repeated option, Snakemake keeps only the last.
_LISTS = {"--configfile": "--configfiles", "--config": "-C"}


def _repeated_options(words: Sequence[str]) -> list[str]:
    """Return one option with all the values, in their order, for each option of settings that is repeated."""
    parser = ArgumentParser(add_help=False, allow_abbrev=False)
    for option, other_name in _LISTS.items():
        parser.add_argument(option, other_name, dest=option, nargs="*", action="append", default=[])
    given, _ = parser.parse_known_args(words)
    joined = []
    for option, lists in vars(given).items():
        if len(lists) > 1:
            joined += [option, *chain.from_iterable(lists)]
    return joined


def with_joined_options(words: Sequence[str]) -> list[str]:
    """Return arguments for Snakemake with which every ``--configfile`` and every ``--config`` counts."""
    end = words.index("--") if "--" in words else len(words)
    return [*words[:end], *_repeated_options(words[:end]), *words[end:]]


def is_snakemake_command() -> bool:
    """Return whether this process was started as ``snakemake``."""
    return "snakemake" in (Path(sys.argv[0]).stem, Path(sys.argv[0]).parent.name)


def refuse_repeated_options() -> None:
    """Raise a ``ConfigError`` if this is the command ``snakemake``, and it would drop some settings."""
    if is_snakemake_command() and (joined := _repeated_options(sys.argv[1:])):
        raise ConfigError(
            f"{joined[0]} is given more than once, and Snakemake would read only the last",
            f"give it once, with all its values: {shlex.join(joined)}",
        )


def configfile_option(name: str) -> str:
    """Return the option that adds a file of the bundled ``config/``, valid in the working directory."""
    file = (PROGRAM / "config" / name).resolve()
    if file.is_relative_to(Path.cwd()):
        file = Path(os.path.relpath(file))
    return f"--configfile {shlex.quote(str(file))}"


def check_command_line(*, slurm: bool = False) -> None:
    """End Snakemake with a sentence if it cannot read a configuration file of its command line.

    The profiles call this; Snakemake itself would end with a traceback, or not end. With ``slurm``, its
    plugin for SLURM must be installed too.
    """
    options = ArgumentParser(add_help=False, allow_abbrev=False)
    options.add_argument("--configfile", "--configfiles", nargs="+", action="extend", type=Path, default=[])
    options.add_argument("--directory", "-d", type=Path, default=Path())
    given, _ = options.parse_known_args()
    local_file = given.directory / "config.yaml"
    files = [local_file, *given.configfile] if local_file.is_file() else given.configfile
    try:
        if slurm:
            require_slurm_executor()
        refuse_repeated_options()
        for path in files:
            _check(path)
    except CoConError as error:
        sys.exit(f"error: {error}")


def _check(path: Path) -> None:
    if not read_file(path, str(path))[0]:
        raise ConfigError(f"{path} has no keys", "write lines like `seed: 0`")
    try:
        path.read_text("utf-8")
        as_snakemake_reads(path)
    except UnicodeDecodeError:
        raise ConfigError(f"Snakemake cannot read {path}: it is not in UTF-8", "save it as UTF-8") from None
    except (ValueError, yaml.YAMLError) as error:
        cause = " ".join(str(error).split())
        raise ConfigError(
            f"Snakemake cannot read {path}: {cause}",
            "put dates and special characters between quotation marks",
        ) from None


def as_snakemake_reads(path: Path) -> dict[Any, Any]:
    """Return the content of a file as Snakemake reads it."""
    return deepcopy(_loaded(read_text(path, ConfigError)))


@lru_cache(maxsize=16)  # a run reads its files several times
def _loaded(text: str) -> dict[Any, Any]:
    try:
        document = json.loads(text)
    except ValueError:
        document = yaml.load(text, yaml.FullLoader)
    return document or {}


def different(document: Mapping[Any, Any], base: Mapping[Any, Any]) -> dict[str, Any]:
    """Return the entries of a nested document that ``base`` lacks, or has with other values."""
    changes = {}
    for key, value in document.items():
        known = base.get(key)
        if isinstance(value, Mapping) and isinstance(known, Mapping):
            if value := different(value, known):
                changes[str(key)] = value
        elif key not in base or value != known:
            changes[str(key)] = _plain(value)
    return changes


def _plain(value: Any) -> Any:
    """Turn the dates and non-text keys that YAML 1.1 has made back into text."""
    if isinstance(value, Mapping):
        return {str(key): _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    return value if value is None or isinstance(value, str | int | float) else str(value)


def config_files(own: Sequence[str], given: Sequence[str], alone: bool) -> list[Path]:
    """Return the configuration files in order: the workflow's, then those of ``--configfile``.

    Args:
        own: files that the workflow reads; Snakemake adds those of the command line to them.
        given: files of the command line.
        alone: whether those replace the workflow's.
    """
    named = [Path(file).absolute() for file in given]
    others = [Path(file) for file in own if Path(file).absolute() not in named]
    return named if alone else [*others, *named]
