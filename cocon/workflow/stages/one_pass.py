"""Decodes large videos once for all views.

The job of each view decodes its videos, which at 1080p takes longer than most networks. So one job goes
ahead of them and extracts all views of a shard in a single pass. It leaves them where a job looks for the
videos of its previous shard (:func:`cocon.shards.writer.previous_shard`). The views' own jobs copy and check
them, so that files, records and reruns are the same with and without it.
"""

from collections.abc import Sequence
from pathlib import Path

from cocon.datasets.manifest import Video
from cocon.shards.writer import previous_shard, work_folder
from cocon.workflow.jobs import cli_options
from cocon.workflow.project import Project
from cocon.workflow.stages.extraction import (
    command,
    environment,
    extraction_options,
    python,
    settings_of_extraction,
)
from cocon.workflow.stages.resources import Gpus

#: with smaller frames decoding is cheap, and separate jobs share the cores more evenly
_FEWEST_PIXELS = 640 * 480


def choose_views(project: Project, gpus: Gpus, dataset: str, shard: str) -> list[str]:
    """Return the views of a shard that are extracted in one pass: none, or at least two.

    They have never been extracted, and need neither a GPU nor another environment.
    """
    config = project.config
    if config.shard_storage:
        return []
    views = [
        view
        for view in [*config.views_of(dataset), *config.published_views_of(dataset)]
        if _is_new(project, dataset, view, shard)
        and not gpus.of_extraction(dataset, view)
        and not environment(config, dataset, view)
        and python(config, dataset, view) == "python"
    ]
    return views if len(views) > 1 and _are_large(project.lists.shards(dataset)[int(shard)]) else []


def arguments(project: Project, dataset: str, shard: str, views: Sequence[str]) -> list[str]:
    """Return the arguments of ``view-extractors`` for these views, without manifest and threads."""
    config = project.config
    outputs = {view: str(previous_shard(Path(project.paths.shard(dataset, view, shard)))) for view in views}
    first, *others = views
    options = extraction_options(project, dataset, first)
    options["max_failed_fraction"] = 1  # the views' own jobs count the failures
    options["device"] = config.device
    words = [command(first), *cli_options(output=outputs[first], **options)]
    for view in others:
        words += ["--also", view, outputs[view]]
        words += ["--also-settings", view, settings_of_extraction(config, dataset, view)]
    return words


def _is_new(project: Project, dataset: str, view: str, shard: str) -> bool:
    path = Path(project.paths.shard(dataset, view, shard))
    record = project.records.path(path.relative_to(project.config.results).as_posix())
    return not any(trace.exists() for trace in (path, previous_shard(path), work_folder(path), record))


def _are_large(videos: Sequence[Video]) -> bool:
    """Return whether the first readable one of the first three videos has large frames."""
    from cocon.video import VideoError, open_video

    for video in videos[:3]:
        try:
            with open_video(video.path) as reader:
                next(iter(reader), None)
                return reader.height * reader.width >= _FEWEST_PIXELS
        except VideoError:
            continue
    return False
