"""Starts a project, for ``cocon run FOLDER`` and for ``fit``: its table, its settings and its targets."""

import logging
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
    shows_recordings,
    usual_models,
    why_not_to_choose,
)
from cocon.workflow.subjects import Subjects, settings_of_subjects, subjects_in
from cocon.workflow.time_step import kept_step, keys_of_step, needed_step

log = logging.getLogger(__name__)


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
    views = views or GivenViews()
    if isinstance(videos, Path) and holds_signals(videos, table, views):
        if published_models:
            raise ConfigError(f"pretrained models need videos, and {videos} has only tracks or sensors")
        if not is_new:
            return []
        new, targets = _of_signals(
            config, name, videos, table, settings, recipe or OF_SIGNALS, columns, views
        )
        _write(new, settings, videos, overrides, overwrite)
        tell(f"{settings}: new, with the recipe '{new.recipe}'")
        return targets
    is_there = written.exists() and not overwrite
    if is_new:  # before anything is written, so that other options still count
        check_recipe(config, recipe or RECIPE)
        models, why_models = published_models or (), "You have named the pretrained models."
        if published_models is None:
            known = table or (written if is_there else None)
            models, why_models = _models(videos, known, columns, results, overwrite)
        check_available(models if download and not overwrite and not views else ())
    folder, found = (videos, None) if isinstance(videos, Path) else table_from_videos(videos)
    named = Columns().changed_by(columns).model_dump(mode="json", exclude_defaults=True)
    if not table and not is_there:
        found = found or table_from_folder(folder, by_content=True)
        found.write(written)
        tell(found.describe(written))
    if not is_new:
        return []

    keys = {"kind": "folder", "recipe": recipe or RECIPE, "shards": 1}
    read = {"columns": named} if named else {}
    new = NewSettings(name, {**keys, **_paths(folder, table or written, workdir), **read})
    section = FolderDataset.model_validate({**keys, "videos": folder, "table": table or written, **read})
    # Beside given videos there may be others that must not be learned from.
    whole_folder = isinstance(videos, Path) and is_chosen("use_unlabelled", results)
    section = _choose_listing(new, section, own_table=bool(table), whole_folder=whole_folder)
    if views:
        if not section.untrimmed:
            raise ConfigError(ONLY_FOR_RECORDINGS)
        observed = views.on_top_of({})
        new.choose_for_dataset("You have given these tracks or sensors.", observed=observed)
        section = FolderDataset.model_validate(section.model_dump() | {"observed": observed})
    listing = listing_of(section)

    def tell_and_note(finding: str) -> None:
        tell(finding)
        new.choose(f"{finding}.", {})

    is_stored = settings.exists() and (results / "shards").exists()
    step = TimeStep(STEP, "")
    if listing.untrimmed and is_chosen("time_step", results):
        step = kept_step(settings, name) if is_stored else needed_step(listing.untrimmed)
    look = partial(subjects_in, config, name, RECIPE, listing.stored, tell_and_note, download)
    if fixed := _fixed_recipe(config, recipe, bool(listing.untrimmed) and is_chosen("recipe", results)):
        new.choose_for_dataset(fixed[1], recipe=fixed[0])
    elif is_chosen("crops", results):
        new.choose(*choice_for(config, name, listing.stored, subjects or look()))
    else:
        stored = settings if is_stored else None
        new.choose(*former_choice(config, name, listing, results, stored, step.seconds, subjects, look))
    recipe = new.recipe
    kept = recipe_as_of(release_of(results), config, recipe, [first_file(workdir)])
    config = config.model_copy(update={"recipes": config.recipes | {recipe: kept}})

    _choose_models(new, config, models, why_models)
    _choose_shards(new, listing)
    if step.seconds < STEP and "time_step" not in kept.evaluation.model_fields_set:
        finer = keys_of_step(kept, step.seconds)
        new.choose_for_recipe(f"The time step is {step.seconds:.2g} s, since {step.reason}.", **finer)
        kept = Recipe.model_validate(merged(kept.model_dump(by_alias=True, exclude_unset=True), finer))
    _choose_batches(new, kept, listing)
    if fixed and (subjects or is_chosen("subjects", results)):
        given = config, name, recipe, listing.stored, tell_and_note
        if without_persons := settings_of_subjects(*given, subjects=subjects, download=download):
            new.choose("Without persons there is no pose, and what moves is the subject.", without_persons)
    _write(new, settings, folder, overrides, overwrite)
    pretrained = f" and the pretrained models {', '.join(models)}" if models else ""
    tell(f"{settings}: new, with the recipe '{recipe}'{pretrained}")
    return targets_of(name, section, listing)


def targets_of(name: str, section: FolderDataset, listing: Listing) -> list[str]:
    """The model of a data set and, if its labels allow one, the report."""
    return [
        *[f"eval_{name}"] * (listing.has_events or has_report(section, listing.videos)),
        f"model_{name}",
    ]


def _fixed_recipe(config: Config, named: str | None, of_recordings: bool) -> tuple[str, str] | None:
    """The recipe and its reason, unless recordings are looked at for it."""
    if named:
        return named, "You have named the recipe."
    if not of_recordings:
        return RECIPE, "This is the usual recipe, for up to some hundred clips."
    if reason := why_not_to_choose(config):
        log.warning(reason)
        return RECIPE, reason
    return None


