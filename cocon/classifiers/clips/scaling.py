"""Standardisation of features and their heads, both fitted on training videos without their labels."""

from collections.abc import Mapping
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.clips.constants import MIN_RELATIVE_DEVIATION
from cocon.config.schema.evaluation import NO_HEADS
from cocon.features.clips.rows import Rows, blocks_of, rows_from
from cocon.training.class_similarity import unit_rows

#: A smaller standard deviation is rounding noise, as in a view in which nobody was ever detected.
_CONSTANT = 1e-6


class Scaler(NamedTuple):
    """Shifts and scales the first D columns of features, and drops the others.

    A row of NaN stands for a video that lacks the view. It is not fitted on, and gets the mean.
    ``head_DE`` has the weights of the view's head, if it has one: see :mod:`cocon.classifiers.clips.heads`.
    """

    mean_D: np.ndarray
    scale_D: np.ndarray
    head_DE: np.ndarray | None = None

    @property
    def width(self) -> int:
        """The number of columns that :meth:`unit` returns."""
        return len(self.mean_D) + (0 if self.head_DE is None else self.head_DE.shape[1])

    @classmethod
    def fit(cls, x_ND: Rows) -> Self:
        """Fit a scaler to mean 0 and standard deviation 1.

        A constant feature becomes 0. A nearly constant one stays small, since its value in a new video would
        otherwise outweigh all others.
        """
        mean_D, deviation_D = _mean_and_deviation(x_ND)
        floor = MIN_RELATIVE_DEVIATION * deviation_D.mean()
        divisor_D = np.where(deviation_D < _CONSTANT, np.inf, np.maximum(deviation_D, floor))
        return cls(mean_D, 1 / divisor_D)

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
        """Return the standardised features with each row scaled to length 1. A row of zeros stays zero.

        The output of a head follows with the same weight. By itself it would lose what only this view knows.
        """
        z_ND = unit_rows(self.standard(x_ND))
        if self.head_DE is None:
            return z_ND
        return unit_rows(np.hstack([z_ND, unit_rows(z_ND @ self.head_DE)]))

    def lazy_standard(self, x_ND: Rows) -> Rows:
        """Return :meth:`standard` of any number of videos. That of many is computed on demand."""
        return rows_from(lambda rows: self.standard(x_ND[rows]), (len(x_ND), len(self.mean_D)))

    def lazy_unit(self, x_ND: Rows) -> Rows:
        """Return :meth:`unit` of any number of videos. That of many is computed on demand."""
        return rows_from(lambda rows: self.unit(x_ND[rows]), (len(x_ND), self.width))


def _mean_and_deviation(x_ND: Rows) -> tuple[np.ndarray, np.ndarray]:
    """Return the mean and the standard deviation, (D,), of the videos that have the view; zeros if none has.

    Blocks of B rows are merged as by Chan et al. (1979), which takes one pass and loses no precision.
    """
    count = 0
    mean_D = np.zeros(x_ND.shape[1])
    squares_D = np.zeros(x_ND.shape[1])
    for block in blocks_of(len(x_ND)):
        x_BD = x_ND[block]
        x_BD = x_BD[~lacks_view(x_BD)].astype(float)
        if not len(x_BD):
            continue
        block_mean_D = x_BD.mean(0)
        x_BD -= block_mean_D
        shift_D = block_mean_D - mean_D
        block_share = len(x_BD) / (count + len(x_BD))
        squares_D += np.einsum("bd,bd->d", x_BD, x_BD) + count * block_share * shift_D**2
        mean_D += block_share * shift_D
        count += len(x_BD)
    return mean_D, np.sqrt(squares_D / max(count, 1))


def with_heads(
    scalers: Mapping[str, Scaler], x: Mapping[str, Rows], heads: str, seed: int
) -> dict[str, Scaler]:
    """Return the scalers of some views, with heads that were trained on the videos' features ``x``, (N, D).

    ``heads`` is the value of ``evaluation.heads``, and ``seed`` that of their training.
    """
    if heads == NO_HEADS:
        return dict(scalers)
    from cocon.classifiers.clips.heads import train_heads

    z = {view: scaler.lazy_unit(x[view]) for view, scaler in scalers.items()}
    weights = train_heads(z, heads, seed)
    return {view: scaler._replace(head_DE=weights.get(view)) for view, scaler in scalers.items()}


def lacks_view(x_ND: np.ndarray) -> np.ndarray:
    """Return which rows of a view's features or scores are of videos that lack it, bool (N,)."""
    return np.asarray(np.isnan(x_ND[:, :1]).any(1))


def concatenate_weighted(z: Mapping[str, np.ndarray], shares: Mapping[str, float]) -> np.ndarray:
    """Concatenate the views named in ``shares``, scaled so that dot products are weighted sums over views."""
    return np.hstack([z[view] * share**0.5 for view, share in shares.items()])


def lazy_weighted(z: Mapping[str, Rows], shares: Mapping[str, float]) -> Rows:
    """Return :func:`concatenate_weighted` of any number of videos. That of many is computed on demand."""

    def read(rows: np.ndarray) -> np.ndarray:
        return concatenate_weighted({view: z[view][rows] for view in shares}, shares)

    videos = len(next(iter(z.values())))
    return rows_from(read, (videos, sum(z[view].shape[1] for view in shares)))
