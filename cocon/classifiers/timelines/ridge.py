"""Kernel ridge regression on the context of time steps, one class against the rest.

The kernel is a Gaussian, approximated by some training steps (Nyström's method; Williams and Seeger 2001), so
a fit takes a time that is linear in the steps.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.features.steps.tracks import WINDOWS, Windows


class Sample(NamedTuple):
    """Labelled time steps.

    Attributes:
        contexts: (N, P, K) by view.
        targets_NC: the share of each step that a class covers.
        weights_N: in the regression.
        times_N: when they are, s.
    """

    contexts: Mapping[str, np.ndarray]
    targets_NC: np.ndarray
    weights_N: np.ndarray
    times_N: np.ndarray

    def thinned(self, every: int) -> "Sample":
        """One of so many of its steps."""
        contexts = {view: x_NPK[::every] for view, x_NPK in self.contexts.items()}
        return Sample(contexts, *(values[::every] for values in self[1:]))


@dataclass(frozen=True)
class Kernel:
    """The similarities of time steps to M training steps.

    Attributes:
        scales: of the parts of a context, (P,) by view.
        landmarks_MD: the scaled contexts of these steps, all views side by side.
        gamma: the kernel is exp(-gamma * squared distance).
        windows: of the contexts.
    """

    scales: Mapping[str, np.ndarray]
    landmarks_MD: np.ndarray
    gamma: float
    windows: Windows

    @classmethod
    def fit(cls, sample: Sample, views: Sequence[str], landmarks: int) -> Self:
        """Give every part of every view's context the same variance, and draw landmarks by weight."""
        deviations = {view: np.sqrt(sample.contexts[view].var(0).sum(1)) for view in views}
        weight = sum(map(len, deviations.values())) ** -0.5
        scales = {view: (weight / d_P.clip(0.01)).astype(np.float32) for view, d_P in deviations.items()}
        rows = _weighted_choice(sample.weights_N, landmarks)
        landmarks_MD = _scaled({view: sample.contexts[view][rows] for view in views}, scales)
        return cls(scales, landmarks_MD, constants.GAMMA, WINDOWS)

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
    def fit(cls, kernel: Kernel, k_NM: np.ndarray, targets_NC: np.ndarray, weights_N: np.ndarray) -> Self:
        """Weighted least squares on a kernel's similarities, around the weighted mean of the targets."""
        from scipy import linalg  # not at the top: a model that predicts needs no scipy

        one_MM = np.eye(len(kernel.landmarks_MD))
        # In these coordinates the penalty is the identity, and float32 is exact enough.
        root_MM = linalg.cholesky(kernel.of_rows(kernel.landmarks_MD) + 1e-3 * one_MM, lower=True)
        whiten_MM = linalg.lapack.dtrtri(root_MM, lower=True)[0].T.astype(np.float32)
        roots_N1 = np.sqrt(weights_N[:, None] / weights_N.mean(), dtype=np.float32)
        x_NM = roots_N1 * (k_NM @ whiten_MM)
        bias_C = np.average(targets_NC, 0, weights_N).astype(np.float32)
        factor = linalg.cho_factor(x_NM.T @ x_NM + constants.PENALTY * one_MM, check_finite=False)
        weight_MC = linalg.cho_solve(factor, x_NM.T @ (roots_N1 * (targets_NC - bias_C)))
        return cls((whiten_MM @ weight_MC).astype(np.float32), bias_C)
