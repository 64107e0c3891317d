"""The whole of ``config.yaml``: its top level, recipes and ablations, and what must fit together."""

from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Any, Literal, NamedTuple, Self

from pydantic import Field, PrivateAttr, ValidationInfo, field_validator, model_validator

from cocon.config import merged
from cocon.config.schema.base import Name, Place, PositiveInt, Section, ViewName
from cocon.config.schema.clip import Clip
from cocon.config.schema.datasets import Dataset, DemoDataset, FolderDataset, ObservedView
from cocon.config.schema.evaluation import Evaluation, PretrainingName
from cocon.config.schema.extraction import BackendName, Extraction
from cocon.config.schema.jobs import Jobs
from cocon.config.schema.network import Network
from cocon.config.schema.pretraining import Pretraining
from cocon.config.schema.protocols import Protocol
from cocon.config.typed import expanded
from cocon.errors import CoConError
from cocon.registry.pretrainings import PRESETS, PRETRAININGS, RANDOM, WITHOUT_STAGE1
from cocon.registry.published_models import view_name
from cocon.registry.views import SKELETON, view_named, views_of_observed

#: endings of the names of rules, which are those of targets with a data set's name: pretrain_stage1
_NAMES_OF_RULES = {"stage1", "persons", "shards", "backends", "pairs"}


class Recipe(Section):
    """The settings of extraction, pretraining and evaluation; the defaults are the paper's."""

    extraction: Extraction = Extraction()
    clip: Clip = Clip()
    network: Network = Network()
    pretraining: Pretraining = Pretraining()
    evaluation: Evaluation = Evaluation()

    def with_backends(self, backends: dict[str, str]) -> Self:
        """Return a copy in which some views have other backends."""
        sections = {
            view: getattr(self.extraction, view).model_copy(update={"backend": backend})
            for view, backend in backends.items()
        }
        return self.model_copy(update={"extraction": self.extraction.model_copy(update=sections)})

    def document_with(self, changes: Mapping[str, Any]) -> dict[str, Any]:
        """Return the keys that are set, with other values for some dotted keys; it is not validated."""
        document = self.model_dump(mode="json", by_alias=True, exclude_unset=True)
        for key, value in changes.items():
            *sections, name = key.split(".")
            change = {name: value}
            if name in ("epochs", "steps"):  # either replaces the other
                change = {"epochs": None, "steps": None} | change
            for section in reversed(sections):
                change = {section: change}
            document = merged(document, change)
        return document


class Variant(NamedTuple):
    """A data set of a sweep: the ``original`` one, with ``changes`` of its recipe by dotted key."""

    original: str
    changes: Mapping[str, Any]


class Ablation(Section):
    """What the terms of the loss are worth: several pretrainings by one budget, over several seeds."""

    dataset: str = Field(examples=["demo"], description="name of the data set, under datasets")
    pretrainings: tuple[PretrainingName, ...] = Field(
        (RANDOM, *PRESETS), description="encoders that are compared"
    )
    seeds: PositiveInt = Field(3, description="number of repetitions, with the seeds seed, seed + 1, ...")
    protocols: tuple[Protocol, ...] = Field(("linear", "retrieval"), description="ways to evaluate them")
    splits: tuple[Name, ...] = Field(
        (), description="splits of the data set; empty: all that it is evaluated on"
    )
    sweep: dict[str, tuple[Any, ...]] = Field(
        {}, description="values to compare, by dotted key of the recipe; of several keys, all combinations"
    )

    @field_validator("sweep")
    @classmethod
    def _values_differ(cls, sweep: dict[str, tuple[Any, ...]]) -> dict[str, tuple[Any, ...]]:
        for key, values in sweep.items():
            if not values or any(values.count(value) > 1 for value in values):
                raise ValueError(f"{key} needs a list of different values")
        return sweep


