"""Starts a project, for ``cocon run FOLDER`` and for ``fit``: its table, its settings and its targets."""

from collections.abc import Callable, Mapping, Sequence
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
from cocon.datasets.own.folder_table import table_from_folder, table_from_videos
from cocon.datasets.own.unlabelled import has_report
from cocon.datasets.own.untrimmed.observed import with_own_files
from cocon.datasets.own.untrimmed.rows import has_times
from cocon.datasets.own.untrimmed.time_step import TimeStep
from cocon.datasets.registry import Listing, listing_of
from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.files.hub import check_available
from cocon.machine.gpu import find_gpus
from cocon.registry.protocols import STEP
from cocon.text.words import counted
from cocon.workflow.compat.choices import former_choice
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
from cocon.workflow.time_step import keys_of_step, step_for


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
) -> list[str]:
    """Write the table of some videos, split by content, and the settings of a data set of them.

    Args:
        config: the program's configuration, with the overrides.
        name: of the data set.
        videos: their folder, whose folders are the classes; or the videos with their labels and groups.
        settings: the YAML file to write. The workflow runs in its folder; the table gets its name, as CSV.
        tell: is given each sentence on what was found and written.
        table: the user's table of the folder; then none is written.
        columns: the keys of ``columns`` for that table.
        recipe: its name; None: the one that suits the videos.
        published_models: that are further views; None: those that suit the videos.
        overrides: of the configuration, to be written into the settings.
        overwrite: write the files even if they are there; otherwise only those that are missing.
        subjects: what the videos show; None: a few frames tell.
        download: whether networks may be fetched, or looked up.
        views: tracks and sensors. A folder without videos may hold such files itself.

    Returns:
        The targets to make, see :func:`targets_of`; none if the settings were there, and so decide.

    Raises:
        DatasetError: there are no videos, or the user's table cannot be used.
        ConfigError: there is no such recipe.
        AssetError: a pretrained model of settings that are kept is neither cached nor reachable.
    """
    workdir, written = settings.parent, settings.with_suffix(".csv")
    results, is_new = workdir / config.results / name, overwrite or not settings.exists()
    folder, found = (videos, None) if isinstance(videos, Path) else table_from_videos(videos)
    views = views or GivenViews()
    of_signals = not found and holds_signals(folder, table, views)
    if of_signals and published_models:
        raise ConfigError(f"pretrained models need videos, and {folder} has only tracks or sensors")
    own_table, table = bool(table), table if table or of_signals else written
    lacks_table = not (own_table or of_signals) and (overwrite or not written.exists())
    keys = {"kind": "folder", "recipe": recipe or (OF_SIGNALS if of_signals else RECIPE), "shards": 1}
    if named := Columns().changed_by(columns).model_dump(mode="json", exclude_defaults=True):
        keys["columns"] = named
    new, models = NewSettings(name, keys, folder, table, workdir), published_models or ()
    if is_new:  # before anything is written, so that other options still count
        if new.recipe not in config.recipes:
            raise ConfigError(f"there is no recipe '{new.recipe}'", f"there are: {', '.join(config.recipes)}")
        if of_signals:
            _choose_signals(new, views)
        else:
            # Beside given videos there may be others that must not be learned from.
            whole_folder = not found and is_chosen("use_unlabelled", results)
            _choose_listing(new, views, None if lacks_table else table, own_table, whole_folder)
            reason, models = _models(published_models, new.section.untrimmed, results, overwrite)
            new.choose_for_dataset(reason, published_models=list(models))
        check_available(models if download and not overwrite else ())
    if lacks_table:
        found = found or table_from_folder(folder, by_content=True)
        found.write(written)
        tell(found.describe(written))
    if not is_new:
        return []

    def tell_and_note(finding: str) -> None:
        tell(finding)
        new.choose(f"{finding}.", {})

    listing = listing_of(new.section)
    stored = settings if settings.exists() and (results / "shards").exists() else None
    step = step_for(listing.untrimmed if is_chosen("time_step", results) else None, stored, name)
    look = partial(subjects_in, name=name, videos=listing.stored, tell=tell_and_note, download=download)
    as_begun = partial(recipe_as_of, release_of(results), config, files=[first_file(workdir)])
    if not of_signals:
        if reason := "You have named the recipe." if recipe else why_clips(config, listing, results):
            new.choose_for_dataset(reason, recipe=new.recipe)
            config = config.model_copy(
                update={"recipes": config.recipes | {new.recipe: as_begun(new.recipe)}}
            )
            if (subjects or (is_chosen("subjects", results) and look(config, new.recipe))) == "other":
                new.choose(*without_persons(config, name, new.recipe, listing.stored))
        elif is_chosen("crops", results):
            subjects = subjects or look(config, RECIPE)
            new.choose(*choice_for(config, name, listing.stored, subjects, share_of_subject(listing.stored)))
        else:
            former = config, name, listing, results, stored, step.seconds, subjects
            new.choose(*former_choice(*former, partial(look, config, RECIPE)))
        _choose_shards(new, listing)
    if models and config.device != "cpu" and find_gpus().cards:
        reason = "This machine has a GPU, and in int8 the pretrained models would run on the CPU."
        new.choose_for_recipe(reason, extraction={"published": {"precision": "float32"}})
    _choose_batches(new, _choose_step(new, as_begun(new.recipe), step, of_signals), listing)
    targets, recipe = targets_of(name, new.section, listing), new.recipe
    if overrides:
        new.choose("These come from the call of `fit`.", overrides)
    write_text(settings, new.text(is_kept=not overwrite))
    pretrained = f" and the pretrained models {', '.join(models)}" if models else ""
    tell(f"{settings}: new, with the recipe '{recipe}'{pretrained}")
    return targets


