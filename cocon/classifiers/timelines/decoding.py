"""From the scores of time steps to events."""

from typing import Protocol

import numpy as np
from pydantic import Field

from cocon.classifiers.timelines.curve import Curve
from cocon.classifiers.timelines.exclusive import ExclusiveClasses
from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.peaks import Peaks
from cocon.classifiers.timelines.stillness import Stillness


class Decoder(Protocol):
    """What a stored classifier and stored scores have: a :class:`Decoding`, or that of an earlier release."""

    @property
    def smoothing(self) -> float:
        """The argument of :meth:`Curve.of`."""

    @property
    def thresholds(self) -> tuple[float, ...]:
        """See :attr:`Decoding.thresholds`."""

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """See :meth:`Decoding.events`."""

    def model_dump_json(self) -> str:
        """As it is stored."""


class Decoding(Record):
    """What :mod:`cocon.classifiers.timelines.tuning` has learned from a table."""

    smoothing: float = Field(0, ge=0, description="time steps of a Gaussian filter, in models of 0.8.0")
    exclusive: tuple[ExclusiveClasses, ...] = Field(description="classes of different ones overlap freely")
    peaks: dict[int, Peaks] = Field(description="of the classes of point events, by their numbers")
    stillness: Stillness

    @property
    def thresholds(self) -> tuple[float, ...]:
        """The score that each class needs against the background; 0 where there is none."""
        values = {c: each.threshold * each.has_background for each in self.exclusive for c in each.classes}
        values |= {number: peaks.threshold for number, peaks in self.peaks.items()}
        return tuple(values[number] for number in range(len(values)))

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """The events of every class, (E, 2) each, s.

        Args:
            curve: the scores.
            threshold: a user's, for all classes; below it there is background even if the table had none.
            shortest: a user's least duration of events that are no points, s.
        """
        found: list[list[np.ndarray]] = [[] for _ in self.stillness.stillest]
        tracks = list(curve.tracks())
        scenes = [self.stillness.scenes(track.times_N, track.presence_N) for track in tracks]
        for each in self.exclusive:
            for events in each.events(tracks, scenes, self.stillness, threshold, shortest or 0.0):
                for number, events_E2 in zip(each.classes, events, strict=True):
                    found[number].append(events_E2)
        for track, scenes_N in zip(tracks, scenes, strict=True):
            for number, peaks in self.peaks.items():
                p_N = track.p_NC[:, number] * (scenes_N <= self.stillness.stillest[number])
                found[number].append(peaks.events(track.times_N, p_N, threshold))
        return [np.concatenate(parts) for parts in found]
