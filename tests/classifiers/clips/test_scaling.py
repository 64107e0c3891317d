"""Features that hardly vary in training."""

import numpy as np
import pytest

from cocon.classifiers.clips.logistic import fit_logistic
from cocon.classifiers.clips.scaling import Scaler
from cocon.config.schema import Linear


def test_a_deviation_counts_as_at_least_a_hundredth_of_the_mean_one() -> None:
    deviation_D = np.array([3.9, 0.1, 1e-5, 1e-11])
    scaler = Scaler.fit(np.array([deviation_D, -deviation_D]))
    assert scaler.scale_D == pytest.approx([1 / 3.9, 10, 100, 0], rel=1e-4)


@pytest.mark.parametrize("deviation", [1e-11, 1e-5])
def test_a_nearly_constant_feature_does_not_decide(deviation: float) -> None:
    labels_N = np.arange(40) % 2
    x_ND = np.random.default_rng(0).normal(size=(40, 2)) * [0.1, deviation]
    x_ND[:, 0] += labels_N
    scaler, weight_DC, bias_C = fit_logistic(x_ND, labels_N.tolist(), 2, Linear())
    new_ND = np.array([[0, -0.1], [0, 0.1], [1, -0.1], [1, 0.1]])
    assert (scaler.standard(new_ND) @ weight_DC + bias_C).argmax(1).tolist() == [0, 0, 1, 1]
