"""Turns the ``sweep`` of an ablation into variants: data sets that differ from its own in the swept keys.

These are keys of the recipe, the set of views, and the amount of labels. Variants exist only inside the
workflow. :mod:`cocon.workflow.stages.shared_paths` decides which results they share.
"""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations, product
from typing import Any

from cocon.config.label_amounts import ALL, parse_labels
from cocon.config.problems import validated
from cocon.config.schema import Config, Recipe
from cocon.config.schema.config import SWEPT_LABELS, SWEPT_VIEWS, Ablation, Variant, changes_of_recipe
from cocon.errors import ConfigError
from cocon.files import fingerprint

#: New values by swept key.
Changes = Mapping[str, Any]
_NAME_LENGTH = 60  # of the readable part of a variant's name
_NUMBER = r"[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?"


def grid(ablation: Ablation) -> list[Changes]:
    """Return every combination of the swept values; the first has the first value of each key."""
    return [dict(zip(ablation.sweep, values, strict=True)) for values in product(*ablation.sweep.values())]


def subsets(changes: Changes) -> Iterator[Changes]:
    """Yield every subset of some changes, from the empty one to the whole."""
    for size in range(len(changes) + 1):
        for keys in combinations(sorted(changes), size):
            yield {key: changes[key] for key in keys}


def variant_label(changes: Changes) -> str:
    """Return the text for tables, such as ``loss.cooperation=1``."""
    return " ".join(f"{short_key(key)}={text}" for key, text in as_texts(changes).items())


def short_key(key: str) -> str:
    """Return the last two parts of a swept key, which name it in tables."""
    return ".".join(key.split(".")[-2:])


def as_texts(changes: Changes) -> dict[str, str]:
    """Return the values of a variant as tables show them."""
    return {key: "+".join(value) if key == SWEPT_VIEWS else _as_text(value) for key, value in changes.items()}


def numeric_key(sweep: Mapping[str, Sequence[Any]]) -> str:
    """Return the key to draw a curve over, or "": the labels, or else the first with several numbers."""
    varied = [key for key, values in sweep.items() if len(set(map(_as_text, values))) > 1]
    if SWEPT_LABELS in varied:
        return SWEPT_LABELS
    return next((key for key in varied if all(re.fullmatch(_NUMBER, _as_text(v)) for v in sweep[key])), "")


def fault_of_references(references: Sequence[str], rows: Sequence[tuple[str, str]]) -> str:
    """Describe the first reference that is none of some rows, or of their pretrainings or variants.

    Args:
        references: names as a table shows them.
        rows: the pretraining of each row, and the label of its variant or "".
    """
    parts = dict.fromkeys(filter(None, [*(name for name, _ in rows), *(label for _, label in rows)]))
    for reference in references:
        if reference not in parts and reference not in map(" ".join, rows):
            return f"the table has no '{reference}' (there are: {', '.join(parts)})"
    return ""


def _as_text(value: Any) -> str:
    """Return a value without quotes, since numbers from a file are text until a recipe validates them."""
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).replace('"', "")


def variant_name(dataset: str, changes: Changes) -> str:
    """Return the name of a variant, which is also its folder. No user's data set has a ``+`` in its name."""
    if not changes:
        return dataset
    ordered = {key: changes[key] if key == SWEPT_VIEWS else _as_text(changes[key]) for key in sorted(changes)}
    readable = re.sub(r"[^A-Za-z0-9_.]+", "-", variant_label(ordered))[:_NAME_LENGTH].strip("-")
    return f"{dataset}+{readable}_{fingerprint(ordered)[:6]}"


def without_variant(name: str) -> str:
    """Return the data set in a name that :func:`variant_name` has made; any other name stays as it is."""
    return name.partition("+")[0]


def add_variants(config: Config) -> None:
    """Add the variants of all sweeps to the data sets. An ablation with a faulty sweep is set aside."""
    for name, ablation in list(config.ablations.items()):
        if not ablation.sweep:
            continue
        try:
            ablation = config.ablations[name] = _in_one_spelling(config, name)
            for changes in grid(ablation):
                _check(config, name, changes)
        except ConfigError as error:
            config.set_aside(f"ablations.{name}", error)
            continue
        for changes in grid(ablation):
            # A stage that reads only some of the swept keys belongs to the variant with just those.
            for subset in subsets(changes):
                if subset and (subset == changes_of_recipe(changes) or _is_valid(config, name, subset)):
                    _add(config, ablation.dataset, subset)


