"""Gives an existing project the defaults of the release that it was made with.

The former defaults of the schema are listed here. The recipes that come with CoCon are in ``recipes/``,
in one file per release. Users edit and copy ``config.yaml``, so its key ``release`` says which recipes it
started with. A value that still equals the frozen one counts as a default, and any other as the user's
choice.
"""

import functools
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any

import yaml

from cocon.config import flat
from cocon.config.compat.releases import number, release_for
from cocon.config.keys_read import WITHOUT_GLOBAL_BATCH, defaults_of
from cocon.config.problems import validated
from cocon.config.reading import read_file
from cocon.config.schema import Config, Dataset, Recipe
from cocon.config.schema.observed import ObservedView
from cocon.errors import ConfigError
from cocon.registry.protocols import FRAMES, protocols_on
from cocon.registry.views import SIGNAL
from cocon.text.decoding import read_text
from cocon.versions import __version__

#: Settings by dotted key.
Values = dict[str, Any]

RECIPES = Path(__file__).with_name("recipes")
#: The former defaults of a recipe's keys, by the last release that had them.
FORMER: dict[str, Values] = {
    "0.1.0": {
        "extraction.rgb.codec": "dct",
        "extraction.mask.backend": "blazepose",
        "extraction.pose.backend": "blazepose",
    },
    "0.2.0": {"extraction.mask.selfie.movenet.score": 0.2, "extraction.pose.movenet.score": 0.2},
    "0.9.0": {**WITHOUT_GLOBAL_BATCH},
    "0.12.0": {"evaluation.finetune.as_authors": False, "evaluation.finetune.milestones": [0.5, 0.7, 0.9]},
    "0.18.0": {
        "evaluation.finetune_dpc.milestones": [60 / 300, 80 / 300, 100 / 300],
        "evaluation.finetune_memdpc.milestones": [0.6, 0.8],
    },
}
#: The former defaults of a data set's keys. Each applies only to the kinds that have the key.
FORMER_LISTING: dict[str, Values] = {
    "0.4.0": {"literal_labels": True},
    "0.11.0": {"grey_levels": "each"},
}
_UNSET = object()
#: Releases 0.3.0 to 0.7.0 marked their changes in config.yaml, as ``fps: 10  # default since 0.3.0``.
_MARK = re.compile(r"# default since (\d+(\.\d+)*)")
_MARKED_RELEASES = ("0.7.0", "0.6.0", "0.5.0", "0.4.0", "0.3.0", "0.2.0")


def with_kept_defaults(config: Config, files: Sequence[Path] = (), *, lenient: bool = False) -> Config:
    """Give each data set the defaults of its release, in place, and return the configuration.

    Args:
        config: the configuration with the current defaults.
        files: the files that it was read from. Later ones override earlier ones.
        lenient: whether to set a faulty data set aside instead of raising an error.

    Raises:
        ConfigError: the user's values do not fit those that a data set keeps.
    """
    for name, section in list(config.datasets.items()):
        if name not in config.datasets:  # it was set aside together with one that it depends on
            continue
        release = release_for(config, name)
        if release == __version__:
            continue
        former = _former_defaults(release, FORMER_LISTING)
        unset = former.keys() & type(section).model_fields.keys() - section.model_fields_set
        kept = {key: former[key] for key in unset}
        if number(release) <= number("0.13.0") and section.observed:
            kept["observed"] = _observed_as_stored(section, config.results / name)
        config.datasets[name] = section.model_copy(update=kept)
        try:
            base = config.datasets[section.based_on].recipe if section.based_on else ""
            config.keep_recipe(name, recipe_as_of(release, config, section.recipe, files, base))
        except ConfigError as error:
            if not lenient:
                raise
            config.set_aside(f"datasets.{name}", error)
    return config


def _observed_as_stored(section: Dataset, results: Path) -> dict[str, ObservedView]:
    """Keep a view a sensor if an earlier release has taken the logs beside its pictures for one."""
    observed = dict(section.observed)
    for name, view in observed.items():
        is_stored = any((results / "shards" / stored).is_dir() for stored in (name, name + SIGNAL))
        if is_stored and not view.content and view.is_video:
            observed[name] = ObservedView(**view.model_dump() | {"content": "signals"})
    return observed


def recipe_as_of(release: str, config: Config, name: str, files: Sequence[Path], base: str = "") -> Recipe:
    """Return a recipe in which every key that the user has not set has the value of a release.

    Args:
        release: a version such as "0.8.0".
        config: the configuration with the current defaults.
        name: the name of the recipe.
        files: the files that the configuration was read from.
        base: the name of the recipe that it is laid on top of, if any.

    Raises:
        ConfigError: the user's values conflict with those of the release.
    """
    document = config.recipes[name].model_dump(mode="json", by_alias=True, exclude_unset=True)
    values = flat(document)
    _set_dotted_keys(document, _former_recipe_values(release, name, values, files))
    _set_dotted_keys(document, _before_marks(release, name, values, _marks_in(files)))
    if base:
        document = recipe_as_of(release, config, base, files).document_with(flat(document))
    given = flat(document)
    former = _former_defaults(release, FORMER)
    for own_name, section in config.recipes[name].evaluation.own.items():
        built_in = f"evaluation.{section.like}."
        inherited = {key: value for key, value in former.items() if key.startswith(built_in)}
        for key, value in inherited.items():
            former[f"evaluation.own.{own_name}.{key.removeprefix(built_in)}"] = value
    _set_dotted_keys(document, {key: value for key, value in former.items() if key not in given})
    return validated(Recipe, document, f"the recipe {name}, with the defaults of {release},", {})


