"""The decoding of 0.6.0, a threshold per class, and that of 0.7.0, which adds the order of events."""

from collections.abc import Sequence
from typing import Self

import numpy as np
from pydantic import Field

from cocon.classifiers.compat.transitions import RULED_OUT, Transitions
from cocon.classifiers.timelines.curve import NEVER, Curve
from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import holding, merged, runs_of
from cocon.features.steps.presence import ABSENT

#: s; rival events with less between them follow each other at once
_TOUCH = 0.2
#: times that a track is decoded to replace events that are too short; then they are dropped
_ATTEMPTS = 8


class FormerDecoding(Record):
    """How scores become events. Tuples have a value per class."""

    smoothing: float = Field(ge=0, description="standard deviation of the Gaussian filter, in time steps")
    thresholds: tuple[float, ...] = Field(description="score above which a time step shows the class")
    shortest: tuple[float, ...] = Field(description="shorter events are dropped, s")
    pauses: tuple[float, ...] = Field(description="shorter pauses between two events are filled, s")
    points: tuple[bool, ...] = Field(description="whether the events are moments")
    overlaps: tuple[tuple[int, int], ...] = Field(description="classes that can happen at the same time")
    transitions: Transitions | None = Field(
        None, description="null in models of 0.6.0, whose classes are cut at their thresholds one by one"
    )

    def _overridden(self, threshold: float | None, shortest: float | None) -> Self:
        """With a user's values for all classes; below a threshold there is background in any case."""
        given = {"thresholds": threshold, "shortest": shortest}
        changed: dict[str, object] = {
            key: (value,) * len(self.points) for key, value in given.items() if value is not None
        }
        if threshold and self.transitions:
            changed["transitions"] = self.transitions.model_copy(update={"has_background": True})
        return self.model_copy(update=changed)

    def rivals(self, number: int) -> list[int]:
        """The classes that a class excludes."""
        return [
            other
            for other in range(len(self.thresholds))
            if other != number
            and not (self.points[number] or self.points[other])
            and (min(number, other), max(number, other)) not in self.overlaps
        ]

    def of_class(self, curve: Curve, number: int, thresholds: Sequence[float]) -> list[np.ndarray]:
        """For each of some thresholds the events of one class, (E, 2), s; a moment ends when it starts."""
        p_N, rival_N = curve.p_NC[:, number], curve.p_NC[:, self.rivals(number)].max(1, initial=NEVER)
        found = []
        for threshold in thresholds:
            above_E2 = _positive(curve.times_N, p_N - np.maximum(rival_N, threshold))
            events_E2 = merged(above_E2, self.pauses[number])
            if self.points[number]:
                spans = [curve.between(*event) for event in events_E2]
                peaks_E = curve.times_N[[span.start + p_N[span].argmax() for span in spans]]
                found.append(np.stack([peaks_E, peaks_E], axis=1))
            else:
                found.append(events_E2[events_E2[:, 1] - events_E2[:, 0] >= max(self.shortest[number], 1e-3)])
        return found

    def events(
        self, curve: Curve, threshold: float | None = None, shortest: float | None = None
    ) -> list[np.ndarray]:
        """The events of every class, (E, 2) each, s. Those of rival classes do not overlap."""
        if threshold is not None or shortest is not None:
            return self._overridden(threshold, shortest).events(curve)
        if not self.transitions:
            return self._one_by_one(curve)
        parts = [
            self._in_order(self.transitions, curve, slice(*ends))
            for ends in runs_of(curve.p_NC[:, 0] > NEVER)
        ]
        found = [np.concatenate(of_class) for of_class in zip(*parts, strict=True)]
        for number in np.flatnonzero(self.points).tolist():
            empty_N = (curve.presence_N == ABSENT) & (number not in self.transitions.unattended)
            attended = curve._replace(p_NC=np.where(empty_N[:, None], curve.p_NC.clip(None, 0), curve.p_NC))
            found[number] = self.of_class(attended, number, [self.thresholds[number]])[0]
        return found

    def _in_order(self, transitions: Transitions, curve: Curve, track: slice) -> list[np.ndarray]:
        """The events of one track. One that is too short is ruled out, and its neighbours take its time."""
        times_N, margins_NC = curve.times_N[track], self._margins(curve.p_NC[track])
        for _ in range(_ATTEMPTS):
            found = transitions.events(
                times_N, curve.p_NC[track], margins_NC, curve.presence_N[track] == ABSENT
            )
            short = [np.diff(e_E2)[:, 0] < least for e_E2, least in zip(found, self.shortest, strict=True)]
            if not any(map(np.any, short)):
                break
            for number, (events_E2, short_E) in enumerate(zip(found, short, strict=True)):
                margins_NC[holding(events_E2[short_E], times_N) >= 0, number] = RULED_OUT
        return [
            e_E2[~short_E & (e_E2[:, 1] > e_E2[:, 0])] for e_E2, short_E in zip(found, short, strict=True)
        ]

    def _margins(self, p_NC: np.ndarray) -> np.ndarray:
        """Scores less thresholds. Rivals share that of the best of them, which so wins by its score alone."""
        thresholds_C, margins = np.array(self.thresholds), []
        for number, p_N in enumerate(p_NC.T):
            contest_K = np.array([number, *self.rivals(number)])
            margins.append(p_N - thresholds_C[contest_K[p_NC[:, contest_K].argmax(1)]])
        return np.stack(margins, axis=1)

    def _one_by_one(self, curve: Curve) -> list[np.ndarray]:
        found = [self.of_class(curve, number, [own])[0] for number, own in enumerate(self.thresholds)]
        for number, events_E2 in enumerate(found):
            for other in self.rivals(number):
                if other > number:
                    _let_meet(events_E2, found[other])
        return [
            e_E2 if point else e_E2[e_E2[:, 1] > e_E2[:, 0]]
            for e_E2, point in zip(found, self.points, strict=True)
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


def _positive(times_T: np.ndarray, values_T: np.ndarray) -> np.ndarray:
    """When a curve is above 0. It is linear between its points, and not above 0 at the first and the last."""
    before = np.flatnonzero(np.diff(values_T > 0))
    part = values_T[before] / (values_T[before] - values_T[before + 1])
    return np.reshape(times_T[before] + part * (times_T[before + 1] - times_T[before]), (-1, 2))
