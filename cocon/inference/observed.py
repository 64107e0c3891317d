"""Gives the videos of a prediction their second videos, tracks and sensors."""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Protocol

from cocon.datasets.manifest import Video
from cocon.datasets.precomputed import with_precomputed
from cocon.errors import CheckpointError, ConfigError, DatasetError
from cocon.inference.readings import MAIN_CAMERA, reading_for, split_frame_rate, with_readings
from cocon.inference.saved_model.config import ModelConfig
from cocon.inference.views.observed import ObservedModel
from cocon.own.partners.cameras import (
    doubt_about_second_video,
    without_second_videos,
)
from cocon.own.partners.given_views import GivenViews
from cocon.own.partners.offsets import Offsets, offset_in
from cocon.own.partners.placing import place_signals
from cocon.own.partners.search import PartnerSearch, ViewSource
from cocon.registry.views import SECOND_VIDEO, SIGNAL, by_origin
from cocon.signals.clock import SignalFile
from cocon.signals.finding import is_overlay
from cocon.signals.measures import Measures
from cocon.signals.options import ReadOptions
from cocon.signals.recordings import as_recordings
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.video.reading import current_reading

log = logging.getLogger(__name__)


class Trained(Protocol):
    """What a saved model or an exported encoder knows about the files of its training."""

    config: ModelConfig

    @property
    def untrimmed(self) -> bool:
        """Whether it was trained on recordings, and not on clips."""

    @property
    def observed(self) -> Mapping[str, ObservedModel]:
        """The tracks and sensors of recordings, by name."""


def with_signals(
    videos: Sequence[Video], model: Trained, given: GivenViews, table: Path | None = None
) -> list[Video]:
    """Return the recordings with their files. A view's folder may hold those of other recordings as well.

    Args:
        videos: the recordings to predict; for a model without videos, files of its tracker or sensor.
        model: the model that reads them.
        given: the folders of its other views, and rates and roles that replace those of the training.
        table: a table of events, which may lie among the files.

    Raises:
        CoConError: the model has no such view, or a file fits neither it nor its recording.
    """
    _, observed = split_frame_rate(model.config, given.without_precomputed())
    with reading_for(model.config, given).applied():
        videos = _with_observed_views(videos, model, observed, table)
    for view in given.precomputed:
        if view not in model.config.precomputed:
            raise ConfigError(f"the model was not trained on precomputed {view}", "leave out that view")
    videos = with_precomputed(videos, given.precomputed)
    return with_readings(videos, model.config, given)


def with_files_to_embed(videos: Sequence[Video], model: Trained, given: GivenViews) -> list[Video]:
    """Return :func:`with_signals` for search and embeddings, which compare recordings second by second."""
    videos = with_signals(videos, model, given)
    if not model.untrimmed:
        return videos
    for name, view in model.config.observed.items():
        if view.role == "view":
            _warn_of_lacking(videos, name, given)
    return [replace(video, stretch="never") for video in videos]


def _with_observed_views(
    videos: Sequence[Video], model: Trained, given: GivenViews, table: Path | None
) -> list[Video]:
    config = model.config
    beside = [name for name, view in config.observed.items() if view.role == "view"]
    _check_given(given, model, beside)
    if beside:
        videos = [video for video in videos if not is_overlay(video.path)] or videos
    names = [name for name in sorted(config.needed) if name in given.views or name not in beside]
    _refuse_misread(names, model)
    sources = [_source(name, model, given) for name in names]
    for source in sources:
        if source.is_video and source.folder:
            videos = without_second_videos(videos, source.name, source.folder, source.naming)

    search = PartnerSearch(videos, partial(_offset, read_offsets=cache(Offsets)), table=table)
    partners = search.find(sources)
    are_clips = not model.untrimmed
    if not are_clips:
        for source in sources:
            if source.is_video:
                _warn_about_camera(source, partners.second_videos[source.name], search)
            else:
                _check_fit(source, partners.signals[source.name], model)
    signals = place_signals(partners.signals, videos, are_clips=are_clips)
    videos = [
        replace(
            video,
            signals={name: files[video.id] for name, files in signals.items() if video.id in files},
            second_videos={
                name: files[video.path]
                for name, files in partners.second_videos.items()
                if video.path in files
            },
        )
        for video in videos
    ]
    for name in beside:
        if name in given.views and not any(video.has_file_of(name) for video in videos):
            noun = "video" if are_clips else "recording"
            raise DatasetError(
                f"no file of {given.views[name]} belongs to a {noun} such as {videos[0].id}",
                f"give each file the name and the folders of its {noun}, as in training",
            )
        if are_clips:  # The timeline of a recording says what it lacks.
            _warn_of_lacking(videos, name, given)
    return videos


