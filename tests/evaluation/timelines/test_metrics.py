import numpy as np
import pytest

from cocon.evaluation.timelines.metrics import edit_score, figures_of, frames_in
from cocon.evaluation.timelines.summary import natural


def test_the_measures_against_values_by_hand() -> None:
    true = [np.array([[0, 4.0], [10, 12]]), np.array([[20, 20.0], [30, 30]])]
    # a: one event in two parts, one missed, one false alarm. The moments are 0.4 s and 0.7 s off.
    found = [np.array([[0, 1.0], [1.5, 4], [34, 35]]), np.array([[20.4, 20.4], [30.7, 30.7]])]
    frames_N = frames_in(np.array([[0, 36.0]]))
    scores_NC = np.stack([(frames_N < 4) + 0.5 * (frames_N > 34), np.zeros(360)], axis=1)
    figures = figures_of(["a", "moment"], [False, True], true, found, frames_N, scores_NC)
    a, moment = figures.classes
    assert (a.precision, a.recall, a.f1) == pytest.approx((1 / 3, 1 / 2, 2 / 5))
    assert a.false_alarms_per_hour == pytest.approx(100)
    assert a.frame_ap == pytest.approx(2 / 3 + 1 / 3 * 6 / 36)
    assert (moment.recall, moment.boundary_error) == pytest.approx((0.5, 0.55))
    assert figures.frame_accuracy == pytest.approx(1 - (0.5 + 2 + 1) / 36)
    assert figures.f1 == pytest.approx((6 / 9, 6 / 9, 4 / 9)), "a true event is found once"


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
    figures = figures_of(["a"], [False], [true], [found], frames_N, np.zeros((len(frames_N), 1)), [0, 4000])
    assert (figures.false_alarms_per_hour, figures.edit) == (0, 0.5)
    assert figures.false_seconds_per_hour == pytest.approx(3590 / 2)


def test_classes_are_shown_in_their_natural_order() -> None:
    assert sorted(["G10", "G2", "G", "G1", "3"], key=natural) == ["3", "G", "G1", "G2", "G10"]
