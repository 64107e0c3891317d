"""The whole of ``config.yaml``: its top level, recipes and ablations, and what must fit together."""

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Literal, Self

from pydantic import Field, PrivateAttr, field_validator, model_validator

from cocon.config.schema.base import Name, Place, PositiveInt, Section, ViewName
from cocon.config.schema.clip import Clip
from cocon.config.schema.datasets import Dataset, DemoDataset
from cocon.config.schema.evaluation import Evaluation, PretrainingName
from cocon.config.schema.extraction import BackendName, Extraction
from cocon.config.schema.jobs import Jobs
from cocon.config.schema.network import Network
from cocon.config.schema.pretraining import Pretraining
from cocon.config.schema.protocols import Protocol
from cocon.config.typed import expanded
from cocon.registry.pretrainings import PRESETS, PRETRAININGS, RANDOM, WITHOUT_STAGE1

#: endings of the names of rules, which are those of targets with a data set's name: pretrain_stage1
_NAMES_OF_RULES = {"stage1", "persons", "shards", "backends", "pairs"}


class Recipe(Section):
    """Everything with a number in it that turns videos into accuracies; the defaults are the paper's."""

    extraction: Extraction = Extraction()
    clip: Clip = Clip()
    network: Network = Network()
    pretraining: Pretraining = Pretraining()
    evaluation: Evaluation = Evaluation()


class Ablation(Section):
    """What the terms of the loss are worth: several pretrainings by one budget, over several seeds."""

    dataset: str = Field(examples=["demo"], description="name of the data set, under datasets")
    pretrainings: tuple[PretrainingName, ...] = Field(
        (RANDOM, *PRESETS), description="encoders that are compared, see docs/method.md"
    )
    seeds: PositiveInt = Field(3, description="number of repetitions, with the seeds seed, seed + 1, ...")
    protocols: tuple[Protocol, ...] = Field(
        ("linear", "retrieval"), description="ways to evaluate them, see docs/evaluation.md"
    )
    splits: tuple[Name, ...] = Field(
        (), description="splits of the data set; empty: all that it is evaluated on"
    )


class Config(Section):
    """The whole of ``config.yaml``."""

    include: tuple[str, ...] = Field(
        (),
        description="files whose keys count where this one does not have them; their paths start from the "
        "folder of this file, the working folder, or the program's",
    )
    results: Place = Field(Path("results"), description="folder for everything that is computed")
    shard_storage: str = Field(
        "",
        pattern=r"^(s3://[^/{}]+(/[^/{}]+)*)?$",
        description="s3://bucket/folder for the shards; empty: among the results. See docs/large_data.md",
    )
    seed: int = Field(0, description="seed of initialisation, sampling and augmentation")
    device: Literal["auto", "cpu", "cuda"] = Field(
        "auto", description="where networks run; auto: on a GPU if the machine has one"
    )
    views: tuple[ViewName, ...] = Field(
        ("rgb", "flow", "mask", "pose"),
        min_length=1,
        description="what is extracted, pretrained and evaluated",
    )
    interpreters: dict[BackendName, Path] = Field(
        {},
        description="by backend, the Python of the environment that it is installed in; default: this "
        "one. See docs/backends.md",
    )
    container: str = Field(
        "",
        # Snakemake puts it into a command without quotes
        pattern=r"^([A-Za-z0-9_./][A-Za-z0-9_./:@+=-]*)?$",
        description="image that jobs run in with --sdm apptainer: a file, or a place such as docker://...; "
        "empty: none. See docs/cluster.md",
    )
    jobs: Jobs = Jobs()
    datasets: dict[Name, Dataset] = Field(
        description="by name; each gives the targets extract_<name>, pretrain_<name> and eval_<name>"
    )
    recipes: dict[Name, Recipe] = Field(
        description="by name; how the videos of a data set become views, encoders and accuracies"
    )
    ablations: dict[Name, Ablation] = Field({}, description="by name; each gives the target ablation_<name>")
    paper: tuple[str, ...] = Field((), description="data sets that fill the paper's table of results")
    _kept: dict[str, Recipe] = PrivateAttr(default_factory=dict)

    @field_validator("container", "shard_storage", mode="before")
    @classmethod
    def _expanded(cls, value: Any) -> Any:
        return expanded(value) if isinstance(value, str) else value

    @model_validator(mode="after")
    def _fits_together(self) -> Self:
        """Each check relies on those before it, so only the first fault is named; it begins with its key."""
        for check in (_unknown_names, _faults_of_trainings, _faults_of_data_sets, _unlike_protocols):
            for fault in check(self):
                raise ValueError(fault)
        return self

    def views_of(self, dataset: str) -> list[str]:
        """The views of a data set: its own, as far as they are among all views; all if none is."""
        own = self.datasets[dataset].views
        return [view for view in self.views if view in own] or list(self.views)

    def recipe_of(self, dataset: str) -> Recipe:
        """The recipe that a data set is processed with."""
        return self._kept.get(dataset) or self.recipes[self.datasets[dataset].recipe]

    def keep_recipe(self, dataset: str, recipe: Recipe) -> None:
        """Process a data set with the defaults that it was made with, see :mod:`cocon.config.defaults`."""
        self._kept[dataset] = recipe

    def owner_of_shards(self, dataset: str) -> str:
        """The data set whose shards a data set reads: another one of the same videos, or itself."""
        return self.datasets[dataset].shards_of or dataset

    def shard_count(self, dataset: str) -> int:
        """Shards per view that a data set reads."""
        return self.datasets[self.owner_of_shards(dataset)].shards

    def max_failed_fraction(self, dataset: str) -> float:
        """The part of a shard's videos that may fail: of ``jobs``, else of the recipe, its former place."""
        if "max_failed_fraction" in self.jobs.extract.model_fields_set:
            return self.jobs.extract.max_failed_fraction
        return self.recipe_of(dataset).extraction.max_failed_fraction

    def trained_on(self, dataset: str) -> str:
        """The data set whose encoders are evaluated on a data set: another one, or itself."""
        return self.datasets[dataset].pretrain_on or dataset


