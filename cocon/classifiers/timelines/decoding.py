"""From the scores of time steps to events: smoothing, a threshold per class, and the order of events."""

from collections.abc import Sequence
from typing import NamedTuple, Self

import numpy as np
from pydantic import Field

from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import holding, merged, positive, runs_of
from cocon.classifiers.timelines.transitions import RULED_OUT, Transitions

#: s; rival events with less between them follow each other at once
_TOUCH = 0.2
#: a score below all others, between the tracks of a curve
_NEVER = -1.0
#: times that a track is decoded to replace events that are too short; then they are dropped
_ATTEMPTS = 8


class TrackScores(NamedTuple):
    """The scores ``p_TC`` of the time steps at ``times_T`` of a track from ``start`` to ``end``, s.

    ``absent_T`` says where nobody is seen and nothing moves; None: nowhere.
    """

    start: float
    end: float
    times_T: np.ndarray
    p_TC: np.ndarray
    absent_T: np.ndarray | None = None


class Curve(NamedTuple):
    """Smoothed scores (N, C) at N times, and whether nobody is there; from :meth:`of`."""

    times_N: np.ndarray
    p_NC: np.ndarray
    absent_N: np.ndarray

    @classmethod
    def of(cls, tracks: Sequence[TrackScores], smoothing: float) -> Self:
        """Smooth tracks that follow each other with a Gaussian of ``smoothing`` steps, and join them."""
        reach = int(np.ceil(3 * smoothing))
        weights = np.exp(-0.5 * (np.arange(-reach, reach + 1) / max(smoothing, 1e-3)) ** 2)
        times: list[np.ndarray] = []
        scores, absent = [], []
        for start, end, times_T, p_TC, absent_T in tracks:
            padded_LC = np.pad(p_TC, ((reach, reach), (0, 0)), "edge")
            p_TC = (
                np.lib.stride_tricks.sliding_window_view(padded_LC, len(weights), 0) @ weights / weights.sum()
            )
            never_1C = np.full((1, p_TC.shape[1]), _NEVER)
            times += [np.full(2, start), times_T, np.full(2, end)]
            scores += [never_1C, p_TC[:1], p_TC, p_TC[-1:], never_1C]
            absent.append(np.pad(np.zeros(len(p_TC), bool) if absent_T is None else absent_T, 2, "edge"))
        return cls(np.concatenate(times), np.concatenate(scores), np.concatenate(absent))

    def between(self, start: float, end: float) -> slice:
        """Its points in a time; at least one."""
        first, stop = np.searchsorted(self.times_N, [start - 1e-9, end + 1e-9])
        return slice(min(first, stop - 1), stop)

    def mean(self, start: float, end: float) -> np.ndarray:
        """The mean scores of a time, (C,), between 0 and 1."""
        p_NC = self.p_NC[self.between(start, end)]
        real_N = p_NC[:, 0] > _NEVER
        return np.asarray(p_NC[real_N].sum(0) / max(1, real_N.sum()))


class Decoding(Record):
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

    def overridden(self, threshold: float | None, shortest: float | None) -> Self:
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
        p_N, rival_N = curve.p_NC[:, number], curve.p_NC[:, self.rivals(number)].max(1, initial=_NEVER)
        found = []
        for threshold in thresholds:
            above_E2 = positive(curve.times_N, p_N - np.maximum(rival_N, threshold))
            events_E2 = merged(above_E2, self.pauses[number])
            if self.points[number]:
                spans = [curve.between(*event) for event in events_E2]
                peaks_E = curve.times_N[[span.start + p_N[span].argmax() for span in spans]]
                found.append(np.stack([peaks_E, peaks_E], axis=1))
            else:
                found.append(events_E2[events_E2[:, 1] - events_E2[:, 0] >= max(self.shortest[number], 1e-3)])
        return found

    def events(self, curve: Curve) -> list[np.ndarray]:
        """The events of every class, (E, 2) each, s. Those of rival classes do not overlap."""
        if not self.transitions:
            return self._one_by_one(curve)
        parts = [
            self._in_order(self.transitions, curve, slice(*ends))
            for ends in runs_of(curve.p_NC[:, 0] > _NEVER)
        ]
        found = [np.concatenate(of_class) for of_class in zip(*parts, strict=True)]
        for number in np.flatnonzero(self.points).tolist():
            empty_N = curve.absent_N & (number not in self.transitions.unattended)
            attended = curve._replace(p_NC=np.where(empty_N[:, None], curve.p_NC.clip(None, 0), curve.p_NC))
            found[number] = self.of_class(attended, number, [self.thresholds[number]])[0]
        return found

    def _in_order(self, transitions: Transitions, curve: Curve, track: slice) -> list[np.ndarray]:
        """The events of one track. One that is too short is ruled out, and its neighbours take its time."""
        times_N, margins_NC = curve.times_N[track], self._margins(curve.p_NC[track])
        for _ in range(_ATTEMPTS):
            found = transitions.events(times_N, curve.p_NC[track], margins_NC, curve.absent_N[track])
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
