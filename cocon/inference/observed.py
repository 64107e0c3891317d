"""Gives the videos of a prediction their second videos, tracks and sensors."""

import logging
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import cache
from pathlib import Path

from cocon.datasets.given_views import GivenViews
from cocon.datasets.manifest import Video
from cocon.datasets.own.observed import FilesByView, align_views, files_beside
from cocon.datasets.own.offsets import Offsets, offset_in
from cocon.datasets.paired import clip_files, second_videos_of, without_second_videos
from cocon.datasets.precomputed import with_precomputed
from cocon.errors import ConfigError, DatasetError
from cocon.inference.readings import reading_for, split_frame_rate, with_readings
from cocon.inference.saved_model.load import Model
from cocon.registry.views import SECOND_VIDEO, SIGNAL
from cocon.shards.ranges import range_of
from cocon.signals.clock import SignalFile
from cocon.signals.matching import is_overlay
from cocon.signals.measures import Measures
from cocon.signals.options import ReadOptions
from cocon.signals.recordings import as_recordings
from cocon.text.terminal import printable
from cocon.text.words import listed
from cocon.timelines.classifier.files import EVENTS
from cocon.timelines.recordings.second_videos import doubt_about_second_video, find_second_videos
from cocon.video.reading import current_reading

log = logging.getLogger(__name__)


