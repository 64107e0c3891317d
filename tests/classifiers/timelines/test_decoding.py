"""Decodings that are learned from small tables, on scores whose right timeline is plain."""

from itertools import product

import numpy as np
import pytest

from cocon.classifiers.timelines.decoding import Curve, Decoding, TrackScores
from cocon.classifiers.timelines.transitions import Transitions
from cocon.classifiers.timelines.tuning import decoding_of
from cocon.features.steps.presence import ABSENT, MOVING, SEEN
from tests.classifiers.timelines.made_up import annotated, curve, during

IN_TURN = [(at + 5 * c, at + 5 * c + 5, label) for at in (0, 15, 30, 45) for c, label in enumerate("abc")]


def found(decoding: Decoding, scores: Curve) -> list[list[tuple[float, float]]]:
    """The events of each class, to the nearest half second."""
    return [[tuple(ends) for ends in ((2 * own).round() / 2).tolist()] for own in decoding.events(scores)]


def test_the_path_is_the_best_of_all() -> None:
    random = np.random.default_rng(0)
    states, members_SC = ((), (0,), (1,), (0, 1)), np.array([[0, 0], [1, 0], [0, 1], [1, 1]])
    for _ in range(5):
        costs_SS, margins_NC = random.uniform(0, 2, (4, 4)) * (1 - np.eye(4)), random.normal(size=(6, 2))
        model = Transitions(
            states=states,
            costs=costs_SS.tolist(),
            sharpness=(1,) * 4,
            has_background=True,
            empty_seconds=2,
            flicker=0,
            going_on=0,
            motionless=(),
            unattended=(),
        )
        paths_PN = np.array(list(product(range(4), repeat=6)))
        gains_P = (members_SC[paths_PN] * margins_NC).sum((1, 2)) - costs_SS[
            paths_PN[:, :-1], paths_PN[:, 1:]
        ].sum(1)
        events = model.events(np.arange(6.0), margins_NC, margins_NC, np.zeros(6, bool))
        active_NC = [[any(a <= time <= b for a, b in own) for own in events] for time in range(6)]
        assert np.array_equal(active_NC, members_SC[paths_PN[gains_P.argmax()]])


def test_a_border_lies_where_the_scores_cross() -> None:
    decoding = decoding_of(annotated({"x": IN_TURN}, 60))
    rising_T = np.interp(np.arange(50) / 5, [4.06, 6.06], [0, 1])
    first, second, _ = decoding.events(curve(1 - rising_T, rising_T, 0 * rising_T))
    assert [*first[0], *second[0]] == pytest.approx([0, 5.06, 5.06, 10])


def test_the_order_of_events_decides_a_doubt() -> None:
    doubtful = [0.9 * during(10, (0, 5)), 0.49 * during(10, (5, 10)), 0.51 * during(10, (5, 10))]
    assert found(decoding_of(annotated({"x": IN_TURN}, 60)), curve(*doubtful)) == [[(0, 5)], [(5, 10)], []]
    other = [(start, end, {"b": "c", "c": "b"}.get(label, label)) for start, end, label in IN_TURN]
    assert found(decoding_of(annotated({"x": other}, 60)), curve(*doubtful)) == [[(0, 5)], [], [(5, 10)]]


def test_without_background_there_are_no_holes() -> None:
    decoding = decoding_of(annotated({"x": IN_TURN}, 60))
    scores = curve(
        during(12, (0, 3), (6, 8)), during(12, (8, 10)), during(12, (10, 12)), absent_T=during(12, (3, 6))
    )
    assert found(decoding, scores) == [[(0, 8)], [(8, 10)], [(10, 12)]]
    lengths = np.concatenate([np.diff(own) for own in decoding.overridden(None, 3).events(scores)])
    assert (lengths.sum(), lengths.min() >= 3) == (pytest.approx(12), True), "neighbours take the time"
    assert found(decoding.overridden(0.5, None), scores)[0] == [(0, 3), (6, 8)], "unless a user asks for them"


def test_a_rare_short_event_survives_inside_a_long_one() -> None:
    table = [(10, 300, "sleep"), (300, 300.6, "twitch"), (300.6, 590, "sleep")]
    twitch_T = during(60, (30.2, 31.2))
    scores = curve(0.9 * (during(60, (5, 55)) & ~twitch_T), 0.8 * twitch_T)
    assert found(decoding_of(annotated({"x": table}, 600)), scores) == [[(5, 30), (31, 55)], [(30, 31)]]


