"""Chooses the settings of a new project of clips. Other forms of data sets extend it."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, NoReturn

from cocon.config.compat.defaults import recipe_as_of
from cocon.config.compat.releases import is_chosen, release_of
from cocon.config.load import first_file
from cocon.config.schema import Config, Recipe
from cocon.config.schema.datasets import ONLY_FOR_RECORDINGS
from cocon.datasets.given_views import GivenViews
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import TRAIN
from cocon.errors import ConfigError
from cocon.files.hub import check_available
from cocon.machine.gpu import find_gpus
from cocon.text.words import counted
from cocon.workflow.new_settings import NewSettings
from cocon.workflow.recipe_choice import PUBLISHED_MODELS, without_persons
from cocon.workflow.subjects import Subjects, subjects_in


class Given(NamedTuple):
    """What the user has given for a new project.

    Attributes:
        table: the table of the videos, or None if it is not written yet.
        is_own_table: whether the table is the user's.
        is_folder: false for a list of videos, whose folder may hold others that must not be used.
        is_signals: whether the folder has tracks or sensors in the place of videos.
        views: tracks and sensors beside the videos.
        motifs: the number of motifs to find, if the user asks for them.
        subjects: what the user says that the videos show, if anything.
        names_recipe: whether the recipe is the user's choice.
    """

    table: Path | None
    is_own_table: bool
    is_folder: bool
    is_signals: bool
    views: GivenViews
    motifs: int | None
    subjects: Subjects | None
    names_recipe: bool


def refuse_motifs(name: str) -> NoReturn:
    """Raise the ConfigError for ``--motifs`` with a data set of clips."""
    raise ConfigError(
        f"--motifs is for recordings, and {name} is a data set of clips",
        "leave out --motifs, or work in another folder and without a table",
    )


@dataclass(frozen=True)
class Chooser:
    """Makes the choices for a new project, and notes each with its reason in ``new``.

    The other attributes are the arguments of :func:`~cocon.workflow.new_project.start_project`.
    """

    config: Config
    new: NewSettings
    settings: Path
    tell: Callable[[str], object]
    download: bool

    @property
    def results(self) -> Path:
        """The folder of the data set's results, which an earlier run may have left."""
        return self.settings.parent / self.config.results / self.new.name

    def choose_listing(self, given: Given) -> bool:
        """Choose which files are used and how, and return whether they are of this form; clips always are.

        Raises:
            ConfigError: the user has asked for something that clips cannot have.
        """
        new = self.new
        if given.views or given.is_signals:
            raise ConfigError(ONLY_FOR_RECORDINGS)
        if given.motifs:
            refuse_motifs(new.name)
        if given.is_own_table:
            reason = "If your table has no column split, a quarter of its groups is tested."
            new.choose_for_dataset(reason, auto_split=True)
        if self._uses_whole_folder(given):
            reason = "Videos of the folder that the table lacks are learned from, without a label."
            new.choose_for_dataset(reason, use_unlabelled=True)
        return True

    def choose_pretrained_models(self, named: Sequence[str] | None, overwrite: bool) -> None:
        """Choose the pretrained models that become frozen views, and check that they are available."""
        models: Sequence[str] = ()
        if named is not None:
            reason = "You have named the pretrained models."
            models = named
        elif self.results.exists() and not overwrite:  # their settings were deleted
            reason = "Results that exist get no further views unasked."
        else:
            reason, models = self._usual_models()
        self.new.choose_for_dataset(reason, published_models=list(models))
        if self.download and not overwrite:
            check_available(models)

    def choose_training(self, listing: Listing, given: Given) -> None:
        """Choose all that depends on the listed videos: recipe, views, shards and batches."""
        self._keep_usual_or_named_recipe(listing, given)
        # One shard has 200 clips. Small sets get up to 8, so that several cores have work, of at least 30.
        videos = len(listing.stored)
        self._choose_shards(max(math.ceil(videos / 200), min(8, videos // 30)), counted(videos, "video"))
        self._choose_precision()
        self._choose_batches(self._recipe_as_begun(), listing, "videos")

    def _uses_whole_folder(self, given: Given) -> bool:
        return given.is_folder and is_chosen("use_unlabelled", self.results)

    def _usual_models(self) -> tuple[str, Sequence[str]]:
        """Return a reason, and the pretrained models of a project that names none."""
        return "Pretrained models, as further views, improve the labels of clips.", PUBLISHED_MODELS

    def _choose_shards(self, shards: int, amount: str) -> None:
        """Set the number of shards; ``amount`` is the size of the data set in words."""
        reason = f"A shard is the work of one core, and this number suits {amount}."
        self.new.choose_for_dataset(reason, shards=shards)

    def _choose_precision(self) -> None:
        if self.new.section.published_models and self.config.device != "cpu" and find_gpus().cards:
            reason = "This machine has a GPU, and in int8 the pretrained models would run on the CPU."
            self.new.choose_for_recipe(reason, extraction={"published": {"precision": "float32"}})

    def _choose_batches(self, recipe: Recipe, listing: Listing, noun: str) -> None:
        """Shrink the batches that are larger than the number of videos to pretrain on, called ``noun``."""
        available = sum(TRAIN in video.splits.values() for video in listing.pretrained)
        smaller = {}
        for name in ("stage1", "stage2"):
            stage = getattr(recipe.pretraining, name)
            if stage.contrasted_clips(processes=1) > available > 0:
                # Setting it also turns the default of global_batch_size off.
                smaller[name] = {"batch_size": min(available, stage.batch_size)}
        if smaller:
            reason = f"The {noun} to pretrain on do not fill a larger batch."
            self.new.choose_for_recipe(reason, pretraining=smaller)

    def _keep_usual_or_named_recipe(self, listing: Listing, given: Given) -> None:
        if given.names_recipe:
            reason = "You have named the recipe."
        else:
            reason = "This is the usual recipe, for up to some hundred clips."
        self._keep_recipe(reason, listing, given.subjects)

    def _keep_recipe(self, reason: str, listing: Listing, subjects: Subjects | None) -> None:
        """Keep the present recipe, and adapt its views if the videos show no persons."""
        new = self.new
        new.choose_for_dataset(reason, recipe=new.recipe)
        recipes = self.config.recipes | {new.recipe: self._recipe_as_begun()}
        config = self.config.model_copy(update={"recipes": recipes})
        if subjects is None and is_chosen("subjects", self.results):
            subjects = self._detect_subjects(config, new.recipe, listing)
        if subjects == "other":
            new.choose(*without_persons(config, new.name, new.recipe, listing.stored))

    def _detect_subjects(self, config: Config, recipe: str, listing: Listing) -> Subjects | None:
        """Look for persons in a few frames. The finding is told, and noted in the settings."""

        def tell_and_note(finding: str) -> None:
            self.tell(finding)
            self.new.choose(f"{finding}.", {})

        return subjects_in(
            config,
            recipe,
            name=self.new.name,
            videos=listing.stored,
            tell=tell_and_note,
            download=self.download,
        )

    def _recipe_as_begun(self) -> Recipe:
        """Return the chosen recipe with the defaults of the release that began the project."""
        files = [first_file(self.settings.parent)]
        return recipe_as_of(release_of(self.results), self.config, self.new.recipe, files=files)
