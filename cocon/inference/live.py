"""Labels the last seconds of a camera or a stream, as often as the model manages."""

import logging
import math
import re
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.inference.in_memory import as_files
from cocon.inference.outputs.result import NO_PERSON, Result
from cocon.inference.outputs.results import Results
from cocon.inference.outputs.summary import Row
from cocon.inference.persons.crops import is_overlapped
from cocon.inference.persons.live import LivePersons
from cocon.inference.persons.person import Person
from cocon.inference.predictor import Predictor
from cocon.inference.streams.stream import PATIENCE, Source, Stream, Window, WindowSettings
from cocon.inference.views.blank import BLANK
from cocon.inference.views.given_frames import FrameCache, GivenFrames
from cocon.text.terminal import printable
from cocon.text.words import joined_clauses, listed
from cocon.video.decoder import EARLY_SIDE
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: A window has at least so many stored frames, and lasts at most so many seconds, which bounds the memory.
_MIN_FRAMES = 6
_MAX_SECONDS = 15.0
#: The seconds of a window for zero-shot labels, which have no training clips.
_ZERO_SHOT_SECONDS = 2.0
#: A model of recordings answers for so many seconds at the end of the longest window. It needs the context:
#: in a short window, a subject that rests cannot be told from the background.
_ANSWERED_SECONDS = 1.0
#: The shorter side (px) for models whose views may crop or zoom before they scale.
_DETAILED_SIDE = 2 * EARLY_SIDE
#: That from which MobileNet gets its crops of persons. 720p is halved to it, which is fast.
_PERSONS_SIDE = 360


@dataclass(frozen=True, repr=False)
class Answer:
    """What a model says about one window of a live source, or about one person in it.

    Attributes:
        time: when the window's last frame was received, in the local time zone.
        start: the time of its first frame, in seconds since the source's first one.
        end: that of its last frame.
    """

    time: datetime
    start: float
    end: float
    _result: Result

    @property
    def label(self) -> Any:
        """The likeliest class; None for "none of the classes", and for a blank picture."""
        return self._result.label

    @property
    def labels(self) -> list[Any]:
        """All labels, the likeliest first. Only a model of several labels gives more than one."""
        return self._result.labels

    @property
    def score(self) -> float:
        """The score of the likeliest class; 0 if the picture is blank, or no wanted person is in view."""
        return self.scores.get(self.label, max(self.scores.values(), default=0.0))

    @property
    def person(self) -> Person | None:
        """Whom the answer is about, with their boxes during the window."""
        return self._result.person

    @property
    def scores(self) -> Mapping[Any, float]:
        """The score of each class."""
        return self._result.scores

    @property
    def reason(self) -> str:
        """Why the answer may be wrong; empty if nothing is known."""
        return self._result.reason

    def rows(self, top_k: int = 1) -> list[Row]:
        """Return the rows that ``cocon predict`` writes: one for each of the ``top_k`` likeliest classes."""
        window = {"video": self._result.video, "time": self.time, "start": self.start, "end": self.end}
        return [window | row for row in Results([self._result], timeline=False).rows(top_k)]

    def __repr__(self) -> str:
        span = f"start={self.start:.2f}, end={self.end:.2f}"
        person = f", person={self.person.number}" if self.person else ""
        return f"Answer({span}{person}, label={self.label!r}, score={self.score:.4f})"


def window_settings(predictor: Predictor) -> WindowSettings:
    """Return the windows that a predictor needs. Raises ConfigError if it reads more than video."""
    if predictor.other_inputs:
        raise ConfigError(
            f"the model reads files of {listed(predictor.other_inputs)}, which a stream does not have",
            "record the data and label the files, or train a model of video alone",
        )
    if predictor.model is None:
        return WindowSettings(_ZERO_SHOT_SECONDS, _DETAILED_SIDE)
    config = predictor.model.config
    stored_rate = max(parameters.get("fps", 0) for parameters in config.extraction.values())
    frame_seconds = 1 / (stored_rate or USUAL_FPS)
    seconds = _MAX_SECONDS if predictor.is_of_recordings else config.typical_frames * frame_seconds
    seconds = min(max(seconds, _MIN_FRAMES * frame_seconds), _MAX_SECONDS)
    if predictor.takes_frames:
        side = _PERSONS_SIDE if predictor.per_person else EARLY_SIDE
        return WindowSettings(seconds, side, stored_rate or math.inf)
    # Optical flow at any other rate also reads frames between the stored ones.
    flow_rates = {parameters.get("reference_fps") for parameters in config.extraction.values()} - {None}
    if stored_rate and flow_rates == {stored_rate}:
        return WindowSettings(seconds, _DETAILED_SIDE, stored_rate)
    return WindowSettings(seconds, _DETAILED_SIDE)


