"""Starts a project, for ``cocon run FOLDER`` and for ``fit``: its table, its settings and its targets."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from cocon.config import merged
from cocon.config.compat.defaults import recipe_as_of
from cocon.config.compat.releases import is_chosen, release_of
from cocon.config.load import first_file
from cocon.config.schema import Columns, Config, FolderDataset, Recipe
from cocon.config.schema.datasets import ONLY_FOR_RECORDINGS, ObservedView
from cocon.datasets.given_views import GivenViews
from cocon.datasets.manifest import TRAIN, Video
from cocon.datasets.own.folder_table import FolderTable, table_from_folder, table_from_videos
from cocon.datasets.own.observed import with_own_files
from cocon.datasets.own.unlabelled import has_report
from cocon.datasets.registry import Listing, listing_of
from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.files.hub import check_available
from cocon.machine.gpu import find_gpus
from cocon.registry.protocols import STEP
from cocon.registry.views import SWAY, WHOLE
from cocon.signals.matching import signal_files
from cocon.text.words import counted
from cocon.timelines.compat.choices import former_choice
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.recordings.rows import has_times, read_table
from cocon.timelines.recordings.time_step import TimeStep
from cocon.timelines.workflow.motifs import USUAL_MOTIFS, motifs_to_find
from cocon.timelines.workflow.time_step import keys_of_step, step_for
from cocon.workflow.new_settings import NewSettings
from cocon.workflow.observed import OF_SIGNALS, holds_signals, name_of_view
from cocon.workflow.recipe_choice import (
    PUBLISHED_MODELS,
    RECIPE,
    choice_for,
    sign_of_recordings,
    why_clips,
    without_persons,
)
from cocon.workflow.subjects import Subjects, share_of_subject, subjects_in


def start_project(
    config: Config,
    name: str,
    videos: Path | Sequence[Video],
    settings: Path,
    tell: Callable[[str], object],
    *,
    table: Path | None = None,
    columns: Mapping[str, Any] | None = None,
    recipe: str | None = None,
    published_models: Sequence[str] | None = None,
    overrides: Mapping[str, Any] | None = None,
    overwrite: bool = False,
    subjects: Subjects | None = None,
    download: bool = True,
    views: GivenViews | None = None,
    motifs: int | None = None,
) -> list[str]:
    """Write the settings of a new data set and, unless the user has one, the table of its videos.

    Args:
        config: the program's configuration, including ``overrides``.
        name: the name of the data set.
        videos: a folder, whose subfolders are the classes, or the videos with their labels and groups.
        settings: the YAML file to write. The workflow runs in its folder, and a written table gets the same
            name with the suffix ``.csv``.
        tell: is called with each sentence on what was found and written.
        table: the user's own table; if it is given, no table is written.
        columns: how that table is read, as the keys of a data set's ``columns``.
        recipe: the name of the recipe; None chooses one that suits the videos.
        published_models: pretrained models to add as frozen views; None chooses those that suit the videos.
        overrides: changes of the configuration, which are written into the settings.
        overwrite: whether existing files are replaced. Otherwise only missing ones are written.
        subjects: what the videos show; None decides by a few frames.
        download: whether networks may be downloaded or looked up online.
        views: tracks and sensors beside the videos. A folder without videos may hold such files itself.
        motifs: the number of motifs to find. If it is given, the videos are recordings however short they
            are, and subfolders are no classes.

    Returns:
        The targets to make (see :func:`targets_of`), or an empty list if existing settings were kept.

    Raises:
        DatasetError: there are no videos, or the user's table cannot be used.
        ConfigError: there is no such recipe.
        AssetError: a pretrained model is neither cached nor reachable.
    """
    views = views or GivenViews()
    if isinstance(videos, Path):
        folder = videos
        generated_table = None
        is_signals = holds_signals(folder, table, views)
    else:
        folder, generated_table = table_from_videos(videos)
        is_signals = False
    if is_signals and published_models:
        raise ConfigError(f"pretrained models need videos, and {folder} has only tracks or sensors")

    generated_path = settings.with_suffix(".csv")
    user_gave_table = table is not None
    writes_settings = overwrite or not settings.exists()
    writes_table = False
    if not user_gave_table and not is_signals:
        table = generated_path
        writes_table = overwrite or not generated_path.exists()

    new = NewSettings(name, _first_keys(recipe, columns, is_signals), folder, table, settings.parent)
    chooser = _Chooser(config, new, settings, tell, download)
    # These choices can fail. They come before anything is written, so that corrected options still count.
    if writes_settings:
        chooser.check_recipe()
        if is_signals:
            chooser.choose_signals(views, wants_motifs=bool(motifs))
        elif motifs:
            chooser.choose_recordings(views, "you have asked for motifs")
        else:
            existing_table = None if writes_table else table
            chooser.choose_listing(views, existing_table, user_gave_table, isinstance(videos, Path))
        if not is_signals:
            chooser.choose_pretrained_models(published_models, overwrite)
    if writes_table:
        generated_table = generated_table or _generate_table(folder, with_classes=not motifs)
        generated_table.write(generated_path)
        tell(generated_table.describe(generated_path))
    if not writes_settings:
        return []

    listing = listing_of(new.section)
    chooser.choose_motifs(listing, motifs)
    chooser.choose_training(listing, subjects, user_named_recipe=bool(recipe))
    targets = targets_of(name, new.section, listing)
    description = _describe(new)
    if overrides:
        new.choose("These come from the call of `fit`.", overrides)
    write_text(settings, new.text(is_kept=not overwrite))
    tell(f"{settings}: new, with {description}")
    return targets


def targets_of(name: str, section: FolderDataset, listing: Listing) -> list[str]:
    """Return the workflow's targets for a data set: its report, if it can have one, and its model.

    Args:
        name: the name of the data set.
        section: its settings.
        listing: its videos and events.
    """
    if listing.has_events or motifs_to_find(section, listing) or has_report(section, listing.videos):
        return [f"eval_{name}", f"model_{name}"]
    return [f"model_{name}"]


def check_motifs_possible(name: str, section: FolderDataset, listing: Listing) -> None:
    """Raise ConfigError unless a data set has recordings without events, as ``--motifs`` needs.

    Args:
        name: the name of the data set.
        section: its settings.
        listing: its videos and events.
    """
    hint = "leave out --motifs, or work in another folder and without a table"
    if not section.untrimmed:
        raise ConfigError(f"--motifs is for recordings, and {name} is a data set of clips", hint)
    if listing.has_events:
        raise ConfigError(f"--motifs is for recordings without labels, and {section.table} has some", hint)


def _generate_table(folder: Path, with_classes: bool) -> FolderTable:
    """Return the table of a folder's videos, with its subfolders as the classes or without any label."""
    table = table_from_folder(folder, by_content=with_classes)
    if with_classes:
        return table
    rows = tuple(replace(row, label="", split=TRAIN) for row in table.rows)
    return replace(table, rows=rows, labels=(), without_test=())


