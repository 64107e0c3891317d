"""A plugin with the kinds of parts that examples/own_parts.py lacks."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import PositiveInt
from torch import Tensor, nn

from cocon import plugins


@plugins.encoder("flat")
class Flat(nn.Module):
    """Returns vectors. It has a fixed input size, dropout, tied weights, and a head that it never calls."""

    def __init__(self, channels: int, features: int, *, size: PositiveInt = 32) -> None:
        super().__init__()
        tied = nn.Linear(features, features)
        self.layers = nn.Sequential(nn.Linear(channels * size**2, features), nn.Dropout(0.3), tied, tied)
        self.unused_head = nn.Linear(features, 5)

    def forward(self, x_FCKHW: Tensor) -> Tensor:
        return self.layers(x_FCKHW.mean(2).view(x_FCKHW.shape[0], -1))


def correlation(a_MD: Tensor, b_MD: Tensor) -> Tensor:
    """Depends on the whole batch, and on which rows correspond."""
    return -((a_MD - a_MD.mean(0)) * b_MD).sum(1).mean()


for between in ("views", "clips", "predictions"):
    plugins.term(f"of_{between}", between=between)(correlation)
plugins.pretraining("correlated", terms=["of_views", "of_clips", "of_predictions"])


@plugins.protocol("knn", title="Vote of neighbours")
def knn(train_ND: np.ndarray, labels_N: np.ndarray, test_MD: np.ndarray, *, k: PositiveInt = 5) -> np.ndarray:
    distances_MN = np.linalg.norm(test_MD[:, None] - train_ND, axis=2)
    votes_MK = labels_N[distances_MN.argsort(1)[:, :k]]
    return np.eye(labels_N.max() + 1)[votes_MK].mean(1)


@plugins.dataset("numbered")
def numbered(videos: Path, *, first_test: int = 2) -> Iterator[dict[str, Any]]:
    for path in videos.glob("*.mp4"):
        number = int(path.stem)
        yield {"video": path, "label": number % 2, "split": "train" if number < first_test else "test"}