class WindowLabeller:
    """Labels the successive windows of one source. It remembers frames, so these must not be written to.

    Args:
        predictor: for a model of recordings, it must be that of timelines.
        threshold: the score below which the label is None. Without one, only a model of recordings says so.
    """

    def __init__(self, predictor: Predictor, threshold: float | None = None) -> None:
        self._predictor = predictor
        self._threshold = threshold
        self._threads = predictor.features.machine.threads
        self._cache = FrameCache()
        self._persons = LivePersons(predictor.features) if predictor.per_person else None

    def __call__(self, window: Window) -> list[Result]:
        """Return the result of a window, or those of its persons. Without any, a single result says so."""
        if self._persons is None:
            return self._label([window.frames], window.rate, self._cache)
        crops = self._persons.crops(window)
        if not crops:
            return [self._predictor.of_nobody(Video("", Path(), "", "", {}))]
        results = self._label_crops(list(crops.values()), window.rate)
        return [
            self._predictor.of_person(result, person, is_overlapped(person, crops, person.span))
            for person, result in zip(crops, results, strict=True)
        ]

    def _label_crops(self, clips: Sequence[Sequence[np.ndarray]], rate: float) -> list[Result]:
        """Label the crops of persons. In memory each gets a thread, since half of its work is serial."""
        if not self._predictor.takes_frames:
            return self._label(clips, rate, self._cache)
        with ThreadPoolExecutor(self._threads or len(clips)) as pool:
            return list(pool.map(lambda clip: self._label([clip], rate, FrameCache())[0], clips))

    def _label(self, clips: Sequence[Sequence[np.ndarray]], rate: float, cache: FrameCache) -> list[Result]:
        """Return the label of each clip, all of which have ``rate`` frames per second."""
        with as_files(clips, rate, keep_frames=self._predictor.takes_frames) as given:
            for video in given.videos:
                if isinstance(video, GivenFrames):
                    video.cache = cache
            results = [result.decoded(self._threshold) for result in self._predictor.results(given.videos)]
        if self._predictor.timeline:
            results = [_end_of_timeline(result, self._threshold) for result in results]
        return results


def answers(
    source: Source, settings: WindowSettings, label_window: Callable[[Window], Sequence[Result]]
) -> Generator[Answer, None, None]:
    """Yield the answer for the newest window, whenever one is asked for. Each remark is logged once.

    Args:
        source: it is opened for the first answer, and closed with the generator.
        settings: the length and the resolution of the windows.
        label_window: a :class:`WindowLabeller`, or a function like it.

    Raises:
        DatasetError: the first connection fails.
    """
    logged_remarks = {NO_PERSON}  # which is an answer, and no warning
    is_known_as_slow = False
    with Stream(source, settings) as windows:
        for window in windows:
            began = time.monotonic()
            results = label_window(window)
            seconds = time.monotonic() - began
            if seconds > PATIENCE and not is_known_as_slow:
                is_known_as_slow = True
                log.warning("the model has needed %.0f s for an answer; --fast may take less", seconds)
            for result in results:
                result = replace(result, video=source.name)
                _log_new_remarks(result, window.end, logged_remarks)
                if result.usable:
                    yield Answer(window.time, window.start, window.end, result)


def _end_of_timeline(result: Result, threshold: float | None) -> Result:
    """Reduce a decoded timeline to the highest score of each class in its last second.

    Without a ``threshold``, it has a label only if the model's own decoding finds an event there.
    """
    timeline = result.over_time
    if timeline is None:
        return result
    start = timeline.span[1] - _ANSWERED_SECONDS
    times_N = timeline.times[timeline.times[:, 1] > start, 0]
    if not len(times_N):
        return replace(result, reason=BLANK, over_time=None, segments=())
    scores = dict(zip(timeline.classes, timeline.at(times_N).max(0).tolist(), strict=True))
    if threshold is None:
        has_event = any(segment.label is not None and segment.end > start for segment in result.segments)
        threshold = 0.0 if has_event else math.inf
    reason = joined_clauses(*result.warnings)
    return replace(result, reason=reason, scores=scores, threshold=threshold, over_time=None, segments=())


def _log_new_remarks(result: Result, seconds: float, logged_remarks: set[str]) -> None:
    for remark in result.remarks:
        wording = re.sub(r"[\d.,]+", "", remark)  # its figures differ from window to window
        if wording not in logged_remarks:
            logged_remarks.add(wording)
            log.warning("%s", printable(f"{result.video}: {remark} (first at {seconds:.1f} s)"))
