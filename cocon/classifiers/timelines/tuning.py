"""Learns the decoding from the table alone: overlaps, order, durations and stillness."""

from collections.abc import Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.annotated import Annotated
from cocon.classifiers.timelines.decoding import Decoding
from cocon.classifiers.timelines.exclusive import ExclusiveClasses
from cocon.classifiers.timelines.intervals import holding, merged, spacing, within
from cocon.classifiers.timelines.overlaps import exclusive_sets
from cocon.classifiers.timelines.peaks import Peaks
from cocon.classifiers.timelines.stillness import ACTIVE, EMPTY, STILL, UNVISITED, Stillness
from cocon.features.steps.presence import MOVING
from cocon.registry.views import view_named

#: with a smaller share of background, and no pauses between bouts, the gaps are careless annotation
_NO_BACKGROUND = 0.02
#: s of unknown time across which one event still follows another
_FOLLOWS = 3.0
#: s; two peaks that are further apart are two events, however rare the class
_ONE_POINT = 0.5
#: s; JSON has no infinity
_FOR_EVER = 1e9


def decoding_of(data: Annotated) -> Decoding:
    """The decoding that annotated time suggests."""
    lasting = {c: events_E2 for c, events_E2 in enumerate(data.events) if not data.points[c]}
    exclusive = [_exclusive(data, own) for own in exclusive_sets(lasting, np.diff(data.known_K2).sum())]
    return Decoding(
        exclusive=tuple(exclusive),
        peaks={
            c: Peaks(threshold=constants.PEAK, apart=min(_ONE_POINT, constants.APART * spacing(events_E2)))
            for c, events_E2 in enumerate(data.events)
            if data.points[c]
        },
        stillness=_stillness(data, all(each.has_background for each in exclusive)),
    )


def _exclusive(data: Annotated, classes: Sequence[int]) -> ExclusiveClasses:
    events = [data.events[number] for number in classes]
    between_G2 = np.r_[-np.inf, merged(np.concatenate(events)).ravel(), np.inf].reshape(-1, 2)
    pauses_P2 = within(between_G2, data.known_K2)
    states = [pauses_P2[np.diff(pauses_P2)[:, 0] > 1.25 * data.step], *events]
    runs_R2, states_R = np.concatenate(states), np.repeat(np.arange(len(states)), [*map(len, states)])
    order = np.argsort(runs_R2[:, 0])
    runs_R2, states_R = runs_R2[order], states_R[order]
    divides_Q = (states_R[1:-1] == 0) & (states_R[:-2] == states_R[2:])
    has_background = bool(
        np.diff(states[0]).sum() >= _NO_BACKGROUND * np.diff(data.known_K2).sum()
        or divides_Q.sum() > _NO_BACKGROUND * len(states_R)
    )
    if not has_background:
        runs_R2, states_R, states[0] = runs_R2[states_R > 0], states_R[states_R > 0], np.zeros((0, 2))

    counts_SS = np.full((len(states), len(states)), constants.UNSEEN)
    follows_Q = runs_R2[1:, 0] - runs_R2[:-1, 1] < _FOLLOWS
    np.add.at(counts_SS, (states_R[:-1][follows_Q], states_R[1:][follows_Q]), 1)
    np.fill_diagonal(counts_SS, 0)
    unusual_SS = -np.log(counts_SS / counts_SS.sum(1, keepdims=True) + np.eye(len(states)))
    ranges_S2 = np.array([_usual_range(own_E2 if len(own_E2) else runs_R2, data) for own_E2 in states])
    # Rare events are far apart by chance. A pause that is half as long as an event is no flicker.
    shortest, ranges_S2[0, 0] = ranges_S2[:, 0].min(), min(ranges_S2[0, 0], ranges_S2[1:, 0].min() / 2)
    # Onsets and offsets are learned only where no unknown time hides them. If most are hidden, they mislead.
    seen_R2 = holding(data.known_K2, runs_R2 + np.array([-1, 1]) * data.step) >= 0
    trust = np.clip(2 * seen_R2.sum() / max(1, seen_R2.size), 0.1, 1) ** 2
    is_observed = all(view_named(view).is_observed for track in data.watched for view in track.components)
    return ExclusiveClasses(
        classes=tuple(classes),
        has_background=has_background,
        threshold=constants.THRESHOLD,
        floor=constants.FLOOR,
        rate=max(constants.RATE, constants.EVIDENCE / shortest)
        * (constants.SHARPER if has_background or is_observed else 1),
        changes=(constants.CHANGE + unusual_SS).round(3).tolist(),
        durations=ranges_S2.tolist(),
        too_short=constants.TOO_SHORT,
        too_long=constants.TOO_LONG,
        reach=constants.BOUNDARY_REACH * data.step * trust,
    )


def _usual_range(runs_R2: np.ndarray, data: Annotated) -> tuple[float, float]:
    """The shortest and the longest that a state lasts, but for exceptions, s.

    What unknown time cuts off may have lasted longer.
    """
    seconds_R = np.diff(runs_R2)[:, 0].clip(data.step)
    whole_R = (holding(data.known_K2, runs_R2 + np.array([-1, 1]) * data.step) >= 0).all(1)
    if not whole_R.any():
        return float(seconds_R.min(initial=1.0)), _FOR_EVER
    short = np.quantile(seconds_R[whole_R], constants.EXCEPTIONS, method="lower")
    long = np.quantile(seconds_R, 1 - constants.EXCEPTIONS, method="higher")
    # Few events show only a part of the range.
    more = 1 + 2 / whole_R.sum()
    return float(short / more), float(long * more) if 2 * whole_R.sum() > len(runs_R2) else _FOR_EVER


def _stillness(data: Annotated, has_background: bool) -> Stillness:
    """See in which scenes each class happens."""
    seconds = constants.STILL_SECONDS if has_background else constants.STILL_SECONDS_WITHOUT_BACKGROUND
    rule = Stillness(seconds=seconds, flicker=constants.FLICKER, stillest=(), going_on=())
    times_N = np.concatenate([track.times_T for track in data.watched])
    presence_N = np.concatenate([track.presence for track in data.watched])
    scenes_N = np.concatenate([rule.scenes(track.times_T, track.presence) for track in data.watched])
    still_N = (presence_N != MOVING) | (scenes_N > ACTIVE)
    unvisited_N = (scenes_N == UNVISITED) & (holding(data.known_K2, times_N) >= 0)
    stillest, going_on = [], []
    for events_E2 in data.events:
        shown_N = holding(events_E2 + np.array([0, data.step]), times_N) >= 0
        still, empty = (
            flags_N[shown_N].sum() / max(1, shown_N.sum()) for flags_N in (still_N, scenes_N >= EMPTY)
        )
        # Recordings that end with an event, as those of falls do, show only its restless beginning.
        is_cut_off = 2 * (holding(data.known_K2, events_E2[:, 1] + data.step) < 0).sum() > len(events_E2)
        if empty >= constants.OFTEN_EMPTY:
            stillest.append(UNVISITED if 2 * shown_N[unvisited_N].sum() > unvisited_N.sum() else EMPTY)
        else:
            stillest.append(STILL if still > constants.SOMETIMES_STILL or is_cut_off else ACTIVE)
        if not is_cut_off and empty <= constants.SOMETIMES_STILL:
            going_on.append(constants.NOT_GOING_ON)
        else:
            going_on.append(0 if still > 0.5 else constants.GOING_ON if is_cut_off else constants.THRESHOLD)
    return rule.model_copy(update={"stillest": tuple(stillest), "going_on": tuple(going_on)})