def targets_of(name: str, section: FolderDataset, listing: Listing) -> list[str]:
    """The model of a data set and, if its labels allow one, the report."""
    return [
        *[f"eval_{name}"] * (listing.has_events or has_report(section, listing.videos)),
        f"model_{name}",
    ]


def _choose_signals(new: NewSettings, views: GivenViews) -> None:
    reason = "The folder has no videos, so its tracks or channels are the recordings."
    observed = views.on_top_of({name_of_view(new.folder): ObservedView()})
    new.choose_for_dataset(reason, untrimmed=True, observed=observed)
    with with_own_files(new.section):
        if has_times(new.section):
            return
    raise ConfigError(ONLY_FOR_RECORDINGS, "give --table a file with the columns video,start,end,label")


def _choose_listing(
    new: NewSettings, views: GivenViews, table: Path | None, own_table: bool, whole_folder: bool
) -> None:
    """Which videos are used, and whether as clips or as recordings; by the table, if there is one yet."""
    if whole_folder and (sign := sign_of_recordings(new.section.model_copy(update={"table": table}))):
        new.choose_for_dataset(f"The videos are stored whole, as recordings, since {sign}.", untrimmed=True)
        if views:
            new.choose_for_dataset("You have given these tracks or sensors.", observed=views.on_top_of({}))
        return
    if views:
        raise ConfigError(ONLY_FOR_RECORDINGS)
    if own_table:
        reason = "If your table has no column split, a quarter of its groups is tested."
        new.choose_for_dataset(reason, auto_split=True)
    if whole_folder:
        reason = "Videos of the folder that the table lacks are learned from, without a label."
        new.choose_for_dataset(reason, use_unlabelled=True)


def _models(
    named: Sequence[str] | None, of_recordings: bool, results: Path, overwrite: bool
) -> tuple[str, Sequence[str]]:
    """A reason, and the pretrained models."""
    if named is not None:
        return "You have named the pretrained models.", named
    if results.exists() and not overwrite:  # their settings were deleted
        return "Results that exist get no further views unasked.", ()
    if of_recordings and is_chosen("published_models", results):
        return "Pretrained models do not improve the timelines of recordings.", ()
    return "Pretrained models, as further views, improve the labels of clips.", PUBLISHED_MODELS


def _choose_shards(new: NewSettings, listing: Listing) -> None:
    """One per 10 minutes or 200 clips; small sets get up to 8, each of 2 minutes or 30 clips at least."""
    rows = len(listing.stored)
    if listing.untrimmed:
        minutes = listing.untrimmed.seconds[1] / 60
        shards, amount = (
            min(rows, round(max(1, minutes / 10, min(8, minutes / 2)))),
            f"{minutes:,.1f} minutes",
        )
    else:
        shards, amount = max(-(-rows // 200), min(8, rows // 30)), counted(rows, "video")
    new.choose_for_dataset(f"A shard is the work of one core, and this number suits {amount}.", shards=shards)


def _choose_step(new: NewSettings, recipe: Recipe, step: TimeStep, of_signals: bool) -> Recipe:
    """A finer time step, unless the recipe names its own; returns the recipe with it."""
    if step.seconds >= STEP or "time_step" in recipe.evaluation.model_fields_set:
        return recipe
    keys = {"evaluation": {"time_step": step.seconds}} if of_signals else keys_of_step(recipe, step.seconds)
    new.choose_for_recipe(f"The time step is {step.seconds:.2g} s, since {step.reason}.", **keys)
    return Recipe.model_validate(merged(recipe.model_dump(by_alias=True, exclude_unset=True), keys))


def _choose_batches(new: NewSettings, recipe: Recipe, listing: Listing) -> None:
    training = sum(TRAIN in video.splits.values() for video in listing.pretrained)
    batches = {"stage1": recipe.pretraining.stage1.batch_size, "stage2": recipe.pretraining.stage2.batch_size}
    if smaller := {stage: {"batch_size": training} for stage, size in batches.items() if size > training > 0}:
        what = "chunks" if listing.untrimmed else "videos"
        new.choose_for_recipe(f"The {what} to pretrain on do not fill a larger batch.", pretraining=smaller)
