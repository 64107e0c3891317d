"""The time step of a project of recordings, and the keys of its recipe that follow from it.

A project of tracks or sensors that began with 0.2 s adapts its step to each new table by itself.
"""

import math
from pathlib import Path
from typing import Any

from cocon.config import flat
from cocon.config.reading import read_file
from cocon.config.schema import Config, FolderDataset, Recipe
from cocon.datasets.manifest import TRAIN
from cocon.registry.protocols import STEP
from cocon.shards.ranges import chunk_of
from cocon.signals.recordings import as_recordings
from cocon.timelines.recordings.listing import Untrimmed
from cocon.timelines.recordings.time_step import TimeStep, frame_seconds, time_step_of

#: The seconds between the frames of a clip that pretraining tells apart.
_CONTRASTED = 0.1
#: With a finer step, a clip has this many times more blocks, and a batch as many times fewer clips.
_MORE_BLOCKS = 3


def frame_of(listed: Untrimmed) -> float:
    """Return the typical seconds from one frame of the recordings to the next."""
    with as_recordings(listed.signal_files), listed.reading.applied():
        return frame_seconds(chunk.path for chunk in listed.chunks)


def frames_of(listed: Untrimmed) -> dict[str, float]:
    """Return the seconds between frames for each recording; this opens all their files."""
    paths = {chunk_of(chunk.id)[0]: chunk.path for chunk in listed.chunks}
    with as_recordings(listed.signal_files), listed.reading.applied():
        return {recording: frame_seconds([path]) for recording, path in paths.items()}


def needed_step(listed: Untrimmed) -> TimeStep:
    """Return the time step that the table's training rows need."""
    return time_step_of([event for event in listed.table_events if event.split == TRAIN], frame_of(listed))


def step_of_timelines(config: Config, name: str, listed: Untrimmed) -> float:
    """Return the seconds between the time steps that the classifier of a data set scores.

    Args:
        config: the configuration.
        name: the name of the data set.
        listed: its recordings, with the labels.
    """
    if _follows_labels(config, name):
        return needed_step(listed).seconds
    return config.recipe_of(name).evaluation.time_step


def _follows_labels(config: Config, name: str) -> bool:
    """Return whether each table chooses the step anew, as for tracks and sensors whose settings name none.

    Their shards hold every sample, and their encoders read measures of any step. So only the features of the
    time steps are computed again.
    """
    section = config.datasets[name]
    if not (isinstance(section, FolderDataset) and section.in_place_of_videos):
        return False
    return "time_step" not in config.recipe_of(name).evaluation.model_fields_set


def step_for(listed: Untrimmed, stored: Path | None, name: str) -> TimeStep:
    """Return the time step for new settings. Frames that are already stored keep theirs.

    Args:
        listed: the recordings and their events.
        stored: the file of the settings with which frames were stored, if any were.
        name: the name of the data set.
    """
    if not stored:
        return needed_step(listed)
    keys = flat(read_file(stored, str(stored))[0] or {})
    recipe = f"recipes.{keys.get(f'datasets.{name}.recipe')}"
    seconds = float(keys.get(f"{recipe}.evaluation.time_step", STEP))
    return TimeStep(seconds, "the frames were extracted for it")


def finer_step_keys(config: Config, name: str, listed: Untrimmed) -> dict[str, Any]:
    """Return the changes of its recipe that a project needs for its first labels, if they are too quick.

    There are none unless the project was begun without labels, and nobody has chosen its time step since.

    Args:
        config: the configuration.
        name: the name of the data set.
        listed: its recordings, with the labels.
    """
    section = config.datasets[name]
    recipe = config.recipe_of(name, kept_defaults=False)
    if not (isinstance(section, FolderDataset) and section.motifs) or _follows_labels(config, name):
        return {}
    seconds = needed_step(listed).seconds
    if seconds >= STEP or "time_step" in recipe.evaluation.model_fields_set:
        return {}
    if section.in_place_of_videos:
        return {"evaluation": {"time_step": seconds}}
    return keys_of_step(recipe, seconds)


def keys_of_step(recipe: Recipe, seconds: float) -> dict[str, Any]:
    """Return the changes of a video recipe for a finer step: a frame per step, and flow between them."""
    keys: dict[str, Any] = {"evaluation": {"time_step": seconds, "motion": True}}
    rate = math.ceil(1000 / seconds - 0.01) / 1000
    flow = recipe.extraction.flow
    clip = recipe.clip
    if not 0 < recipe.extraction.fps < rate:
        return keys
    keys["extraction"] = {"fps": rate}
    if 0 < flow.reference_fps < rate:
        keys["extraction"]["flow"] = {"reference_fps": rate, "bound": flow.bound / 2}
    if clip.frames_per_block > 1:  # a block keeps its duration
        return keys | {"clip": {"stride": round(clip.stride * rate / recipe.extraction.fps)}}
    stages = {"stage1": recipe.pretraining.stage1, "stage2": recipe.pretraining.stage2}
    return keys | {
        "clip": {"blocks": _MORE_BLOCKS * clip.blocks, "stride": max(1, round(_CONTRASTED * rate))},
        "pretraining": {
            name: {
                "batch_size": max(2, stage.batch_size // _MORE_BLOCKS),
                "min_epochs": stage.min_epochs // _MORE_BLOCKS,
            }
            for name, stage in stages.items()
        },
    }
