"""Decodes events with a start and an end from the scores of time steps."""

from typing import Protocol

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.curve import Curve
from cocon.timelines.classifier.exclusive import ExclusiveClasses
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.peaks import Peaks
from cocon.timelines.classifier.stillness import Stillness


class Decoder(Protocol):
    """Turns scores into events. A saved model may bring another one than :class:`Decoding`."""

    @property
    def smoothing(self) -> float:
        """The standard deviation, in time steps, with which :meth:`Curve.of` should smooth the scores."""

    @property
    def delay(self) -> float:
        """The seconds by which :meth:`Curve.of` should delay the scores."""

    @property
    def thresholds(self) -> tuple[float, ...]:
        """The score that each class needs to beat the background."""

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """Return the events of every class, as :meth:`Decoding.events` does."""

    def model_dump_json(self) -> str:
        """Return the JSON that the decoder is stored as."""


class Decoding(Record):
    """The decoder, with the parameters that :mod:`cocon.timelines.classifier.tuning` learns from a table."""

    smoothing: float = Field(0, ge=0, description="time steps of a Gaussian filter; 0: none")
    delay: float = Field(0, ge=0, description="from a time step to the moment that it scores, s")
    exclusive: tuple[ExclusiveClasses, ...] = Field(description="sets of mutually exclusive classes")
    peaks: dict[int, Peaks] = Field(description="the detector of each class of point events, by class index")
    stillness: Stillness

    @property
    def thresholds(self) -> tuple[float, ...]:
        """The score that each class needs to beat the background; 0 if it has no background."""
        values = {}
        for class_set in self.exclusive:
            for number in class_set.classes:
                values[number] = class_set.threshold if class_set.has_background else 0.0
            values |= class_set.own_thresholds
        values |= {number: peaks.threshold for number, peaks in self.peaks.items()}
        return tuple(values[number] for number in range(len(values)))

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """Return the starts and ends of each class's events, (E, 2), in seconds.

        Args:
            curve: the scores.
            threshold: overrides the threshold of all classes. Lower scores are background, even if the
                training table had none.
            shortest: the minimum duration in seconds, which does not apply to point events.
        """
        events_by_class: list[list[np.ndarray]] = [[] for _ in self.stillness.stillest]
        tracks = list(curve.tracks())
        scenes = [self.stillness.scenes(track.times_N, track.presence_N) for track in tracks]
        for class_set in self.exclusive:
            for events in class_set.events(tracks, scenes, self.stillness, threshold, shortest or 0.0):
                for number, events_E2 in zip(class_set.classes, events, strict=True):
                    events_by_class[number].append(events_E2)
        for track, scenes_N in zip(tracks, scenes, strict=True):
            for number, peaks in self.peaks.items():
                p_N = track.p_NC[:, number] * (scenes_N <= self.stillness.stillest[number])
                events_by_class[number].append(peaks.events(track.times_N, p_N, threshold))
        return [np.concatenate(parts) for parts in events_by_class]