def test_a_flicker_does_not_break_a_long_event() -> None:
    decoding = decoding_of(annotated({"x": [(10, 100, "sleep"), (200, 290, "sleep")]}, 300))
    assert found(decoding, curve(0.2 + 0.6 * during(60, (5, 30), (31, 55)))) == [[(5, 55)]]


FALLS = [(4, 5, "falling"), (5, 10, "lying")]


def test_no_event_begins_in_an_empty_scene_and_one_that_is_motionless_goes_on() -> None:
    presence_T = np.where(during(10, (6, 10)), SEEN, MOVING)
    decoding = decoding_of(annotated({"x": FALLS, "y": FALLS}, 10, presence_T=presence_T))
    never_T, always_T, gone_T = during(60), during(60, (0, 60)), during(60, (7, 60))
    assert found(decoding, curve(never_T, always_T, absent_T=always_T)) == [[], []], "an empty room"
    ticking_T = ~during(60, (1, 1.8), (2, 2.8), (3, 3.8))
    assert found(decoding, curve(never_T, always_T, absent_T=ticking_T)) == [[], []], "with a clock"
    assert found(decoding, curve(never_T, gone_T, absent_T=gone_T)) == [[], []], "somebody leaves"
    lost = curve(during(60, (4, 5)), during(60, (5, 7)), absent_T=gone_T)
    assert found(decoding, lost) == [[(4, 5)], [(5, 60)]], "somebody is lost on the floor"


def test_an_event_goes_on_in_an_empty_scene_unless_its_score_speaks_against_it() -> None:
    decoding, gone_T = decoding_of(annotated({"x": FALLS, "y": FALLS}, 10)), during(60, (7, 60))
    for score, end in ((0.3, 60), (0.05, 7)):
        scores = curve(during(60, (4, 5)), during(60, (5, 7)) + score * gone_T, absent_T=gone_T)
        assert found(decoding, scores) == [[(4, 5)], [(5, end)]]


def test_a_wall_is_background_even_for_a_table_without_any() -> None:
    always_T = during(5, (0, 5))
    scores = curve(always_T, always_T, always_T, absent_T=always_T)
    assert found(decoding_of(annotated({"x": IN_TURN}, 60)), scores) == [[], [], []]


def test_a_class_of_empty_scenes_is_still_found() -> None:
    presence_T = np.where(during(60, (10, 50)), ABSENT, MOVING)
    decoding = decoding_of(annotated({"x": [(15, 45, "idle")]}, 60, presence_T=presence_T))
    assert found(decoding, curve(during(30, (10, 20)), absent_T=during(30, (0, 30)))) == [[(10, 20)]]


def test_a_threshold_moves_only_as_far_as_the_folds_show() -> None:
    data = annotated({"x": [(at, at + 5, "a") for at in range(5, 60, 10)]}, 60)
    truth_T = during(60, *data.events[0])
    assert decoding_of(data, curve(0.1 + 0.8 * truth_T)).thresholds == (0.45,)
    assert decoding_of(data, curve(0.05 + 0.27 * truth_T)).thresholds == (0.25,)
    assert decoding_of(data, curve(0.57 + 0.4 * truth_T)).thresholds == (0.65,)


def test_in_models_of_0_6_0_classes_that_never_overlap_exclude_each_other() -> None:
    times_T = np.arange(20) / 5
    p_TC = np.stack([np.where(times_T < 3, 0.7, 0), np.where(times_T > 0.9, 0.5, 0)], axis=1)
    scores = Curve.of([TrackScores(0, 4, times_T, p_TC)], smoothing=0)
    keys = {"smoothing": 0, "thresholds": (0.25, 0.25), "shortest": (0, 0), "pauses": (0, 0)}
    first, second = Decoding(**keys, points=(False, False), overlaps=()).events(scores)
    assert (first[0, 0], first[0, 1], second[0, 1]) == pytest.approx((0, second[0, 0], 4))
    both = Decoding(**keys, points=(False, False), overlaps=((0, 1),)).events(scores)
    assert both[1][0] == pytest.approx((0.9, 4))
