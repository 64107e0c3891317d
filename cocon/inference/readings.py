"""Chooses the decoder options of a prediction: those of the training, unless the user gives another rate.

A :class:`Reading` holds these options for one camera: the frame rate of image folders, the series of images
to read, and the scale of 16-bit grey.
"""

import logging
from collections.abc import Sequence
from dataclasses import replace

from cocon.datasets.frame_folders import example_folder
from cocon.datasets.manifest import Video
from cocon.errors import CheckpointError, ConfigError
from cocon.inference.saved_model.config import ModelConfig
from cocon.own.partners.given_views import GivenViews
from cocon.registry.views import SECOND_VIDEO, by_origin
from cocon.text.terminal import printable
from cocon.video import Footage
from cocon.video.reading import Reading
from cocon.video.sequence import has_timestamps
from cocon.video.series import series_in
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: The key of the main camera in ``Video.readings``. Other cameras have the names that ``--view`` gave them.
MAIN_CAMERA = ""


def split_frame_rate(config: ModelConfig, given: GivenViews) -> tuple[float | None, GivenViews]:
    """Return the frame rate that the user gave for the main camera, and the user's other options."""
    has_signals = any(name + SECOND_VIDEO not in config.views for name in config.observed)
    return given.split_frame_rate(has_signals)


def reading_for(config: ModelConfig, given: GivenViews, camera: str = MAIN_CAMERA) -> Reading:
    """Return the decoder options with which a model reads the videos of one camera."""
    views = by_origin(config.extraction).get(camera)
    as_trained = Reading.of(config.extraction[views[0]]) if views else Reading()
    main_rate, _ = split_frame_rate(config, given)
    if camera == MAIN_CAMERA:
        return replace(as_trained, rate=main_rate or as_trained.rate)
    camera_rate = given.rates.get(camera) or config.observed[camera].rate
    return replace(as_trained, rate=camera_rate or main_rate or as_trained.rate, series=camera)


def with_readings(videos: Sequence[Video], config: ModelConfig, given: GivenViews) -> list[Video]:
    """Return the videos with the decoder options of each camera.

    Raises:
        ConfigError: a frame rate is given, but no video is a folder of images.
        CheckpointError: the model would get other input than it has learned.
    """
    if MAIN_CAMERA in by_origin(config.misread):
        _refuse_several_series(videos)
    cameras = {MAIN_CAMERA, *(name for video in videos for name in video.second_videos)}
    readings = {camera: reading_for(config, given, camera) for camera in sorted(cameras)}
    main_rate, _ = split_frame_rate(config, given)
    if not main_rate:
        _log_assumed_rate(videos, readings[MAIN_CAMERA])
    elif not any(example_folder(video.files) for video in videos):
        raise ConfigError("a rate is for tracks and sensors or folders of frames, and these are only videos")
    return [replace(video, readings=readings) for video in videos]


def _refuse_several_series(videos: Sequence[Video]) -> None:
    """Raise CheckpointError for a folder whose colour frames lie beside other pictures, such as depth."""
    for video in videos:
        series = series_in(Footage.of(video.path).files[0])
        if sum(len(names) > 1 for names in series.values()) > 1:
            raise CheckpointError(
                f"the model has learned other pictures than the colour frames, which {printable(video.id)} "
                "would give it",
                "`cocon run` in its project trains it again; or give folders with only the series that it "
                "has learned",
            )


def _log_assumed_rate(videos: Sequence[Video], reading: Reading) -> None:
    """Say which frame rate is assumed, if the videos are folders of images without timestamps."""
    folder = example_folder([video.path for video in videos])
    with reading.applied():
        if not folder or has_timestamps(folder):
            return
    rate = reading.rate or USUAL_FPS
    log.info("image folders are assumed to have %g frames per second; --rate video=HZ changes this", rate)
