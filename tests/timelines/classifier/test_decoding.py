"""Decodings that are learned from small tables, on scores whose right timeline is plain."""

import tracemalloc
from itertools import groupby, product
from typing import Any

import numpy as np
import pytest

from cocon.timelines.classifier.annotated import Annotated, Stretch, classes_in
from cocon.timelines.classifier.curve import Curve
from cocon.timelines.classifier.decoding import Decoding
from cocon.timelines.classifier.tuning import decoding_of
from cocon.timelines.classifier.viterbi import Blocks, best_paths
from cocon.timelines.features.presence import ABSENT, MOVING, SEEN
from cocon.timelines.features.tracks import Track
from tests.timelines.classifier.made_up import annotated, curve, during, rows_of

IN_TURN = [(at + 5 * c, at + 5 * c + 5, label) for at in (0, 15, 30, 45) for c, label in enumerate("abc")]


def found(
    decoding: Decoding, scores: Curve, threshold: float | None = None
) -> list[list[tuple[float, float]]]:
    """The events of each class, to the nearest half second."""
    return [
        [tuple(ends) for ends in ((2 * own).round() / 2).tolist()]
        for own in decoding.events(scores, threshold)
    ]


@pytest.mark.parametrize("seed", range(5))
def test_the_path_is_the_best_of_all(seed: int) -> None:
    random = np.random.default_rng(seed)
    borders_M, evidence_BS = random.uniform(0.2, 1, 7).cumsum(), random.normal(size=(6, 3))
    changes_SS, usual_S = random.uniform(0, 1, (3, 3)), random.uniform(0.5, 2, 3)
    may_begin_BS = (random.random((6, 3)) < 0.8) | [True, False, False]

    def gain(path: tuple[int, ...]) -> float:
        total, first = evidence_BS[range(6), path].sum(), 0
        for state, run in groupby(path):
            stop = first + len(list(run))
            total -= (
                changes_SS[path[first - 1], state] * (first > 0) if may_begin_BS[first, state] else np.inf
            )
            total -= (borders_M[stop] - borders_M[first] - usual_S[state]) ** 2 * (first > 0 and stop < 6)
            first = stop
        return total

    path_B = best_path(
        borders_M, evidence_BS, may_begin_BS, changes_SS, lambda s, cut: (s - usual_S) ** 2 * ~cut
    )
    assert tuple(path_B) == max(product(range(3), repeat=6), key=gain)


def test_a_state_may_last_for_more_blocks_than_are_kept_apart() -> None:
    truth_B = np.repeat([0, 1, 0], [300, 400, 50])
    evidence_BS, free_BS = np.eye(2)[truth_B], np.ones((750, 2), bool)
    assert (
        best_path(np.arange(751), evidence_BS, free_BS, np.full((2, 2), 5), lambda s, _: 0 * s) == truth_B
    ).all()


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
    lengths = np.concatenate([np.diff(own) for own in decoding.events(scores, shortest=3)])
    assert (lengths.sum(), lengths.min() >= 3) == (pytest.approx(12), True), "neighbours take the time"
    assert found(decoding, scores, 0.5)[0] == [(0, 3), (6, 8)], "unless a user asks for them"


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
    presence_T = np.where(during(60, (0, 50)), ABSENT, MOVING)
    decoding = decoding_of(annotated({"x": [(15, 45, "idle")]}, 60, presence_T=presence_T))
    assert found(decoding, curve(during(30, (10, 20)), absent_T=during(30, (0, 30)))) == [[(10, 20)]]


@pytest.mark.parametrize("presence", [SEEN, ABSENT])
@pytest.mark.parametrize("lag", [0, 0.6])
def test_one_model_finds_freezing_and_leaves_empty_scenes_background(presence: int, lag: float) -> None:
    table = [(at, at + 8, "freeze") for at in (5, 25, 45)]
    still_T = during(60, *((start + lag, end) for start, end, _ in table))
    decoding = decoding_of(annotated({"x": table}, 60, presence_T=np.where(still_T, presence, MOVING)))
    scores_T, always_T = during(60, *(row[:2] for row in table)), during(60, (0, 60))
    assert found(decoding, curve(scores_T, absent_T=still_T, presence=presence)) == [
        [row[:2] for row in table]
    ]
    assert found(decoding, curve(always_T, absent_T=always_T)) == [[]], "a wall"
    if presence == SEEN:
        leaves = curve(during(60, (20, 60)), absent_T=during(60, (20 + lag, 60)))
        assert found(decoding, leaves) == [[]], "an empty arena looks as still as freezing"


