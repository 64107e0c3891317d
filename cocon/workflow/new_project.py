"""Starts a project, for ``cocon run FOLDER`` and for ``fit``: its table, its settings and its targets."""

import copy
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from cocon.compat.releases import is_chosen
from cocon.config import merged
from cocon.config.schema import Columns, Config, FolderDataset
from cocon.datasets.manifest import TRAIN, Video
from cocon.datasets.own.folder_table import table_from_folder, table_from_videos
from cocon.datasets.own.unlabelled import has_report
from cocon.datasets.registry import Listing, listing_of
from cocon.errors import ConfigError
from cocon.files import write_text
from cocon.machine.gpu import find_gpus
from cocon.workflow.recipe_choice import (
    PUBLISHED_MODELS,
    RECIPE,
    is_free_to_choose,
    recipe_of_recordings,
    shows_recordings,
)
from cocon.workflow.subjects import Subjects, settings_of_subjects, subjects_in

_HEADER = """\
# Settings for `cocon run {folder}`, on top of those of the program; yours to change.
# The last line, without its #, is an example: another value in the recipe.
"""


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
    published_models: Sequence[str] = PUBLISHED_MODELS,
    overrides: Mapping[str, Any] | None = None,
    overwrite: bool = False,
    subjects: Subjects | None = None,
    download: bool = True,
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
        published_models: that are further views.
        overrides: of the configuration, to be written into the settings.
        overwrite: write the files even if they are there; otherwise only those that are missing.
        subjects: what the videos show; None: a few frames tell.
        download: whether the network that tells may be fetched.

    Returns:
        The targets to make, see :func:`targets_of`; none if the settings were there, and so decide.

    Raises:
        DatasetError: there are no videos, or the user's table cannot be used.
        ConfigError: there is no such recipe.
    """
    new_settings, workdir = overwrite or not settings.exists(), settings.parent
    given, recipe = recipe, recipe or RECIPE
    if new_settings:  # before anything is written
        check_recipe(config, recipe)
    folder, found = (videos, None) if isinstance(videos, Path) else table_from_videos(videos)
    chosen = Columns().changed_by(columns).model_dump(mode="json", exclude_defaults=True)
    read: dict[str, Any] = {"columns": chosen} if chosen else {}
    own = read | ({"auto_split": True} if table else {})
    # Beside given videos there may be others that must not be learned from.
    results = workdir / config.results / name
    if not found and is_chosen("use_unlabelled", results):
        own["use_unlabelled"] = True
    if not table:
        table = settings.with_suffix(".csv")
        if overwrite or not table.exists():
            found = found or table_from_folder(folder, by_content=True)
            found.write(table)
            tell(found.describe(table))
    if not new_settings:
        return []
    section = FolderDataset(kind="folder", recipe=recipe, shards=1, videos=folder, table=table, **own)
    if section.use_unlabelled and shows_recordings(section):
        own = read | {"untrimmed": True}
        section = FolderDataset(kind="folder", recipe=recipe, shards=1, videos=folder, table=table, **own)
    listing = listing_of(section)
    listed = listing.stored
    if listing.untrimmed and is_chosen("recipe", results) and not given and is_free_to_choose(config):
        subjects = subjects or subjects_in(config, name, recipe, listed, tell, download)
        recipe = recipe_of_recordings(listed, persons=subjects == "persons")
    if workdir != Path():  # the workflow reads paths from there
        folder, table = folder.absolute(), Path(table.name) if table.parent == workdir else table.absolute()
    training = sum(TRAIN in video.splits.values() for video in listing.pretrained)
    document = settings_for(config, name, folder, table, recipe, len(listed), training, published_models)
    document["datasets"][name] |= own
    if is_chosen("subjects", results) or subjects:
        shown = settings_of_subjects(config, name, recipe, listed, tell, subjects=subjects, download=download)
        document = merged(document, shown)
    if listing.untrimmed:  # a shard per 10 minutes; short sets get up to 8, of 2 minutes or more
        minutes = listing.untrimmed.seconds[1] / 60
        document["datasets"][name]["shards"] = min(
            len(listed), round(max(1, minutes / 10, min(8, minutes / 2)))
        )
    write_text(settings, _as_text(merged(document, overrides or {}), folder, recipe))
    published = f" and the pretrained models {', '.join(published_models)}" if published_models else ""
    tell(f"{settings}: new, with the recipe '{recipe}'{published}")
    return targets_of(name, section, listing)


def targets_of(name: str, section: FolderDataset, listing: Listing) -> list[str]:
    """The model of a data set and, if its labels allow one, the report."""
    return [
        *[f"eval_{name}"] * (listing.has_events or has_report(section, listing.videos)),
        f"model_{name}",
    ]


def _as_text(document: dict[str, Any], folder: Path, recipe: str) -> str:
    """The file of the settings. It ends with an example that fits there: a section may stand only once."""
    section = document = copy.deepcopy(document)
    keys, depth, example = ["recipes", recipe, "pretraining", "stage2"], 0, "{learning_rate: 0.003}"
    while depth < len(keys) and keys[depth] in section:
        section[keys[depth]] = section.pop(keys[depth])  # to the end
        section, depth = section[keys[depth]], depth + 1
    for key in reversed(keys[depth:]):
        example = f"{{{key}: {example}}}"
    text = yaml.safe_dump(document, sort_keys=False, allow_unicode=True)
    return f"{_HEADER.format(folder=folder)}{text}{'  ' * depth}# {example[1:-1]}\n"


def settings_for(
    config: Config,
    name: str,
    folder: Path,
    table: Path,
    recipe: str,
    rows: int,
    training: int,
    published_models: Sequence[str] = PUBLISHED_MODELS,
) -> dict[str, Any]:
    """The document of ``NAME.yaml``, which goes on top of the program's configuration.

    Args:
        config: the program's configuration.
        name: of the new data set.
        folder: that the paths of the table start from.
        table: of the videos.
        recipe: its name.
        rows: number of videos.
        training: number of videos to pretrain on; batches shrink to it.
        published_models: that are further views; on a machine with a GPU they get the precision that uses it.

    Raises:
        ConfigError: there is no such recipe.
    """
    check_recipe(config, recipe)
    section = {
        "kind": "folder",
        "recipe": recipe,
        # One per 200 videos. A shard is one core's work, so small folders get up to 8, of 30 videos or more.
        "shards": max(-(-rows // 200), min(8, rows // 30)),
        "videos": str(folder),
        "table": str(table),
        "published_models": list(published_models),
    }
    pretraining = config.recipes[recipe].pretraining
    batches = {"stage1": pretraining.stage1.batch_size, "stage2": pretraining.stage2.batch_size}
    smaller = {stage: {"batch_size": training} for stage, size in batches.items() if size > training > 0}
    changes: dict[str, Any] = {}
    if published_models and config.device != "cpu" and find_gpus().cards:  # int8 runs on the CPU only
        changes["extraction"] = {"published": {"precision": "float32"}}
    if smaller:
        changes["pretraining"] = smaller
    return {"datasets": {name: section}} | ({"recipes": {recipe: changes}} if changes else {})


def check_recipe(config: Config, recipe: str) -> None:
    """Raise a ConfigError unless the configuration has a recipe of this name."""
    if recipe not in config.recipes:
        raise ConfigError(f"there is no recipe '{recipe}'", f"there are: {', '.join(config.recipes)}")
