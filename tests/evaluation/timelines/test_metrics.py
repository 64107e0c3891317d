import numpy as np
import pytest

from cocon.evaluation.timelines.metrics import figures_of, frames_in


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