class Config(Section):
    """The whole of ``config.yaml``."""

    include: tuple[str, ...] = Field(
        (),
        description="files whose keys apply unless this one sets them; their paths start from the "
        "folder of this file, the working folder, or the program's",
    )
    results: Place = Field(Path("results"), description="folder for everything that is computed")
    shard_storage: str = Field(
        "",
        pattern=r"^(s3://[^/{}]+(/[^/{}]+)*)?$",
        description="s3://bucket/folder for the shards; empty: among the results",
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
        description="the Python interpreter of each backend that is installed in another environment",
    )
    container: str = Field(
        "",
        # Snakemake puts it into a command without quotes
        pattern=r"^([A-Za-z0-9_./][A-Za-z0-9_./:@+=-]*)?$",
        description="image that jobs run in with --sdm apptainer: a file, or a place such as docker://...; "
        "empty: none",
    )
    release: str = Field(
        "",
        pattern=r"^([0-9]+\.[0-9]+\.[0-9]+)?$",
        description="in config.yaml and its copies, the release whose recipes the file came with: a value "
        "that differs from them is yours, and applies to existing projects too",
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
    _chosen_backends: dict[str, dict[str, str]] = PrivateAttr(default_factory=dict)
    _variants: dict[str, Variant] = PrivateAttr(default_factory=dict)
    _variant_recipes: dict[tuple[str, ...], Recipe] = PrivateAttr(default_factory=dict)
    _listed: dict[str, Dataset] = PrivateAttr(default_factory=dict)
    _faults: dict[str, CoConError] = PrivateAttr(default_factory=dict)

    @field_validator("container", "shard_storage", mode="before")
    @classmethod
    def _expanded(cls, value: Any) -> Any:
        return expanded(value) if isinstance(value, str) else value

    @model_validator(mode="after")
    def _fits_together(self, info: ValidationInfo) -> Self:
        """Each check relies on those before it, so only the first fault is named; it begins with its key.

        With a context, which makes an error of such a text, what a fault stops is set aside instead.
        """
        self._listed = dict(self.datasets)
        for check in (_unknown_names, _faults_of_trainings, _faults_of_data_sets, _clashes):
            for fault in list(check(self)):
                if info.context is None or fault.stops is None:
                    raise ValueError(fault.text)
                for key in fault.stops:
                    self.set_aside(key, info.context(fault.text))
        return self

    def set_aside(self, key: str, error: CoConError) -> None:
        """Remove ``datasets.NAME``, ``ablations.NAME`` or ``paper``, and all that needs it, for an error."""
        if key in self._faults:
            return
        self._faults[key] = error
        section, _, name = key.partition(".")
        if section == "ablations":
            del self.ablations[name]
        elif section == "datasets":
            del self.datasets[name]
            for user, _, needed in list(_references(self)):
                if needed == name:
                    self.set_aside(user, error)

    def check(self, key: str) -> None:
        """Raise the error for which ``datasets.NAME``, ``ablations.NAME`` or ``paper`` was set aside."""
        if key in self._faults:
            raise self._faults[key]

    def faults_stopping(self, keys: Collection[str]) -> list[str]:
        """Check the recipes again, and describe what stops any of these ``datasets`` or ``ablations``."""
        faults = [*_faults_of_trainings(self), *_faults_of_data_sets(self)]
        return [fault.text for fault in faults if any(key in keys for key in fault.stops or ())]

    @property
    def variants(self) -> dict[str, Variant]:
        """The data sets that :func:`cocon.config.sweeps.add_variants` has added, by name."""
        return self._variants

    def original_of(self, dataset: str) -> str:
        """Return the data set that a variant of a sweep is derived from; for any other, itself."""
        return self._variants[dataset].original if dataset in self._variants else dataset

    def faulty(self, section: str) -> list[str]:
        """The names of the ``datasets`` or ``ablations`` that were set aside."""
        return [key.removeprefix(f"{section}.") for key in self._faults if key.startswith(f"{section}.")]

    @property
    def listed_datasets(self) -> dict[str, Dataset]:
        """All data sets in the order of the files, also those that were set aside."""
        return self._listed

    @property
    def chosen_backends(self) -> dict[str, dict[str, str]]:
        """The backends that replace the defaults, by data set and view; see :mod:`cocon.config.backends`."""
        return self._chosen_backends

    def views_of(self, dataset: str) -> list[str]:
        """The views of a data set's videos: its own, as far as they are among all views; all if none is."""
        if any(view.files is None for view in self.observed_of(dataset).values()):
            return []
        own = self.datasets[dataset].views
        return [view for view in self.views if view in own] or list(self.views)

    def observed_of(self, dataset: str) -> dict[str, ObservedView]:
        """The tracks and sensors of a data set, in the order of their names."""
        section = self.datasets[dataset]
        return dict(sorted(section.observed.items())) if isinstance(section, FolderDataset) else {}

    def observed_views_of(self, dataset: str, *, in_training: bool = False) -> list[str]:
        """The views that are computed from these: for the model or, ``in_training``, for pretraining."""
        sources = [
            name for name, own in self.observed_of(dataset).items() if in_training or not own.training_only
        ]
        return [view for source in sources for view in views_of_observed(source)]

    def encoded_views_of(self, dataset: str, *, in_training: bool = False) -> list[str]:
        """All views of a data set that have an encoder, likewise."""
        views = [*self.views_of(dataset), *self.observed_views_of(dataset, in_training=in_training)]
        return [view for view in views if view_named(view).is_encoded]

    def published_views_of(self, dataset: str) -> dict[str, str]:
        """The pretrained models of a data set, as it names them, by the name of their view."""
        return {view_name(source): source for source in self.datasets[dataset].published_models}

    def frozen_views_of(self, dataset: str) -> list[str]:
        """The views of a data set that are evaluated and not trained: the skeleton and pretrained models."""
        skeleton = self.recipe_of(dataset).evaluation.skeleton and "pose" in self.views_of(dataset)
        return [*([SKELETON] if skeleton else []), *self.published_views_of(dataset)]

    def recipe_of(self, dataset: str, *, kept_defaults: bool = True) -> Recipe:
        """The recipe that a data set is processed with; without the view to follow, crops are whole.

        Without ``kept_defaults``, the one that it would get with the defaults of today.
        """
        recipe = self.recipes[self.datasets[dataset].recipe]
        recipe = self._kept.get(dataset, recipe) if kept_defaults else recipe
        if dataset in self._variants:
            recipe = self._recipe_of_variant(dataset)
        elif backends := self._chosen_backends.get(dataset):
            recipe = recipe.with_backends(backends)
        if recipe.clip.follows and recipe.clip.follows not in self.views_of(dataset):
            return recipe.model_copy(update={"clip": recipe.clip.model_copy(update={"framing": "whole"})})
        return recipe

    def _recipe_of_variant(self, dataset: str) -> Recipe:
        original, changes = self._variants[dataset]
        key = (dataset, *self._chosen_backends.get(original, {}).values())  # these may be chosen later
        if key not in self._variant_recipes:
            self._variant_recipes[key] = Recipe.model_validate(
                self.recipe_of(original).document_with(changes)
            )
        return self._variant_recipes[key]

    def keep_recipe(self, dataset: str, recipe: Recipe) -> None:
        """Give a data set the defaults that it was made with, see :mod:`cocon.config.compat.defaults`."""
        self._kept[dataset] = recipe

    def owner_of_shards(self, dataset: str) -> str:
        """The data set whose shards a data set reads: another one of the same videos, or itself."""
        return self.datasets[dataset].shards_of or dataset

    def shard_count(self, dataset: str) -> int:
        """Shards per view that a data set reads."""
        return self.datasets[self.owner_of_shards(dataset)].shards

    def max_failed_fraction(self, dataset: str) -> float:
        """The part of a shard's videos that may fail: of ``jobs``, else of the recipe."""
        if "max_failed_fraction" in self.jobs.extract.model_fields_set:
            return self.jobs.extract.max_failed_fraction
        return self.recipe_of(dataset).extraction.max_failed_fraction

    def trained_on(self, dataset: str) -> str:
        """The data set whose encoders are evaluated on a data set: another one, or itself."""
        return self.datasets[dataset].pretrain_on or dataset


class _Fault(NamedTuple):
    """A sentence that begins with its key, and the keys of what it stops; None: everything."""

    text: str
    stops: list[str] | None


def _references(config: Config) -> Iterator[tuple[str, str, str]]:
    """Who refers to a data set, by which key, and the name of that data set."""
    yield from (("paper", "paper", name) for name in config.paper)
    for name, ablation in config.ablations.items():
        yield f"ablations.{name}", f"ablations.{name}.dataset", ablation.dataset
    for name in config.datasets:
        yield f"datasets.{name}", f"datasets.{name}.pretrain_on", config.trained_on(name)
        yield f"datasets.{name}", f"datasets.{name}.shards_of", config.owner_of_shards(name)


def _unknown_names(config: Config) -> Iterator[_Fault]:
    """Recipes and data sets that are referred to, and do not exist."""
    for name, dataset in config.datasets.items():
        if dataset.recipe not in config.recipes:
            key, known = f"datasets.{name}", ", ".join(sorted(config.recipes))
            yield _Fault(f"{key}.recipe: no recipe '{dataset.recipe}' (there are: {known})", [key])
    for user, key, name in _references(config):
        if name not in config.datasets:
            yield _Fault(f"{key}: no data set '{name}'", [user])


def _faults_of_data_sets(config: Config) -> Iterator[_Fault]:
    for name in config.datasets:
        for text in (*_misfits(config, name), *_faults_of_published_models(config, name)):
            yield _Fault(text, [f"datasets.{name}"])


def _misfits(config: Config, name: str) -> Iterator[str]:
    """What a data set needs of the shards and the encoders that it reads, and they do not have."""
    dataset, key, views = config.datasets[name], f"datasets.{name}", config.views_of(name)
    other, source = config.owner_of_shards(name), config.trained_on(name)
    owner, recipe = config.datasets[other], config.recipes[dataset.recipe]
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
    is_source = any(each.pretrain_on == name for each in config.datasets.values())
    if config.observed_of(name) and recipe.evaluation.of_clips:
        yield f"{key}.observed: the recipe '{dataset.recipe}' evaluates clips; choose the recipe 'recordings'"
    for view in views if recipe.clip.framing == "centre" else ():  # other framings scale their crops
        crop = recipe.clip.crop[view]
        stored = getattr(config.recipes[owner.recipe].extraction, view).short_side
        if crop > stored and not (is_source and recipe.pretraining.scales_all_crops_of(view)):
            yield (
                f"recipes.{dataset.recipe}.clip.crop.{view}: {crop} px do not fit into the frames of "
                f"{name}, whose shorter side has {stored} px "
                f"(recipes.{owner.recipe}.extraction.{view}.short_side)"
            )


def _faults_of_published_models(config: Config, name: str) -> Iterator[str]:
    """Models whose views would have the same name, or no shards."""
    key, other = f"datasets.{name}.published_models", config.owner_of_shards(name)
    taken: dict[str, str] = {}
    for source in config.datasets[name].published_models:
        view = view_name(source)
        if view in taken:
            yield f"{key}: '{taken[view]}' and '{source}' would both be the view {view}; leave one out"
        elif source not in config.datasets[other].published_models:
            yield f"{key}: '{other}', whose shards it reads (shards_of), lacks the model '{source}'"
        taken[view] = source


def _trained(config: Config, *, unnamed: bool) -> Iterator[tuple[str, str, list[str]]]:
    """Recipe and name of every pretraining that is evaluated, and the keys of who evaluates it.

    ``unnamed`` includes the ablations that compare all pretrainings because they name none.
    """
    for key, ablation in config.ablations.items():
        if unnamed or "pretrainings" in ablation.model_fields_set:
            recipe = config.datasets[ablation.dataset].recipe
            yield from ((recipe, name, [f"ablations.{key}"]) for name in ablation.pretrainings)
    for recipe, settings in config.recipes.items():
        users = [f"datasets.{name}" for name, each in config.datasets.items() if each.recipe == recipe]
        for protocol in settings.evaluation.protocols:
            yield from ((recipe, name, users) for name in settings.evaluation.evaluated_by(protocol))


def _faults_of_trainings(config: Config) -> Iterator[_Fault]:
    """Batches that do not hold whole videos, and stages whose lengths do not add up."""
    # not what a later version has added to the pretrainings of all ablations
    for recipe, name, users in _trained(config, unnamed=False):
        batch, clips = config.recipes[recipe].pretraining.stage2.batch_size, PRETRAININGS[name].clips
        if batch % clips:
            text = (
                f"recipes.{recipe}.pretraining.stage2.batch_size: {name} compares {clips} clips of each "
                f"video, which do not fill a batch of {batch}"
            )
            yield _Fault(text, users)
    for recipe, name, users in _trained(config, unnamed=True):
        if name in WITHOUT_STAGE1 and config.recipes[recipe].pretraining.mixes_lengths:
            text = (
                f"recipes.{recipe}.pretraining: {name} trains for as long as both stages, of which one "
                "has epochs and the other steps; give both stages epochs, or both steps"
            )
            yield _Fault(text, users)


def _clashes(config: Config) -> Iterator[_Fault]:
    """Names that the rules of all data sets share: those of targets, and of own protocols."""
    for name in config.listed_datasets:
        if name in _NAMES_OF_RULES or name.startswith(("stage2", "pairs_")):
            yield _Fault(f"datasets.{name}: a step of the workflow has this name; choose another one", None)
    kinds: dict[str, str] = {}
    for name, recipe in config.recipes.items():
        for protocol, own in recipe.evaluation.own.items():
            if kinds.setdefault(protocol, own.like) != own.like:
                text = (
                    f"recipes.{name}.evaluation.own.{protocol} is like {own.like}, that of another "
                    f"recipe like {kinds[protocol]}; give them different names"
                )
                yield _Fault(text, None)
