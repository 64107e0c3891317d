"""Tracks and sensors in a project: whether a folder holds them, and the job that stores them."""

import contextlib
import os
import re
from dataclasses import replace
from pathlib import Path

from cocon.config.schema.observed import check_name_of_view
from cocon.datasets.given_views import GivenViews
from cocon.errors import DatasetError
from cocon.files import fingerprint
from cocon.files.videos import videos_below
from cocon.registry.forms import CLIPS
from cocon.registry.views import SIGNAL
from cocon.shards.signals import SHARD
from cocon.signals.matching import is_overlay
from cocon.signals.recordings import files_in
from cocon.versions import STAGES
from cocon.workflow.jobs import Job, changed_keys
from cocon.workflow.project import Project

OF_SIGNALS = "signals"
#: The assumed frame rate of videos that are stored with all their frames.
_USUAL_FPS = 30


def holds_signals(folder: Path, table: Path | None, views: GivenViews) -> bool:
    """Return whether a folder has tracks or channels in the place of videos.

    Args:
        folder: the folder of recordings.
        table: the table of events, which may lie in it.
        views: what the user has said about tracks and sensors.
    """
    if not all(map(is_overlay, videos_below(folder))) or not (files := files_in(folder, None, table)):
        return False
    with contextlib.suppress(DatasetError):  # some text beside videos that are missing
        return bool(table or views or files[0].outline)
    return False


def name_of_view(folder: Path) -> str:
    """Return the name of the view that a folder's files make: the folder's name, if that is allowed."""
    with contextlib.suppress(ValueError):
        return check_name_of_view(re.sub(r"\W+", "_", os.path.basename(os.path.abspath(folder))))
    return OF_SIGNALS


def extract_signals(project: Project, dataset: str, view: str) -> Job:
    """Return the job that stores one tracker or sensor, the ``view``, of a data set in a shard."""
    section = project.config.datasets[dataset]
    return project.job(
        project.paths.among_results(dataset, view, SHARD),
        f"{view} of {dataset}",
        {},
        {
            "version": STAGES["signals"],
            "signals": identity(project, dataset, view),
            "training signals": identity(project, dataset, view, section.pretrained_on(section.first_split)),
            "evaluation": {"time_step": _time_step(project, dataset)},
        },
        settings=changed_keys(section),
        time_step=_time_step(project, dataset),
    )


def identity(project: Project, dataset: str, view: str, split: str = "") -> str:
    """Return a fingerprint of the files of a view and their clocks.

    Their content counts, and not their time: trackers write all files again, and projects are copied.

    Args:
        project: the project.
        dataset: the name of the data set.
        view: the stored view of the tracks or the sensor.
        split: if given, only the recordings that this split pretrains on count.
    """
    listed = project.lists.listing(dataset)
    files, layout = listed.observed[view.removesuffix(SIGNAL)]
    # A round of labelling moves clips into the test, and keeps their pretraining.
    listed = replace(listed, pretrained=project.lists.pretrained(dataset))
    names = files.keys() & listed.pretrained_on(split) if split else files
    contents = {name: files[name].identity() for name in names}
    return fingerprint([contents, layout, _time_step(project, dataset)])


def _time_step(project: Project, dataset: str) -> float:
    """Return the seconds between two time steps. Those of clips take the place of stored frames."""
    recipe = project.config.recipe_of(dataset)
    if project.config.datasets[dataset].form == CLIPS:
        return 1 / (recipe.extraction.fps or _USUAL_FPS)
    return recipe.evaluation.time_step
