"""The table and the settings that ``cocon run`` writes for a folder of videos; then they are the user's."""

import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import yaml

from cocon.config.load import load_config
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.folder_table import table_from_folder, unlisted
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.registry import list_videos
from cocon.errors import ConfigError
from cocon.files import prepare_for_spreadsheets, write_csv, write_text
from cocon.files.hub import check_available
from cocon.text.terminal import say
from cocon.workflow.new_project import PUBLISHED_MODELS, RECIPE, check_recipe, settings_for

_COLUMNS = ["video", "label", "split", "group"]
_HEADER = """\
# Settings for `cocon run {folder}`, on top of those of the program; yours to change.
# The last line, without its #, is an example: another value in the recipe.
"""


@dataclass(frozen=True)
class Choices:
    """What the command line says about a folder's settings.

    Attributes:
        recipe: None: that of the settings, or the default.
        published_models: likewise.
        dry_run: whether nothing will run, so that published models need not be within reach.
        table: the user's table of the videos; None: that of the settings, or one is written.
    """

    recipe: str | None = None
    published_models: Sequence[str] | None = None
    dry_run: bool = False
    table: Path | None = None


def describe_folder(
    folder: Path, choices: Choices, config: Config, files: Sequence[Path]
) -> tuple[list[str], list[Path]]:
    """Write ``NAME.csv`` and ``NAME.yaml`` into the working folder, unless they are there.

    NAME is the folder's. With a table of the user's, only the settings are written.

    Args:
        folder: of videos.
        choices: for new settings.
        config: without these settings. If it has a data set of this folder, nothing is written.
        files: of that configuration.

    Returns:
        The targets to make, and the file with the settings.

    Raises:
        DatasetError: the folder has no videos, or the table that is there cannot be used.
        ConfigError: the settings that are there are for another folder.
        AssetError: a published model of new settings is neither cached nor reachable.
    """
    if name := _data_set_of(folder, config):
        return _targets(name, config), []
    name = re.sub(r"[^A-Za-z0-9]+", "_", folder.resolve().name).strip("_") or "videos"
    if name in config.listed_datasets:  # a folder called demo, or hmdb51
        name += "_videos"
    table, settings = Path(f"{name}.csv"), Path(f"{name}.yaml")
    own_table = choices.table or _has_own_table(files, settings, name, table)
    new = [path for path in ([settings] if own_table else [table, settings]) if not path.exists()]
    table = choices.table or table
    recipe, models = choices.recipe or RECIPE, choices.published_models
    if models is None:  # results whose settings were deleted get no further views unasked
        models = () if (config.results / name).exists() else PUBLISHED_MODELS
    if settings in new:  # before anything is written, so that other options still count
        check_recipe(config, recipe)
        check_available(() if choices.dry_run else models)
    if table in new:
        found = table_from_folder(folder, by_content=True)
        write_csv(table, [asdict(row) for row in found.rows], _COLUMNS)
        prepare_for_spreadsheets(table)
        say(found.describe(table))
    if settings in new:
        own = {"auto_split": True} if choices.table else {}
        listed = list_videos(
            FolderDataset(kind="folder", recipe=recipe, shards=1, videos=folder, table=table, **own)
        )
        training = sum(TRAIN in video.splits.values() for video in listed)
        document = settings_for(config, name, folder, table, recipe, len(listed), training, models)
        document["datasets"][name] |= own
        text = yaml.safe_dump(document, sort_keys=False, allow_unicode=True)
        example = f"# recipes: {{{recipe}: {{pretraining: {{stage2: {{learning_rate: 0.003}}}}}}}}"
        if "recipes" in document:  # a section may stand only once
            ends_with_stage = "pretraining" in document["recipes"][recipe]
            example = "    # pretraining: {stage2: {learning_rate: 0.003}}"
            example = "        # learning_rate: 0.003" if ends_with_stage else example
        write_text(settings, f"{_HEADER.format(folder=folder)}{text}{example}\n")
        published = f" and the published models {', '.join(models)}" if models else ""
        say(f"{settings}: new, with the recipe '{recipe}'{published}")
    if new:
        say(f"You can edit {' and '.join(map(str, new))}; the same command then uses your changes.\n")
    config = load_config(*files, settings, lenient=True)
    if _data_set_of(folder, config) != name:
        raise ConfigError(
            f"{settings} has no data set for the folder {folder}",
            "rename it, or work in another folder: it is never overwritten",
        )
    return _targets(name, config), [settings]


def _has_own_table(files: Sequence[Path], settings: Path, name: str, usual: Path) -> bool:
    """Whether existing settings name another table than the one that is written for them."""
    if not settings.exists():
        return False
    section = load_config(*files, settings, lenient=True).listed_datasets.get(name)
    return isinstance(section, FolderDataset) and section.table not in (None, usual)


def _data_set_of(folder: Path, config: Config) -> str | None:
    """The data set whose videos are in a folder."""
    for name, section in config.listed_datasets.items():
        if isinstance(section, FolderDataset) and section.videos.resolve() == folder.resolve():
            return name
    return None


def _targets(name: str, config: Config) -> list[str]:
    """The model, and the report or, without test videos, the encoders; names videos that the table lacks."""
    config.check(f"datasets.{name}")
    section, evaluation = config.datasets[name], config.recipe_of(name).evaluation
    assert isinstance(section, FolderDataset)
    listed = list_videos(section)
    if line := unlisted(section, listed):
        say(line)
    if any(TEST in video.splits.values() for video in listed):
        return [f"eval_{name}", f"model_{name}"]
    # export_<name> would start a training that a recipe of random encoders does not ask for.
    return [*([f"export_{name}"] if evaluation.chosen == evaluation.delivered else []), f"model_{name}"]
