"""Chooses the settings of a new project of clips. Other forms of data sets extend it."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, NoReturn

from cocon.classifiers.costs import cost_of
from cocon.config.defaults import recipe_as_begun
from cocon.config.schema import Config, Recipe
from cocon.config.schema.observed import ObservedView
from cocon.config.usual_recipes import OF_OBSERVED_VIEWS, RECIPE
from cocon.datasets.listing import Listing
from cocon.errors import ConfigError
from cocon.files.hub import check_available
from cocon.machine.gpu.choice import find_gpus
from cocon.own.folder.signal_folders import name_of_view
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.new_settings import NewSettings
from cocon.own.setup.recipe_choice import PUBLISHED_MODELS, VIDEO_MODEL, without_persons
from cocon.own.setup.subjects import Subjects, has_colours, subjects_in
from cocon.own.tables.table_survey import sign_of_several_labels
from cocon.registry.forms import CLIPS
from cocon.registry.pretrainings import RANDOM
from cocon.registry.published_models import PINNED, view_name
from cocon.registry.views import PHOTOGRAPH
from cocon.text.words import counted

#: The pretraining of a data set that has only one tracker or sensor.
_OF_SINGLE_VIEW = "nce"


class Given(NamedTuple):
    """What the user has given for a new project.

    Attributes:
        table: the table of the videos, or None if it is not written yet.
        is_own_table: whether the table is the user's.
        is_folder: false for a list of videos, whose folder may hold others that must not be used.
        is_signals: whether the folder has tracks or sensors in the place of videos.
        views: second videos, tracks and sensors beside the videos.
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
        f"--motifs is for recordings, and {name} is a dataset of clips",
        "leave out --motifs, or work in another folder and without a table",
    )


