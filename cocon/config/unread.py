"""Finds the settings that other targets would read, but those of this run do not.

:mod:`cocon.config.ignored` finds those that no target reads.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from cocon.config import flat
from cocon.config.bundled import bundled_recipes
from cocon.config.schema import Config
from cocon.registry.pretrainings import PRESETS, STAGE1, keys_read, start_of
from cocon.registry.views import VIEWS, view_named
from cocon.text.words import listed

#: the loss that every view has by itself in stage 1
_OF_STAGE1 = "cpc"


def unread_files(
    config: Config, given: Mapping[str, Mapping[str, Any]], datasets: Collection[str]
) -> Iterator[str]:
    """Yield a line for each source of settings whose recipes, data sets or views the targets do not use.

    Args:
        config: the configuration.
        given: the content of each file of ``--configfile``, and that of ``--config``, by name.
        datasets: the data sets that the targets evaluate or pretrain on.
    """
    recipes = {config.datasets[dataset].recipe for dataset in datasets}
    views = {
        view_named(view).like for dataset in datasets for view in config.views_of(dataset).encoded_in_training
    }
    for source, document in given.items():
        set_recipes = document.get("recipes") or {}
        set_datasets = document.get("datasets") or {}
        # A file may describe several data sets, each with its recipe, of which a run takes one.
        described = {name for name, section in set_datasets.items() if "kind" in (section or {})}
        if described.isdisjoint(datasets):
            described = set()
        described |= {
            (section or {}).get("dataset") for section in (document.get("ablations") or {}).values()
        }
        their_recipes = {config.datasets[name].recipe for name in described.intersection(config.datasets)}
        if names := _only_for_others(set_recipes, recipes) - their_recipes:
            keys = [f"recipes.{name}" for name in sorted(names)]
            yield _line(source, keys, f"the target's recipe is {_names(sorted(recipes))}")
        if names := _only_for_others(set_datasets, datasets) - described:
            keys = [f"datasets.{name}" for name in sorted(names)]
            yield _line(source, keys, f"the target is for {_names(sorted(datasets))}")
        if not set_datasets:  # the settings that `cocon run` writes for a folder have keys for all views
            for name in sorted(recipes.intersection(set_recipes)):
                extraction = (set_recipes[name] or {}).get("extraction") or {}
                for view in sorted(extraction.keys() & VIEWS.keys() - views):
                    key = f"recipes.{name}.extraction.{view}"
                    yield _line(source, [key], f"{view} is not among the views")


def _only_for_others(sections: Mapping[str, Any], used: Collection[str]) -> set[str]:
    """Return the names of the unused sections that have a key which is not also set for a used one."""
    keys = {name: set(flat(section or {})) for name, section in sections.items()}
    read = {key for name in used for key in keys.get(name, ())}
    return {name for name in sections if name not in used and not keys[name] <= read}


def _line(source: str, keys: Iterable[str], reason: str) -> str:
    return f"{_names(keys)} of {source}: not read, since {reason}"


def _names(names: Iterable[str]) -> str:
    return listed(names, 4, quoted=False)


def unread_loss_keys(config: Config, pretrainings: Mapping[str, Collection[str]]) -> Iterator[str]:
    """Yield a line for each key of a loss that the user has changed, and that no planned pretraining reads.

    Args:
        config: the configuration.
        pretrainings: the pretrainings of the targets, by the data set that they are trained on.
    """
    read: dict[str, set[str]] = defaultdict(set)
    trained: dict[str, set[str]] = defaultdict(set)
    for dataset, names in pretrainings.items():
        recipe = config.datasets[dataset].recipe
        values = config.recipes[recipe].pretraining.loss.model_dump()
        together = len(config.views_of(dataset).encoded_in_training) > 1
        for name in set(names).intersection([*PRESETS, STAGE1]):
            trained[recipe].add(name)
            if name != STAGE1:
                read[recipe] |= keys_read(name, values, together=together)
            if name == STAGE1 or start_of(name) == STAGE1:
                read[recipe] |= keys_read(_OF_STAGE1, values, together=False)
    shipped = bundled_recipes()
    for recipe, names in sorted(trained.items()):
        loss = config.recipes[recipe].pretraining.loss
        as_shipped = flat(shipped.get(recipe, shipped["small"]))  # one's own usually starts from that
        for key, value in flat(loss.model_dump(mode="json", exclude_unset=True)).items():
            is_changed = value != as_shipped.get(f"pretraining.loss.{key}")
            if is_changed and key.partition(".")[0] not in {*read[recipe], *loss.idle}:
                yield (
                    f"recipes.{recipe}.pretraining.loss.{key} is not read by {_names(sorted(names))}, "
                    f"whose keys are {', '.join(sorted(read[recipe]))}"
                )
