"""The hidden Markov model with which classifiers of 0.7.0 decode the order of events (Viterbi 1967).

A state is a set of classes that happen at once; the empty set is the background. So overlaps need no second
mechanism, and where a table has no background, a timeline has no holes.

A margin is a score minus its threshold. Axes: N time steps, C classes, S states.
"""

from typing import NamedTuple

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import runs_of
from cocon.timelines.classifier.stillness import lasting

#: A margin so low that no path takes it.
RULED_OUT = -100.0


class Path(NamedTuple):
    """The state at each of N times, and the summed margins of every state, (N, S)."""

    states_N: np.ndarray
    margins_NS: np.ndarray

    def borders(self, times_N: np.ndarray) -> np.ndarray:
        """Return when each step begins and the last ends, (N + 1,). States change where margins cross."""
        steps = np.arange(1, len(times_N))
        old_N = self.states_N[:-1]
        new_N = self.states_N[1:]
        before_N = self.margins_NS[steps - 1, old_N] - self.margins_NS[steps - 1, new_N]
        after_N = self.margins_NS[steps, old_N] - self.margins_NS[steps, new_N]
        crosses_N = (before_N > 0) & (after_N < 0)
        fractions_N = np.divide(before_N, before_N - after_N, np.full(len(steps), 0.5), where=crosses_N)
        return np.concatenate([times_N[:1], times_N[:-1] + fractions_N * np.diff(times_N), times_N[-1:]])


class Transitions(Record):
    """The stored parameters of the hidden Markov model."""

    states: tuple[tuple[int, ...], ...] = Field(
        description="the classes of each; the first is the background"
    )
    costs: tuple[tuple[float, ...], ...] = Field(description="the cost of each transition, in nats")
    sharpness: tuple[float, ...] = Field(description="each state's nats per time step and unit of score")
    has_background: bool = Field(description="false: only an empty scene is background")
    empty_seconds: float = Field(
        description="a scene is empty if nobody is seen and nothing moves for so long"
    )
    flicker: float = Field(description="motion of fewer seconds leaves it empty")
    going_on: float = Field(description="score below which an event ends in an empty scene")
    motionless: tuple[int, ...] = Field(description="classes that go on whatever their score")
    unattended: tuple[int, ...] = Field(description="classes that begin in an empty scene, such as idle")

    def events(
        self, times_N: np.ndarray, p_NC: np.ndarray, margins_NC: np.ndarray, absent_N: np.ndarray
    ) -> list[np.ndarray]:
        """Return the starts and ends of each class's events in one track, (E, 2), in seconds.

        Args:
            times_N: ascending times, from the start of the track to its end.
            p_NC: the scores.
            margins_NC: the scores minus their thresholds.
            absent_N: whether nobody is seen and nothing moves, bool.
        """
        members_SC = np.array([[c in state for c in range(margins_NC.shape[1])] for state in self.states])
        empty_N = lasting(times_N, absent_N, self.empty_seconds, self.flicker)
        classes_C = np.arange(p_NC.shape[1])
        gated_C = ~np.isin(classes_C, self.unattended)
        # An empty scene is missing data: it may speak against an event, and never for one.
        against_NC = (p_NC - self.going_on).clip(None, 0) * ~np.isin(classes_C, self.motionless)
        margins_NS = np.where(empty_N[:, None] & gated_C, against_NC, margins_NC) @ members_SC.T
        if not self.has_background:
            margins_NS[~empty_N, 0] = RULED_OUT
        begins_SS = (members_SC & gated_C & ~members_SC[:, None]).any(
            2
        )  # transitions that start a gated class
        path = self._path(margins_NS, empty_N, begins_SS)
        borders_M = path.borders(times_N)
        return [borders_M[runs_of(active_N)] for active_N in members_SC[path.states_N].T]

    def _path(self, margins_NS: np.ndarray, empty_N: np.ndarray, begins_SS: np.ndarray) -> Path:
        """Return the likeliest path that makes none of the transitions ``begins_SS`` in an empty scene."""
        evidence_NS = self._evidence(margins_NS)
        costs_SS = np.array(self.costs)
        costs_2SS = costs_SS, np.where(begins_SS, np.inf, costs_SS)
        best_S = np.where(empty_N[0] & begins_SS[0], -np.inf, evidence_NS[0])
        origins_NS = np.zeros(evidence_NS.shape, np.uint16)
        for step in range(1, len(evidence_NS)):
            totals_SS = best_S[:, None] - costs_2SS[int(empty_N[step])]
            origins_NS[step] = totals_SS.argmax(0)
            best_S = totals_SS.max(0) + evidence_NS[step]
        states_N = np.full(len(evidence_NS), best_S.argmax())
        for step in range(len(states_N) - 1, 0, -1):
            states_N[step - 1] = origins_NS[step, states_N[step]]
        return Path(states_N, margins_NS)

    def _evidence(self, margins_NS: np.ndarray) -> np.ndarray:
        """Convert margins into nats, (N, S).

        A sharper state gains more where it leads and loses more elsewhere, but the leading state stays the
        same.
        """
        sharpness_S = np.array(self.sharpness)
        ordered_NS = np.sort(np.c_[margins_NS, np.full(len(margins_NS), RULED_OUT)], axis=1)
        second_N1 = ordered_NS[:, -2:-1]
        first_N1 = ordered_NS[:, -1:]
        leads_NS = margins_NS - np.where(margins_NS == first_N1, second_N1, first_N1)
        return np.asarray(
            sharpness_S.min() * margins_NS + (sharpness_S - sharpness_S.min()) * leads_NS.clip(-1, 1)
        )