@dataclass(frozen=True)
class Chooser:
    """Makes the choices for a new project, and notes each with its reason in ``new``.

    With ``is_fit``, advice names the arguments of Python's ``fit`` in the place of options.
    The other attributes are the arguments of :func:`~cocon.own.setup.new_project.start_project`.
    """

    config: Config
    new: NewSettings
    settings: Path
    tell: Callable[[str], object]
    download: bool
    is_fit: bool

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
        if given.is_signals:
            observed = given.views.on_top_of({name_of_view(new.folder): ObservedView()})
            reason = "The folder has no videos, so its tracks or channels are the clips."
            new.choose_for_dataset(reason, observed=observed)
        if given.motifs:
            refuse_motifs(new.name)
        if given.is_own_table:
            reason = "If your table has no column split, a quarter of its groups is tested."
            new.choose_for_dataset(reason, auto_split=True)
            self._choose_multi_label()
        if given.is_folder:
            reason = "Videos of the folder that the table lacks are used for training, without a label."
            new.choose_for_dataset(reason, use_unlabelled=True)
        return True

    def choose_pretrained_models(
        self, named: Sequence[str] | None, overwrite: bool, model_views: Sequence[str] = ()
    ) -> None:
        """Choose the pretrained models for frozen views, and check that the used ones are available."""
        if named is not None:
            reason = "You have named the pretrained models."
            models = named
        else:
            reason, models = self._usual_models(are_used=not model_views)
        self.new.choose_for_dataset(reason, published_models=list(models))
        left_out = [model for model in named or () if model_views and view_name(model) not in model_views]
        if left_out and self.new.section.form == CLIPS:
            reason = "Pretrained models outside model_views help to label the unlabelled clips."
            self.new.choose_for_dataset(reason, published_teachers=True)
        if self.download and not overwrite and not self.config.container:  # that has its own packages
            section = self.new.section.model_copy(update={"model_views": tuple(model_views)})
            sources = section.published_views
            check_available([source for view, source in sources.items() if section.model_may_use(view)])

    def choose_training(self, listing: Listing, given: Given) -> None:
        """Choose all that depends on the listed videos: recipe, views and shards."""
        if self.new.section.observed and not given.names_recipe:
            self._choose_recipe_for_observed_views(listing, given.subjects)
        elif not given.is_signals:
            self._keep_usual_or_named_recipe(listing, given)
        if given.is_signals and len(self.new.section.observed) == 1:
            reason = "A single view has no other to be contrasted with."
            self.new.choose_for_recipe(reason, evaluation={"pretrainings": [RANDOM, _OF_SINGLE_VIEW]})
        # One shard has 200 clips. Small sets get up to 8, so that several cores have work, of at least 30.
        videos = len(listing.stored)
        self._choose_shards(max(math.ceil(videos / 200), min(8, videos // 30)), counted(videos, "video"))
        self._choose_precision()

    def _choose_multi_label(self) -> None:
        section = self.new.section
        if not section.is_multi_label and (sign := sign_of_several_labels(section)):
            reason = f"{sign}, so a clip may have several labels, or none."
            self.new.choose_for_dataset(reason, multi_label=True)
            deletion = "" if self.is_fit else f" and delete {self.settings.name}"
            self.tell(f"{reason} If that is a mistake, correct the table{deletion}.")

    def _usual_models(self, are_used: bool) -> tuple[str, Sequence[str]]:
        """Return a reason, and the pretrained models of a project that names none.

        Unless they ``are_used`` by its model, nothing is said about them.
        """
        reason = "Pretrained models, as further views, improve the labels of clips."
        all_models = (*PUBLISHED_MODELS, VIDEO_MODEL)
        if self._has_gpu():
            return reason, all_models
        if not are_used:
            return reason, PUBLISHED_MODELS
        option = f"--published-models {','.join(all_models)}"
        argument = f"published_models={list(all_models)}"
        self.tell(
            f"Without a GPU, V-JEPA 2 is left out; {argument if self.is_fit else option} adds it, for "
            f"{PINNED[VIDEO_MODEL].size / 1e9:.1f} GB and about {cost_of([VIDEO_MODEL])} CPU minutes per "
            "minute of video"
        )
        return reason, PUBLISHED_MODELS

    def _has_gpu(self) -> bool:
        return self.config.device != "cpu" and bool(find_gpus().cards)

    def _choose_shards(self, shards: int, amount: str) -> None:
        """Set the number of shards; ``amount`` is the size of the data set in words."""
        reason = f"A shard is the work of one core, and this number suits {amount}."
        self.new.choose_for_dataset(reason, shards=shards)

    def _choose_precision(self) -> None:
        if self.new.section.published_models and self._has_gpu():
            reason = "This machine has a GPU, and in int8 the pretrained models would run on the CPU."
            self.new.choose_for_recipe(reason, extraction={"published": {"precision": "float16"}})

    def _choose_recipe_for_observed_views(self, listing: Listing, subjects: Subjects | None) -> None:
        """Choose the recipe, and the few views that are still inferred from the videos."""
        new = self.new
        # A user's own config.yaml may lack it.
        recipe = OF_OBSERVED_VIEWS if OF_OBSERVED_VIEWS in self.config.recipes else RECIPE
        new.choose_for_dataset("The clips have other modalities.", recipe=recipe)
        if new.section.in_place_of_videos:
            return
        if subjects is None and has_colours(listing.stored):  # the detector is made for photographs
            subjects = self._detect_subjects(self.config, recipe, listing)
        wanted = {PHOTOGRAPH, "pose"} if subjects == "persons" else {PHOTOGRAPH}
        if views := [view for view in self.config.views if view in wanted]:
            reason = "Extra modalities replace inferred views, except the poses of persons in colour videos."
            new.choose_for_dataset(reason, views=views)

    def _keep_usual_or_named_recipe(self, listing: Listing, given: Given) -> None:
        if given.names_recipe:
            reason = "You have named the recipe."
        else:
            reason = "This is the usual recipe, for up to a few hundred clips."
        self._keep_recipe(reason, listing, given.subjects)

    def _keep_recipe(self, reason: str, listing: Listing, subjects: Subjects | None) -> None:
        """Keep the present recipe, and adapt its views if the videos show no persons."""
        new = self.new
        new.choose_for_dataset(reason, recipe=new.recipe)
        recipes = self.config.recipes | {new.recipe: self._recipe_as_begun()}
        config = self.config.model_copy(update={"recipes": recipes})
        if subjects is None:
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
            is_fit=self.is_fit,
        )

    def _recipe_as_begun(self) -> Recipe:
        """Return the chosen recipe with the defaults that its results have stored, if there are any."""
        return recipe_as_begun(self.config, self.new.recipe, self.results)