def recipe_of_release(release: str) -> Recipe:
    """Return the recipe that consists of a release's schema defaults."""
    document: dict[str, Any] = {}
    _set_dotted_keys(document, _former_defaults(release, FORMER))
    return Recipe.model_validate(document)


def unrecorded(release: str) -> Values:
    """Return the values to assume for the keys that the record of a release's result lacks."""
    # A record without one of these keys is older than it, also after --new-defaults.
    before_keys = {
        "evaluation.finetune.as_authors": False,
    }
    return defaults_of(recipe_of_release(release)) | before_keys | WITHOUT_GLOBAL_BATCH


def kept_keys(config: Config, dataset: str) -> dict[str, tuple[Any, Any]]:
    """Return the kept and the current default of each key in which they differ for a data set."""
    kept = defaults_of(config.recipe_of(dataset))
    today = defaults_of(config.recipe_of(dataset, kept_defaults=False))
    # A switch that is off may be left out of a document.
    values = {key: (kept.get(key, False), today.get(key, False)) for key in today | kept}
    if not config.datasets[dataset].own or not config.views_of(dataset):
        del values["extraction.cut_borders"]
    used = {*today["evaluation.protocols"], *(["finetune"] if dataset in config.paper else [])}
    unused = tuple(f"evaluation.{protocol}." for protocol in protocols_on(FRAMES) if protocol not in used)
    values = {key: pair for key, pair in values.items() if not key.startswith(unused)}
    return {key: pair for key, pair in values.items() if pair[0] != pair[1]}


@functools.cache
def frozen_recipes(release: str) -> dict[str, Values]:
    """Return the recipes that came with a release by name, or none for a future release.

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


def _former_recipe_values(release: str, name: str, values: Values, files: Sequence[Path]) -> Values:
    """Return an earlier release's values for the keys of a recipe that the user has not changed."""
    former_values: Values = {}
    for file in files:
        document, lines = read_file(file, str(file))
        given = flat(document or {})
        # This file overrides what earlier files have set.
        former_values = {
            key: value for key, value in former_values.items() if f"recipes.{name}.{key}" not in given
        }
        if not given.get("release") or number(given["release"]) <= number(release):
            continue
        if f"recipes.{name}" not in lines:
            continue
        shipped = frozen_recipes(given["release"])
        former = frozen_recipes(release)
        for source in sorted(shipped.keys() & former.keys()):
            for key in shipped[source] | former[source]:
                shipped_value = shipped[source].get(key, _UNSET)
                former_value = former[source].get(key, _UNSET)
                if shipped_value == former_value or values.get(key, _UNSET) != shipped_value:
                    continue
                comes_from_source = source == name if name in shipped else _is_alias(name, source, key, lines)
                if comes_from_source:
                    former_values[key] = former_value
    return former_values


def _marks_in(files: Sequence[Path]) -> dict[str, str]:
    """Return the release in each key's ``# default since`` comment, by dotted key. Aliases are followed."""
    lines: dict[str, str] = {}
    for file in files:
        text_by_line = dict(enumerate(read_text(file, ConfigError).splitlines(), 1))
        _, line_numbers = read_file(file, str(file))
        lines |= {key: text_by_line.get(line, "") for key, line in line_numbers.items()}
    return {key: match[1] for key, line in lines.items() if (match := _MARK.search(line))}


def _before_marks(release: str, name: str, values: Values, marks: Mapping[str, str]) -> Values:
    """Return an earlier release's values for the keys of a recipe that are marked as later defaults."""
    former: Values = {}
    for last_release, key, old_default, new_default in _marked_changes() if marks else ():
        # A value behind an older mark is the user's, even if it equals a later default.
        marked_release = marks.get(f"recipes.{name}.{key}", "0")
        is_between = number(release) <= number(last_release) < number(marked_release)
        if is_between and former.get(key, values.get(key)) == new_default:
            former[key] = old_default
    return former


def _marked_changes() -> Iterator[tuple[str, str, Any, Any]]:
    """Yield the last release with an old value, its key, that value and the new one; the newest first."""
    for next_release, release in pairwise(_MARKED_RELEASES):
        schema_values = defaults_of(recipe_of_release(release))
        for name, recipe in frozen_recipes(release).items():
            for key, new_default in frozen_recipes(next_release)[name].items():
                old_default = recipe.get(key, schema_values.get(key, False))
                if old_default != new_default:
                    yield release, key, old_default, new_default


def _is_alias(name: str, source: str, key: str, lines: Mapping[str, int]) -> bool:
    """Return whether a recipe inherits a key, or its absence, by an alias: ``own: {<<: *small}``."""
    while key and f"recipes.{source}.{key}" not in lines:
        key = key.rpartition(".")[0]
    return bool(key) and lines.get(f"recipes.{name}.{key}") == lines[f"recipes.{source}.{key}"]


def _former_defaults(release: str, table: Mapping[str, Values]) -> Values:
    """Return the defaults of a release that have changed since. The earliest applicable entry wins."""
    values: Values = {}
    for last_release in sorted(table, key=number, reverse=True):
        if number(release) <= number(last_release):
            values |= table[last_release]
    return values


def _set_dotted_keys(document: dict[str, Any], values: Values) -> None:
    """Set keys of a nested document in place. The value ``_UNSET`` removes a key."""
    for key, value in values.items():
        section = document
        *parents, last = key.split(".")
        for parent in parents:
            section = section.setdefault(parent, {})
        if value is _UNSET:
            del section[last]
        else:
            section[last] = value
