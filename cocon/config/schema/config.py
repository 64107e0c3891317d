"""The top level of ``config.yaml``, its ablations, and the checks across sections."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple, Self

from pydantic import (
    Field,
    PrivateAttr,
    ValidationError,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    field_validator,
    model_validator,
)

from cocon.config import flat
from cocon.config.schema.base import Name, Place, PositiveInt, Section, ViewName
from cocon.config.schema.dataset_views import DatasetViews
from cocon.config.schema.datasets import Dataset, DemoDataset, FolderDataset
from cocon.config.schema.evaluation import PretrainingName
from cocon.config.schema.extraction import BackendName, Extraction
from cocon.config.schema.jobs import Jobs
from cocon.config.schema.made import Made
from cocon.config.schema.model_views import faults_of_model_views
from cocon.config.schema.observed import ObservedView
from cocon.config.schema.protocols import Protocol
from cocon.config.schema.recipe import Recipe
from cocon.config.typed import expanded
from cocon.errors import CoConError
from cocon.registry.backends import FROM_FILES
from cocon.registry.forms import CLIPS
from cocon.registry.pretrainings import (
    CPC,
    PRESETS,
    PRETRAININGS,
    RANDOM,
    WITHOUT_STAGE1,
    without_checkpoints,
)
from cocon.registry.published_models import view_name

#: A data set with one of these names would have a target named like a rule, such as pretrain_stage1.
_NAMES_OF_RULES = {"stage1", "persons", "shards", "backends", "pairs"}
#: The keys that say where encoders come from, which ``based_on`` does not hand on.
_KEYS_OF_ENCODERS = {"pretrain_on", "encoders", "start_from"}
#: The two keys of a sweep that are none of a recipe: the set of views, and the amount of training labels.
SWEPT_VIEWS = "views"
SWEPT_LABELS = "labels"


def changes_of_recipe(changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the changes of a variant without those of its views and labels."""
    return {key: value for key, value in changes.items() if key not in (SWEPT_VIEWS, SWEPT_LABELS)}


class Variant(NamedTuple):
    """A data set of a sweep: the ``original`` one, with ``changes`` of its recipe, views or labels."""

    original: str
    changes: Mapping[str, Any]