def _first_keys(recipe: str | None, columns: Mapping[str, Any] | None, is_signals: bool) -> dict[str, Any]:
    """Return the keys that a data set needs before its videos can be listed."""
    default_recipe = OF_SIGNALS if is_signals else RECIPE
    keys = {"kind": "folder", "recipe": recipe or default_recipe, "shards": 1}
    if named_columns := Columns().changed_by(columns).model_dump(mode="json", exclude_defaults=True):
        keys["columns"] = named_columns
    return keys


def _describe(new: NewSettings) -> str:
    """Return the recipe and the pretrained models in words."""
    description = f"the recipe '{new.recipe}'"
    if models := new.section.published_models:
        description += f" and the pretrained models {', '.join(models)}"
    return description


@dataclass(frozen=True)
class _Chooser:
    """Makes the choices for a new project, and notes each with its reason in ``new``.

    The other attributes are the arguments of :func:`start_project`.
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

    @property
    def settings_of_shards(self) -> Path | None:
        """The settings with which existing shards were extracted, or None if there are no such."""
        if self.settings.exists() and (self.results / "shards").exists():
            return self.settings
        return None

    def check_recipe(self) -> None:
        """Raise ConfigError if the configuration lacks the chosen recipe."""
        if self.new.recipe not in self.config.recipes:
            known = ", ".join(self.config.recipes)
            raise ConfigError(f"there is no recipe '{self.new.recipe}'", f"there are: {known}")

    def choose_signals(self, views: GivenViews, wants_motifs: bool) -> None:
        """Take the folder's tracks or sensors as the recordings; raises ConfigError if they are clips."""
        new = self.new
        reason = "The folder has no videos, so its tracks or channels are the recordings."
        observed = views.on_top_of({name_of_view(new.folder): ObservedView()})
        new.choose_for_dataset(reason, untrimmed=True, observed=observed)
        hint = "give --table a file with the columns video,start,end,label"
        if new.section.table:
            with with_own_files(new.section):
                # A table without any label may still name the groups.
                if not has_times(new.section) and any(row.label for row in read_table(new.section).rows):
                    raise ConfigError(ONLY_FOR_RECORDINGS, hint)
        elif not wants_motifs and len({path.parent for path in signal_files(new.folder)}) > 1:
            hint += f"; or, if the subfolders are no classes, add --motifs {USUAL_MOTIFS}"
            raise ConfigError(ONLY_FOR_RECORDINGS, hint)

    def choose_recordings(self, views: GivenViews, cause: str) -> None:
        """Take the videos as whole recordings, with these tracks and sensors; ``cause`` is a clause."""
        reason = f"The videos are stored whole, as recordings, since {cause}."
        self.new.choose_for_dataset(reason, untrimmed=True)
        if views:
            reason = "You have given these tracks or sensors."
            self.new.choose_for_dataset(reason, observed=views.on_top_of({}))

    def choose_listing(
        self, views: GivenViews, table: Path | None, user_gave_table: bool, user_gave_folder: bool
    ) -> None:
        """Choose which videos are used, and whether they are clips or recordings.

        Args:
            views: tracks and sensors beside the videos.
            table: the table of the videos, or None if it is not written yet.
            user_gave_table: whether the table is the user's own.
            user_gave_folder: false for a list of videos, whose folder may hold others that must not be used.
        """
        new = self.new
        uses_whole_folder = user_gave_folder and is_chosen("use_unlabelled", self.results)
        section = new.section.model_copy(update={"table": table})
        if uses_whole_folder and (sign := sign_of_recordings(section)):
            self.choose_recordings(views, sign)
            return
        if views:
            raise ConfigError(ONLY_FOR_RECORDINGS)
        if user_gave_table:
            reason = "If your table has no column split, a quarter of its groups is tested."
            new.choose_for_dataset(reason, auto_split=True)
        if uses_whole_folder:
            reason = "Videos of the folder that the table lacks are learned from, without a label."
            new.choose_for_dataset(reason, use_unlabelled=True)

    def choose_pretrained_models(self, named: Sequence[str] | None, overwrite: bool) -> None:
        """Choose the pretrained models that become frozen views, and check that they are available."""
        models: Sequence[str] = ()
        if named is not None:
            reason = "You have named the pretrained models."
            models = named
        elif self.results.exists() and not overwrite:  # their settings were deleted
            reason = "Results that exist get no further views unasked."
        elif self.new.section.untrimmed and is_chosen("published_models", self.results):
            reason = "Pretrained models do not improve the timelines of recordings."
        else:
            reason = "Pretrained models, as further views, improve the labels of clips."
            models = PUBLISHED_MODELS
        self.new.choose_for_dataset(reason, published_models=list(models))
        if self.download and not overwrite:
            check_available(models)

    def choose_motifs(self, listing: Listing, count: int | None) -> None:
        """Let recordings without events get motifs: as many as the user asks for, or the usual number."""
        if count:
            check_motifs_possible(self.new.name, self.new.section, listing)
        elif listing.untrimmed and not listing.has_events and is_chosen("motifs", self.results):
            count = USUAL_MOTIFS
        if count:
            reason = "Until a table has events, the model finds this many recurring behaviours by itself."
            self.new.choose_for_dataset(reason, motifs=count)

    def choose_training(self, listing: Listing, subjects: Subjects | None, user_named_recipe: bool) -> None:
        """Choose all that depends on the listed videos: recipe, views, shards, time step and batches.

        Args:
            listing: the videos and events of the data set.
            subjects: what the user says that the videos show, if anything.
            user_named_recipe: whether the recipe is the user's choice.
        """
        new = self.new
        recordings = listing.untrimmed if is_chosen("time_step", self.results) else None
        step = step_for(recordings, self.settings_of_shards, new.name)
        if not new.section.in_place_of_videos:
            if user_named_recipe:
                self._keep_recipe("You have named the recipe.", listing, subjects)
            elif reason := why_clips(self.config, listing, self.results):
                self._keep_recipe(reason, listing, subjects)
            else:
                self._choose_recipe_for_recordings(listing, subjects, step)
            _choose_shards(new, listing)
        if new.section.published_models and self.config.device != "cpu" and find_gpus().cards:
            reason = "This machine has a GPU, and in int8 the pretrained models would run on the CPU."
            new.choose_for_recipe(reason, extraction={"published": {"precision": "float32"}})
        recipe = _choose_step(new, self._recipe_as_begun(), step)
        _choose_batches(new, recipe, listing)
        if listing.untrimmed and is_chosen("extra_views", self.results):
            _choose_extra_views(new, listing.untrimmed)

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

    def _choose_recipe_for_recordings(
        self, listing: Listing, subjects: Subjects | None, step: TimeStep
    ) -> None:
        """Choose the recipe, views and crops that suit the subject of long recordings."""
        name = self.new.name
        detect = partial(self._detect_subjects, self.config, RECIPE, listing)
        if is_chosen("crops", self.results):
            subjects = subjects or detect()
            choice = choice_for(self.config, name, listing.stored, subjects, share_of_subject(listing.stored))
        else:
            stored = self.settings_of_shards
            choice = former_choice(
                self.config, name, listing, self.results, stored, step.seconds, subjects, detect
            )
        self.new.choose(*choice)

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


