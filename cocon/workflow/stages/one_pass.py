"""Decodes each video once for all views that are extracted on the CPU.

One job goes ahead of the views' own jobs, and extracts in a single pass the videos that a shard lacks. It
leaves them in the work folder of each view (:func:`cocon.shards.writer.work_folder`). The views' own jobs
find them there as after an interruption, so that files, records and reruns are the same with and without it.
"""

import math
import shlex
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from cocon.workflow.jobs import cli_options
from cocon.workflow.project import Project
from cocon.workflow.stages.extraction import (
    command,
    environment,
    extract,
    extraction_options,
    listing,
    python,
    settings_of_extraction,
)
from cocon.workflow.stages.resources import Gpus

#: the most shards of one pass, which keeps its command line short
_MOST_SHARDS = 8


class Pass(NamedTuple):
    """A job that extracts some ``views`` of some ``shards``. It is named after the first of the shards."""

    views: Sequence[str]
    shards: Sequence[str]


def choose_views(project: Project, gpus: Gpus, dataset: str, needed: Sequence[str], shard: str) -> list[str]:
    """Return those ``needed`` views of a shard that are extracted in one pass: none, or at least two.

    Their jobs are due, and need neither a GPU nor another environment.
    """
    config = project.config
    if config.shard_storage:
        return []
    views = [
        view
        for view in needed
        if not gpus.of_extraction(dataset, view)
        and not environment(config, dataset, view)
        and python(config, dataset, view) == "python"
        and _is_due(project, dataset, view, shard)
    ]
    return views if len(views) > 1 else []


def plan_passes(
    project: Project, gpus: Gpus, dataset: str, needed: Sequence[str], cores: int
) -> dict[str, Pass]:
    """Return the pass of each shard that has one, given the views that are ``needed``.

    A few added videos fall into as many shards, and loading the networks takes longer than extracting one.
    So the shards that have only other videos share one pass per core.
    """
    passes = []
    updated_by_views = defaultdict(list)
    for number in range(project.config.shard_count(dataset)):
        shard = f"{number:05d}"
        views = tuple(choose_views(project, gpus, dataset, needed, shard))
        if not views:
            continue
        if all(
            project.records.has_only_other_videos(extract(project, dataset, shard, view)) for view in views
        ):
            updated_by_views[views].append(shard)
        else:
            passes.append(Pass(views, [shard]))
    for views, shards in updated_by_views.items():
        count = max(cores, math.ceil(len(shards) / _MOST_SHARDS))
        passes += [Pass(views, shards[first::count]) for first in range(count)]
    return {shard: one_pass for one_pass in passes for shard in one_pass.shards}


def listing_command(project: Project, dataset: str, shards: Sequence[str]) -> str:
    """Return the shell command that writes the table of videos of each shard."""
    commands = [
        ["cocon", "index", *listing(project, dataset, shard), "--output", _table(project, dataset, shard)]
        for shard in shards
    ]
    return " && ".join(map(shlex.join, commands))


def arguments(project: Project, dataset: str, one_pass: Pass) -> list[str]:
    """Return the arguments of ``view-extractors`` for a pass, except for its threads."""
    config = project.config
    views = one_pass.views
    shard, *later_shards = one_pass.shards
    outputs = {view: project.paths.shard(dataset, view, shard) for view in views}
    first, *others = views
    options = extraction_options(project, dataset, first)
    options["manifest"] = _table(project, dataset, shard)
    options["device"] = config.device
    words = [command(first), *cli_options(output=outputs[first], ahead=True, **options)]
    for view in others:
        words += ["--also", view, outputs[view]]
        words += ["--also-settings", view, settings_of_extraction(config, dataset, view)]
    for later in later_shards:
        name = Path(project.paths.shard(dataset, first, later)).name
        words += ["--then", _table(project, dataset, later), name]
    return words


def _table(project: Project, dataset: str, shard: str) -> str:
    return f"{project.paths.dataset(dataset)}/logs/extract/all_{shard}.videos.csv"


def _is_due(project: Project, dataset: str, view: str, shard: str) -> bool:
    """Return whether a shard has never been finished, or its videos or settings have changed."""
    job = extract(project, dataset, shard, view)
    path = project.paths.shard(dataset, view, shard)
    if not Path(path).exists() and not project.records.settings(job):
        return True
    return bool(project.records.reasons(job))