@pytest.mark.parametrize("pause", [0.6, 1, 2])
def test_a_pause_like_those_of_the_table_divides_two_bouts_and_a_flicker_does_not(pause: float) -> None:
    bouts = [(start, start + 6) for at in range(5, 230, 30) for start in (at, at + 6 + pause)]
    decoding = decoding_of(annotated({"x": [(*bout, "groom") for bout in bouts]}, 240))
    groomed_T = during(240, *bouts)
    for absent_T in (None, ~groomed_T):
        (events_E2,) = decoding.events(
            curve(0.1 + 0.8 * (groomed_T & ~during(240, (8, 8.2))), absent_T=absent_T)
        )
        assert events_E2 == pytest.approx(np.array(bouts), abs=0.21)


def test_two_seconds_without_anybody_divide_two_visits() -> None:
    table = [(at, at + 8, "visit") for at in range(5, 100, 20)]
    presence_T = np.where(during(100, *((start + 3, start + 5) for start, *_ in table)), SEEN, MOVING)
    visits_T, decoding = (
        during(30, (5, 13), (15, 23)),
        decoding_of(annotated({"x": table}, 100, None, presence_T)),
    )
    assert found(decoding, curve(0.2 + 0.7 * visits_T, absent_T=~visits_T)) == [[(5, 13), (15, 23)]]


def independent(classes: int, share: float, seconds: int, seed: int) -> Annotated:
    random, marked = np.random.default_rng(seed), []
    for number in range(classes):
        at = 0.0
        while (at := at + 2 + random.exponential(6 / share - 8)) < seconds - 10:
            marked.append((at, at := at + random.uniform(3, 9), f"c{number:02}"))
    rows, names = rows_of("x", marked, seconds), [f"c{number:02}" for number in range(classes)]
    return Annotated.of(rows, {"x": [Track(np.arange(5 * seconds) / 5, seconds, {})]}, names, folds=False)


@pytest.mark.parametrize(("classes", "share"), [(12, 0.2), (100, 0.03)])
def test_classes_overlap_in_combinations_that_the_table_never_showed(classes: int, share: float) -> None:
    table, new = (independent(classes, share, 1200, seed) for seed in (0, 1))
    truth = [during(1200, *events_E2) for events_E2 in new.events]
    said = [during(1200, *events_E2) for events_E2 in decoding_of(table).events(curve(*truth))]
    assert np.equal(truth, said).all(0).mean() > 0.98


def test_classes_in_turn_stay_together_beside_one_that_overlaps_them() -> None:
    table = [(at + start, at + end + 0.3, label) for at in (0, 60, 120) for start, end, label in IN_TURN]
    table += [(at, at + 7, "talk") for at in range(0, 170, 17)]
    assert [each.classes for each in decoding_of(annotated({"x": table}, 181)).exclusive] == [(0, 1, 2), (3,)]


def test_a_hundred_classes_are_decoded_in_less_memory_than_their_scores_take() -> None:
    rows = rows_of("x", [(6 * c, 6 * c + 6, f"c{c:02}") for c in range(100)], 600)
    decoding = decoding_of(Annotated.of(rows, {"x": [Track(np.arange(3000) / 5, 600, {})]}, classes_in(rows)))
    scores = curve(*np.eye(100)[np.arange(36_000) // 30 % 100].T)
    tracemalloc.start()
    events, peak = decoding.events(scores), tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert {len(events_E2) for events_E2 in events} == {12}
    assert peak < scores.p_NC.nbytes


def test_points_of_a_burst_are_found_one_by_one_between_the_time_steps() -> None:
    pecks_E = 5.07 + 0.63 * np.arange(6)
    decoding = decoding_of(annotated({"x": [(at, at, "peck") for at in pecks_E]}, 20))
    scores_T = np.exp(-0.5 * ((np.arange(100)[:, None] / 5 - pecks_E) / 0.16) ** 2).max(1)
    assert decoding.events(curve(scores_T))[0][:, 0] == pytest.approx(pecks_E, abs=0.03)


def test_boundaries_are_hardly_moved_if_unknown_time_hides_those_of_the_table() -> None:
    table = annotated({"x": IN_TURN}, 60)
    apart = table.part([Stretch(start + 0.5, end - 0.5, 0) for start, end, _ in IN_TURN])
    assert decoding_of(apart).exclusive[0].reach < 0.1 < 1 < decoding_of(table).exclusive[0].reach


def best_path(*arguments: Any) -> np.ndarray:
    return best_paths([Blocks(*arguments[:3])], *arguments[3:])[0]


def test_recordings_are_decoded_together_as_each_is_alone() -> None:
    random = np.random.default_rng(0)
    recordings = [
        Blocks(random.random(count + 1).cumsum(), random.normal(size=(count, 3)), np.ones((count, 3), bool))
        for count in (90, 1, 50, 300, 70, 50)
    ]
    costs = random.random((3, 3)), lambda seconds, cut: (np.log(seconds + 0.1) - 2) ** 2 * ~cut
    np.testing.assert_equal(best_paths(recordings, *costs), [best_path(*each, *costs) for each in recordings])
