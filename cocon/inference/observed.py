"""Gives the recordings of a prediction their tracks and sensors."""

import logging
import os
from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path

from cocon.datasets.given_views import GivenViews
from cocon.datasets.manifest import Video
from cocon.datasets.own.untrimmed.observed import files_beside
from cocon.errors import ConfigError, DatasetError
from cocon.inference.saved_model.load import Model
from cocon.shards.ranges import range_of
from cocon.signals.clock import SignalFile
from cocon.signals.matching import is_overlay
from cocon.signals.recordings import as_recordings

log = logging.getLogger(__name__)


def with_signals(
    videos: Sequence[Video], model: Model, given: GivenViews, table: Path | None = None
) -> list[Video]:
    """The recordings with their files. A view's folder may hold those of other recordings as well.

    Args:
        videos: to predict; for a model without videos, files of its tracker or sensor.
        model: that reads them.
        given: the folders of its other views, and rates in the place of the training's.
        table: of events, which may lie among the files.

    Raises:
        CoConError: the model has no such view, or a file fits neither it nor its recording.
    """
    observed = model.config.observed
    beside = [name for name, view in observed.items() if view.role == "view"]
    for name in sorted(given.views.keys() - {*beside}):
        if name not in observed or name in model.config.needed:
            raise ConfigError(f"the model takes no view '{name}'", f"it takes: {', '.join(beside) or 'none'}")
        log.warning("the view %s is ignored: the model needed it only in training", name)
    if given.rates and not observed:
        raise ConfigError("a rate is for tracks and sensors, and the model reads only videos")
    given.check_rates(observed)
    if beside:
        videos = [video for video in videos if not is_overlay(video.path)] or videos
    rates = {name: given.rate_of(name, view.rate) for name, view in observed.items()}
    for name in model.config.needed:
        if rates[name] and not given.rate_of(name):
            clock = "times or a row per frame" if len(beside) == len(model.config.needed) else "times"
            log.info("%s: files without %s are taken to have %g Hz, as in training", name, clock, rates[name])
        if name not in beside:
            videos = [replace(video, signals={name: SignalFile(video.path, rates[name])}) for video in videos]
    with own_files(videos):
        for name in sorted(given.views.keys() & {*beside}):
            names = {video.path: _name_of(video) for video in videos}
            paths = {own: path for path, own in names.items()}
            if not (files := files_beside(paths, given.views[name], rates[name], table, strict=False)):
                raise DatasetError(
                    f"no file of {given.views[name]} belongs to a recording such as {videos[0].id}",
                    "give each file the name of its recording",
                )
            for file in files.values():
                model.observed[name].measures.layout.places_of(file.outline.layout, file.path, "the model")
            videos = [
                replace(video, signals={**video.signals, name: files[own]})
                if (own := names[video.path]) in files
                else video
                for video in videos
            ]
    return list(videos)


def own_files(videos: Sequence[Video]) -> AbstractContextManager[None]:
    """A block in which those that are tracks or channels count as recordings."""
    return as_recordings(
        file for video in videos for file in video.signals.values() if file.path == video.path
    )


def _name_of(video: Video) -> str:
    """By which its files find it: its path, or the id of an arena or of a divided recording."""
    return str(video.path) if os.path.exists(video.path) else range_of(video.id)[0]
