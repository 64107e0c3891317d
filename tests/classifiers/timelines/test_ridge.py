import numpy as np
from sklearn.kernel_ridge import KernelRidge

from cocon.classifiers.timelines.ridge import Kernel, Regression, Sample


def test_it_is_scikit_learns_kernel_ridge_regression() -> None:
    random = np.random.default_rng(0)
    x_NPK, weights_N = random.normal(size=(90, 8, 2)).astype(np.float32), random.uniform(0.5, 2, 90)
    targets_NC = (x_NPK[:, 0] > 0).astype(np.float32)
    sample = Sample({"rgb": x_NPK}, targets_NC, weights_N / weights_N.mean(), np.arange(90.0))
    kernel, mean_C = Kernel.fit(sample, ["rgb"], landmarks=90), np.average(targets_NC, 0, weights_N)
    x_ND = kernel.landmarks_MD
    reference = KernelRidge(alpha=0.5, kernel="rbf", gamma=0.4).fit(
        x_ND, targets_NC - mean_C, sample.weights_N
    )
    k_NM = kernel(sample.contexts)
    found_NC = Regression.fit(kernel, k_NM, targets_NC, weights_N)(k_NM)
    assert np.allclose(found_NC, (reference.predict(x_ND) + mean_C).clip(0, 1), atol=0.01)
