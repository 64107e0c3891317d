import numpy as np
import pytest
from sklearn.kernel_ridge import KernelRidge

from cocon.timelines.classifier.ridge import Kernel, Regression


def test_it_is_scikit_learns_kernel_ridge_regression() -> None:
    random = np.random.default_rng(0)
    x_NPK, weights_N = random.normal(size=(90, 8, 2)).astype(np.float32), random.uniform(0.5, 2, 90)
    targets_NC = (x_NPK[:, 0] > 0).astype(np.float32)
    contexts, folds_N = {"rgb": x_NPK}, np.arange(90) // 30
    kernel, mean_C = Kernel.fit(contexts, weights_N, landmarks=90), np.average(targets_NC, 0, weights_N)

    def reference(rows_N: np.ndarray) -> np.ndarray:
        x_ND, own_N = kernel.landmarks_MD, weights_N[rows_N] / weights_N.mean()
        fitted = KernelRidge(0.5, kernel="rbf", gamma=0.4).fit(
            x_ND[rows_N], targets_NC[rows_N] - mean_C, own_N
        )
        return (fitted.predict(x_ND) + mean_C).clip(0, 1)

    regression, held_out_NC = Regression.fit(kernel, kernel(contexts), targets_NC, weights_N, folds_N)
    assert np.allclose(regression(kernel(contexts)), reference(folds_N >= 0), atol=0.01)
    for fold in range(3):
        assert np.allclose(
            held_out_NC[folds_N == fold], reference(folds_N != fold)[folds_N == fold], atol=0.01
        )


def test_a_landmark_is_the_weighted_mean_of_its_cluster() -> None:
    x_NPK, weights_N = np.float32([0, 1, 10, 14]).reshape(4, 1, 1), np.array([1e6, 1e-6, 1e6, 1e-6])
    kernel = Kernel.fit({"rgb": x_NPK}, weights_N, landmarks=2)
    assert kernel.landmarks_MD[:, 0] / kernel.scales["rgb"] == pytest.approx([0, 10], abs=1e-3)
    kernel = Kernel.fit({"rgb": x_NPK}, np.array([1, 1, 1, 5]), landmarks=1)
    assert kernel.landmarks_MD[:, 0] / kernel.scales["rgb"] == pytest.approx([81 / 8])


def test_equal_time_steps_share_a_landmark() -> None:
    x_NPK = np.float32([0, 0, 0, 3, 3]).reshape(5, 1, 1)
    assert len(Kernel.fit({"rgb": x_NPK}, np.ones(5), landmarks=5).landmarks_MD) == 2