def _refuse_misread(names: Sequence[str], model: Trained) -> None:
    """Raise CheckpointError if new files of these views would be read unlike those of the training."""
    misread = {*by_origin(model.config.misread)}
    misread.update(name for name, observed in model.observed.items() if observed.is_misread)
    if unfit := [name for name in names if name in misread]:
        raise CheckpointError(
            f"the model has learned misread files of {listed(unfit)}, so new ones do not fit it",
            "`cocon run` in its project trains it again",
        )


def _source(name: str, model: Trained, given: GivenViews) -> ViewSource:
    """Return where a view's new files lie and how they are read."""
    config = model.config
    trained = config.observed[name]
    folder = given.views.get(name)
    if name + SECOND_VIDEO in config.views:
        return ViewSource(name, folder, True, given.rates.get(name, trained.rate), naming=trained.naming)
    rate = given.rate_of(name, trained.rate)
    if name + SIGNAL in config.extraction:
        measures = Measures.model_validate(config.extraction[name + SIGNAL])
    else:
        measures = model.observed[name].measures
        if rate and not given.rate_of(name):
            clock = "times" if config.reads_signals else "times or a row per frame"
            log.info("%s: files without %s are assumed to have %g Hz, as in training", name, clock, rate)
    return ViewSource(name, folder, False, rate, _options(measures, given), trained.naming)


def _warn_about_camera(source: ViewSource, files: Mapping[Path, Path], search: PartnerSearch) -> None:
    recordings = {video.path: video for video in search.videos}
    for path, file in files.items():
        offset = search.offset_of(source.name, recordings[path])
        if doubt := doubt_about_second_video(source.name, file, path, offset, source.rate):
            log.warning("%s", printable(doubt))


def _check_fit(source: ViewSource, files: Mapping[str, SignalFile], model: Trained) -> None:
    """Raise DatasetError if a file beside a video has other points or channels than the model."""
    measures = model.observed[source.name].measures
    for file in files.values() if source.folder else ():
        measures.layout.places_of(file.outline.layout, file.path, "the model")


def _warn_of_lacking(videos: Sequence[Video], name: str, given: GivenViews) -> None:
    lacking = [video.id for video in videos if not video.has_file_of(name)]
    if name not in given.views:
        log.warning("the view %s is not given, so the model is less accurate: --view %s=FOLDER", name, name)
    elif lacking:
        log.warning(
            "the view %s has no file for %s: the other views decide", name, printable(listed(lacking, 3))
        )


@contextmanager
def own_files(videos: Sequence[Video]) -> Iterator[None]:
    """Apply the reading of the videos, and let those that are tracks or channels count as recordings."""
    reading = next((video.readings[MAIN_CAMERA] for video in videos if video.readings), current_reading())
    files = (file for video in videos for file in video.signals.values() if file.path == video.path)
    with reading.applied(), as_recordings(files):
        yield


def _check_given(given: GivenViews, model: Trained, beside: list[str]) -> None:
    observed = model.config.observed
    for name in sorted(given.views.keys() - set(beside)):
        if name not in observed or name in model.config.needed:
            raise ConfigError(f"the model takes no view '{name}'", f"it takes: {', '.join(beside) or 'none'}")
        log.warning("the view %s is ignored: the model needed it only in training", name)
    if given.rates and not observed:
        raise ConfigError("a rate is for tracks and sensors, and the model reads only videos")
    given.check_rates(observed)


def _options(measures: Measures, given: GivenViews) -> ReadOptions:
    """Return how new files are read: with the roles of the training, unless the user gives others."""
    roles = tuple(given.roles_on_top_of(dict(measures.options.roles)).items())
    options = ReadOptions(roles)
    if measures.layout.dimensions > 1:
        return options
    # A channel of the model stays one, even if it looks like a counter in a new file.
    return options.with_defaults(dict.fromkeys(measures.layout.names, "channel"))


def _offset(view: str, video: Video, read_offsets: Callable[[Path], Offsets]) -> float | None:
    """Return the offset of a view from the video's row, or else from a layout in a folder above the video."""
    offset = offset_in(video.cells, view, video.origin)
    for folder in video.path.parents:
        if offset is None:
            offset = read_offsets(folder).get(view, video.path)
    return offset
