"""Starts a project, for ``cocon run FOLDER`` and for ``fit``: its table, its settings and its targets."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from cocon.config.load import with_known_files
from cocon.config.schema import Columns, Config, FolderDataset
from cocon.config.usual_recipes import RECIPE
from cocon.datasets.frame_folders import are_named_by_time, reading_of
from cocon.datasets.joined_clips import refuse_joined_clips
from cocon.datasets.listing import Listing
from cocon.datasets.manifest import Video
from cocon.datasets.precomputed import with_precomputed
from cocon.datasets.registry import listing_of
from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.own.folder.followed_table import start_following
from cocon.own.folder.known_clips import forget_known_clips, known_clips_file
from cocon.own.folder.signal_folders import OF_SIGNALS, holds_signals
from cocon.own.partners.given_views import GivenViews
from cocon.own.setup.chooser import Chooser, Given
from cocon.own.setup.new_settings import NewSettings
from cocon.own.setup.new_table import (
    common_folder,
    goes_on_following,
    has_class_folders,
    table_in_words,
    write_table_of_folder,
    write_table_of_given,
)
from cocon.own.setup.subjects import Subjects
from cocon.own.split.account import groups_in_words, readings_to_keep
from cocon.registry.commands import all_commands
from cocon.registry.forms import all_forms, code_or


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
    model_views: Sequence[str] = (),
    overrides: Mapping[str, Any] | None = None,
    overwrite: bool = False,
    choose_again: bool = False,
    subjects: Subjects | None = None,
    download: bool = True,
    views: GivenViews | None = None,
    motifs: int | None = None,
    group_by: Sequence[str] | None = None,
    is_repeated: bool = False,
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
        model_views: if any are named, other pretrained models need not be within reach.
        overrides: changes of the configuration, which are written into the settings.
        overwrite: whether existing files are replaced, except for a table that follows the same folder.
            Otherwise only missing ones are written.
        choose_again: whether existing settings are replaced, while an existing table stays.
        subjects: what the videos show; None decides by a few frames.
        download: whether networks may be downloaded or looked up online.
        views: tracks and sensors beside the videos. A folder without videos may hold such files itself.
        motifs: the number of motifs to find. If it is given, the videos are recordings however short they
            are, and subfolders are no classes.
        group_by: the parts of the paths that name a group; None chooses them.
        is_repeated: whether the existing settings were written for these very arguments. With ``overwrite``,
            their choices then stay as long as the same files are listed in the same way.

    Returns:
        The targets to make (see :func:`targets_of`), or an empty list if existing settings were kept.

    Raises:
        DatasetError: there are no videos, or the user's table cannot be used.
        ConfigError: there is no such recipe.
        AssetError: a pretrained model is neither cached nor reachable.
    """
    views = views or GivenViews()
    results = settings.parent / config.results / name
    if isinstance(videos, Path):
        folder = videos
        is_signals = holds_signals(folder, table, views)
    else:
        folder = common_folder(videos)
        is_signals = False
    if is_signals and published_models:
        raise ConfigError(f"pretrained models need videos, and {folder} has only tracks or sensors")

    generated_path = settings.with_suffix(".csv")
    user_gave_table = table is not None
    writes_settings = overwrite or choose_again or not settings.exists()
    writes_table = False
    if not user_gave_table and not is_signals:
        table = generated_path
        writes_table = overwrite or not generated_path.exists()

    new = NewSettings(name, _first_keys(recipe, columns, is_signals), folder, table, settings.parent)
    if group_by is not None:
        new.choose_for_dataset("You have said what names a group.", group_by=list(group_by))
    given = Given(
        table=None if writes_table else table,
        is_own_table=user_gave_table,
        is_folder=isinstance(videos, Path),
        is_signals=is_signals,
        views=views,
        motifs=motifs,
        subjects=subjects,
        names_recipe=bool(recipe),
    )
    if writes_table and isinstance(videos, Path) and not (motifs or views.views or results.exists()):
        refuse_joined_clips(folder)
    # These choices can fail. They come before anything is written, so that corrected options still count.
    if writes_settings:
        if new.recipe not in config.recipes:
            raise ConfigError(f"there is no recipe '{new.recipe}'", f"there are: {', '.join(config.recipes)}")
        if views and not is_signals:
            new.choose_for_dataset("You have given these views.", **views.keys_on_top_of(new.section))
        if are_named_by_time(new.section):
            new.choose_for_dataset("The images are named by their timestamps.", timestamps=True)
        for form in all_forms():
            chooser = code_or(form.chooser, Chooser)(config, new, settings, tell, download, overwrite)
            with reading_of(new.section).applied():
                if chooser.choose_listing(given):
                    break
        if not is_signals:
            chooser.choose_pretrained_models(published_models, overwrite, model_views)

    may_follow = isinstance(videos, Path) and not (user_gave_table or new.section.untrimmed)
    if may_follow and is_signals and writes_settings and has_class_folders(new.section):
        new.choose_table("The folders give the classes of the clips.", generated_path)
        writes_table = overwrite or not generated_path.exists()
    if writes_table and may_follow and overwrite and goes_on_following(settings, new):
        writes_table = False
    if writes_table:
        forget_known_clips(generated_path)
        if isinstance(videos, Path):
            written = write_table_of_folder(new.section, with_classes=not motifs)
        else:
            written = write_table_of_given(new.section, videos)
        tell(table_in_words(new.section, written))
        if may_follow:
            start_following(new.section, new=written)
    if may_follow and new.section.table and known_clips_file(generated_path).exists():
        reason = "Each run updates the table from the folders, and keeps what you have edited in it."
        new.choose_for_dataset(reason, follow_folders=True)
    if not writes_settings:
        return []

    listing = listing_of(with_known_files(new.section, results))
    with_precomputed(listing.stored, new.section.precomputed)  # a wrong folder must not get into the settings
    if is_repeated and new.keep_choices_of(settings):
        tell(f"{settings}: as before, with {_describe(new)}")
        return targets_of(name, new.section, listing)
    if group_by is None and (readings := readings_to_keep(listing.rows)):
        new.choose_for_dataset(groups_in_words(listing.rows), group_by=readings)
    with reading_of(new.section).applied():
        chooser.choose_training(listing, given)
    targets = targets_of(name, new.section, listing)
    description = _describe(new)
    if overrides:
        new.choose("These come from the call of `fit`.", overrides)
    state = "written anew" if overwrite and settings.exists() else "new"
    write_text(settings, new.text(is_kept=not overwrite))
    tell(f"{settings}: {state}, with {description}")
    return targets


def targets_of(name: str, section: FolderDataset, listing: Listing) -> list[str]:
    """Return the workflow's targets for a data set: its report, if it can have one, and its model.

    Args:
        name: the name of the data set.
        section: its settings.
        listing: its videos and events.
    """
    targets = [f"eval_{name}"] if listing.has_report(section) else []
    if "model" in all_commands():  # the pipeline alone ends with the report
        targets.append(f"model_{name}")
    return targets or [f"extract_{name}"]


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