def _write(
    new: NewSettings, path: Path, folder: Path, overrides: Mapping[str, Any] | None, of_fit: bool
) -> None:
    if overrides:
        new.choose("These come from the call of `fit`.", overrides)
    write_text(path, new.text(folder, is_kept=not of_fit))


def _of_signals(
    config: Config,
    name: str,
    folder: Path,
    table: Path | None,
    settings: Path,
    recipe: str,
    columns: Mapping[str, Any] | None,
    views: GivenViews,
) -> tuple[NewSettings, list[str]]:
    """The settings and the targets of a data set without videos."""
    check_recipe(config, recipe)
    keys = {"kind": "folder", "recipe": recipe, "shards": 1, "untrimmed": True}
    keys["observed"] = views.on_top_of({name_of_view(folder): ObservedView()})
    if named := Columns().changed_by(columns).model_dump(mode="json", exclude_defaults=True):
        keys["columns"] = named
    section = FolderDataset.model_validate(keys | {"videos": folder, "table": table})
    with with_own_files(section):
        if not has_times(section):
            raise ConfigError(
                ONLY_FOR_RECORDINGS, "give --table a file with the columns video,start,end,label"
            )
    new, listing = NewSettings(name, keys | _paths(folder, table, settings.parent)), listing_of(section)
    new.choose("The folder has no videos, so its tracks or channels are the recordings.", {})
    assert listing.untrimmed
    is_stored = settings.exists() and (settings.parent / config.results / name / "shards").exists()
    step = kept_step(settings, name) if is_stored else needed_step(listing.untrimmed)
    if step.seconds < STEP and "time_step" not in config.recipes[recipe].evaluation.model_fields_set:
        reason = f"The time step is {step.seconds:.2g} s, since {step.reason}."
        new.choose_for_recipe(reason, evaluation={"time_step": step.seconds})
    _choose_batches(new, config.recipes[recipe], listing)
    return new, targets_of(name, section, listing)


def _paths(folder: Path, table: Path | None, workdir: Path) -> dict[str, str]:
    """The keys ``videos`` and ``table``, as the workflow finds them from its folder."""
    if workdir != Path():
        folder = folder.absolute()
        table = table and (Path(table.name) if table.parent == workdir else table.absolute())
    return {"videos": str(folder)} | ({"table": str(table)} if table else {})


def _models(
    videos: Path | Sequence[Video],
    table: Path | None,
    columns: Mapping[str, Any] | None,
    results: Path,
    overwrite: bool,
) -> tuple[Sequence[str], str]:
    """The pretrained models where the user names none, and why."""
    if results.exists() and not overwrite:  # their settings were deleted
        return (), "Results that exist get no further views unasked."
    if (
        isinstance(videos, Path)
        and is_chosen("published_models", results)
        and not usual_models(videos, table, columns)
    ):
        return (), "Pretrained models do not improve the timelines of recordings."
    return PUBLISHED_MODELS, "Pretrained models, as further views, improve the labels of clips."


def _choose_listing(
    new: NewSettings, section: FolderDataset, *, own_table: bool, whole_folder: bool
) -> FolderDataset:
    """Which videos are used, and whether as clips or as recordings; returns the section with these keys."""
    reasons = {}
    if own_table:
        reasons["auto_split"] = "If your table has no column split, a quarter of its groups is tested."
    if whole_folder:
        reasons["use_unlabelled"] = (
            "Videos of the folder that the table lacks are learned from, without a label."
        )
        if shows_recordings(section.model_copy(update=dict.fromkeys(reasons, True))):
            sign = "the table has times" if has_times(section) else "they are long and have no labels"
            reasons = {"untrimmed": f"The videos are stored whole, as recordings, since {sign}."}
    for key, reason in reasons.items():
        new.choose_for_dataset(reason, **{key: True})
    return section.model_copy(update=dict.fromkeys(reasons, True))


def _choose_models(new: NewSettings, config: Config, models: Sequence[str], reason: str) -> None:
    new.choose_for_dataset(reason, published_models=list(models))
    if models and config.device != "cpu" and find_gpus().cards:
        reason = "This machine has a GPU, and in int8 the pretrained models would run on the CPU."
        new.choose_for_recipe(reason, extraction={"published": {"precision": "float32"}})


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


def _choose_batches(new: NewSettings, recipe: Recipe, listing: Listing) -> None:
    training = sum(TRAIN in video.splits.values() for video in listing.pretrained)
    batches = {"stage1": recipe.pretraining.stage1.batch_size, "stage2": recipe.pretraining.stage2.batch_size}
    if smaller := {stage: {"batch_size": training} for stage, size in batches.items() if size > training > 0}:
        what = "chunks" if listing.untrimmed else "videos"
        new.choose_for_recipe(f"The {what} to pretrain on do not fill a larger batch.", pretraining=smaller)


def check_recipe(config: Config, recipe: str) -> None:
    """Raise a ConfigError unless the configuration has a recipe of this name."""
    if recipe not in config.recipes:
        raise ConfigError(f"there is no recipe '{recipe}'", f"there are: {', '.join(config.recipes)}")