class Ablation(Section):
    """What each loss term contributes: several pretrainings with the same budget, over several seeds."""

    dataset: str = Field(examples=["demo"], description="name of the dataset, under datasets")
    # A further method in this default would be trained unasked in every finished ablation.
    pretrainings: tuple[PretrainingName, ...] = Field(
        (RANDOM, *(name for name in PRESETS if name != "cocon_centred")),
        description="encoders that are compared: pretrainings, or the dataset's checkpoints",
    )
    seeds: PositiveInt = Field(3, description="number of repetitions, with the seeds seed, seed + 1, ...")
    protocols: tuple[Protocol, ...] = Field(("linear", "retrieval"), description="ways to evaluate them")
    splits: tuple[Name, ...] = Field(
        (), description="splits of the dataset; empty: all that it is evaluated on"
    )
    sweep: dict[str, tuple[Any, ...]] = Field(
        {},
        description="values to compare, by dotted key of the recipe, or under views (lists of views) or "
        "labels (training labels per class, their share such as 10%, or all); with several keys, all "
        "combinations",
    )
    references: tuple[str, ...] = Field(
        (),
        description="what the rows get paired differences to, named as in the table: pretrainings, variants "
        "such as labels=all, or single rows; empty: the first variant, random, cmc, cpc and cocon",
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
        description="files whose keys apply unless this one sets them; their paths are relative to the "
        "folder of this file, the working folder, or the program's",
    )
    plugins: tuple[Path, ...] = Field(
        (), description="Python files that add your own components, such as an encoder; they are run"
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
    jobs: Jobs = Jobs()
    datasets: dict[Name, Dataset] = Field(
        description="by name; each gives the targets extract_<name>, pretrain_<name> and eval_<name>"
    )
    recipes: dict[Name, Recipe] = Field(
        description="by name; how the videos of a dataset become views, encoders and accuracies"
    )
    ablations: dict[Name, Ablation] = Field({}, description="by name; each gives the target ablation_<name>")
    paper: tuple[str, ...] = Field((), description="datasets that fill the paper's table of results")
    _default_recipes: dict[str, Any] = PrivateAttr(default_factory=dict)
    _users_keys: Collection[str] = PrivateAttr(default=())
    _made: Made = PrivateAttr(default_factory=Made)
    _kept: dict[str, Recipe] = PrivateAttr(default_factory=dict)
    _completed_recipes: dict[str, Recipe] = PrivateAttr(default_factory=dict)
    _chosen_backends: dict[str, dict[str, str]] = PrivateAttr(default_factory=dict)
    _variants: dict[str, Variant] = PrivateAttr(default_factory=dict)
    _variant_recipes: dict[tuple[str, ...], Recipe] = PrivateAttr(default_factory=dict)
    _listed: dict[str, Dataset] = PrivateAttr(default_factory=dict)
    _faults: dict[str, CoConError] = PrivateAttr(default_factory=dict)

    @field_validator("container", "shard_storage", mode="before")
    @classmethod
    def _expanded(cls, value: Any) -> Any:
        if value is None:  # as Snakemake reads `--config container=`
            return ""
        return expanded(value) if isinstance(value, str) else value

    @field_validator("datasets", mode="wrap")
    @classmethod
    def _with_keys_of_bases(cls, sections: Any, validate: ValidatorFunctionWrapHandler) -> Any:
        """Complete the data sets that have ``based_on``, after the others, so that a fault is named once."""
        if not isinstance(sections, Mapping):
            return validate(sections)
        derived = {
            name: section
            for name, section in sections.items()
            if isinstance(section, Mapping) and section.get("based_on")
        }
        bases = {name: section for name, section in sections.items() if name not in derived}
        datasets = validate(bases)
        for name, section in derived.items():
            base = str(section["based_on"])
            if base not in bases:
                raise ValueError(f"{name}.based_on: there is no dataset '{base}' that stands by itself")
            inherited = datasets[base].model_dump(mode="json", exclude_unset=True, exclude=_KEYS_OF_ENCODERS)
            inherited["shards_of"] = datasets[base].shards_of or base
            datasets |= validate({name: {**inherited, **section}})
        return {name: datasets[name] for name in sections}

    @model_validator(mode="after")
    def _fits_together(self, info: ValidationInfo) -> Self:
        """Check that the sections are consistent, and raise the first fault, since later checks rely on it.

        In lenient mode, the validation context converts a fault's text to an error. The affected data sets
        and ablations are then set aside instead.
        """
        self._listed = dict(self.datasets)
        for check in (_unknown_names, _faults_of_bases, _faults_of_trainings, _faults_of_data_sets, _clashes):
            for fault in list(check(self)):
                if info.context is None or fault.stops is None:
                    raise ValueError(fault.text)
                for key in fault.stops:
                    self.set_aside(key, info.context(fault.text))
        return self

    def set_aside(self, key: str, error: CoConError) -> None:
        """Disable ``datasets.NAME``, ``ablations.NAME`` or ``paper`` and its dependants for an error."""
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

    def faults_of_model_views(self, dataset: str) -> list[str]:
        """Describe why no model can be made of a data set's ``model_views``; nothing if one can."""
        if not self.datasets[dataset].model_views or self.swept(dataset, SWEPT_VIEWS):
            return []
        followed = self.recipe_of(self.trained_on(dataset)).clip.follows
        base = self.datasets.get(self.datasets[dataset].based_on)
        if base and base.model_views == self.datasets[dataset].model_views:
            followed = ""  # the user has chosen them for the base; this data set then sees whole frames
        faults = list(
            faults_of_model_views(self.datasets[dataset], self.views_of(dataset).of_video, followed)
        )
        if self.recipe_of(dataset).evaluation.saves_finetuned:
            for view in filter(self.datasets[dataset].model_may_use, self.views_of(dataset).published):
                faults.append(f"a fine-tuned model cannot use {view}; leave it out, or unset model_protocol")
        return faults

    @property
    def variants(self) -> dict[str, Variant]:
        """The data sets that :func:`cocon.config.sweeps.add_variants` has added, by name."""
        return self._variants

    def original_of(self, dataset: str) -> str:
        """Return the data set that a variant of a sweep is derived from; for any other, itself."""
        return self._variants[dataset].original if dataset in self._variants else dataset

    def swept(self, dataset: str, key: str) -> Any:
        """Return the value that a variant of a sweep has for a key, or None if that is not swept."""
        return self._variants[dataset].changes.get(key) if dataset in self._variants else None

    def faulty(self, section: str) -> list[str]:
        """Return the names in the section ``datasets`` or ``ablations`` that were set aside."""
        return [key.removeprefix(f"{section}.") for key in self._faults if key.startswith(f"{section}.")]

    @property
    def listed_datasets(self) -> dict[str, Dataset]:
        """All data sets in the order of the files, also those that were set aside."""
        return self._listed

    @property
    def chosen_backends(self) -> dict[str, dict[str, str]]:
        """The backends that replace the defaults, by data set and view; see :mod:`cocon.config.backends`."""
        return self._chosen_backends

    def views_of(self, dataset: str) -> DatasetViews:
        """Return the views of a data set, by their kind and their use."""
        return DatasetViews(self, dataset, self.swept(dataset, SWEPT_VIEWS))

    def observed_of(self, dataset: str) -> dict[str, ObservedView]:
        """Return the second videos, tracks and sensors of a data set, sorted by name."""
        return dict(sorted(self.datasets[dataset].observed.items()))

    def stored_signals_of(self, dataset: str) -> list[str]:
        """Return the stored views of a data set's tracks and sensors, which have one shard each."""
        section = self.datasets[dataset]
        return [section.stored_view(name) for name, view in section.observed.items() if not view.is_video]

    def pretrains_itself(self, dataset: str) -> bool:
        """Return whether the encoders of a data set's model are pretrained here, on its own videos."""
        is_untrained = self.recipe_of(dataset).evaluation.delivered == RANDOM
        return self.trained_on(dataset) == dataset and not (self.datasets[dataset].encoders or is_untrained)

    def is_taught(self, dataset: str) -> bool:
        """Return whether a data set's classifier takes pseudo-labels from views outside its model."""
        section = self.datasets[dataset]
        evaluation = self.recipe_of(dataset).evaluation
        has_own_clips = isinstance(section, FolderDataset) and section.form == CLIPS
        return has_own_clips and evaluation.self_training and evaluation.ensemble_views == "weighted"

    def recipe_of(self, dataset: str, *, kept_defaults: bool = True) -> Recipe:
        """Return the recipe that a data set is processed with.

        If the model's crops would follow a view that it lacks, they show whole frames, in pretraining too.
        Without ``kept_defaults``, the recipe has the current defaults, not the data set's stored ones.
        """
        recipe = self.written_recipe_of(dataset)
        recipe = self._kept.get(dataset, recipe) if kept_defaults else recipe
        if dataset in self._variants:
            recipe = self._recipe_of_variant(dataset)
        elif backends := self._chosen_backends.get(dataset):
            recipe = recipe.with_backends(backends)
        if precomputed := self.datasets[dataset].precomputed:
            recipe = recipe.with_backends(dict.fromkeys(precomputed, FROM_FILES))
        # Variants keep the framing of their data set, or a table of views would compare framings too.
        predicting = self.views_of(self.original_of(dataset)).of_video_in_model
        has_only_pretrained = not predicting and bool(self.views_of(dataset).of_video)
        if recipe.clip.follows and recipe.clip.follows not in predicting and not has_only_pretrained:
            return recipe.model_copy(update={"clip": recipe.clip.model_copy(update={"framing": "whole"})})
        return recipe

    def written_recipe_of(self, dataset: str) -> Recipe:
        """Return a data set's recipe as the files give it; with ``based_on``, on top of that of its base."""
        section = self.datasets[dataset]
        recipe = self.recipes[section.recipe]
        if not section.based_on:
            return recipe
        if dataset not in self._completed_recipes:
            changes = flat(recipe.model_dump(mode="json", by_alias=True, exclude_unset=True))
            document = self.written_recipe_of(section.based_on).document_with(changes)
            self._completed_recipes[dataset] = Recipe.model_validate(document)
        return self._completed_recipes[dataset]

    def _recipe_of_variant(self, dataset: str) -> Recipe:
        original, changes = self._variants[dataset]
        key = (dataset, *self._chosen_backends.get(original, {}).values())  # these may be chosen later
        if key not in self._variant_recipes:
            self._variant_recipes[key] = Recipe.model_validate(
                self.recipe_of(original).document_with(changes_of_recipe(changes))
            )
        return self._variant_recipes[key]

    def keep_recipe(self, dataset: str, recipe: Recipe) -> None:
        """Give a data set its recipe on top of its stored defaults, see :mod:`cocon.config.defaults`."""
        self._kept[dataset] = recipe

    def note_sources(self, default_recipes: dict[str, Any], users_keys: Collection[str], made: Made) -> None:
        """Note our recipes among those of the files, and the user's keys, such as ``small.clip.stride``."""
        self._default_recipes = default_recipes
        self._users_keys = users_keys
        self._made = made

    @property
    def made(self) -> Made:
        """How the run was made whose kept settings these are; empty for any other settings."""
        return self._made

    @property
    def default_recipes(self) -> dict[str, Any]:
        """The keys that our recipes set, by recipe, without the changes of the user."""
        return self._default_recipes

    def users_values(self, recipe: str) -> dict[str, Any]:
        """Return the values that the user has given to a recipe, by dotted key."""
        given = tuple(f"{key}." for key in self._users_keys)
        values = flat(self.recipes[recipe].document_with({}))
        return {key: value for key, value in values.items() if f"{recipe}.{key}.".startswith(given)}

    def extraction_of(self, dataset: str) -> Extraction:
        """Return how a data set is extracted. A public one keeps its borders, as in all published results."""
        section = self.recipe_of(dataset).extraction
        return section if self.datasets[dataset].own else section.model_copy(update={"cut_borders": False})

    def owner_of_shards(self, dataset: str) -> str:
        """Return the data set whose shards a data set reads: its ``shards_of``, or itself."""
        return self.datasets[dataset].shards_of or dataset

    def shard_count(self, dataset: str) -> int:
        """Return the number of shards per view that a data set reads."""
        return self.datasets[self.owner_of_shards(dataset)].shards

    def finetuned_splits(self, dataset: str, splits: Sequence[str]) -> list[str]:
        """Return those of a data set's evaluated ``splits`` on which protocols train on frames."""
        chosen = self.datasets[dataset].finetune_splits
        return [split for split in splits if split in chosen] or list(splits)

    def compares_pretrainings(self, dataset: str) -> bool:
        """Return whether a data set's frozen encoders are compared with CPC, or with those of its base."""
        trained = PRESETS.keys() & self.recipe_of(dataset).evaluation.pretrainings
        return trained > {CPC} or bool(self.datasets[dataset].based_on)

    def trained_on(self, dataset: str) -> str:
        """Return the data set whose encoders a data set evaluates: its ``pretrain_on``, or itself."""
        return self.datasets[dataset].pretrain_on or dataset


class _Fault(NamedTuple):
    """An inconsistency in the configuration.

    Attributes:
        text: a sentence that begins with the faulty key.
        stops: the keys of the data sets or ablations that it affects, or None if it affects all.
    """

    text: str
    stops: list[str] | None


def _references(config: Config) -> Iterator[tuple[str, str, str]]:
    """Yield every reference to a data set as (referring section, its key, name of the data set)."""
    yield from (("paper", "paper", name) for name in config.paper)
    for name, ablation in config.ablations.items():
        yield f"ablations.{name}", f"ablations.{name}.dataset", ablation.dataset
    for name in config.datasets:
        yield f"datasets.{name}", f"datasets.{name}.pretrain_on", config.trained_on(name)
        yield f"datasets.{name}", f"datasets.{name}.shards_of", config.owner_of_shards(name)
        if base := config.datasets[name].based_on:
            yield f"datasets.{name}", f"datasets.{name}.based_on", base


def _unknown_names(config: Config) -> Iterator[_Fault]:
    """Yield the references to recipes and data sets that do not exist."""
    for name, dataset in config.datasets.items():
        if dataset.recipe not in config.recipes:
            key = f"datasets.{name}"
            known = ", ".join(sorted(config.recipes))
            yield _Fault(f"{key}.recipe: no recipe '{dataset.recipe}' (there are: {known})", [key])
    for user, key, name in _references(config):
        if name not in config.datasets:
            yield _Fault(f"{key}: no dataset '{name}'", [user])
    yield from _unknown_pretrainings(config)


def _unknown_pretrainings(config: Config) -> Iterator[_Fault]:
    """Yield the rows of tables that are neither pretrainings nor checkpoints."""
    lists = {}
    for name, ablation in config.ablations.items():
        lists[f"ablations.{name}.pretrainings"] = ablation.pretrainings
    for name, recipe in config.recipes.items():
        for key in ("pretrainings", "finetune_pretrainings"):
            lists[f"recipes.{name}.evaluation.{key}"] = getattr(recipe.evaluation, key)
    checkpoints = [name for section in config.listed_datasets.values() for name in section.checkpoints]
    known = dict.fromkeys([*PRETRAININGS, *checkpoints])
    for key, names in lists.items():
        if unknown := [name for name in names if name not in known]:
            text = f"{key}: no pretraining or checkpoint '{unknown[0]}' (there are: {', '.join(known)})"
            yield _Fault(text, None)
        if key.startswith("recipes.") and names and not without_checkpoints(names):
            text = f"{key}: a checkpoint cannot be the main result; add {RANDOM} or a pretraining"
            yield _Fault(text, None)


def _faults_of_bases(config: Config) -> Iterator[_Fault]:
    """Yield faults for recipes that contradict those which they are laid on top of."""
    for name, dataset in config.datasets.items():
        try:
            config.written_recipe_of(name)
        except ValidationError as error:
            problem = error.errors()[0]["msg"].removeprefix("Value error, ")
            text = f"recipes.{dataset.recipe} does not fit the recipe of {dataset.based_on}: {problem}"
            yield _Fault(text, [f"datasets.{name}"])


def _faults_of_data_sets(config: Config) -> Iterator[_Fault]:
    for name in config.datasets:
        for text in (*_misfits(config, name), *_faults_of_published_models(config, name)):
            yield _Fault(text, [f"datasets.{name}"])
        for text in config.faults_of_model_views(name):
            yield _Fault(f"datasets.{name}.model_views: {text}", [f"datasets.{name}"])


def _misfits(config: Config, name: str) -> Iterator[str]:
    """Yield the mismatches between a data set and the shards and encoders that it reads."""
    dataset = config.datasets[name]
    key = f"datasets.{name}"
    views = config.views_of(name).of_video
    other = config.owner_of_shards(name)
    source = config.trained_on(name)
    owner = config.datasets[other]
    recipe = config.written_recipe_of(name)
    if owner.shards_of or owner.kind != dataset.kind:
        yield f"{key}.shards_of: '{other}' must be of the kind {dataset.kind}, with its own shards"
    if isinstance(owner, DemoDataset) and isinstance(dataset, DemoDataset):
        ours = dataset.rendered_as()
        theirs = owner.rendered_as()
        if different := [setting for setting in ours if ours[setting] != theirs[setting]]:
            yield f"{key}.shards_of: '{other}' has a different {different[0]}, and so different videos"
    if owner.chosen_classes and not (
        dataset.chosen_classes and dataset.chosen_classes <= owner.chosen_classes
    ):
        yield f"{key}.shards_of: '{other}' keeps only some classes; set {key}.classes to these, or to fewer"
    added = set(views) - set(config.views_of(other).of_video) if dataset.based_on else set()
    if lacking := {*views, *dataset.observed} - {*config.views_of(other).of_video, *owner.observed, *added}:
        yield f"{key}.shards_of: '{other}' lacks the view {min(lacking)}"
    for view in sorted(added):
        as_extracted = getattr(config.written_recipe_of(other).extraction, view)
        if view in dataset.precomputed:
            yield f"{key}.precomputed: '{other}' makes its shards, so give {view} to that dataset"
        elif getattr(recipe.extraction, view) != as_extracted:
            yield (
                f"recipes.{dataset.recipe}.extraction.{view}: '{other}' extracts the views of {name}, so "
                f"move these keys to recipes.{owner.recipe}"
            )
    if lacking := {*views, *dataset.observed} - {
        *config.views_of(source).of_video,
        *config.observed_of(source),
    }:
        yield f"{key}: its view {min(lacking)} is not pretrained on '{source}'"
    if unused := dataset.precomputed.keys() - set(config.views):
        yield f"{key}.precomputed: {min(unused)} is not among the top-level views"
    if dataset.splits and (others := set(dataset.finetune_splits) - set(dataset.splits)):
        yield f"{key}.finetune_splits: '{min(others)}' is not among its splits"
    is_source = any(section.pretrain_on == name for section in config.datasets.values())
    if dataset.observed and dataset.form != CLIPS and recipe.evaluation.of_clips:
        yield f"{key}.observed: the recipe '{dataset.recipe}' evaluates clips; choose the recipe 'recordings'"
    if recipe.evaluation.saves_finetuned and dataset.form != CLIPS:
        yield f"recipes.{dataset.recipe}.evaluation.model_protocol is for clips, and {name} has recordings"
    if recipe.evaluation.saves_finetuned and dataset.is_multi_label:
        yield f"recipes.{dataset.recipe}.evaluation.model_protocol: fine-tuning needs one label per clip"
    if recipe.clip.framing != "centre":  # other framings scale their crops
        return
    for view in views:
        crop = recipe.clip.crop_of(view)
        stored = getattr(config.written_recipe_of(other).extraction, view).short_side
        if crop > stored and not (is_source and recipe.pretraining.scales_all_crops_of(view)):
            yield (
                f"recipes.{dataset.recipe}.clip.crop.{view}: {crop} px do not fit into the frames of "
                f"{name}, whose shorter side has {stored} px "
                f"(recipes.{owner.recipe}.extraction.{view}.short_side)"
            )


def _faults_of_published_models(config: Config, name: str) -> Iterator[str]:
    """Yield faults for pretrained models whose views would have the same name, or no shards."""
    key = f"datasets.{name}.published_models"
    other = config.owner_of_shards(name)
    taken: dict[str, str] = {}
    for source in config.datasets[name].published_models:
        view = view_name(source)
        if view in taken:
            yield f"{key}: '{taken[view]}' and '{source}' would both be the view {view}; leave one out"
        elif source not in config.datasets[other].published_models:
            yield f"{key}: '{other}', whose shards it reads (shards_of), lacks the model '{source}'"
        taken[view] = source


def _trained(config: Config, *, unnamed: bool) -> Iterator[tuple[str, str, list[str]]]:
    """Yield each evaluated pretraining as (recipe, name, keys of the sections that evaluate it).

    ``unnamed`` includes the ablations that name no pretrainings, and so compare the default ones.
    """
    for key, ablation in config.ablations.items():
        if unnamed or "pretrainings" in ablation.model_fields_set:
            recipe = config.datasets[ablation.dataset].recipe
            names = without_checkpoints(ablation.pretrainings)
            yield from ((recipe, name, [f"ablations.{key}"]) for name in names)
    for recipe, settings in config.recipes.items():
        users = [f"datasets.{name}" for name, dataset in config.datasets.items() if dataset.recipe == recipe]
        for protocol in settings.evaluation.protocols:
            names = without_checkpoints(settings.evaluation.evaluated_by(protocol))
            yield from ((recipe, name, users) for name in names)


def _faults_of_trainings(config: Config) -> Iterator[_Fault]:
    """Yield faults for batches that do not hold whole videos, and for stages with mixed units of length."""
    # An ablation that names no pretrainings may never be run, so its default causes no fault here.
    for recipe, name, users in _trained(config, unnamed=False):
        batch = config.recipes[recipe].pretraining.stage2.batch_size
        clips = PRETRAININGS[name].clips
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
    """Yield faults for names of data sets and custom protocols that would collide in the rules."""
    for name in config.listed_datasets:
        if name in _NAMES_OF_RULES or name.startswith(("stage2", "pairs_")):
            yield _Fault(f"datasets.{name}: a step of the workflow has this name; choose another one", None)
    kinds: dict[str, str] = {}
    for name, recipe in config.recipes.items():
        for protocol, variant in recipe.evaluation.own.items():
            if kinds.setdefault(protocol, variant.like) != variant.like:
                text = (
                    f"recipes.{name}.evaluation.own.{protocol} is like {variant.like}, but in another "
                    f"recipe it is like {kinds[protocol]}; give them different names"
                )
                yield _Fault(text, None)
