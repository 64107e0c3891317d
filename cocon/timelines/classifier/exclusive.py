"""Decodes mutually exclusive classes together, from their scores, transitions and usual durations.

For speed, time steps between which no transition is plausible are merged into blocks. The Viterbi algorithm
assigns a state to each block, and the borders are then refined to lie between time steps.

Axes: N time steps, K classes, S = K + 1 states, B blocks, R transitions, Q = R + 1 segments.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

import numpy as np
from pydantic import Field

from cocon.timelines.classifier.boundaries import refined
from cocon.timelines.classifier.curve import Curve
from cocon.timelines.classifier.files import Record
from cocon.timelines.classifier.intervals import runs_of
from cocon.timelines.classifier.stillness import ACTIVE, EMPTY, STILL, Stillness
from cocon.timelines.classifier.viterbi import Blocks, CostOfLasting, best_paths

#: A cost in nats so high that no path pays it while there is an alternative.
_RULED_OUT = 1e6
#: A transition is considered where another state takes the lead, or where two classes exceed this score.
_DOUBT = 0.1
#: In the second case it is considered every so many time steps, but at least twice in a short event.
_STRIDE = 4
#: The scores of this many time steps are held in memory at once.
_BATCH = 2048

_Scores = Callable[[slice | np.ndarray], np.ndarray]
"""A function that returns the scores of the states, (N, S), at the given time steps of a track."""


class ExclusiveClasses(Record):
    """A set of classes of which at most one happens at a time.

    State 0 is the background, and state i + 1 is ``classes[i]``.
    """

    classes: tuple[int, ...]
    has_background: bool = Field(description="false: only an empty scene is background")
    threshold: float = Field(description="sum of their scores at which the background is as likely")
    own_thresholds: dict[int, float] = Field({}, description="replace it for some classes, by class index")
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
        """Yield, for each track, the starts and ends of each class's events, (E, 2), in seconds.

        Args:
            tracks: the scores of all classes in uninterrupted parts of recordings.
            scenes: the result of :meth:`Stillness.scenes` for each track.
            stillness: says in which kinds of scene each class can be detected.
            threshold: overrides the score below which there is background.
            shortest: the minimum duration in seconds. The neighbours of a shorter event take its time.
        """

        def scores(number: int, rows: slice | np.ndarray) -> np.ndarray:
            p_NK = tracks[number].p_NC[rows][:, self.classes]
            if self.own_thresholds and threshold is None:
                p_NK = self._calibrated(p_NK)
            return self._state_scores(p_NK, scenes[number][rows], stillness, threshold)

        divided = [
            self._blocks(track.times_N, partial(scores, number), scenes[number], stillness)
            for number, track in enumerate(tracks)
        ]
        paths = best_paths(
            [blocks for blocks, _, _ in divided], np.array(self.changes), self._cost_of_lasting(shortest)
        )
        for number, (_, first_B, step) in enumerate(divided):
            yield self._events_on_path(
                tracks[number], partial(scores, number), first_B, paths[number], step, shortest
            )

    def _calibrated(self, p_NK: np.ndarray) -> np.ndarray:
        """Scale the odds of each class so that its own threshold becomes the common one, (N, K)."""
        thresholds_K = np.array([self.own_thresholds.get(number, self.threshold) for number in self.classes])
        for_NK = p_NK * self.threshold / thresholds_K
        against_NK = (1 - p_NK) * (1 - self.threshold) / (1 - thresholds_K)
        return np.asarray(for_NK / (for_NK + against_NK))

    def _blocks(
        self, times_N: np.ndarray, scores: _Scores, scenes_N: np.ndarray, stillness: Stillness
    ) -> tuple[Blocks, np.ndarray, float]:
        """Return a track's blocks, the first time step of each, and the longest time step in seconds."""
        edges_M = np.r_[times_N[0], (times_N[1:] + times_N[:-1]) / 2, times_N[-1]]
        seconds_N = np.diff(edges_M)
        firsts = []
        evidence = []
        short_event_seconds = np.median(self.durations, axis=0)[0]
        stride = int(np.clip(short_event_seconds / 2 / max(seconds_N.max(), 1e-3), 1, _STRIDE))
        for start in range(0, len(times_N), _BATCH):
            rows = slice(start, start + _BATCH)
            p_NS = scores(rows)
            first_B = _possible_changes(p_NS, scenes_N[rows], stride)
            log_NS = np.where(p_NS < 0, -_RULED_OUT, np.log(p_NS.clip(0) + self.floor))
            firsts.append(start + first_B)
            weights_N1 = self.rate * seconds_N[rows, None]
            evidence.append(np.add.reduceat(weights_N1 * log_NS, first_B).astype(np.float32))
        first_B = np.concatenate(firsts)
        evidence_BS = np.concatenate(evidence)
        is_detectable_BK = self._is_detectable(scenes_N[first_B], stillness)
        # The background may begin anywhere.
        may_begin_BS = np.pad(is_detectable_BK, ((0, 0), (1, 0)), constant_values=True)
        blocks = Blocks(edges_M[np.r_[first_B, len(times_N)]], evidence_BS, may_begin_BS)
        return blocks, first_B, seconds_N.max()

    def _events_on_path(
        self,
        track: Curve,
        scores: _Scores,
        first_B: np.ndarray,
        path_B: np.ndarray,
        step: float,
        shortest: float,
    ) -> list[np.ndarray]:
        """Convert the state of each block into the events of each class, with refined borders."""
        times_N = track.times_N
        changed_R = np.flatnonzero(np.diff(path_B)) + 1
        steps_R = first_B[changed_R]
        states_Q = path_B[np.r_[0, changed_R]]
        fractions_R = _crossings(scores(steps_R - 1), scores(steps_R), states_Q)
        inner_R = times_N[steps_R - 1] + fractions_R * (times_N[steps_R] - times_N[steps_R - 1])
        borders = np.r_[times_N[0], inner_R, times_N[-1]]
        classes = [self.classes[state - 1] if state else None for state in states_Q]
        borders = refined(borders, classes, track, self.reach, max(shortest + 1e-6, step))
        events = (borders[runs_of(states_Q == state + 1)] for state in range(len(self.classes)))
        return [events_E2[np.diff(events_E2)[:, 0] >= max(shortest, 1e-3)] for events_E2 in events]

    def _is_detectable(self, scenes_N: np.ndarray, stillness: Stillness) -> np.ndarray:
        """Return whether each class can be detected at each time step, (N, K)."""
        # Without a background, some class has to cover the still scenes too.
        always_allowed = ACTIVE if self.has_background else STILL
        stillest_K = np.take(stillness.stillest, self.classes).clip(always_allowed)
        return np.asarray(scenes_N[:, None] <= stillest_K)

    def _state_scores(
        self, p_NK: np.ndarray, scenes_N: np.ndarray, stillness: Stillness, threshold: float | None
    ) -> np.ndarray:
        """Return the scores of the background and the classes, (N, S); an impossible state's is negative."""
        is_detectable_NK = self._is_detectable(scenes_N, stillness)
        detectable_p_NK = p_NK * is_detectable_NK
        background_N = (1 - detectable_p_NK.sum(1)).clip(0) * self.threshold / (1 - self.threshold)
        if threshold is not None:
            background_N = (1 - detectable_p_NK.max(1)) * threshold / max(1 - threshold, 1e-6)
        if not (self.has_background or threshold):
            background_N = np.where(scenes_N < EMPTY, -1, 1 - detectable_p_NK.sum(1).clip(0, 1))
        # Where a class is not detectable, its event may continue, but never outscores the background.
        enough_NK = (p_NK + 1e-6) / (np.take(stillness.going_on, self.classes) + 1e-6)
        at_most_NK = background_N[:, None] * np.minimum(enough_NK, self.has_background)
        return np.column_stack([background_N, np.where(is_detectable_NK, p_NK, at_most_NK)])

    def _cost_of_lasting(self, shortest: float) -> CostOfLasting:
        """Return the function that penalises unusual durations. The background is never too long."""
        log_short_S, log_long_S = np.log(self.durations, dtype=np.float32).T
        log_long_S[0] = np.inf
        min_seconds_S = np.r_[0, np.full(len(self.classes), shortest)]

        def cost(seconds_KS: np.ndarray, is_cut_off_KS: np.ndarray) -> np.ndarray:
            log_KS = np.log(seconds_KS + 1e-3, dtype=np.float32)
            below_KS = np.square(np.maximum(log_short_S - log_KS, 0))
            above_KS = np.minimum(np.maximum(log_KS - log_long_S, 0), 1)
            np.minimum(below_KS, 1, out=below_KS, where=is_cut_off_KS)
            costs_KS = self.too_short * below_KS + self.too_long * above_KS
            if shortest:
                costs_KS = costs_KS + _RULED_OUT * (seconds_KS < min_seconds_S)
            return np.asarray(costs_KS)

        return cost


