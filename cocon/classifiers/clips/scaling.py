"""Standardisation of features, fitted on training videos."""

from collections.abc import Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.training.class_similarity import unit_rows

#: a smaller deviation of a feature is rounding, as in a view in which nobody was ever found
_CONSTANT = 1e-6


class Scaler(NamedTuple):
    """Shifts and scales the first D columns of features, and drops the others."""

    mean_D: np.ndarray
    scale_D: np.ndarray

    @classmethod
    def fit(cls, x_ND: np.ndarray) -> Self:
        """To mean 0 and deviation 1; a constant feature becomes 0."""
        deviation_D = x_ND.std(0, dtype=float)
        return cls(x_ND.mean(0, dtype=float), 1 / np.where(deviation_D < _CONSTANT, np.inf, deviation_D))

    @classmethod
    def identity(cls, columns: int) -> Self:
        """Changes nothing."""
        return cls(np.zeros(columns), np.ones(columns))

    def standard(self, x_ND: np.ndarray) -> np.ndarray:
        """Standardised features, float32 (N, D)."""
        return np.asarray((x_ND[:, : len(self.mean_D)] - self.mean_D) * self.scale_D, np.float32)

    def unit(self, x_ND: np.ndarray) -> np.ndarray:
        """The same as rows of length 1, or 0."""
        return unit_rows(self.standard(x_ND))


def concatenate_weighted(z: Mapping[str, np.ndarray], shares: Mapping[str, float]) -> np.ndarray:
    """The views of ``shares`` side by side, (N, sum of D): dot products are weighted sums of the views'."""
    return np.hstack([z[view] * share**0.5 for view, share in shares.items()])
