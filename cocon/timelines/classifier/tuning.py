"""Learns the parameters of the decoder from the annotations: overlaps, transitions, durations, stillness.

A run is one event or one pause. Its state is 0 for the background, and i + 1 for the i-th class of its set.

Axes: E events of a class, R runs, S states, N time steps.
"""

from collections.abc import Sequence

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.classifier.annotated import Annotated
from cocon.timelines.classifier.brief import brief_classes
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.classifier.exclusive import ExclusiveClasses
from cocon.timelines.classifier.intervals import complement, holding, merged, nearest, spacing, within
from cocon.timelines.classifier.overlaps import exclusive_sets
from cocon.timelines.classifier.peaks import Peaks
from cocon.timelines.classifier.stillness import ACTIVE, EMPTY, STILL, UNVISITED, Stillness
from cocon.timelines.features.presence import MOVING

#: If pauses are less than this fraction of the time and rarely divide bouts, they are imprecise annotation.
_NO_BACKGROUND = 0.02
#: Two runs count as a transition if fewer seconds than this lie between them.
_FOLLOWS = 3.0
#: Two peaks that are more seconds apart are two events. The second limit holds for a class with so many
#: events that their spacing is known.
_ONE_POINT = 0.5
_ONE_FREQUENT_POINT = 1.0
_FREQUENT = 50
#: Events are marked by whole time steps if this share of their boundaries lies within so many steps of one.
_MOSTLY = 0.8
_ON_STEP = 0.15
#: An unlimited duration in seconds, because JSON has no infinity.
_FOR_EVER = 1e9


def decoding_of(data: Annotated) -> Decoding:
    """Learn a decoder from annotated recordings."""
    lasting_events = {}
    peaks = {}
    for number, events_E2 in enumerate(data.events):
        if data.points[number]:
            limit = _ONE_FREQUENT_POINT if len(events_E2) >= _FREQUENT else _ONE_POINT
            apart = min(limit, constants.APART * spacing(events_E2))
            peaks[number] = Peaks(threshold=constants.PEAK, apart=apart)
        else:
            lasting_events[number] = events_E2
    class_sets = exclusive_sets(lasting_events, np.diff(data.known_K2).sum())
    exclusive = tuple(_exclusive(data, classes) for classes in class_sets)
    has_background = all(class_set.has_background for class_set in exclusive)
    stillness = _stillness(data, has_background)
    return Decoding(exclusive=exclusive, peaks=peaks, stillness=stillness, delay=_delay(data))


def _delay(data: Annotated) -> float:
    """Return the seconds from a time step to the middle of the time that its score stands for.

    That time is usually centred on the step. But where each step is a frame, a mark lasts from its first
    frame to the one after its last. An event of one frame would then cover half of two steps, and neither
    could outscore the background. Point events lie on their frame, and allow no delay.
    """
    if any(data.points) or not (data.has_no_video and brief_classes(data)):
        return 0.0
    events_E2 = np.concatenate(data.events)
    seen_E2 = holding(data.known_K2, events_E2 + np.array([-1, 1]) * data.step) >= 0
    times_N = np.concatenate([track.times_T for track in data.watched])
    on_steps = np.count_nonzero(nearest(times_N, events_E2[seen_E2]) < _ON_STEP * data.step)
    return data.step / 2 if on_steps > _MOSTLY * seen_E2.sum() else 0.0


def _exclusive(data: Annotated, classes: Sequence[int]) -> ExclusiveClasses:
    """Learn the decoder of one set of mutually exclusive classes."""
    events = [data.events[number] for number in classes]
    pauses_P2 = within(complement(merged(np.concatenate(events))), data.known_K2)
    runs_by_state = [pauses_P2[np.diff(pauses_P2)[:, 0] > 1.25 * data.step], *events]
    runs_R2 = np.concatenate(runs_by_state)
    states_R = np.repeat(np.arange(len(runs_by_state)), [*map(len, runs_by_state)])
    order = np.argsort(runs_R2[:, 0])
    runs_R2 = runs_R2[order]
    states_R = states_R[order]
    divides_bouts_Q = (states_R[1:-1] == 0) & (states_R[:-2] == states_R[2:])
    has_background = bool(
        np.diff(runs_by_state[0]).sum() >= _NO_BACKGROUND * np.diff(data.known_K2).sum()
        or divides_bouts_Q.sum() > _NO_BACKGROUND * len(states_R)
    )
    if not has_background:
        runs_R2 = runs_R2[states_R > 0]
        states_R = states_R[states_R > 0]
        runs_by_state[0] = np.zeros((0, 2))

    ranges_S2 = np.array(
        [_usual_range(runs_E2 if len(runs_E2) else runs_R2, data) for runs_E2 in runs_by_state]
    )
    rate = max(constants.RATE, constants.EVIDENCE / ranges_S2[:, 0].min())
    if has_background or data.has_no_video:
        rate *= constants.SHARPER
    # Rare events are far apart by chance. A pause that is half as long as an event is no flicker.
    ranges_S2[0, 0] = min(ranges_S2[0, 0], ranges_S2[1:, 0].min() / 2)

    # Onsets and offsets are learned only where no unknown time hides them. If most are hidden, they mislead.
    seen_R2 = holding(data.known_K2, runs_R2 + np.array([-1, 1]) * data.step) >= 0
    trust = np.clip(2 * seen_R2.sum() / max(1, seen_R2.size), 0.1, 1) ** 2
    reach = constants.BOUNDARY_REACH * data.step * trust
    if data.has_no_video and brief_classes(data) & set(classes):
        rate = min(rate * constants.SHARPER_IF_BRIEF, max(rate, constants.RATE_IF_BRIEF))
        # From further away, a boundary would be drawn to that of the next event.
        reach = min(reach, ranges_S2[1:, 0].min() / 2)
    return ExclusiveClasses(
        classes=tuple(classes),
        has_background=has_background,
        threshold=constants.THRESHOLD,
        floor=constants.FLOOR,
        rate=rate,
        changes=_transition_costs(runs_R2, states_R, len(runs_by_state)).round(3).tolist(),
        durations=ranges_S2.tolist(),
        too_short=constants.TOO_SHORT,
        too_long=constants.TOO_LONG,
        reach=reach,
    )


