"""Stores the defaults with which a data set began, and puts the user's settings on top of them.

``<results>/<data set>/defaults.yaml`` has these entries:

* ``began_with``: the release of its first run, as far as that is known.
* ``corrections``: the names of the corrections that it has had; see :mod:`cocon.corrections`.
* ``recipes``: our recipes that the data set has used, without any change of the user's.
* ``recipe_keys`` and ``dataset_keys``: the defaults of all other keys. A key that is missing has today's.
"""

import json
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from cocon.config import flat, merged, nested
from cocon.config.keys_read import RUNNING, Document, defaults_of
from cocon.config.migrations import defaults as former
from cocon.config.problems import validated
from cocon.config.schema import Config, Dataset, Recipe, Section
from cocon.config.schema.recipe import with_changes
from cocon.config.under_snakemake import as_snakemake_reads
from cocon.errors import CoConError, ConfigError
from cocon.files import write_text
from cocon.migrations.releases import number
from cocon.registry.protocols import FRAMES, protocols_on
from cocon.versions import __version__

FILE = "defaults.yaml"
_SECTIONS = ("recipes", "recipe_keys", "dataset_keys")
_COMMENT = """\
# The defaults with which these results were made. Your settings go on top of them.
# `cocon run --new-defaults` replaces them by the current ones.
"""
_renewed: ContextVar[Collection[str]] = ContextVar("renewed", default=())


class History(NamedTuple):
    """The release with which a data set began, and its corrections; None if their names are not stored."""

    began_with: str
    corrections: Collection[str] | None


def history_of(folder: Path) -> History | None:
    """Return the history of the results in a folder, or None if there are none."""
    stored = _read(folder)
    if "corrections" in stored:
        return History(stored["began_with"], stored["corrections"])
    release = former.former_release(stored, folder)
    return History(release, None) if release else None


def opened_defaults(folder: Path, config: Config, dataset: str = "") -> Document | None:
    """Return the defaults of the results in a folder, or None if the current ones apply.

    Args:
        folder: the results of a data set.
        config: the settings, with the current defaults.
        dataset: the name of that data set, if the settings have it.

    Raises:
        ConfigError: the file is damaged.
    """
    stored = _read(folder)
    if not stored or former.has_only_a_release(stored):
        return former.unstored_defaults(stored, folder, config, dataset)
    return former.without_retired_defaults(stored)


def _read(folder: Path) -> Document:
    """Return the content of the file, or nothing if there is none."""
    file = folder / FILE
    if not file.is_file():
        return {}
    with suppress(yaml.YAMLError, ConfigError, TypeError, KeyError, ValueError, AttributeError):
        stored = dict(as_snakemake_reads(file))
        number(stored["began_with"] if "corrections" in stored else str(former.named_release(stored)))
        has_defaults = former.has_only_a_release(stored) or all(
            isinstance(stored[name], dict) for name in _SECTIONS
        )
        if has_defaults and all(isinstance(name, str) for name in stored.get("corrections", ())):
            return stored
    raise ConfigError(f"{file} is damaged", "restore it, or delete it to use the current defaults")


@contextmanager
def with_new_defaults(datasets: Collection[str]) -> Iterator[None]:
    """Give some data sets the current defaults in all settings that are loaded within the block."""
    token = _renewed.set(datasets)
    try:
        yield
    finally:
        _renewed.reset(token)


def has_new_defaults(dataset: str) -> bool:
    """Return whether :func:`with_new_defaults` applies to a data set."""
    return dataset in _renewed.get()


def apply_stored_defaults(config: Config, *, lenient: bool = False) -> None:
    """Give each data set the defaults that it began with, in place.

    Raises:
        ConfigError: a file of defaults is damaged, or the user's values do not fit it. With ``lenient``, its
            data set is set aside instead.
    """
    for name in list(config.datasets):
        if name not in config.datasets:  # it was set aside together with one that it depends on
            continue
        try:
            if stored := _of_kept_run(config, name) or _stored_for(config, name):
                _apply(config, name, stored)
        except CoConError as error:
            if not lenient:
                raise
            config.set_aside(f"datasets.{name}", error)


def _apply(config: Config, dataset: str, stored: Document) -> None:
    section = config.datasets[dataset]
    source = f"the settings of {dataset}, on top of its {FILE},"
    current = _dataset_keys(section)
    unset = current.keys() - section.model_fields_set
    differing = {key: value for key, value in stored["dataset_keys"].items() if value != current.get(key)}
    kept = {key: value for key, value in differing.items() if key in unset}
    if kept:
        document = kept | section.model_dump(exclude_unset=True)
        config.datasets[dataset] = validated(type(section), document, source, {})
    config.keep_recipe(dataset, _recipe_on(stored, config, _recipe_names(config, dataset), source))


def recipe_as_begun(config: Config, name: str, folder: Path) -> Recipe:
    """Return a recipe with the defaults of the results in a folder, whose data set has no settings yet."""
    stored = opened_defaults(folder, config)
    return _recipe_on(stored, config, [name], str(folder / FILE)) if stored else config.recipes[name]


