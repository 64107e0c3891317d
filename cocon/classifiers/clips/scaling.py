"""Standardisation of features, fitted on training videos."""

from collections.abc import Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.training.class_similarity import unit_rows

#: A smaller standard deviation is rounding noise, as in a view in which nobody was ever detected.
_CONSTANT = 1e-6


class Scaler(NamedTuple):
    """Shifts and scales the first D columns of features, and drops the others.

    A row of NaN stands for a video that lacks the view. It is not fitted on, and gets the mean.
    """

    mean_D: np.ndarray
    scale_D: np.ndarray

    @classmethod
    def fit(cls, x_ND: np.ndarray) -> Self:
        """Fit a scaler to mean 0 and standard deviation 1. A constant feature becomes 0."""
        if (lacks_N := lacks_view(x_ND)).any():
            x_ND = np.zeros_like(x_ND) if lacks_N.all() else x_ND[~lacks_N]
        deviation_D = x_ND.std(0, dtype=float)
        return cls(x_ND.mean(0, dtype=float), 1 / np.where(deviation_D < _CONSTANT, np.inf, deviation_D))

    @classmethod
    def identity(cls, columns: int) -> Self:
        """Return a scaler that leaves this many columns unchanged."""
        return cls(np.zeros(columns), np.ones(columns))

    def standard(self, x_ND: np.ndarray) -> np.ndarray:
        """Return the standardised features, float32 (N, D)."""
        z_ND = np.asarray((x_ND[:, : len(self.mean_D)] - self.mean_D) * self.scale_D, np.float32)
        z_ND[lacks_view(x_ND)] = 0
        return z_ND

    def unit(self, x_ND: np.ndarray) -> np.ndarray:
        """Return the standardised features with each row scaled to length 1. A row of zeros stays zero."""
        return unit_rows(self.standard(x_ND))


def lacks_view(x_ND: np.ndarray) -> np.ndarray:
    """Return which rows of a view's features or scores are of videos that lack it, bool (N,)."""
    return np.asarray(np.isnan(x_ND[:, :1]).any(1))


def concatenate_weighted(z: Mapping[str, np.ndarray], shares: Mapping[str, float]) -> np.ndarray:
    """Concatenate the views named in ``shares``, scaled so that dot products are weighted sums over views."""
    return np.hstack([z[view] * share**0.5 for view, share in shares.items()])