def _transition_costs(runs_R2: np.ndarray, states_R: np.ndarray, state_count: int) -> np.ndarray:
    """Return the cost in nats of going from each state to each other, (S, S), given the runs in order."""
    counts_SS = np.full((state_count, state_count), constants.UNSEEN)
    follows_Q = runs_R2[1:, 0] - runs_R2[:-1, 1] < _FOLLOWS
    np.add.at(counts_SS, (states_R[:-1][follows_Q], states_R[1:][follows_Q]), 1)
    np.fill_diagonal(counts_SS, 0)
    probabilities_SS = counts_SS / counts_SS.sum(1, keepdims=True)
    return np.asarray(constants.CHANGE - np.log(probabilities_SS + np.eye(state_count)))


def _usual_range(runs_R2: np.ndarray, data: Annotated) -> tuple[float, float]:
    """Return the shortest and the longest usual duration of a state's runs, in seconds.

    A run that borders on unannotated time may have lasted longer. If half of them do, there is no upper
    limit.
    """
    seconds_R = np.diff(runs_R2)[:, 0].clip(data.step)
    whole_R = (holding(data.known_K2, runs_R2 + np.array([-1, 1]) * data.step) >= 0).all(1)
    if not whole_R.any():
        return float(seconds_R.min(initial=1.0)), _FOR_EVER
    short = np.quantile(seconds_R[whole_R], constants.EXCEPTIONS, method="lower")
    long = np.quantile(seconds_R, 1 - constants.EXCEPTIONS, method="higher")
    # Few events show only a part of the range.
    widening = 1 + 2 / whole_R.sum()
    if 2 * whole_R.sum() <= len(runs_R2):
        return float(short / widening), _FOR_EVER
    return float(short / widening), float(long * widening)


def _stillness(data: Annotated, has_background: bool) -> Stillness:
    """Learn in which kinds of scene each class can begin, and the score it needs to continue in others."""
    seconds = constants.STILL_SECONDS if has_background else constants.STILL_SECONDS_WITHOUT_BACKGROUND
    rule = Stillness(seconds=seconds, flicker=constants.FLICKER, stillest=(), going_on=())
    times_N = np.concatenate([track.times_T for track in data.watched])
    presence_N = np.concatenate([track.presence for track in data.watched])
    scenes_N = np.concatenate([rule.scenes(track.times_T, track.presence) for track in data.watched])
    still_N = (presence_N != MOVING) | (scenes_N > ACTIVE)
    unvisited_N = (scenes_N == UNVISITED) & (holding(data.known_K2, times_N) >= 0)
    stillest = []
    going_on = []
    for events_E2 in data.events:
        in_event_N = holding(events_E2 + np.array([0, data.step]), times_N) >= 0
        step_count = max(1, in_event_N.sum())
        still_fraction = still_N[in_event_N].sum() / step_count
        empty_fraction = (scenes_N[in_event_N] >= EMPTY).sum() / step_count
        # Recordings that end with an event, as those of falls do, show only its restless beginning.
        is_cut_off = 2 * (holding(data.known_K2, events_E2[:, 1] + data.step) < 0).sum() > len(events_E2)
        if empty_fraction >= constants.OFTEN_EMPTY:
            stillest.append(UNVISITED if 2 * in_event_N[unvisited_N].sum() > unvisited_N.sum() else EMPTY)
        else:
            stillest.append(STILL if still_fraction > constants.SOMETIMES_STILL or is_cut_off else ACTIVE)
        if not is_cut_off and empty_fraction <= constants.SOMETIMES_STILL:
            going_on.append(constants.NOT_GOING_ON)
        elif still_fraction > 0.5:
            going_on.append(0)
        elif is_cut_off:
            going_on.append(constants.GOING_ON)
        else:
            going_on.append(constants.THRESHOLD)
    return rule.model_copy(update={"stillest": tuple(stillest), "going_on": tuple(going_on)})
