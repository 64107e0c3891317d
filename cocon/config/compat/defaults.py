"""Defaults that changed from one release to another: a project keeps those that it was made with.

The defaults of the schema that changed stand here. The recipes of ``config.yaml`` are frozen in ``recipes/``,
a file per release. Users edit and copy ``config.yaml``, so its key ``release`` names the frozen recipes that
it began as: a value that still equals theirs is the program's, and any other is the user's.
"""

import functools
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat
from cocon.config.compat.marks import before_marks, marks_in
from cocon.config.compat.releases import number, release_for
from cocon.config.keys_read import WITHOUT_GLOBAL_BATCH, defaults_of
from cocon.config.problems import validated
from cocon.config.reading import read_file
from cocon.config.schema import Config, Recipe
from cocon.errors import ConfigError
from cocon.versions import __version__

#: by dotted key
Values = dict[str, Any]

RECIPES = Path(__file__).with_name("recipes")
#: defaults of the keys of a recipe, by the last release that had them
FORMER: dict[str, Values] = {
    "0.1.0": {
        "extraction.rgb.codec": "dct",
        "extraction.mask.backend": "blazepose",
        "extraction.pose.backend": "blazepose",
    },
    "0.2.0": {"extraction.mask.selfie.movenet.score": 0.2, "extraction.pose.movenet.score": 0.2},
    "0.5.0": {"extraction.published.own_processor": False},
    "0.7.0": {"evaluation.keep_views": False},
    "0.9.0": {**WITHOUT_GLOBAL_BATCH},
}
#: the same for the keys of a data set, as far as its kind has them
FORMER_LISTING: dict[str, Values] = {
    "0.4.0": {"ranges": False, "all_formats": False, "literal_labels": True},
    "0.5.0": {"from_picture": True},
    "0.6.0": {"budget_by_rows": True},
    "0.7.0": {"any_case": False},
}
_UNSET = object()


def with_kept_defaults(config: Config, files: Sequence[Path] = (), *, lenient: bool = False) -> Config:
    """The configuration; :meth:`Config.recipe_of` then has the defaults that each data set was made with.

    Args:
        config: with the defaults of today.
        files: that it was read from, the last one on top.
        lenient: set a data set aside in place of an error.

    Raises:
        ConfigError: the user's values do not fit those that a data set keeps.
    """
    for name, section in list(config.datasets.items()):
        if name not in config.datasets or (release := release_for(config, name)) == __version__:
            continue
        former = _until(release, FORMER_LISTING)
        unset = former.keys() & type(section).model_fields.keys() - section.model_fields_set
        config.datasets[name] = section.model_copy(update={key: former[key] for key in unset})
        try:
            config.keep_recipe(name, recipe_as_of(release, config, section.recipe, files))
        except ConfigError as error:
            if not lenient:
                raise
            config.set_aside(f"datasets.{name}", error)
    return config


def recipe_as_of(release: str, config: Config, name: str, files: Sequence[Path]) -> Recipe:
    """A recipe with the values of a release, wherever nobody but the program has set a key.

    Raises:
        ConfigError: the user's values do not fit those.
    """
    document = config.recipes[name].model_dump(mode="json", by_alias=True, exclude_unset=True)
    values = flat(document)
    _put(document, _before_shipped(release, name, values, files))
    _put(document, before_marks(release, name, values, marks_in(files)))
    given = flat(document)
    _put(document, {key: value for key, value in _until(release, FORMER).items() if key not in given})
    return validated(Recipe, document, f"the recipe {name}, with the defaults of {release},", {})


def recipe_of_release(release: str) -> Recipe:
    """All defaults of a release."""
    document: dict[str, Any] = {}
    _put(document, _until(release, FORMER))
    return Recipe.model_validate(document)


def unrecorded(release: str) -> Values:
    """What a result was made with where its record lacks a key."""
    # A record without one of these keys is older than it, also after --new-defaults.
    return defaults_of(recipe_of_release(release)) | {"evaluation.keep_views": False} | WITHOUT_GLOBAL_BATCH


def kept_keys(config: Config, dataset: str) -> dict[str, tuple[Any, Any]]:
    """The keys of a data set's recipe that keep a former default: that one, and the one of today."""
    kept, today = (defaults_of(config.recipe_of(dataset, kept_defaults=keep)) for keep in (True, False))
    # A switch that is off may be left out of a document.
    values = {key: (kept.get(key, False), today.get(key, False)) for key in today | kept}
    if today["evaluation.ensemble_views"] != "weighted":  # nothing reads it
        del values["evaluation.keep_views"]
    return {key: pair for key, pair in values.items() if pair[0] != pair[1]}


@functools.cache
def frozen_recipes(release: str) -> dict[str, Values]:
    """Return the recipes of a release's ``config.yaml`` by name, or none for a future release.

    Each file in ``recipes/`` holds the differences from the release before it: the values that are new or
    ``changed``, and the dotted keys that were ``removed``. The first file has all values.
    """
    recipes: dict[str, Values] = {}
    for file in sorted(RECIPES.glob("*.yaml"), key=lambda file: number(file.stem)):
        differences = yaml.safe_load(file.read_bytes())
        for name, changed in differences["changed"].items():
            recipes.setdefault(name, {}).update(flat(changed))
        for name, removed_keys in differences["removed"].items():
            for key in removed_keys:
                del recipes[name][key]
        if number(file.stem) >= number(release):
            return recipes
    return {}


def _before_shipped(release: str, name: str, values: Values, files: Sequence[Path]) -> Values:
    """What those values of a recipe that are still as they were shipped were in an earlier release."""
    found: Values = {}
    for file in files:
        document, lines = read_file(file, str(file))
        given = flat(document or {})
        found = {key: value for key, value in found.items() if f"recipes.{name}.{key}" not in given}
        if not given.get("release") or number(given["release"]) <= number(release):
            continue
        shipped, former = frozen_recipes(given["release"]), frozen_recipes(release)
        for source in sorted(shipped.keys() & former.keys()):
            for key in shipped[source] | former[source]:
                today, then = shipped[source].get(key, _UNSET), former[source].get(key, _UNSET)
                if values.get(key, _UNSET) == today != then and (
                    source == name if name in shipped else _is_alias(name, source, key, lines)
                ):
                    found[key] = then
    return found


def _is_alias(name: str, source: str, key: str, lines: Mapping[str, int]) -> bool:
    """Whether a recipe has a key, or lacks it, by an alias of another recipe: ``own: {<<: *small}``."""
    while key and f"recipes.{source}.{key}" not in lines:
        key = key.rpartition(".")[0]
    return bool(key) and lines.get(f"recipes.{name}.{key}") == lines[f"recipes.{source}.{key}"]


def _until(release: str, table: Mapping[str, Values]) -> Values:
    """The former defaults that a release had; of one that changed twice since, the earlier."""
    later = sorted((until for until in table if number(release) <= number(until)), key=number, reverse=True)
    return {key: value for until in later for key, value in table[until].items()}


def _put(document: dict[str, Any], values: Values) -> None:
    """Set keys of a document, or remove them."""
    for key, value in values.items():
        section, (*parents, last) = document, key.split(".")
        for parent in parents:
            section = section.setdefault(parent, {})
        if value is _UNSET:
            del section[last]
        else:
            section[last] = value
