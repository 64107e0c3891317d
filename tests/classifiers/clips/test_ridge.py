import numpy as np
import pytest

from cocon.classifiers.clips.constants import PENALTY
from cocon.classifiers.clips.ridge import fit_ridge


@pytest.mark.parametrize("size", [4, 14, 50])
@pytest.mark.parametrize("groups", [2, 5, 9, 27])
def test_held_out_scores_are_those_of_a_fit_without_the_group(
    size: int, groups: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.classifiers.clips.ridge._BATCH", 7)
    x_ND = np.random.default_rng(0).normal(size=(27, size)) / size**0.5
    labels_N, groups_N = np.arange(27) % 3, np.arange(27) * groups // 27
    found = fit_ridge(x_ND, labels_N, 3, groups_N)
    x_ND, y_NC = np.c_[x_ND, np.ones(27)], np.eye(3)[labels_N] - 1 / 3

    def weights(rows: np.ndarray) -> np.ndarray:
        return np.linalg.solve(
            x_ND[rows].T @ x_ND[rows] + PENALTY * np.eye(size + 1), x_ND[rows].T @ y_NC[rows]
        )

    np.testing.assert_allclose(np.vstack([found.weight_DC, found.bias_C]), weights(groups_N >= 0), atol=1e-9)
    for group in range(groups):
        out = groups_N == group
        np.testing.assert_allclose(found.held_out_NC[out], x_ND[out] @ weights(~out), atol=1e-9)
