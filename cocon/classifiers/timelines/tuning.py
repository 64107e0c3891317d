"""Learns the decoding: the order of events from the table, and thresholds from cross-validated scores."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations, pairwise

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.decoding import Curve, Decoding
from cocon.classifiers.timelines.intervals import covered, holding, runs_of
from cocon.classifiers.timelines.matching import Matches
from cocon.classifiers.timelines.transitions import Transitions, empty_scene
from cocon.features.steps.presence import ABSENT, MOVING

State = tuple[int, ...]

_THRESHOLDS = np.arange(3, 15) / 20
#: a table with a smaller share of background has none: the gaps are careless annotation
_NO_BACKGROUND = 0.02
#: sets of overlapping classes are states, the most frequent first, up to so many: decoding takes their square
_MOST_STATES = 256
#: s; two peaks with less between them are one moment
_ONE_MOMENT = 0.3


def decoding_of(data: Annotated, held_out: Curve | None = None) -> Decoding:
    """The decoding that annotated time suggests.

    Args:
        data: the truth.
        held_out: scores of its stretches, by classifiers that have not learned from them. Without them every
            class has the usual threshold.
    """
    transitions, count = _transitions(data), len(data.classes)
    competing = not (transitions.has_background or data.overlaps)
    usual = Decoding(
        smoothing=constants.SMOOTHING,
        thresholds=tuple(0 if competing and not point else constants.THRESHOLD for point in data.points),
        shortest=(0,) * count,
        pauses=tuple(_ONE_MOMENT * point for point in data.points),
        points=data.points,
        overlaps=data.overlaps,
        transitions=transitions,
    )
    if held_out is None:
        return usual
    thresholds = (old and _threshold(data, usual, held_out, c) for c, old in enumerate(usual.thresholds))
    return usual.model_copy(update={"thresholds": tuple(thresholds)})


def _threshold(data: Annotated, decoding: Decoding, curve: Curve, number: int) -> float:
    """That of the best F1 of a class: of its seconds, or of its moments."""
    true_E2, point, f1 = data.events[number], data.points[number], []
    for found_F2 in decoding.of_class(curve, number, _THRESHOLDS.tolist()):
        if point:
            right, both = len(Matches.of(true_E2, found_F2, point).hits()), len(true_E2) + len(found_F2)
        else:
            right, both = covered(true_E2, found_F2).sum(), np.diff(true_E2).sum() + np.diff(found_F2).sum()
        f1.append(2 * right / max(both, 1e-9))
    # Few events make the curve rough: a threshold is as good as its neighbours are.
    f1_H = np.convolve(np.pad(f1, 1, "edge"), [0.25, 0.5, 0.25], "valid")
    doubt_H = constants.CONVINCING * np.abs(_THRESHOLDS - constants.THRESHOLD) / 0.1
    return float(_THRESHOLDS[np.argmax(f1_H - doubt_H)])


def _transitions(data: Annotated) -> Transitions:
    """Count which state follows which, and see what happens in an empty scene."""
    steps = list(_annotated_steps(data))
    sequences = [list(_runs(active_TC, data.overlaps)) for _, active_TC, _ in steps]
    lengths: dict[State, list[int]] = defaultdict(list)
    for state, length in (run for sequence in sequences for run in sequence):
        lengths[state].append(length)
    totals = Counter({state: sum(own) for state, own in lengths.items()})
    single = [(number,) for number, point in enumerate(data.points) if not point]
    several = [state for state, _ in totals.most_common() if len(state) > 1]
    states = [(), *single, *several][: max(_MOST_STATES, 1 + len(single))]
    has_background = totals[()] >= _NO_BACKGROUND * totals.total()
    seconds = constants.EMPTY_SECONDS if has_background else constants.EMPTY_SECONDS_WITHOUT_BACKGROUND

    active_NC, presence_N = (np.concatenate([own[part] for own in steps]) for part in (1, 2))
    motionless_C = active_NC[presence_N != MOVING].sum(0) > constants.MOTIONLESS * active_NC.sum(0)
    # For each class: the events that begin in an empty scene, less the others.
    balance_C = np.zeros(len(data.classes))
    for times_T, active_TC, presence_T in steps:
        signs_T = np.where(empty_scene(times_T, presence_T == ABSENT, seconds, constants.FLICKER), 1, -1)
        balance_C += [signs_T[runs_of(active_T)[:, 0]].sum() for active_T in active_TC.T]
    usual_S = np.array([np.median(lengths.get(state, np.inf)) for state in states])
    usual_S[0] = usual_S[0] if has_background else np.inf
    # Against a threshold in the middle, a score can lead by half as much as against another class's.
    sharpness_S = (1 + has_background) * np.maximum(constants.SHARPNESS, constants.EVIDENCE / usual_S)
    return Transitions(
        states=tuple(states),
        costs=_costs(states, sequences, usual_S).round(3).tolist(),
        sharpness=sharpness_S.round(3).tolist(),
        has_background=has_background,
        empty_seconds=seconds,
        flicker=constants.FLICKER,
        going_on=constants.GOING_ON if has_background else constants.THRESHOLD,
        motionless=tuple(np.flatnonzero(motionless_C).tolist()),
        unattended=tuple(np.flatnonzero(balance_C > 0).tolist()),
    )


def _costs(
    states: Sequence[State], sequences: Sequence[Sequence[tuple[State, int]]], usual_S: np.ndarray
) -> np.ndarray:
    """Of a change (S, S), nats: how unusual the successor is, and how long the shorter of the two lasts.

    A plain Markov chain would charge the length of the state that is left. A rare short event could then
    never pay for interrupting a long one.
    """
    numbers = {state: number for number, state in enumerate(states)}
    counts_SS = constants.UNSEEN * (1 - np.eye(len(states)))
    for sequence in sequences:
        for before, after in pairwise(numbers[state] for state, _ in sequence if state in numbers):
            counts_SS[before, after] += before != after
    unusual_SS = -np.log(counts_SS / counts_SS.sum(1, keepdims=True).clip(1e-9) + np.eye(len(states)))
    lasting_S = np.log(np.minimum(usual_S, usual_S[np.isfinite(usual_S)].max(initial=1)))
    return np.asarray(unusual_SS + np.minimum.outer(lasting_S, lasting_S) * (1 - np.eye(len(states))))


def _annotated_steps(data: Annotated) -> Iterator[tuple[np.ndarray, np.ndarray, np.ndarray]]:
    """Of each stretch: its times (T,), whether each lasting class is happening (T, C), and the presence."""
    for stretch in data.stretches:
        track = data.tracks[stretch.track]
        rows = track.rows_of(stretch.start, stretch.end)
        times_T = track.times_T[rows]
        active_CT = np.array([holding(events_E2, times_T + 1e-6) >= 0 for events_E2 in data.events])
        yield times_T, active_CT.T & ~np.array(data.points), track.presence(rows)


def _runs(active_TC: np.ndarray, overlaps: Sequence[tuple[int, int]]) -> Iterator[tuple[State, int]]:
    """Each state in turn, with its time steps; overlaps of careless annotation are passed over."""
    firsts = np.flatnonzero(np.r_[True, (active_TC[1:] != active_TC[:-1]).any(1)])
    for first, stop in pairwise([*firsts.tolist(), len(active_TC)]):
        state = tuple(np.flatnonzero(active_TC[first]).tolist())
        if all(pair in overlaps for pair in combinations(state, 2)):
            yield state, stop - first
