import numpy as np
import pytest
from scipy.ndimage import uniform_filter1d
from sklearn.kernel_ridge import KernelRidge

from cocon.classifiers.timelines.classifier import Kernel, Sample, fit_regressions
from cocon.features.steps.tracks import context, tracks_of


def test_the_context_against_scipy() -> None:
    z_TK = np.random.default_rng(0).normal(size=(50, 3))
    x_TPK = np.concatenate([context(z_TK, slice(0, 20)), context(z_TK, slice(20, 50))])
    for part, length in enumerate((1, 5, 13, 31)):
        assert np.allclose(x_TPK[:, part], uniform_filter1d(z_TK, length, axis=0, mode="nearest"), atol=1e-6)
    assert np.allclose(x_TPK[20, 4], z_TK[21:24].mean(0) - z_TK[17:20].mean(0), atol=1e-6)
    assert np.allclose(x_TPK[20, 7], z_TK[17:24].std(0), atol=1e-6)


def test_pieces_are_joined_unless_time_is_missing() -> None:
    pieces = [(start + np.arange(6) / 5, {"rgb": np.full((5, 1), start)}) for start in (0, 1, 10)]
    first, second = tracks_of(pieces)
    assert (first.times_T, first.end) == (pytest.approx(np.arange(10) / 5), 2)
    assert (second.times_T[0], second.end, second.components["rgb"].tolist()) == (10, 11, [[10]] * 5)


def test_every_fold_is_scikit_learns_kernel_ridge_regression_without_it() -> None:
    random = np.random.default_rng(0)
    x_NPK, weights_N = random.normal(size=(90, 8, 2)).astype(np.float32), random.uniform(0.5, 2, 90)
    targets_NC, folds_N = (x_NPK[:, 0] > 0).astype(np.float32), np.arange(90) % 3
    sample = Sample({"rgb": x_NPK}, targets_NC, weights_N / weights_N.mean(), folds_N)
    kernel = Kernel.fit(sample, ["rgb"], landmarks=90)
    k_NN = kernel(sample.contexts)
    for fold, regression in enumerate(fit_regressions(kernel, k_NN, sample, 3)):
        rows = folds_N != fold  # the last has all
        mean_C = np.average(targets_NC[rows], 0, sample.weights_N[rows])
        reference = KernelRidge(alpha=1, kernel="precomputed")
        reference.fit(k_NN[np.ix_(rows, rows)], targets_NC[rows] - mean_C, sample.weights_N[rows])
        assert np.allclose(
            regression(k_NN), (reference.predict(k_NN[:, rows]) + mean_C).clip(0, 1), atol=0.01
        )
