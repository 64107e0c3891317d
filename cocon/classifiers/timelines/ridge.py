"""Kernel ridge regression on the context of time steps, one class against the rest.

The kernel is a Gaussian, approximated by some landmarks (Nyström's method; Williams and Seeger 2001), so a
fit takes a time that is linear in the steps. As centres of clusters, half as many landmarks do nearly as well
as steps that are drawn at random.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.features.steps.tracks import WINDOWS, Windows


@dataclass(frozen=True)
class Kernel:
    """The similarities of time steps to M landmarks.

    Attributes:
        scales: of the parts of a context, (P,) by view.
        landmarks_MD: their scaled contexts, all views side by side.
        gamma: the kernel is exp(-gamma * squared distance).
        windows: of the contexts.
    """

    scales: Mapping[str, np.ndarray]
    landmarks_MD: np.ndarray
    gamma: float
    windows: Windows

    @classmethod
    def fit(cls, contexts: Mapping[str, np.ndarray], weights_N: np.ndarray, landmarks: int) -> Self:
        """Give every part of the contexts, (N, P, K) by view, one variance, and place the landmarks."""
        deviations = {view: np.sqrt(x_NPK.var(0).sum(1)) for view, x_NPK in contexts.items()}
        weight = sum(map(len, deviations.values())) ** -0.5
        scales = {view: (weight / d_P.clip(0.01)).astype(np.float32) for view, d_P in deviations.items()}
        x_ND, rows_M = _scaled(contexts, scales), _weighted_choice(weights_N, landmarks)
        return cls(scales, _centres(x_ND, weights_N, x_ND[rows_M]), constants.GAMMA, WINDOWS)

    def __call__(self, contexts: Mapping[str, np.ndarray]) -> np.ndarray:
        """The similarities, float32 (N, M)."""
        return self.of_rows(_scaled(contexts, self.scales))

    def of_rows(self, x_ND: np.ndarray) -> np.ndarray:
        """The same, from scaled contexts."""
        k_NM = x_ND @ self.landmarks_MD.T
        k_NM -= np.einsum("nd,nd->n", x_ND, x_ND)[:, None] / 2
        k_NM -= np.einsum("md,md->m", self.landmarks_MD, self.landmarks_MD) / 2
        k_NM *= 2 * self.gamma
        return np.asarray(np.exp(k_NM, out=k_NM))


def _scaled(contexts: Mapping[str, np.ndarray], scales: Mapping[str, np.ndarray]) -> np.ndarray:
    parts = (contexts[view] * scales_P[:, None] for view, scales_P in scales.items())
    return np.hstack([x_NPK.reshape(len(x_NPK), -1) for x_NPK in parts])


def _centres(x_ND: np.ndarray, weights_N: np.ndarray, first_MD: np.ndarray) -> np.ndarray:
    """One step of k-means from M rows; those that no row is nearest to, as their twins are, are left out."""
    from scipy import sparse  # not at the top: a model that predicts needs no scipy

    nearest_N = np.argmax(x_ND @ first_MD.T - np.einsum("md,md->m", first_MD, first_MD) / 2, axis=1)
    _, centre_N = np.unique(nearest_N, return_inverse=True)
    shares_N = (weights_N / np.bincount(centre_N, weights_N)[centre_N]).astype(np.float32)
    return np.asarray(sparse.csr_matrix((shares_N, (centre_N, np.arange(len(x_ND))))) @ x_ND)


def _weighted_choice(weights_N: np.ndarray, count: int) -> np.ndarray:
    """At most ``count`` different rows in order, each as likely as its weight; always the same ones."""
    keys_N = np.random.RandomState(constants.SEED).exponential(size=len(weights_N)) / weights_N
    return np.sort(np.argsort(keys_N)[:count])


class Regression(NamedTuple):
    """A linear layer on the kernel: the scores are ``k_NM @ weight_MC + bias_C``."""

    weight_MC: np.ndarray
    bias_C: np.ndarray

    def __call__(self, k_NM: np.ndarray) -> np.ndarray:
        """The scores, float32 (N, C), between 0 and 1."""
        return np.asarray(k_NM @ self.weight_MC + self.bias_C, np.float32).clip(0, 1)

    @classmethod
    def fit(
        cls,
        kernel: Kernel,
        k_NM: np.ndarray,
        targets_NC: np.ndarray,
        weights_N: np.ndarray,
        folds_N: np.ndarray,
    ) -> tuple[Self, np.ndarray]:
        """Weighted least squares on a kernel's similarities, around the weighted mean of the targets.

        Returns:
            The regression, and the scores of each fold by a regression on the others, (N, C). These cost
            little, since the normal equations are sums over the folds.
        """
        from scipy import linalg  # not at the top: a model that predicts needs no scipy

        one_MM = np.eye(len(kernel.landmarks_MD), dtype=np.float32)
        # In these coordinates the penalty is the identity, and float32 is exact enough.
        root_MM = linalg.cholesky((kernel.of_rows(kernel.landmarks_MD) + 1e-3 * one_MM).astype(float))
        root_MM = root_MM.astype(np.float32)
        roots_N1 = np.sqrt(weights_N[:, None] / weights_N.mean(), dtype=np.float32)
        bias_C = np.average(targets_NC, 0, weights_N).astype(np.float32)
        x_NM = linalg.solve_triangular(root_MM, (roots_N1 * k_NM).T, "T", overwrite_b=True).T
        y_NC, folds = roots_N1 * (targets_NC - bias_C), [folds_N == fold for fold in np.unique(folds_N)]
        sums = [((x_FM := x_NM[own_N]).T @ x_FM, x_FM.T @ y_NC[own_N]) for own_N in folds]

        def solved(some: list[tuple[np.ndarray, np.ndarray]]) -> np.ndarray:
            factor = linalg.cho_factor(sum((left for left, _ in some), constants.PENALTY * one_MM).T)
            return np.asarray(linalg.cho_solve(factor, sum((right for _, right in some), 0 * sums[0][1])))

        p_NC = np.empty_like(y_NC)
        for fold, own_N in enumerate(folds):
            p_NC[own_N] = x_NM[own_N] @ solved(sums[:fold] + sums[fold + 1 :]) / roots_N1[own_N] + bias_C
        return cls(linalg.solve_triangular(root_MM, solved(sums)), bias_C), p_NC.clip(0, 1)
