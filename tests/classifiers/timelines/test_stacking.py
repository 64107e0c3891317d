import numpy as np
import pytest

from cocon.classifiers.timelines.stacking import stacked

#: errors of three time steps that are independent of each other
FIRST, SECOND, THIRD = np.eye(3)


def shares(*errors: np.ndarray, events: int = 10**9) -> np.ndarray:
    return stacked(np.array(errors)[..., None], np.ones(3), events)[:, 0]


def test_independent_errors_are_weighted_by_their_inverse_variance() -> None:
    assert shares(FIRST, 2 * SECOND, 2 * THIRD) == pytest.approx([4 / 6, 1 / 6, 1 / 6])


def test_no_share_is_negative_even_if_that_would_cancel_an_error() -> None:
    assert shares(FIRST, 2 * FIRST + SECOND).tolist() == [1, 0]


def test_few_events_give_nearly_equal_shares() -> None:
    first = [shares(FIRST, 3 * SECOND, events=events)[0] for events in (0, 20, 2000)]
    assert first == pytest.approx([0.52, 0.7, 0.9], abs=0.01)


def test_each_class_has_its_own_shares_and_those_without_errors_equal_ones() -> None:
    errors_HNC = np.stack([[FIRST, 0 * FIRST, 0 * FIRST], [0 * FIRST, FIRST, 0 * FIRST]]).swapaxes(1, 2)
    assert stacked(errors_HNC, np.ones(3), 10**6) == pytest.approx(
        np.array([[0, 1, 0.5], [1, 0, 0.5]]), abs=1e-3
    )
