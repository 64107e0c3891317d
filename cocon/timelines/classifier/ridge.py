"""Kernel ridge regression on the context of time steps, one class against the rest.

The kernel is a Gaussian, approximated by some landmarks (Nyström's method; Williams and Seeger 2001), so a
fit takes a time that is linear in the steps. The landmarks are cluster centres, which do nearly as well as
twice as many randomly drawn steps.

Axes: N time steps, P parts of a context (means, changes and deviations around the step), K components of a
view, D values of all contexts together, M landmarks, C outputs.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple, Self

import numpy as np

from cocon.timelines.classifier import constants
from cocon.timelines.features.tracks import WINDOWS, Windows

#: The landmarks are placed by a quarter of the columns, but by at least so many.
_MIN_COLUMNS = 64
#: Variances are estimated from about this many time steps.
_STEPS_FOR_VARIANCE = 2000


@dataclass(frozen=True)
class Kernel:
    """Computes the similarities of time steps to M landmarks.

    Attributes:
        scales: for each view, the factors of the parts of its context, (P,).
        landmarks_MD: the scaled contexts of the landmarks, with all views concatenated.
        gamma: the kernel is exp(-gamma * squared distance).
        windows: the window lengths that the contexts are computed with.
    """

    scales: Mapping[str, np.ndarray]
    landmarks_MD: np.ndarray
    gamma: float
    windows: Windows

    @classmethod
    def fit(
        cls,
        contexts: Mapping[str, np.ndarray],
        weights_N: np.ndarray,
        landmarks: int,
        windows: Windows = WINDOWS,
    ) -> Self:
        """Scale all parts of the contexts to equal variance, and place the landmarks.

        Args:
            contexts: (N, P, K) for each view.
            weights_N: the sample weights.
            landmarks: the maximum number of landmarks.
            windows: those with which the contexts were computed.
        """
        stride = 1 + len(weights_N) // _STEPS_FOR_VARIANCE
        deviations = {view: np.sqrt(x_NPK[::stride].var(0).sum(1)) for view, x_NPK in contexts.items()}
        weight = sum(map(len, deviations.values())) ** -0.5
        scales = {view: (weight / d_P.clip(0.01)).astype(np.float32) for view, d_P in deviations.items()}
        x_ND = _scaled(contexts, scales)
        rows_M = _weighted_choice(weights_N, landmarks)
        return cls(scales, _centres(x_ND, weights_N, x_ND[rows_M]), constants.GAMMA, windows)

    def __call__(self, contexts: Mapping[str, np.ndarray]) -> np.ndarray:
        """Return the similarities, float32 (N, M), given the contexts of each view."""
        return self.of_rows(_scaled(contexts, self.scales))

    def of_rows(self, x_ND: np.ndarray) -> np.ndarray:
        """Return the similarities, (N, M), given contexts that are already scaled and concatenated."""
        k_NM = x_ND @ self.landmarks_MD.T
        k_NM -= np.einsum("nd,nd->n", x_ND, x_ND)[:, None] / 2
        k_NM -= np.einsum("md,md->m", self.landmarks_MD, self.landmarks_MD) / 2
        k_NM *= 2 * self.gamma
        return np.asarray(np.exp(k_NM, out=k_NM))


def _scaled(contexts: Mapping[str, np.ndarray], scales: Mapping[str, np.ndarray]) -> np.ndarray:
    """Scale, flatten and concatenate the contexts of all views into (N, D)."""
    x_ND = np.hstack([contexts[view].reshape(len(contexts[view]), -1) for view in scales])
    x_ND *= np.concatenate([scales_P.repeat(contexts[view].shape[2]) for view, scales_P in scales.items()])
    return x_ND


def _centres(x_ND: np.ndarray, weights_N: np.ndarray, initial_MD: np.ndarray) -> np.ndarray:
    """Return the centres after one step of weighted k-means, without those of empty clusters."""
    from scipy import sparse  # not at the top: a model that predicts needs no scipy

    # Principal components differ widely in variance, so a few columns nearly decide which centre is nearest.
    count = max(_MIN_COLUMNS, x_ND.shape[1] // 4)
    columns_S = np.sort(np.argsort(-initial_MD.var(0))[:count])
    initial_MS = initial_MD.take(columns_S, axis=1)
    closeness_NM = x_ND.take(columns_S, axis=1) @ initial_MS.T
    closeness_NM -= np.einsum("ms,ms->m", initial_MS, initial_MS) / 2
    nearest_N = closeness_NM.argmax(1)
    _, centre_N = np.unique(nearest_N, return_inverse=True)
    shares_N = (weights_N / np.bincount(centre_N, weights_N)[centre_N]).astype(np.float32)
    return np.asarray(sparse.csr_matrix((shares_N, (centre_N, np.arange(len(x_ND))))) @ x_ND)


def _weighted_choice(weights_N: np.ndarray, count: int) -> np.ndarray:
    """Draw up to ``count`` indices by weight, without replacement and with a fixed seed, and sort them."""
    keys_N = np.random.RandomState(constants.SEED).exponential(size=len(weights_N)) / weights_N
    return np.sort(np.argsort(keys_N)[:count])


class Regression(NamedTuple):
    """A linear layer on the kernel: the scores are ``k_NM @ weight_MC + bias_C``."""

    weight_MC: np.ndarray
    bias_C: np.ndarray

    def __call__(self, k_NM: np.ndarray) -> np.ndarray:
        """Return the scores, float32 (N, C), clipped to between 0 and 1."""
        return np.asarray(k_NM @ self.weight_MC + self.bias_C, np.float32).clip(0, 1)

    @classmethod
    def fit(
        cls,
        kernel: Kernel,
        k_NM: np.ndarray,
        targets_NC: np.ndarray,
        weights_N: np.ndarray,
        folds_N: np.ndarray,
        steps_per_row: float = 1.0,
    ) -> tuple[Self, np.ndarray]:
        """Fit a weighted ridge regression whose bias is the weighted mean of the targets.

        Args:
            kernel: holds the landmarks.
            k_NM: the similarities of the time steps to the landmarks.
            targets_NC: the wanted scores.
            weights_N: the sample weights.
            folds_N: the cross-validation fold of each time step.
            steps_per_row: how many time steps a row stands for on average, if equal ones were merged.

        Returns:
            The regression, and the scores of each fold by a regression on the others, (N, C). These cost
            little, since the normal equations are sums over the folds.
        """
        from scipy import linalg  # not at the top: a model that predicts needs no scipy

        identity_MM = np.eye(len(kernel.landmarks_MD), dtype=np.float32)
        # In these coordinates the penalty is the identity, and float32 is exact enough.
        root_MM = linalg.cholesky((kernel.of_rows(kernel.landmarks_MD) + 1e-3 * identity_MM).astype(float))
        root_MM = root_MM.astype(np.float32)
        sqrt_weights_N1 = np.sqrt(steps_per_row * weights_N[:, None] / weights_N.mean(), dtype=np.float32)
        bias_C = np.average(targets_NC, 0, weights_N).astype(np.float32)
        weighted_MN = (sqrt_weights_N1 * k_NM).T
        x_NM = linalg.solve_triangular(root_MM, weighted_MN, "T", overwrite_b=True, check_finite=False).T
        y_NC = sqrt_weights_N1 * (targets_NC - bias_C)

        fold_masks = [folds_N == fold for fold in np.unique(folds_N)]
        equations = []
        for in_fold_N in fold_masks:
            x_FM = x_NM[in_fold_N]
            equations.append((x_FM.T @ x_FM, x_FM.T @ y_NC[in_fold_N]))

        def solve(fold_equations: list[tuple[np.ndarray, np.ndarray]]) -> np.ndarray:
            """Solve the sum of the normal equations of some folds, which may be none."""
            left_MM = sum((left for left, _ in fold_equations), constants.PENALTY * identity_MM)
            right_MC = sum((right for _, right in fold_equations), np.zeros_like(equations[0][1]))
            factor = linalg.cho_factor(left_MM.T, overwrite_a=True, check_finite=False)
            return np.asarray(linalg.cho_solve(factor, right_MC, check_finite=False))

        p_NC = np.empty_like(y_NC)
        for fold, in_fold_N in enumerate(fold_masks):
            solution_MC = solve(equations[:fold] + equations[fold + 1 :])
            p_NC[in_fold_N] = x_NM[in_fold_N] @ solution_MC / sqrt_weights_N1[in_fold_N] + bias_C
        weight_MC = linalg.solve_triangular(root_MM, solve(equations))
        return cls(weight_MC, bias_C), p_NC.clip(0, 1)
