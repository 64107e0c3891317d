import numpy as np
import pytest

from cocon.timelines.classifier.annotated import Annotated, Stretch
from cocon.timelines.classifier.intervals import are_points
from cocon.timelines.evaluation.metrics import edit_score, figures_of, frames_in
from cocon.timelines.evaluation.summary import class_tables, figures_table, natural


def truth(
    events: list[np.ndarray], known: list[tuple[float, float]], starts: tuple[float, ...] = (0,)
) -> Annotated:
    stretches, points = [Stretch(*span, 0) for span in known], tuple(map(are_points, events))
    return Annotated(
        tuple("ab"[: len(events)]), [], {str(at): at for at in starts}, stretches, events, points, "", 0.2
    )


def test_the_measures_against_values_by_hand() -> None:
    true = [np.array([[0, 4.0], [10, 12]]), np.array([[20, 20.0], [30, 30]])]
    # a: one event in two parts, one missed, one false alarm. The points are 0.4 s and 0.7 s off.
    found = [np.array([[0, 1.0], [1.5, 4], [34, 35]]), np.array([[20.4, 20.4], [30.7, 30.7]])]
    frames_N = frames_in(np.array([[0, 36.0]]))
    scores_NC = np.stack([(frames_N < 4) + 0.5 * (frames_N > 34), np.zeros(360)], axis=1)
    figures = figures_of(truth(true, [(0, 36)]), found, scores_NC, 0.04)
    a, point = figures.classes
    assert (a.precision, a.recall, a.f1) == pytest.approx((1 / 3, 1 / 2, 2 / 5))
    assert (a.frame_f1, point.frame_f1, figures.frame_f1) == (2 * 35 / (60 + 45), None, a.frame_f1)
    assert a.false_alarms_per_hour == pytest.approx(100)
    assert a.frame_ap == pytest.approx(2 / 3 + 1 / 3 * 6 / 36)
    assert (point.recall, point.boundary_error) == pytest.approx((0.5, 0.4))
    assert figures.frame_accuracy == pytest.approx(1 - (0.5 + 2 + 1) / 36)
    assert figures.f1 == pytest.approx((4 / 9, 4 / 9, 4 / 9)), "a true event is found once"


@pytest.mark.parametrize(
    ("true", "found", "distance"),
    [("kitten", "sitting", 3), ("abc", "abc", 0), ("abc", "", 3), ("ab", "xaybz", 3)],
)
def test_the_edit_score_is_of_levenshteins_distance(true: str, found: str, distance: int) -> None:
    expected = 1 - distance / max(len(true), len(found))
    assert edit_score([*map(ord, true)], [*map(ord, found)]) == pytest.approx(expected)


def test_a_false_hour_that_touches_an_event_counts_by_its_seconds() -> None:
    frames_N = frames_in(np.array([[0.0, 3600], [4000, 7600]]))
    true, found = np.array([[10.0, 20], [5000, 5010]]), np.array([[0.0, 3600]])
    figures = figures_of(
        truth([true], [(0, 3600), (4000, 7600)], (0, 4000)), [found], np.zeros((len(frames_N), 1)), 0.04
    )
    assert (figures.false_alarms_per_hour, figures.edit) == (0, 0.5)
    assert figures.false_seconds_per_hour == pytest.approx(3590 / 2)


def test_points_are_matched_one_to_one_within_two_frames_and_within_half_a_second() -> None:
    true, found = (np.c_[at, at] for at in ([1.0, 1.3, 1.6, 105], [1.08, 1.42, 105, 105.04, 108]))
    figures = figures_of(truth([true], [(0, 10), (100, 110)], (0, 100)), [found], np.zeros((200, 1)), 0.04)
    ((_, strict, loose),) = class_tables(figures)
    assert strict[1:7] == ["4", "5", "75 %", "2 frames", "0.40", "0.50"]
    assert loose[4:7] == ["0.5 s", "0.60", "0.75"]
    assert "frame accuracy" not in figures_table({"model": figures})[0]


def test_unknown_time_does_not_cut_a_found_event_into_right_ones() -> None:
    rows = [(0, 6), (10, 16), (20, 26)]
    figures = figures_of(
        truth([np.array(rows, float)], rows), [np.array([[0.0, 28]])], np.zeros((180, 1)), 0.04
    )
    assert (figures.frame_accuracy, figures.classes[0].found, figures.f1[-1]) == (1, 1, 0)
    assert figures.classes[0].boundary_error > 1


def test_classes_are_shown_in_their_natural_order() -> None:
    assert sorted(["G10", "G2", "G", "G1", "3"], key=natural) == ["3", "G", "G1", "G2", "G10"]


def test_two_frames_are_those_of_each_recording() -> None:
    true, found = (np.c_[at, at] for at in ([1.0, 5, 101, 105], [1.2, 5.2, 101.2, 105.03]))
    data = truth([true], [(0, 10), (100, 110)], (0, 100))
    figures = figures_of(data, [found], np.zeros((200, 1)), {"0": 0.1, "100": 0.02})
    assert figures.classes[0].points.recall == 0.75