def with_signals(
    videos: Sequence[Video], model: Model, given: GivenViews, table: Path | None = None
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


def _with_observed_views(
    videos: Sequence[Video], model: Model, given: GivenViews, table: Path | None
) -> list[Video]:
    config = model.config
    beside = [name for name, view in config.observed.items() if view.role == "view"]
    _check_given(given, model, beside)
    if beside:
        videos = [video for video in videos if not is_overlay(video.path)] or videos
    cameras = {name: folder for name, folder in given.views.items() if name + SECOND_VIDEO in config.views}
    for name, folder in cameras.items():
        videos = without_second_videos(videos, name, folder)
    of_recordings = EVENTS in config.files
    for name, folder in cameras.items():
        if of_recordings:
            rate = given.rates.get(name, config.observed[name].rate)
            files = _second_videos_of_recordings(videos, name, folder, rate)
        else:
            files = second_videos_of([video.path for video in videos], name, folder)
        videos = _with_second_videos(videos, name, files)
    if config.signals_of_recordings:
        videos = _with_signals_of_recordings(videos, model, given, table)
    for name in sorted(config.needed, key=lambda name: name in beside):
        if name + SIGNAL in config.extraction and (name in given.views or name not in beside):
            videos = _with_signal_of_clips(videos, name, model, given)
    for name in beside:
        if not of_recordings:  # The timeline of a recording says what it lacks.
            _check_partners(videos, name, given)
    return list(videos)


def _second_videos_of_recordings(
    videos: Sequence[Video], view: str, folder: Path, rate: float | None
) -> dict[Path, Path]:
    read_offsets = cache(Offsets)
    paths = {_recording_name(video): video.path for video in videos}
    offsets = {_recording_name(video): _offset(view, video, read_offsets) for video in videos}
    files = find_second_videos(view, folder, paths, offsets, rate)
    if not files:
        raise _nothing_belongs(folder, videos[0], "recording")
    for name, path in paths.items():
        if path in files and (
            doubt := doubt_about_second_video(view, files[path], path, offsets[name], rate)
        ):
            log.warning("%s", printable(doubt))
    return files


def _nothing_belongs(folder: Path, video: Video, noun: str) -> DatasetError:
    return DatasetError(
        f"no file of {folder} belongs to a {noun} such as {video.id}",
        f"give each file the name of its {noun}",
    )


def _with_second_videos(videos: Sequence[Video], name: str, files: Mapping[Path, Path]) -> list[Video]:
    return [
        replace(video, second_videos={**video.second_videos, name: files[video.path]})
        if video.path in files
        else video
        for video in videos
    ]


def _with_signal_of_clips(videos: Sequence[Video], name: str, model: Model, given: GivenViews) -> list[Video]:
    measures = Measures.model_validate(model.config.extraction[name + SIGNAL])
    rate = given.rate_of(name, model.config.observed[name].rate)
    with own_files(videos):
        files = clip_files(videos, name, given.views.get(name), rate, _options(measures, given))
    return [
        replace(video, signals={**video.signals, name: files[video.id]}) if video.id in files else video
        for video in videos
    ]


def _check_partners(videos: Sequence[Video], name: str, given: GivenViews) -> None:
    """Warn of the videos that lack a view. Raise DatasetError if its folder has a file for none of them."""
    lacking = [video.id for video in videos if not video.has_file_of(name)]
    if name not in given.views:
        log.warning("the view %s is not given, so the model is less accurate: --view %s=FOLDER", name, name)
    elif len(lacking) == len(videos):
        raise _nothing_belongs(given.views[name], videos[0], "video")
    elif lacking:
        log.warning(
            "the view %s has no file for %s: the other views decide", name, printable(listed(lacking, 3))
        )


def _with_signals_of_recordings(
    videos: Sequence[Video], model: Model, given: GivenViews, table: Path | None
) -> list[Video]:
    observed = {name: model.config.observed[name] for name in model.config.signals_of_recordings}
    beside = [name for name, view in observed.items() if view.role == "view"]
    recordings = {_recording_name(video): video for video in videos}
    paths = {name: video.path for name, video in recordings.items()}
    read_offsets = cache(Offsets)

    def files_of(view: str) -> dict[str, SignalFile]:
        measures = model.observed[view].measures
        rate = given.rate_of(view, observed[view].rate)
        if rate and not given.rate_of(view):
            clock = "times" if model.config.reads_signals else "times or a row per frame"
            log.info("%s: files without %s are taken to have %g Hz, as in training", view, clock, rate)
        options = _options(measures, given)
        if view in beside:
            files = files_beside(paths, given.views[view], rate, table, strict=False, options=options)
        else:
            files = {name: SignalFile(path, rate, options=options) for name, path in paths.items()}
        return {
            name: replace(file, offset=_offset(view, recordings[name], read_offsets))
            for name, file in _as_in_training(files, measures).items()
        }

    by_view: FilesByView = {view: files_of(view) for view in observed if view not in beside}
    with as_recordings(file for files in by_view.values() for file in files.values()):
        for view in sorted(given.views.keys() & set(beside)):
            by_view[view] = files_of(view)
            if not by_view[view]:
                raise _nothing_belongs(given.views[view], videos[0], "recording")
            for file in by_view[view].values():
                model.observed[view].measures.layout.places_of(file.outline.layout, file.path, "the model")
        by_view = align_views(by_view, paths)
    completed = []
    for video in videos:
        name = _recording_name(video)
        signals = {view: files[name] for view, files in by_view.items() if name in files}
        completed.append(replace(video, signals=signals))
    return completed


@contextmanager
def own_files(videos: Sequence[Video]) -> Iterator[None]:
    """Apply the reading of the videos, and let those that are tracks or channels count as recordings."""
    reading = next((video.readings[""] for video in videos if video.readings), current_reading())
    files = (file for video in videos for file in video.signals.values() if file.path == video.path)
    with reading.applied(), as_recordings(files):
        yield


def _check_given(given: GivenViews, model: Model, beside: list[str]) -> None:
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
    options = ReadOptions(tuple(given.roles_on_top_of(dict(measures.options.roles)).items()))
    if measures.layout.dimensions > 1:
        return options
    # A channel of the model stays one, even if it looks like a counter in a new file.
    return options.with_defaults(dict.fromkeys(measures.layout.names, "channel"))


def _as_in_training(files: dict[str, SignalFile], measures: Measures) -> dict[str, SignalFile]:
    """Read the files as release 0.9.0 did, if only that gives the points which its model has learned."""
    if not files or not measures.options.legacy:
        return files
    legacy = {name: replace(file, options=file.options._replace(legacy=True)) for name, file in files.items()}
    for name, file in files.items():
        if _fits(file, measures):
            break
        if _fits(legacy[name], measures):
            log.warning(
                "the model was trained by a release that misread the animals or columns of files such as %s, "
                "so they are read in that way; `cocon run --new-defaults` trains it again",
                file.path,
            )
            return legacy
    return files


def _fits(file: SignalFile, measures: Measures) -> bool:
    try:
        measures.layout.places_of(file.outline.layout, file.path, "the model")
    except DatasetError:
        return False
    return True


def _offset(view: str, video: Video, read_offsets: Callable[[Path], Offsets]) -> float | None:
    """Return the offset of a view from the video's row, or else from a layout in a folder above the video."""
    offset = offset_in(video.cells, view, video.origin)
    for folder in video.path.parents:
        if offset is None:
            offset = read_offsets(folder).get(view, video.path)
    return offset


def _recording_name(video: Video) -> str:
    """Return the name by which files find a recording: its path, or the id of an arena or of joined files."""
    return str(video.path) if os.path.exists(video.path) else range_of(video.id)[0]
