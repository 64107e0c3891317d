"""Decides how the extraction reads a data set's frames.

Grey of more than 8 bit, such as depth, gets one scale for all videos. It is that of given encoders, or is
measured before the first extraction. From then on it is taken from the records of the shards, so that further
videos change nothing.
"""

import logging
from dataclasses import replace
from functools import lru_cache
from pathlib import Path
from typing import Any

from cocon.config.keys_read import Document
from cocon.config.schema.datasets import OwnDataset
from cocon.datasets import registry
from cocon.datasets.frame_folders import example_folder, reading_of
from cocon.datasets.manifest import TRAIN
from cocon.datasets.splits import pretraining_videos
from cocon.files import measurements
from cocon.text.messages import report
from cocon.video.levels import common_levels
from cocon.video.opening import has_second_track
from cocon.video.reading import Reading
from cocon.workflow.project import Project
from cocon.workflow.records.lists import reading_in_record
from cocon.workflow.records.store import FOLDER, read
from cocon.workflow.stages.scales import given_encoder, kept_encoder, training_records

log = logging.getLogger(__name__)

#: A scale fits some videos if it shares at least so much of the range that it and their own scale span.
_LEAST_OVERLAP = 1 / 3

_Levels = tuple[int, int]


def reading_options(project: Project, dataset: str, origin: str = "") -> dict[str, Any]:
    """Return the options of ``view-extractors`` for the videos, or for the second ones of this name."""
    reading = _reading(project, project.config.original_of(dataset), origin)
    return {
        "frame_rate": reading.rate,
        "timestamps": reading.timestamps,
        "series": reading.series,
        "grey_levels": list(reading.levels or ()),
    }


def reading_settings(project: Project, dataset: str, origin: str = "") -> dict[str, Any]:
    """Return the same for the section ``extraction`` of a job's record."""
    if not (origin or project.config.datasets[dataset].own):
        return {}
    return reading_in_record(_reading(project, project.config.original_of(dataset), origin), origin)


@lru_cache
def _reading(project: Project, dataset: str, origin: str) -> Reading:
    settings = project.config.datasets[dataset]
    if origin:
        levels = settings.observed[origin].grey_levels
    elif isinstance(settings, OwnDataset) and not settings.in_place_of_videos:
        levels = settings.grey_levels
    elif settings.published and example_folder([video.location for video in project.lists.videos(dataset)]):
        extent = registry.source(settings.kind).official.extent
        return Reading(rate=extent.fps if extent else None)
    else:
        return Reading()
    reading = reading_of(settings, origin)
    paths = _training_files(project, dataset, origin)
    if origin and not _has_own_reading(paths, origin):
        reading = Reading()
    subject = f"{origin or dataset}: grey of more than 8 bit"
    with reading.applied():
        if levels == "each":
            return reading
        levels = levels or _levels(project, dataset, origin, paths)
    if levels:
        report(log, f"{subject} has one scale, from {levels[0]} (black) to {levels[1]} (white)")
    return replace(reading, levels=levels)


def _has_own_reading(paths: list[Path], origin: str) -> bool:
    """Return whether the files of a second camera are folders of images, or tracks of other videos."""

    def look() -> bool:
        return bool(example_folder(paths)) or any(has_second_track(path, origin) for path in paths[:3])

    return bool(paths) and measurements.measured(paths[0].parent, f"kind of the view {origin}", look)


def _levels(project: Project, dataset: str, origin: str, paths: list[Path]) -> _Levels | None:
    """Return the scale of the training files at ``paths``, and warn if it does not fit them.

    Encoders from elsewhere set the scale, unless they have been trained further on the stored one.
    """
    given = _given_levels(project, dataset, origin)
    has_own_encoders = project.config.pretrains_itself(dataset) and bool(training_records(project, dataset))
    levels = given if given and not has_own_encoders else _kept_levels(project, dataset, origin) or given
    measured = common_levels(paths)
    if not levels:
        return measured
    stored = f"{origin or dataset} is stored on a scale from {levels[0]} to {levels[1]}"
    if measured and _overlap(levels, measured) < _LEAST_OVERLAP:
        if not given and _is_trained_again(project, dataset, origin):
            return measured
        log.warning(
            f"{stored}, which does not fit its files: check their unit; "
            f"`grey_levels: {list(measured)}` fits them, and recomputes the results"
        )
    return levels


def _overlap(levels: _Levels, other: _Levels) -> float:
    blacks, whites = zip(levels, other, strict=True)
    return float((min(whites) - max(blacks)) / (max(whites) - min(blacks)))


def _is_trained_again(project: Project, dataset: str, origin: str) -> bool:
    """Return whether there are encoders, and a change of these training videos repeats them all anyway."""

    def training_files(split: str) -> Document:
        lists = project.lists
        if not origin:
            return {"videos": lists.training(dataset, split)}
        videos = pretraining_videos(lists.pretrained(dataset), split)
        return {f"training videos of {origin}": lists.second_videos(dataset, origin, videos)}

    was_trained = bool(training_records(project, dataset))
    return was_trained and not kept_encoder(project, dataset, origin, training_files)


def _training_files(project: Project, dataset: str, origin: str) -> list[Path]:
    listing = project.lists.listing(dataset)
    videos = [video for video in listing.pretrained if TRAIN in video.splits.values()] or listing.stored
    if origin:
        videos = listing.second_videos_of(origin, videos)
    return list(dict.fromkeys(video.path for video in videos))


def _kept_levels(project: Project, dataset: str, origin: str) -> _Levels | None:
    """Return the levels of the latest shard."""
    config = project.config
    (key,) = reading_in_record(Reading(), origin)
    files = (config.results / dataset / FOLDER / "shards").glob("*/*.json")
    for record in sorted(map(read, files), key=lambda record: -record.get("at", 0)):
        if levels := record.get("with", {}).get("extraction", {}).get(key, {}).get("levels"):
            return levels[0], levels[1]
    return None


def _given_levels(project: Project, dataset: str, origin: str) -> _Levels | None:
    """Return the levels of encoders from another project, or from another data set."""
    config = project.config
    source = config.owner_of_shards(config.trained_on(dataset))
    if source != dataset and config.trained_on(source) == source:
        return _reading(project, source, origin).levels
    encoder = given_encoder(project, dataset, origin)
    return Reading.of(encoder.extraction).levels if encoder else None