def _unknown_names(config: Config) -> Iterator[str]:
    """Recipes and data sets that are referred to, and do not exist."""
    references = [("paper", name) for name in config.paper]
    references += [(f"ablations.{name}.dataset", each.dataset) for name, each in config.ablations.items()]
    for name, dataset in config.datasets.items():
        if dataset.recipe not in config.recipes:
            known = ", ".join(sorted(config.recipes))
            yield f"datasets.{name}.recipe: no recipe '{dataset.recipe}' (there are: {known})"
        references.append((f"datasets.{name}.pretrain_on", config.trained_on(name)))
        references.append((f"datasets.{name}.shards_of", config.owner_of_shards(name)))
    yield from (f"{key}: no data set '{name}'" for key, name in references if name not in config.datasets)


def _faults_of_data_sets(config: Config) -> Iterator[str]:
    """What a data set needs of the shards and the encoders that it reads, and they do not have."""
    sources = {dataset.pretrain_on for dataset in config.datasets.values()}
    for name, dataset in config.datasets.items():
        key, views = f"datasets.{name}", config.views_of(name)
        other, source = config.owner_of_shards(name), config.trained_on(name)
        owner, recipe = config.datasets[other], config.recipes[dataset.recipe]
        if name in _NAMES_OF_RULES or name.startswith(("stage2", "pairs_")):
            yield f"{key}: a step of the workflow has this name; choose another one"
        if owner.shards_of or owner.kind != dataset.kind:
            yield f"{key}.shards_of: '{other}' must be of the kind {dataset.kind}, with its own shards"
        if isinstance(owner, DemoDataset) and isinstance(dataset, DemoDataset):
            mine, others = dataset.rendered_as(), owner.rendered_as()
            if different := [each for each in mine if mine[each] != others[each]]:
                yield f"{key}.shards_of: '{other}' has another {different[0]}, so other videos"
        if lacking := set(views) - set(config.views_of(other)):
            yield f"{key}.shards_of: '{other}' lacks the view {min(lacking)}"
        if lacking := set(views) - set(config.views_of(source)):
            yield f"{key}: its view {min(lacking)} is not pretrained on '{source}'"
        for view in views:
            crop = recipe.clip.crop[view]
            stored = getattr(config.recipes[owner.recipe].extraction, view).short_side
            if crop > stored and not (name in sources and recipe.pretraining.scales_all_crops_of(view)):
                yield (
                    f"recipes.{dataset.recipe}.clip.crop.{view}: {crop} px do not fit into the frames of "
                    f"{name}, whose shorter side has {stored} px "
                    f"(recipes.{owner.recipe}.extraction.{view}.short_side)"
                )


def _trained(config: Config, ablations: Iterable[Ablation]) -> Iterator[tuple[str, str]]:
    """Recipe and name of every pretraining that recipes and these ablations evaluate."""
    for ablation in ablations:
        yield from ((config.datasets[ablation.dataset].recipe, name) for name in ablation.pretrainings)
    for recipe, settings in config.recipes.items():
        for protocol in settings.evaluation.protocols:
            yield from ((recipe, name) for name in settings.evaluation.evaluated_by(protocol))


def _faults_of_trainings(config: Config) -> Iterator[str]:
    """Batches that do not hold whole videos, and stages whose lengths do not add up."""
    # not what a later version has added to the pretrainings of all ablations
    named = [own for own in config.ablations.values() if "pretrainings" in own.model_fields_set]
    for recipe, name in _trained(config, named):
        batch, clips = config.recipes[recipe].pretraining.stage2.batch_size, PRETRAININGS[name].clips
        if batch % clips:
            yield (
                f"recipes.{recipe}.pretraining.stage2.batch_size: {name} compares {clips} clips of each "
                f"video, which do not fill a batch of {batch}"
            )
    for recipe, name in _trained(config, config.ablations.values()):
        if name in WITHOUT_STAGE1 and config.recipes[recipe].pretraining.mixes_lengths:
            yield (
                f"recipes.{recipe}.pretraining: {name} trains for as long as both stages, of which one "
                "has epochs and the other steps; give both stages epochs, or both steps"
            )


def _unlike_protocols(config: Config) -> Iterator[str]:
    """Own protocols of one name that are like different ones."""
    kinds: dict[str, str] = {}
    for name, recipe in config.recipes.items():
        for protocol, own in recipe.evaluation.own.items():
            if kinds.setdefault(protocol, own.like) != own.like:
                yield (
                    f"recipes.{name}.evaluation.own.{protocol} is like {own.like}, that of another "
                    f"recipe like {kinds[protocol]}; give them different names"
                )
