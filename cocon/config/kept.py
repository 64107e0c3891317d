"""The settings that a run keeps, as a file that ``--configfile`` takes.

Such a file has the merged values of the user, and under ``made`` the defaults below them. So it is complete,
and takes the place of ``config.yaml`` and of all files before it. Later files and ``--config`` go on top.
"""

import filecmp
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat, merged, nested
from cocon.config.keys_read import Document
from cocon.config.migrations.defaults import without_retired_defaults
from cocon.config.schema import Config, FolderDataset, Section
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.config.schema.made import KEY, Made
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.errors import ConfigError
from cocon.files.addresses import SCHEME, without_secrets

#: The keys that are kept only as far as the user has set them, or the run has needed them.
_SECTIONS = {"include", "jobs", "datasets", "recipes", "ablations", "paper"}
#: An address with one of these has a password or parameters.
_OF_SECRETS = re.compile("[@?;=]")


def settings_of(config: Config, datasets: Collection[str], ablations: Collection[str]) -> Document:
    """Return the user's merged settings for a run of some data sets and ablations, without any default."""
    names = _with_linked(config, datasets)
    recipes = dict.fromkeys(config.datasets[name].recipe for name in names)
    return {
        **config.model_dump(mode="json", exclude=_SECTIONS),
        "jobs": _set_keys(config.jobs),
        "datasets": {name: as_kept(config, name, _set_keys(config.datasets[name])) for name in names},
        "recipes": {name: nested(config.users_values(name)) for name in recipes},
        "ablations": {
            name: section.model_dump(mode="json", by_alias=True, exclude_unset=name not in ablations)
            for name, section in config.ablations.items()
            if section.dataset in names
        },
        "paper": [name for name in config.paper if name in names],
    }


def _with_linked(config: Config, datasets: Collection[str]) -> list[str]:
    """Return some data sets, and all that share shards, encoders or a base with them, directly or not."""
    links = [
        {name, section.pretrain_on, section.shards_of, section.based_on} - {""}
        for name, section in config.datasets.items()
    ]
    names = set(datasets)
    while added := {name for linked in links if linked & names for name in linked} - names:
        names |= added
    return [name for name in config.listed_datasets if name in names]


def _set_keys(section: Section) -> Document:
    return section.model_dump(mode="json", by_alias=True, exclude_unset=True)


def as_kept(config: Config, dataset: str, keys: Document) -> Document:
    """Return some keys of a data set in the form that is the same for a run and for its repetition."""
    section = config.datasets[dataset]
    if not isinstance(section, FolderDataset):
        return keys
    left_out = {"follow_folders"}  # the table stays that of the run
    if section.known_files == config.results / dataset / KNOWN_FILES:  # it follows `results`
        left_out.add("known_files")
    if section.table:
        keys = keys | {"table": config.made.as_named(section.table)}
    return {key: value for key, value in keys.items() if key not in left_out}


def hide_secrets(settings: Document) -> dict[str, str]:
    """Put stars for the secrets of addresses, in place, and return the changed values by dotted key."""
    hidden = {}

    def visit(parent: Any, key: Any, name: str) -> None:
        value = parent[key]
        if isinstance(value, dict | list):
            for inner in value if isinstance(value, dict) else range(len(value)):
                visit(value, inner, f"{name}.{inner}" if isinstance(value, dict) else name)
        elif isinstance(value, str) and SCHEME.match(value) and _OF_SECRETS.search(value):
            parent[key] = hidden[name] = without_secrets(value)

    for key in settings.keys() - {"container", "shard_storage"}:  # their patterns leave no room for one
        visit(settings, key, key)
    return hidden


def as_text(settings: Document, made: Made) -> str:
    """Return the YAML of the file. Defaults that several data sets have in common are written once."""
    entry = made.model_dump(mode="json")
    written: list[Any] = []
    for defaults in entry["defaults"].values():
        for name, section in defaults.items():
            if section in written:
                defaults[name] = written[written.index(section)]
            written.append(section)
    document = {**settings, KEY: entry}
    return yaml.safe_dump(document, sort_keys=False, default_flow_style=None, width=110, allow_unicode=True)


def read_made(file: Path) -> Made:
    """Return the entry ``made`` of a file.

    Raises:
        ConfigError: it is damaged.
    """
    try:
        made = Made.model_validate(as_snakemake_reads(file)[KEY])
        made.defaults = {name: without_retired_defaults(stored) for name, stored in made.defaults.items()}
    except (yaml.YAMLError, ValueError, LookupError, TypeError):
        hint = "only a run writes this key; restore the file, or leave the key out"
        raise ConfigError(f"{file}: '{KEY}' is damaged", hint) from None
    made.file = file.absolute()
    return made


def completed(document: Mapping[str, Any], made: Made, workdir: Path) -> Document:
    """Return merged settings with the recipes of ``made`` below them, and with the copies that they need.

    A plugin or a table that is still as it was keeps its path. The others are noted in ``made.replaced``.

    Raises:
        ConfigError: a value lacks its secret.
    """
    values = flat(document)
    for key, stars in made.hidden.items():
        if stars in str(values.get(key)):
            hint = "give its value with `--config`, or in a further file"
            raise ConfigError(f"{made.file.name} does not keep '{key}', which has a secret: {stars}", hint)

    def as_then(path: Any) -> Any:
        if str(path) not in made.copies:
            return path
        copy = made.file.parent / made.copies[str(path)]
        if not copy.is_file() or _is_unchanged(workdir / path, copy):
            return path
        made.replaced[copy] = str(path)
        return str(copy)

    settings = merged({"recipes": default_recipes(made)}, document)
    if isinstance(settings.get("plugins"), list):
        settings["plugins"] = list(map(as_then, settings["plugins"]))
    for name, section in settings["datasets"].items() if isinstance(settings.get("datasets"), dict) else ():
        if isinstance(section, dict) and "table" in section:
            settings["datasets"][name] = section | {"table": as_then(section["table"])}
    return settings


def default_recipes(made: Made) -> Document:
    """Return our recipes as a run has had them. Each data set then gets its own form from its defaults."""
    return {name: keys for stored in made.defaults.values() for name, keys in stored["recipes"].items()}


def _is_unchanged(original: Path, copy: Path) -> bool:
    """Return whether a file equals its copy, and so do the modules that were copied with it."""
    names = {copy.name, *(str(module.relative_to(copy.parent)) for module in copy.parent.rglob("*.py"))}
    equal, _, _ = filecmp.cmpfiles(original.parent, copy.parent, names, shallow=False)
    return len(equal) == len(names)
