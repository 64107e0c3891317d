"""The table and the settings that ``cocon run`` writes for a folder of videos; then they are the user's."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import yaml

from cocon.config.load import load_config
from cocon.config.schema import Config, FolderDataset
from cocon.datasets.folder_table import FolderTable, table_from_folder
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.registry import list_videos
from cocon.errors import ConfigError
from cocon.files import videos_below, write_csv, write_text
from cocon.text.terminal import say

_COLUMNS = ["video", "label", "split", "group"]
_HEADER = """\
# Settings for `cocon run {folder}`, on top of those of the program; yours to change.
# The last line, without its #, is an example: another value in the recipe.
"""


def describe_folder(
    folder: Path, recipe: str, config: Config, files: Sequence[Path]
) -> tuple[str, list[Path]]:
    """Write ``NAME.csv`` and ``NAME.yaml`` into the working folder, unless they are there.

    NAME is the folder's.

    Args:
        folder: of videos.
        recipe: for new settings.
        config: without these settings. If it has a data set of this folder, nothing is written.
        files: of that configuration.

    Returns:
        The target to make: the report, or encoders if no video can be tested; and the file with the settings.

    Raises:
        DatasetError: the folder has no videos, or the table that is there cannot be used.
        ConfigError: the settings that are there are for another folder.
    """
    if name := _data_set_of(folder, config):
        return _target(name, config), []
    if recipe not in config.recipes:
        raise ConfigError(f"there is no recipe '{recipe}'", f"there are: {', '.join(config.recipes)}")
    found = table_from_folder(folder)
    name = re.sub(r"[^A-Za-z0-9]+", "_", folder.resolve().name).strip("_") or "videos"
    if name in config.datasets:  # a folder called demo, or hmdb51
        name += "_videos"
    table, settings = Path(f"{name}.csv"), Path(f"{name}.yaml")
    new = [path for path in (table, settings) if not path.exists()]
    if table in new:
        write_csv(table, [asdict(row) for row in found.rows], _COLUMNS)
        say("\n".join(_understood(table, found)))
    if settings in new:
        section = {
            "kind": "folder",
            "recipe": recipe,
            "shards": _shards_for(len(found.rows)),
            "videos": str(folder),
            "table": str(table),
        }
        smaller = _smaller_batches(config, recipe, sum(row.split == TRAIN for row in found.rows))
        document = {"datasets": {name: section}, **smaller}
        text = yaml.safe_dump(document, sort_keys=False, allow_unicode=True)
        example = f"# recipes: {{{recipe}: {{pretraining: {{stage2: {{learning_rate: 0.003}}}}}}}}"
        if smaller:  # a section may stand only once, and this one ends with a stage of the pretraining
            example = "        # learning_rate: 0.003"
        write_text(settings, f"{_HEADER.format(folder=folder)}{text}{example}\n")
        say(f"{settings}: new, with the recipe '{recipe}'")
    if new:
        files_of_user = " and ".join(map(str, new))
        say(f"Change {files_of_user} as you like: the same command goes on with what you wrote.\n")
    config = load_config(*files, settings)
    if _data_set_of(folder, config) != name:
        raise ConfigError(
            f"{settings} is not about {folder}",
            "rename it, or work in another folder: it is never overwritten",
        )
    return _target(name, config), [settings]


def _shards_for(videos: int) -> int:
    """One per 200 videos. A shard is one core's work, so small folders get up to 8, of 30 videos or more."""
    return max(-(-videos // 200), min(8, videos // 30))


def _data_set_of(folder: Path, config: Config) -> str | None:
    """The data set whose videos are in a folder."""
    for name, section in config.datasets.items():
        if isinstance(section, FolderDataset) and section.videos.resolve() == folder.resolve():
            return name
    return None


def _target(name: str, config: Config) -> str:
    """What can be made of a data set; says which videos of its folder are not in its table."""
    section = config.datasets[name]
    assert isinstance(section, FolderDataset)
    listed = list_videos(section)
    there = {path.resolve() for path in videos_below(section.videos)}
    if more := len(there - {video.path.resolve() for video in listed}):
        advice = "add them, or delete it to have all listed anew"
        say(f"{section.table} lacks {more} videos of {section.videos}: {advice}")
    tested = any(TEST in video.splits.values() for video in listed)
    return f"{'eval' if tested else 'export'}_{name}"


def _smaller_batches(config: Config, recipe: str, videos: int) -> dict[str, Any]:
    """What lets a recipe train on fewer videos than its batches have."""
    pretraining = config.recipes[recipe].pretraining
    batches = {"stage1": pretraining.stage1.batch_size, "stage2": pretraining.stage2.batch_size}
    smaller = {stage: {"batch_size": videos} for stage, size in batches.items() if size > videos}
    return {"recipes": {recipe: {"pretraining": smaller}}} if smaller else {}


def _understood(table: Path, found: FolderTable) -> Iterator[str]:
    """What was made of the folder, in a few lines."""
    splits = Counter(row.split for row in found.rows)
    new = f"{table}: new, {len(found.rows)} videos"
    if found.labels:
        chosen = "as the folders say" if found.split_by_folders else "chosen by their names"
        roles = f"{splits[TRAIN]} to train and {splits[TEST]} to test"
        yield f"{new} of {len(found.labels)} classes, {roles}, {chosen}"
    else:
        yield f"{new} without classes: encoders are trained, nothing is tested"
    if found.without_test:
        few = ", ".join(found.without_test)
        yield f"  without a label, since they are too few to train and to test: {few}"
    if found.labels and found.every_video_alone and not found.split_by_folders:
        yield "  Clips of one recording may stand on both sides: correct the column 'split' if so."
