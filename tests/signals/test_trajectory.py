"""What the encoder of a clip's tracks reads."""

from dataclasses import replace

import numpy as np

from cocon.signals.measures import Measures
from cocon.signals.trajectory import Trajectory
from tests.signals.animals import wandering

PLACES = np.linspace(0, 1, 20)


def test_the_place_and_heading_of_an_animal_do_not_count_but_left_and_right_do() -> None:
    signal = wandering(2)
    measures = Measures.fit([wandering()], 0.2)

    def seen_through(matrix: list[list[float]]) -> np.ndarray:
        moved = replace(signal, values_NPD=signal.values_NPD @ np.float32(matrix) + 77)
        return Trajectory(moved, measures).sample(PLACES)

    expected = Trajectory(signal, measures).sample(PLACES)
    np.testing.assert_allclose(seen_through([[0.6, 0.8], [-0.8, 0.6]]), expected, atol=0.01)
    assert np.abs(seen_through([[1, 0], [0, -1]]) - expected).max() > 1


def test_a_point_that_is_never_seen_stays_zero_under_augmentation() -> None:
    signal = wandering(2)
    signal.values_NPD[:, 0] = np.nan
    trajectory = Trajectory(signal, Measures.fit([wandering()], 0.2))
    augmented = trajectory.sample(PLACES, np.random.default_rng(0))
    assert not augmented[..., :2].any()
    assert (augmented[:, 0, 2:] != trajectory.sample(PLACES)[:, 0, 2:]).all()
