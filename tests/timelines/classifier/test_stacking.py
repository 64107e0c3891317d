import numpy as np
import pytest

from cocon.timelines.classifier.stacking import stacked

#: errors of three time steps that are independent of each other
FIRST, SECOND, THIRD = np.eye(3)


def shares(*errors: np.ndarray, events: int = 10**9) -> np.ndarray:
    return stacked(np.array(errors)[..., None], np.ones(3), np.ones(len(errors)), events)[:, 0]


def test_independent_errors_are_weighted_by_their_inverse_variance() -> None:
    assert shares(FIRST, 2 * SECOND, 2 * THIRD) == pytest.approx([4 / 6, 1 / 6, 1 / 6])


def test_no_share_is_negative_even_if_that_would_cancel_an_error() -> None:
    assert shares(FIRST, 2 * FIRST + SECOND).tolist() == [1, 0]


def test_few_events_give_nearly_the_prior_shares() -> None:
    first = [shares(FIRST, 3 * SECOND, events=events)[0] for events in (0, 10, 2000)]
    assert first == pytest.approx([0.54, 0.7, 0.9], abs=0.01)
    errors_HNC = np.array([FIRST, SECOND])[..., None]
    assert stacked(errors_HNC, np.ones(3), np.array([1, 0.25]), 1)[0] == pytest.approx([0.79], abs=0.01)


def test_each_class_follows_its_own_errors_and_those_of_the_others_whatever_their_size() -> None:
    errors_HNC = np.stack([[FIRST, 0 * FIRST, 0 * FIRST], [0 * FIRST, 100 * FIRST, 0 * FIRST]]).swapaxes(1, 2)
    first_C = stacked(errors_HNC, np.ones(3), np.ones(2), 10**6)[0]
    assert first_C == pytest.approx([0.2, 0.8, 0.5], abs=1e-3)