def _choose_shards(new: NewSettings, listing: Listing) -> None:
    """Choose one shard per 10 minutes or 200 clips.

    Small sets get up to 8, so that several cores have work, but each has at least 2 minutes or 30 clips.
    """
    videos = len(listing.stored)
    if listing.untrimmed:
        _, stored_seconds = listing.untrimmed.seconds
        minutes = stored_seconds / 60
        shards = min(videos, round(max(1, minutes / 10, min(8, minutes / 2))))
        amount = f"{minutes:,.1f} minutes"
    else:
        shards = max(math.ceil(videos / 200), min(8, videos // 30))
        amount = counted(videos, "video")
    new.choose_for_dataset(f"A shard is the work of one core, and this number suits {amount}.", shards=shards)


def _choose_step(new: NewSettings, recipe: Recipe, step: TimeStep) -> Recipe:
    """Choose a finer time step unless the recipe names its own, and return the recipe with that step."""
    if step.seconds >= STEP or "time_step" in recipe.evaluation.model_fields_set:
        return recipe
    if new.section.in_place_of_videos:
        keys = {"evaluation": {"time_step": step.seconds}}
    else:
        keys = keys_of_step(recipe, step.seconds)
    new.choose_for_recipe(f"The time step is {step.seconds:.2g} s, since {step.reason}.", **keys)
    return Recipe.model_validate(merged(recipe.model_dump(by_alias=True, exclude_unset=True), keys))


def _choose_extra_views(new: NewSettings, listed: Untrimmed) -> None:
    """Add the whole picture for quick events of cropped persons, and the sway of sensors."""
    views: list[str] = []
    reasons = []
    # For slow events the whole picture mainly tells the room: the folds of UR Fall lose up to 3 points of F1.
    if new.in_recipe("clip.framing") == "persons" and new.in_recipe("evaluation.time_step"):
        views += WHOLE.values()
        reasons.append("A crop may miss a quick event of another person, so the whole picture is read too.")
    sensors = [
        name
        for name, view in listed.observed.items()
        if any(file.outline.layout.dimensions == 1 for file in view.files.values())
    ]
    if sensors:
        views += [name + SWAY for name in sensors]
        reasons.append("What a sensor shows at rest is too faint beside its other measures.")
    if views:
        new.choose_for_dataset(" ".join(reasons), extra_views=views)


def _choose_batches(new: NewSettings, recipe: Recipe, listing: Listing) -> None:
    """Shrink the batches that are larger than the number of videos to pretrain on."""
    available = sum(TRAIN in video.splits.values() for video in listing.pretrained)
    smaller = {}
    for name in ("stage1", "stage2"):
        stage = getattr(recipe.pretraining, name)
        if stage.contrasted_clips(processes=1) > available > 0:
            # Setting it also turns the default of global_batch_size off.
            smaller[name] = {"batch_size": min(available, stage.batch_size)}
    if smaller:
        what = "chunks" if listing.untrimmed else "videos"
        new.choose_for_recipe(f"The {what} to pretrain on do not fill a larger batch.", pretraining=smaller)
