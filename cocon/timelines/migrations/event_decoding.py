"""Decodes events as models of 0.6.0 and 0.7.0 do.

0.6.0 applies a threshold to each class, and 0.7.0 adds a model of the order of events. Two classes are rivals
if they cannot happen at the same time. The events of a class are an array (E, 2) of starts and ends in
seconds.
"""

from collections.abc import Sequence
from typing import Self

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.curve import NEVER, Curve
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import holding, merged, runs_of
from cocon.timelines.features.presence import ABSENT
from cocon.timelines.migrations.event_transitions import RULED_OUT, Transitions

#: Rival events with fewer seconds between them are made to touch.
_TOUCH = 0.2
#: A track is decoded up to this many times to replace events that are too short. Then they are dropped.
_ATTEMPTS = 8


class FormerDecoding(Record):
    """The stored parameters that turn scores into events. The flat tuples have one value per class."""

    smoothing: float = Field(ge=0, description="standard deviation of the Gaussian filter, in time steps")
    thresholds: tuple[float, ...] = Field(description="score above which a time step shows the class")
    shortest: tuple[float, ...] = Field(description="shorter events are dropped, s")
    pauses: tuple[float, ...] = Field(description="shorter pauses between two events are filled, s")
    points: tuple[bool, ...] = Field(description="whether the events are moments")
    overlaps: tuple[tuple[int, int], ...] = Field(description="classes that can happen at the same time")
    transitions: Transitions | None = Field(
        None, description="null in models of 0.6.0, whose classes are cut at their thresholds one by one"
    )

    @property
    def delay(self) -> float:
        """The delay is 0, since these models score the time of each step itself."""
        return 0.0

    def _overridden(self, threshold: float | None, shortest: float | None) -> Self:
        """Return a copy with the user's values for all classes. A threshold also turns the background on."""
        given = {"thresholds": threshold, "shortest": shortest}
        changed: dict[str, object] = {
            key: (value,) * len(self.points) for key, value in given.items() if value is not None
        }
        if threshold and self.transitions:
            changed["transitions"] = self.transitions.model_copy(update={"has_background": True})
        return self.model_copy(update=changed)

    def rivals(self, number: int) -> list[int]:
        """Return the indices of the classes that cannot overlap with this one."""
        return [
            other
            for other in range(len(self.thresholds))
            if other != number
            and not (self.points[number] or self.points[other])
            and (min(number, other), max(number, other)) not in self.overlaps
        ]

    def of_class(self, curve: Curve, number: int, thresholds: Sequence[float]) -> list[np.ndarray]:
        """Return the events of one class for each threshold. A point event ends when it starts.

        Args:
            curve: the scores of all classes.
            number: the index of the class.
            thresholds: the scores above which the class is detected, unless a rival scores higher.
        """
        p_N = curve.p_NC[:, number]
        rival_N = curve.p_NC[:, self.rivals(number)].max(1, initial=NEVER)
        events = []
        for threshold in thresholds:
            above_E2 = _positive_intervals(curve.times_N, p_N - np.maximum(rival_N, threshold))
            events_E2 = merged(above_E2, self.pauses[number])
            if self.points[number]:
                spans = [curve.between(*event) for event in events_E2]
                peaks_E = curve.times_N[[span.start + p_N[span].argmax() for span in spans]]
                events.append(np.stack([peaks_E, peaks_E], axis=1))
            else:
                events.append(
                    events_E2[events_E2[:, 1] - events_E2[:, 0] >= max(self.shortest[number], 1e-3)]
                )
        return events

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """Return the events of every class. Those of rival classes do not overlap.

        Args:
            curve: the scores.
            threshold: overrides the thresholds of all classes.
            shortest: overrides their minimum durations, in seconds.
        """
        if threshold is not None or shortest is not None:
            return self._overridden(threshold, shortest).events(curve)
        if not self.transitions:
            return self._decode_by_thresholds(curve)
        parts = [
            self._decode_with_transitions(self.transitions, curve, slice(*ends))
            for ends in runs_of(curve.p_NC[:, 0] > NEVER)
        ]
        events = [np.concatenate(class_parts) for class_parts in zip(*parts, strict=True)]
        for number in np.flatnonzero(self.points).tolist():
            empty_N = (curve.presence_N == ABSENT) & (number not in self.transitions.unattended)
            attended = curve._replace(p_NC=np.where(empty_N[:, None], curve.p_NC.clip(None, 0), curve.p_NC))
            events[number] = self.of_class(attended, number, [self.thresholds[number]])[0]
        return events

    def _decode_with_transitions(
        self, transitions: Transitions, curve: Curve, track: slice
    ) -> list[np.ndarray]:
        """Decode one track with transitions. The neighbours of an event that is too short take its time."""
        times_N = curve.times_N[track]
        margins_NC = self._margins(curve.p_NC[track])
        for _ in range(_ATTEMPTS):
            events = transitions.events(
                times_N, curve.p_NC[track], margins_NC, curve.presence_N[track] == ABSENT
            )
            too_short = [
                np.diff(events_E2)[:, 0] < min_seconds
                for events_E2, min_seconds in zip(events, self.shortest, strict=True)
            ]
            if not any(map(np.any, too_short)):
                break
            for number, (events_E2, short_E) in enumerate(zip(events, too_short, strict=True)):
                margins_NC[holding(events_E2[short_E], times_N) >= 0, number] = RULED_OUT
        return [
            events_E2[~short_E & (events_E2[:, 1] > events_E2[:, 0])]
            for events_E2, short_E in zip(events, too_short, strict=True)
        ]

    def _margins(self, p_NC: np.ndarray) -> np.ndarray:
        """Return scores minus thresholds, (N, C).

        Rivals all use the threshold of the one that scores highest, so that it wins by its score alone.
        """
        thresholds_C = np.array(self.thresholds)
        margins = []
        for number, p_N in enumerate(p_NC.T):
            contest_K = np.array([number, *self.rivals(number)])
            margins.append(p_N - thresholds_C[contest_K[p_NC[:, contest_K].argmax(1)]])
        return np.stack(margins, axis=1)

    def _decode_by_thresholds(self, curve: Curve) -> list[np.ndarray]:
        """Threshold each class separately, as 0.6.0 did, and then resolve the overlaps of rivals."""
        events = [
            self.of_class(curve, number, [threshold])[0] for number, threshold in enumerate(self.thresholds)
        ]
        for number, events_E2 in enumerate(events):
            for other in self.rivals(number):
                if other > number:
                    _let_meet(events_E2, events[other])
        return [
            events_E2 if is_point else events_E2[events_E2[:, 1] > events_E2[:, 0]]
            for events_E2, is_point in zip(events, self.points, strict=True)
        ]


def _let_meet(first_E2: np.ndarray, second_F2: np.ndarray) -> None:
    """Let rival events that overlap or nearly touch meet in the middle; one within another is emptied."""
    last: np.ndarray | None = None
    for event in sorted([*first_E2, *second_F2], key=lambda event: event[0]):
        if last is not None and event[1] <= last[1]:
            event[0] = event[1]
            continue
        if last is not None and event[0] < last[1] + _TOUCH:
            last[1] = event[0] = (last[1] + event[0]) / 2
        last = event


def _positive_intervals(times_T: np.ndarray, values_T: np.ndarray) -> np.ndarray:
    """Return the intervals in which a piecewise linear curve is positive. Its ends must not be."""
    before = np.flatnonzero(np.diff(values_T > 0))
    fractions = values_T[before] / (values_T[before] - values_T[before + 1])
    return np.reshape(times_T[before] + fractions * (times_T[before + 1] - times_T[before]), (-1, 2))