def _in_one_spelling(config: Config, name: str) -> Ablation:
    """Return an ablation whose swept views and labels are checked, and spelled alike in all ablations."""
    ablation = config.ablations[name]
    sweep = dict(ablation.sweep)
    for key, parse in ((SWEPT_VIEWS, partial(_parse_views, config)), (SWEPT_LABELS, parse_labels)):
        if key not in sweep:
            continue
        try:
            sweep[key] = tuple(map(parse, sweep[key]))
        except ValueError as error:
            raise ConfigError(f"ablations.{name}.sweep.{key}: {error}") from None
        if len(set(sweep[key])) < len(sweep[key]):
            raise ConfigError(f"ablations.{name}.sweep.{key} needs a list of different values")
    return ablation.model_copy(update={"sweep": sweep})


def _parse_views(config: Config, value: Any) -> tuple[str, ...]:
    """Return a set of views in the order of the top-level key, or raise a ``ValueError``."""
    if not isinstance(value, list | tuple) or not value:
        raise ValueError("each value is a list of views, as in [[rgb, flow], [rgb, pose]]")
    for view in value:
        if view not in config.views:
            raise ValueError(f"'{view}' is not among the top-level views ({', '.join(config.views)})")
    return tuple(view for view in config.views if view in value)


def _linked_datasets(config: Config, dataset: str) -> set[str]:
    """Return a data set and those whose shards or encoders it needs; a sweep changes all their recipes."""
    source = config.trained_on(dataset)
    return {dataset, source, config.owner_of_shards(dataset), config.owner_of_shards(source)}


def _check(config: Config, ablation: str, changes: Changes) -> None:
    """Raise a ``ConfigError`` if the changes would be refused in the recipe itself."""
    place = f"ablations.{ablation}.sweep with {variant_label(changes)}"
    evaluated = config.ablations[ablation].dataset
    datasets = sorted(_linked_datasets(config, evaluated))
    recipes = dict(config.recipes)
    for dataset in datasets:
        document = config.recipe_of(dataset).document_with(changes_of_recipe(changes))
        recipes[config.datasets[dataset].recipe] = validated(Recipe, document, place, {})
    sections = dict(config.datasets)
    if SWEPT_VIEWS in changes:  # a view that the data set lacks must fit its shards and crops too
        for dataset in {evaluated, config.trained_on(evaluated)}:
            views = (*config.views_of(dataset).of_video, *changes[SWEPT_VIEWS])
            sections[dataset] = sections[dataset].model_copy(update={"views": views})
    changed = config.model_copy(update={"recipes": recipes, "datasets": sections})
    faults = changed.faults_stopping([f"ablations.{ablation}", *(f"datasets.{name}" for name in datasets)])
    faults += _faults_of_views_and_labels(config, config.ablations[ablation], changes)
    if faults:
        raise ConfigError(f"{place}: {faults[0]}")


def _faults_of_views_and_labels(config: Config, ablation: Ablation, changes: Changes) -> Iterator[str]:
    """Yield the reasons why a data set cannot be evaluated with other views, or with fewer labels."""
    dataset = ablation.dataset
    views = changes.get(SWEPT_VIEWS)
    if views and not config.views_of(dataset).of_video:
        yield f"only views of videos can be swept, and {dataset} has only tracks or sensors"
    elif views and not any(map(config.datasets[dataset].model_may_use, views)):
        yield f"none of these views is among the model_views of {dataset}"
    if changes.get(SWEPT_LABELS, ALL) == ALL:
        return
    for protocol in filter(config.recipe_of(dataset).evaluation.reads_steps, ablation.protocols):
        yield f"labels are drawn for clips, and the protocol {protocol} learns from whole recordings"
    source = config.trained_on(dataset)
    recipe = Recipe.model_validate(config.recipe_of(source).document_with(changes_of_recipe(changes)))
    if recipe.pretraining.reads_labels and config.owner_of_shards(source) == config.owner_of_shards(dataset):
        yield "the pretraining chooses its best epoch by all labels; set pretraining.result to last"


def _is_valid(config: Config, ablation: str, changes: Changes) -> bool:
    try:
        _check(config, ablation, changes)
    except ConfigError:
        return False
    return True


def _add(config: Config, dataset: str, changes: Changes) -> None:
    linked = _linked_datasets(config, dataset)
    for original in sorted(linked):
        section = config.datasets[original]
        links = {}
        for key in ("shards_of", "pretrain_on"):
            if getattr(section, key) in linked:
                links[key] = variant_name(getattr(section, key), changes)
        if changes != changes_of_recipe(changes):  # neither views nor labels change a shard
            links["shards_of"] = variant_name(config.owner_of_shards(original), changes_of_recipe(changes))
        name = variant_name(original, changes)
        config.datasets[name] = section.model_copy(update=links)
        config.variants[name] = Variant(original, changes)