def _recipe_on(stored: Document, config: Config, names: list[str], source: str) -> Recipe:
    """Lay recipes on each other, each with the user's keys on top of its stored form."""
    recipe = Recipe()
    for name in names:
        ours = config.default_recipes.get(name, {})
        if ours:  # otherwise the user's files define this recipe from scratch
            ours = stored["recipes"].get(name, ours)
        layer = validated(Recipe, with_changes(ours, config.users_values(name)), source, {})
        recipe = validated(Recipe, recipe.document_with(flat(layer.document_with({}))), source, {})
    current = defaults_of()
    kept = {key: value for key, value in flat(stored["recipe_keys"]).items() if value != current.get(key)}
    for own_name, section in recipe.evaluation.own.items():
        built_in = f"evaluation.{section.like}."
        for key in [key for key in kept if key.startswith(built_in)]:
            kept[f"evaluation.own.{own_name}.{key.removeprefix(built_in)}"] = kept[key]
    return validated(Recipe, merged(nested(kept), recipe.document_with({})), source, {})


def _of_kept_run(config: Config, dataset: str) -> Document | None:
    """Return a data set's defaults in a run's kept settings. They override stored ones, which stay."""
    return None if has_new_defaults(dataset) else config.made.defaults.get(dataset)


def _stored_for(config: Config, dataset: str) -> Document | None:
    """Return the stored defaults of a data set. A new one takes those of the shards or encoders it reads."""
    if has_new_defaults(dataset):
        return None
    if stored := opened_defaults(config.results / dataset, config, dataset) or _of_kept_run(config, dataset):
        return stored
    of_shards, of_encoders = (
        opened_defaults(config.results / name, config, name)
        for name in (config.owner_of_shards(dataset), config.trained_on(dataset))
    )
    if of_shards and of_encoders:
        return of_shards | {"recipes": of_encoders["recipes"] | of_shards["recipes"]}
    return of_shards or of_encoders


def _recipe_names(config: Config, dataset: str) -> list[str]:
    """Return the name of a data set's recipe, after that of its base if it has one."""
    section = config.datasets[dataset]
    return [config.datasets[name].recipe for name in (section.based_on, dataset) if name]


def _recipe_keys() -> Document:
    """Return today's defaults of the keys of a recipe."""
    return nested({key: value for key, value in defaults_of().items() if key.split(".")[-1] not in RUNNING})


def _dataset_keys(section: Dataset) -> Document:
    """Return today's defaults of the keys that a kind of data set has."""
    kind: type[Section] = type(section)
    blank = kind.model_construct()
    return nested(flat(blank.model_dump(mode="json", by_alias=True, warnings=False)))


def defaults_to_store(config: Config, dataset: str, corrections: Collection[str] = ()) -> Document | None:
    """Return what a data set's file should hold after some corrections, or None if it has that."""
    began_with, had = history_of(config.results / dataset) or History(__version__, None)
    stored = _stored_for(config, dataset) or {}
    names = sorted({*corrections, *(had or ())})  # another clone may know further ones
    document = {"began_with": began_with, "corrections": names, **_completed(config, dataset, stored)}
    file = config.results / dataset / FILE
    return None if file.is_file() and as_snakemake_reads(file) == document else document


def defaults_in_use(config: Config, dataset: str) -> Document:
    """Return the defaults below the user's settings of a data set, with only the recipes that it has."""
    stored = _of_kept_run(config, dataset) or _stored_for(config, dataset) or {}
    defaults = _completed(config, dataset, stored)
    names = [name for name in _recipe_names(config, dataset) if config.default_recipes.get(name)]
    return defaults | {"recipes": {name: defaults["recipes"][name] for name in names}}


def _completed(config: Config, dataset: str, stored: Document) -> Document:
    """Return stored defaults with today's for the recipes and keys that they lack."""
    names = [name for name in _recipe_names(config, dataset) if name in config.default_recipes]
    return {
        "recipes": {name: config.default_recipes[name] for name in names} | stored.get("recipes", {}),
        "recipe_keys": merged(_recipe_keys(), stored.get("recipe_keys", {})),
        "dataset_keys": _dataset_keys(config.datasets[dataset]) | stored.get("dataset_keys", {}),
    }


def store_defaults(folder: Path, document: Document) -> None:
    """Write the defaults into a data set's folder of results."""
    without_aliases = json.loads(json.dumps(document))
    text = yaml.safe_dump(without_aliases, sort_keys=False, default_flow_style=None, width=110)
    write_text(folder / FILE, _COMMENT + text)


def kept_keys(config: Config, dataset: str) -> dict[str, tuple[Any, Any]]:
    """Return the kept and the current default of each key in which they differ, if the data set reads it."""
    kept = defaults_of(config.recipe_of(dataset))
    today = defaults_of(config.recipe_of(dataset, kept_defaults=False))
    # A switch that is off may be left out of a document.
    values = {key: (kept.get(key, False), today.get(key, False)) for key in today | kept}
    if not config.datasets[dataset].own or not config.views_of(dataset).of_video:
        del values["extraction.cut_borders"]
    used = {*today["evaluation.protocols"], *(["finetune"] if dataset in config.paper else [])}
    unused = tuple(f"evaluation.{protocol}." for protocol in protocols_on(FRAMES) if protocol not in used)
    if kept["extraction.pose.backend"] != "mmpose":
        unused += ("extraction.pose.mmpose.",)
    return {key: pair for key, pair in values.items() if pair[0] != pair[1] and not key.startswith(unused)}
