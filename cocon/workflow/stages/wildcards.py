"""The values that wildcards of rules can have, as regular expressions."""

import re
from collections.abc import Iterable

from cocon.config.schema import Config
from cocon.registry.protocols import protocols_on
from cocon.registry.views import REGISTRY, SWAY, VIEWS, view_named
from cocon.workflow.stages.extraction import passes

RUN = r"(seed\d+/)?(split\w+/)?"
"""A seed or a split with encoders of its own has a folder of its own."""


def any_of(names: Iterable[str]) -> str:
    """Return a regular expression for any of the names; without names, it never matches."""
    return "|".join(map(re.escape, names)) or "(?!)"


def published_views(config: Config) -> list[str]:
    """Return the views of the pretrained models of all data sets."""
    return sorted({view for name in config.datasets for view in config.views_of(name).published})


def checkpoints(config: Config) -> list[str]:
    """Return the names of the checkpoints of all data sets."""
    return sorted({name for section in config.datasets.values() for name in section.checkpoints})


def derived_views() -> list[str]:
    """Return the views that are computed from stored frames."""
    return [name for name, view in REGISTRY.items() if view.source in VIEWS]


def stored_signals(config: Config) -> list[str]:
    """Return the stored views of the tracks and sensors of all data sets."""
    return sorted({view for name in config.datasets for view in config.stored_signals_of(name)})


def observed_views(config: Config) -> list[str]:
    """Return the views that can be computed from second videos, tracks and sensors."""
    views = set()
    for dataset in config.datasets:
        views.update(config.views_of(dataset).observed_in_training)
        views.update(name + SWAY for name in config.observed_of(dataset))
    return sorted(views)


def extracted_views(config: Config) -> list[str]:
    """Return the views that ``view-extractors`` makes."""
    second_videos = [view for view in observed_views(config) if view_named(view).is_picture]
    return [*config.views, *second_videos, *published_views(config)]


def rendered(config: Config) -> list[str]:
    """Return the data sets whose videos are rendered."""
    return [name for name in _without_variants(config) if config.datasets[name].rendered]


def rendering(config: Config) -> dict[str, str]:
    """Return the suffix of the rules that render each demo; the first demo has none.

    A demo that uses the shards of another one has no such rules.
    """
    names = [name for name in rendered(config) if config.owner_of_shards(name) == name]
    return {name: f"_{name}" if number else "" for number, name in enumerate(names)}


def published(config: Config) -> list[str]:
    """Return the public data sets, which can be downloaded."""
    return [name for name in _without_variants(config) if config.datasets[name].published]


def _without_variants(config: Config) -> list[str]:
    return [name for name in config.datasets if name not in config.variants]


def datasets_of(config: Config, ablations: Iterable[str]) -> str:
    """Return a regular expression that matches a data set only in the path of its own ablation."""
    pairs = [(re.escape(config.ablations[name].dataset), re.escape(name)) for name in ablations]
    return "|".join(f"{dataset}(?=/ablation_{name}[.])" for dataset, name in pairs) or "(?!)"


def extracting_persons_in_one_pass(config: Config) -> list[str]:
    """Return the data sets whose mask and pose are extracted by one job."""
    return [
        name
        for name in config.datasets
        if ("pose", "mask") in passes(config.recipe_of(name), config.views_of(name).of_video)
    ]


def protocols_with_input(config: Config, *what: str) -> list[str]:
    """Return the protocols, built in or defined by a recipe, that read some kinds of input.

    Args:
        config: the configuration.
        what: ``FEATURES``, ``FRAMES`` or both of :mod:`cocon.registry.protocols`.
    """
    kinds = [name for input_kind in what for name in protocols_on(input_kind)]
    custom = {
        name: protocol.like
        for recipe in config.recipes.values()
        for name, protocol in recipe.evaluation.own.items()
    }
    return [*kinds, *(name for name, kind in custom.items() if kind in kinds)]
