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


def test_blocks_give_the_mean_and_the_deviation_of_the_videos_that_have_the_view() -> None:
    x_ND = (np.random.default_rng(0).normal(size=(1000, 3)) + np.array([0, 1e4, -5])).astype(np.float32)
    x_ND[:, 2] += np.linspace(0, 9, 1000)  # the blocks have different means
    x_ND[:300] = np.nan
    scaler = Scaler.fit(x_ND)
    assert scaler.mean_D == pytest.approx(x_ND[300:].mean(0, float), rel=1e-10)
    assert scaler.scale_D == pytest.approx(1 / x_ND[300:].std(0, float), rel=1e-10)
