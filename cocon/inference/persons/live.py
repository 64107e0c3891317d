"""Tracks the persons of a live source from window to window, and crops each one's frames."""

import math

import numpy as np

from cocon.inference.persons.crops import crop_around
from cocon.inference.persons.detection import DETECTION_FPS, Detector
from cocon.inference.persons.labelling import crop_aspect
from cocon.inference.persons.person import Person, region_of
from cocon.inference.persons.tracking import Tracker
from cocon.inference.streams.stream import Window
from cocon.inference.views.features import FeatureExtractor
from cocon.video import Region, Span
from cocon.video.borders import picture_in

#: If answers lie more seconds apart, frames between them are searched too, up to so many in all.
_MAX_STEP = 0.5
_MAX_SEARCHED = 4
#: A person gets answers until they have been missed for so many seconds.
_MAX_UNSEEN = 0.5


class LivePersons:
    """The persons of one camera or stream.

    Args:
        features: runs the detector, and knows the shape of the training clips.
    """

    def __init__(self, features: FeatureExtractor) -> None:
        self._detect = Detector(features)
        self._aspect = crop_aspect(features)
        self._tracker = Tracker()
        self._searched_until = -math.inf

    def crops(self, window: Window) -> dict[Person, list[np.ndarray]]:
        """Return the persons who are in view at the end of the next window, with the frames around each."""
        if window.unbroken_since > self._searched_until:
            self._tracker.end_tracks()
        scene = _scene_of(window)
        self._track(window, scene)
        span = Span(window.start, window.end + 1 / window.rate)
        tracks = [track for track in self._tracker.confirmed if window.end - track.times[-1] <= _MAX_UNSEEN]
        persons = [track.person(span) for track in tracks]
        return {
            person: _cropped(window, crop_around(person, persons, span, scene, self._aspect))
            for person in persons
        }

    def _track(self, window: Window, scene: Region) -> None:
        """Search some of the frames that are new since the last search, ending with the newest."""
        new_seconds = window.end - max(self._searched_until, window.start - 1 / DETECTION_FPS)
        if new_seconds < 1 / DETECTION_FPS:
            return
        count = min(math.ceil(new_seconds / _MAX_STEP), _MAX_SEARCHED)
        frames = _cropped(window, scene)
        seconds_back_N = np.arange(count)[::-1] * new_seconds / count
        frames_back_N = np.rint(seconds_back_N * window.rate).astype(int).clip(max=len(frames) - 1)
        detected = self._detect([frames[-1 - back] for back in frames_back_N], scene)
        for back, detections in zip(frames_back_N.tolist(), detected, strict=True):
            self._tracker.update(window.end - back / window.rate, detections)
        self._tracker.forget_before(window.start)
        self._searched_until = window.end


def _scene_of(window: Window) -> Region:
    """Return the part of the source's frame between any black borders."""
    between_borders = picture_in(window.frames)
    if between_borders is None:
        return Region(0, 0, *window.source_size)
    return _scaled(between_borders, window.source_size[0] / window.frames[0].shape[1])


def _cropped(window: Window, region: Region) -> list[np.ndarray]:
    """Cut a region of the source's frame out of a window's frames, which may be smaller."""
    x, y, width, height = _scaled(region, window.frames[0].shape[1] / window.source_size[0])
    return [frame[y : y + height, x : x + width] for frame in window.frames]


def _scaled(region: Region, factor: float) -> Region:
    x, y, width, height = region
    return region_of(factor * np.array([x, y, x + width, y + height]))