def _possible_changes(p_NS: np.ndarray, scenes_N: np.ndarray, stride: int) -> np.ndarray:
    """Return the indices of the time steps at which a new state may begin, including 0."""
    doubtful_N = ((p_NS[:, 1:] > _DOUBT).sum(1) > 1) & (scenes_N < EMPTY)
    changes_M = (np.diff(p_NS.argmax(1)) != 0) | (np.diff(scenes_N) != 0)
    changes_M[::stride] |= (doubtful_N[1:] | doubtful_N[:-1])[::stride]
    return np.flatnonzero(np.r_[True, changes_M])


def _crossings(before_RS: np.ndarray, after_RS: np.ndarray, states_Q: np.ndarray) -> np.ndarray:
    """Return where between two time steps the new state's score overtakes the old one's, (R,).

    The result is a fraction from 0 to 1, and 0.5 if the scores do not cross.
    """
    rows = np.arange(len(before_RS))
    lead_before_R = before_RS[rows, states_Q[:-1]] - before_RS[rows, states_Q[1:]]
    lead_after_R = after_RS[rows, states_Q[:-1]] - after_RS[rows, states_Q[1:]]
    crosses_R = (lead_before_R >= 0) & (lead_after_R <= 0) & (lead_before_R > lead_after_R)
    return np.asarray(
        np.divide(lead_before_R, lead_before_R - lead_after_R, np.full(len(rows), 0.5), where=crosses_R)
    )
