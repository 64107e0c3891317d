"""Matrices with a row per video, which are read or computed in blocks if they are too large to hold.

Axes: N videos, R of them that are asked for, D features.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import TypeAlias

import numpy as np

#: A matrix of up to this size is held in memory, which saves computing its rows several times.
MAX_HELD_BYTES = 50_000_000
#: The rows of a block. With so few, their copies in double precision fit into the processor's cache.
_BLOCK = 128


@dataclass(frozen=True)
class LazyRows:
    """A float32 matrix (N, D) that holds no numbers. Indexing it by rows gives an array, and ``[:]`` all.

    Attributes:
        shape: N and D.
        read: returns the rows (R, D) with the given indices (R,). It is called for one block at a time.
    """

    shape: tuple[int, int]
    read: Callable[[np.ndarray], np.ndarray]

    def __len__(self) -> int:
        return self.shape[0]

    def __getitem__(self, rows: slice | Sequence[int] | np.ndarray) -> np.ndarray:
        rows_R = np.arange(len(self))[rows]
        x_RD = np.empty((len(rows_R), self.shape[1]), np.float32)
        for block in blocks_of(len(rows_R)):
            x_RD[block] = self.read(rows_R[block])
        return x_RD


Rows: TypeAlias = np.ndarray | LazyRows
"""A matrix of which only the length, the shape and chosen rows may be used."""


def rows_from(read: Callable[[np.ndarray], np.ndarray], shape: tuple[int, int]) -> Rows:
    """Return the :class:`LazyRows` with these attributes, or their array if it is small."""
    x_ND = LazyRows(shape, read)
    size = shape[0] * shape[1] * np.dtype(np.float32).itemsize
    return x_ND[:] if size <= MAX_HELD_BYTES else x_ND


def columns_of(x_ND: Rows, columns: slice) -> Rows:
    """Return some columns of a matrix. Those of an array are not copied."""
    if isinstance(x_ND, np.ndarray):
        return x_ND[:, columns]
    width = len(range(x_ND.shape[1])[columns])
    if not width:
        return np.empty((len(x_ND), 0), np.float32)
    return LazyRows((len(x_ND), width), lambda rows_R: x_ND[rows_R][:, columns])


def blocks_of(count: int, size: int = _BLOCK) -> Iterator[slice]:
    """Yield the slices that divide ``count`` rows into blocks of at most ``size``."""
    for first in range(0, count, size):
        yield slice(first, min(first + size, count))
