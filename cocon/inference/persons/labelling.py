"""Finds the persons of many videos, and chooses the shape and the length of their crops for a model."""

import logging
import time
from collections.abc import Iterator, Sequence

import numpy as np

from cocon.datasets.manifest import Video
from cocon.inference.labeller import Labeller
from cocon.inference.persons.scene import Scene, find_persons
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.reference import MORE_PERSONS, OTHER_SHAPE
from cocon.text.terminal import roughly
from cocon.text.words import counted
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: The ends of the remarks that would be about our crop, and not about the user's video.
CROP_REMARKS = (MORE_PERSONS, OTHER_SHAPE)
#: A crop stands still for so many windows, which overlap by half, and for at least so many seconds.
_CROP_WINDOWS = 1.5
_MIN_CROP_SECONDS = 2.0
#: The width of a crop over its height, unless no training clip had that shape.
_USUAL_ASPECT = 4 / 3
#: The persons of so many videos are found before they are labelled. A stop loses at most that search.
_VIDEOS_AT_ONCE = 64


def crop_aspect(features: FeatureExtractor) -> float:
    """Return the width over the height of the crops for a model."""
    for view in features.reference.views.values():
        if "aspect" in view.ranges:
            return float(np.clip(_USUAL_ASPECT, *view.ranges["aspect"][""]))
    return _USUAL_ASPECT


def scenes_in_batches(labeller: Labeller, videos: Sequence[Video]) -> Iterator[Sequence[Scene]]:
    """Yield the persons of a batch of videos at a time, and log that they are being labelled."""
    level = logging.DEBUG if labeller.features.machine.quiet else logging.INFO
    began = time.monotonic()
    for first in range(0, len(videos), _VIDEOS_AT_ONCE):
        seconds_so_far = time.monotonic() - began
        scenes = find_persons(labeller.features, videos[first : first + _VIDEOS_AT_ONCE], labeller.kept)
        message = f"labelling {counted(sum(len(scene.persons) for scene in scenes), 'person')}"
        if len(scenes) < len(videos):
            message += f" in the videos {first + 1:,} to {first + len(scenes):,} of {len(videos):,}"
        if first:
            message += f"; about {roughly(seconds_so_far * (len(videos) / first - 1))} left"
        log.log(level, "%s", message)
        yield scenes


def crop_seconds(labeller: Labeller) -> float:
    """Return for how long a person's crop stands still."""
    stored_fps = max(parameters.get("fps", 0) for parameters in labeller.features.extraction.values())
    clip = labeller.timeline_clip
    window_seconds = clip.frames * clip.stride / (stored_fps or USUAL_FPS)
    return max(round(_CROP_WINDOWS * window_seconds, 1), _MIN_CROP_SECONDS)
