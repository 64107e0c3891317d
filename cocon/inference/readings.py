"""Reads the pictures of a prediction as those of the training, unless the user gives another rate."""

import logging
from collections.abc import Sequence
from dataclasses import replace

from cocon.datasets.frame_folders import example_folder
from cocon.datasets.given_views import GivenViews
from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.saved_model.config import ModelConfig
from cocon.registry.views import SECOND_VIDEO, by_origin
from cocon.video.reading import Reading
from cocon.video.sequence import has_timestamps
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)


def split_frame_rate(config: ModelConfig, given: GivenViews) -> tuple[float | None, GivenViews]:
    """Return the rate that is given for the videos themselves, and all else that is given."""
    return given.split_frame_rate(any(name + SECOND_VIDEO not in config.views for name in config.observed))


def reading_for(config: ModelConfig, given: GivenViews, origin: str = "") -> Reading:
    """Return how a model reads the videos, or the second videos of the name ``origin``."""
    views = by_origin(config.extraction).get(origin)
    trained = Reading.of(config.extraction_as_read[views[0]]) if views else Reading()
    rate, _ = split_frame_rate(config, given)
    if origin:
        rate = given.rates.get(origin) or config.observed[origin].rate or rate
    return replace(trained, rate=rate or trained.rate, series=origin or trained.series)


def with_readings(videos: Sequence[Video], config: ModelConfig, given: GivenViews) -> list[Video]:
    """Return the videos with their readings. Raises ConfigError if a given rate applies to none of them."""
    origins = {"", *(name for video in videos for name in video.second_videos)}
    readings = {origin: reading_for(config, given, origin) for origin in sorted(origins)}
    rate, _ = split_frame_rate(config, given)
    if rate and not any(example_folder(video.files) for video in videos):
        raise ConfigError("a rate is for tracks and sensors or folders of frames, and these are only videos")
    folder = example_folder([video.path for video in videos])
    with readings[""].applied():
        is_assumed = folder and not rate and not has_timestamps(folder)
    if is_assumed:
        assumed = readings[""].rate or USUAL_FPS
        log.info(
            "image folders are assumed to have %g frames per second; --rate video=HZ changes this", assumed
        )
    return [replace(video, readings=readings) for video in videos]
