"""Random unit vectors, and the arithmetic of the slow twins."""

import math

import torch
import torch.nn.functional as F
from torch import Tensor


def unit(*shape: int) -> Tensor:
    """Rows (M, D) or maps (B, N, D, S, S) of length 1 along D."""
    return F.normalize(torch.randn(*shape, dtype=torch.float64), dim=1 if len(shape) == 2 else 2)


def outputs(*views: str, batch: int = 2, features: int = 6) -> dict[str, tuple[Tensor, Tensor]]:
    """What networks give: five blocks of 2 x 2 locations, and predictions of two."""
    return {view: (unit(batch, 5, features, 2, 2), unit(batch, 2, features, 2, 2)) for view in views}


def dot(a: list[float], b: list[float]) -> float:
    return math.fsum(x * y for x, y in zip(a, b, strict=True))


def normalised(vector: list[float]) -> list[float]:
    return [value / math.sqrt(dot(vector, vector)) for value in vector]


def instances(z_NDSS: Tensor) -> list[list[float]]:
    """2 x 2 locations are averaged, then every block has unit length."""
    return [normalised([sum(upper + lower) / 4 for upper, lower in block]) for block in z_NDSS.tolist()]
