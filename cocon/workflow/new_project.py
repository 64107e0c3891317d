"""The settings that a folder of videos starts with."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.machine.host import gpu_count

RECIPE = "small"
PUBLISHED_MODELS = ("xclip", "dinov2")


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
    if published_models and config.device != "cpu" and gpu_count():  # int8 runs on the CPU only
        changes["extraction"] = {"published": {"precision": "float32"}}
    if smaller:
        changes["pretraining"] = smaller
    return {"datasets": {name: section}} | ({"recipes": {recipe: changes}} if changes else {})


def check_recipe(config: Config, recipe: str) -> None:
    """Raise a ConfigError unless the configuration has a recipe of this name."""
    if recipe not in config.recipes:
        raise ConfigError(f"there is no recipe '{recipe}'", f"there are: {', '.join(config.recipes)}")
