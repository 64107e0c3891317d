"""Classes that exclude each other are decoded together: by their scores, their order and their durations."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

import numpy as np
from pydantic import Field

from cocon.classifiers.timelines.boundaries import refined
from cocon.classifiers.timelines.curve import Curve
from cocon.classifiers.timelines.files import Record
from cocon.classifiers.timelines.intervals import runs_of
from cocon.classifiers.timelines.stillness import ACTIVE, EMPTY, STILL, Stillness
from cocon.classifiers.timelines.viterbi import Blocks, CostOfLasting, best_paths

#: nats that no path pays while there is another
_RULED_OUT = 1e6
#: a state changes only where another takes the lead, or two classes have this score
_DOUBT = 0.1
#: the latter only at one time step of so many, at most, and twice in a short event
_STRIDE = 4
#: time steps whose scores are held at once
_BATCH = 2048

_Scores = Callable[[slice | np.ndarray], np.ndarray]
"""Those of the states at some time steps of a track, (N, S)."""


class ExclusiveClasses(Record):
    """Classes of which one happens at a time, or none. The states are the background, and then these."""

    classes: tuple[int, ...]
    has_background: bool = Field(description="false: only an empty scene is background")
    threshold: float = Field(description="sum of their scores at which the background is as likely")
    floor: float = Field(description="added to the scores, whose logarithm is the evidence")
    rate: float = Field(description="weight of the evidence, per second")
    changes: tuple[tuple[float, ...], ...] = Field(description="cost from one state to another, nats")
    durations: tuple[tuple[float, float], ...] = Field(description="the usual range of each state, s")
    too_short: float = Field(description="nats per squared logarithm of the factor to that range")
    too_long: float = Field(description="nats for an event that lasts far longer")
    reach: float = Field(description="how far the scores of onsets and offsets may move a boundary, s")

    def events(
        self,
        tracks: Sequence[Curve],
        scenes: Sequence[np.ndarray],
        stillness: Stillness,
        threshold: float | None = None,
        shortest: float = 0.0,
    ) -> Iterator[list[np.ndarray]]:
        """The events of each of its classes, (E, 2) each, s; for one track after another.

        Args:
            tracks: the scores of all classes in uninterrupted time.
            scenes: of each, see :mod:`cocon.classifiers.timelines.stillness`.
            stillness: in which of them each class can be found.
            threshold: a user's: below this score there is background.
            shortest: a user's, s; the neighbours of a shorter event take its time.
        """

        def scores(number: int, rows: slice | np.ndarray) -> np.ndarray:
            p_NK = tracks[number].p_NC[rows][:, self.classes]
            return self._of_states(p_NK, scenes[number][rows], stillness, threshold)

        divided = [
            self._blocks(track.times_N, partial(scores, n), scenes[n], stillness)
            for n, track in enumerate(tracks)
        ]
        paths = best_paths(
            [blocks for blocks, _, _ in divided], np.array(self.changes), self._cost_of_lasting(shortest)
        )
        for n, (_, first_B, step) in enumerate(divided):
            yield self._along(tracks[n], partial(scores, n), first_B, paths[n], step, shortest)

    def _blocks(
        self, times_N: np.ndarray, scores: _Scores, scenes_N: np.ndarray, stillness: Stillness
    ) -> tuple[Blocks, np.ndarray, float]:
        """The blocks in which a state cannot change, the first time step of each, and the longest step, s."""
        edges_M = np.r_[times_N[0], (times_N[1:] + times_N[:-1]) / 2, times_N[-1]]
        seconds_N, firsts, evidence = np.diff(edges_M), [], []
        short = np.median(self.durations, axis=0)[0]
        stride = int(np.clip(short / 2 / max(seconds_N.max(), 1e-3), 1, _STRIDE))
        for start in range(0, len(times_N), _BATCH):
            rows = slice(start, start + _BATCH)
            first_B = _possible_changes(p_NS := scores(rows), scenes_N[rows], stride)
            log_NS = np.where(p_NS < 0, -_RULED_OUT, np.log(p_NS.clip(0) + self.floor))
            firsts.append(start + first_B)
            evidence.append(
                np.add.reduceat(self.rate * seconds_N[rows, None] * log_NS, first_B).astype(np.float32)
            )
        first_B, evidence_BS = np.concatenate(firsts), np.concatenate(evidence)
        blocks = Blocks(
            edges_M[np.r_[first_B, len(times_N)]],
            evidence_BS,
            np.pad(self._counts(scenes_N[first_B], stillness), ((0, 0), (1, 0)), constant_values=True),
        )
        return blocks, first_B, seconds_N.max()

    def _along(
        self,
        track: Curve,
        scores: _Scores,
        first_B: np.ndarray,
        path_B: np.ndarray,
        step: float,
        shortest: float,
    ) -> list[np.ndarray]:
        """The events on a path through the blocks, with their borders between the time steps."""
        times_N, changed_R = track.times_N, np.flatnonzero(np.diff(path_B)) + 1
        steps_R, states_Q = first_B[changed_R], path_B[np.r_[0, changed_R]]
        parts_R = _crossings(scores(steps_R - 1), scores(steps_R), states_Q)
        inner_R = times_N[steps_R - 1] + parts_R * (times_N[steps_R] - times_N[steps_R - 1])
        borders = np.r_[times_N[0], inner_R, times_N[-1]]
        classes = [self.classes[state - 1] if state else None for state in states_Q]
        borders = refined(borders, classes, track, self.reach, max(shortest + 1e-6, step))
        found = (borders[runs_of(states_Q == state + 1)] for state in range(len(self.classes)))
        return [events_E2[np.diff(events_E2)[:, 0] >= max(shortest, 1e-3)] for events_E2 in found]

    def _counts(self, scenes_N: np.ndarray, stillness: Stillness) -> np.ndarray:
        """Whether each class can be found in each scene, (N, K); without background, one must be."""
        return np.asarray(
            scenes_N[:, None]
            <= np.take(stillness.stillest, self.classes).clip(ACTIVE if self.has_background else STILL)
        )

    def _of_states(
        self, p_NK: np.ndarray, scenes_N: np.ndarray, stillness: Stillness, threshold: float | None
    ) -> np.ndarray:
        """The scores of the states, (N, S); negative for one that cannot be."""
        counts_NK = self._counts(scenes_N, stillness)
        counted_NK = p_NK * counts_NK
        rest_N = (1 - counted_NK.sum(1)).clip(0) * self.threshold / (1 - self.threshold)
        if threshold is not None:
            rest_N = (1 - counted_NK.max(1)) * threshold / max(1 - threshold, 1e-6)
        if not (self.has_background or threshold):
            rest_N = np.where(scenes_N < EMPTY, -1, 1 - counted_NK.sum(1).clip(0, 1))
        # Such a scene may speak against an event, and never for one.
        enough_NK = (p_NK + 1e-6) / (np.take(stillness.going_on, self.classes) + 1e-6)
        at_most_NK = rest_N[:, None] * np.minimum(enough_NK, self.has_background)
        return np.column_stack([rest_N, np.where(counts_NK, p_NK, at_most_NK)])

    def _cost_of_lasting(self, shortest: float) -> CostOfLasting:
        """The argument of :func:`best_paths`. The background may last for ever."""
        short_S, long_S = np.log(self.durations, dtype=np.float32).T
        long_S[0], least_S = np.inf, np.r_[0, np.full(len(self.classes), shortest)]

        def cost(seconds_KS: np.ndarray, cut_KS: np.ndarray) -> np.ndarray:
            log_KS = np.log(seconds_KS + 1e-3, dtype=np.float32)
            below_KS = np.square(np.maximum(short_S - log_KS, 0))
            above_KS = np.minimum(np.maximum(log_KS - long_S, 0), 1)
            np.minimum(below_KS, 1, out=below_KS, where=cut_KS)
            costs_KS = self.too_short * below_KS + self.too_long * above_KS
            return np.asarray(costs_KS + _RULED_OUT * (seconds_KS < least_S) if shortest else costs_KS)

        return cost


def _possible_changes(p_NS: np.ndarray, scenes_N: np.ndarray, stride: int) -> np.ndarray:
    """The time steps with which a state may begin, the first among them: sure time is one block."""
    doubtful_N = ((p_NS[:, 1:] > _DOUBT).sum(1) > 1) & (scenes_N < EMPTY)
    changes_M = (np.diff(p_NS.argmax(1)) != 0) | (np.diff(scenes_N) != 0)
    changes_M[::stride] |= (doubtful_N[1:] | doubtful_N[:-1])[::stride]
    return np.flatnonzero(np.r_[True, changes_M])


def _crossings(before_RS: np.ndarray, after_RS: np.ndarray, states_Q: np.ndarray) -> np.ndarray:
    """Where between two time steps the next state's score passes the last one's, 0 to 1; else the middle."""
    rows = np.arange(len(before_RS))
    lead_R, lag_R = (p_RS[rows, states_Q[:-1]] - p_RS[rows, states_Q[1:]] for p_RS in (before_RS, after_RS))
    crosses_R = (lead_R >= 0) & (lag_R <= 0) & (lead_R > lag_R)
    return np.asarray(np.divide(lead_R, lead_R - lag_R, np.full(len(rows), 0.5), where=crosses_R))
