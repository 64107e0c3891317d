"""The rule that chooses the default loss."""

from pathlib import Path

import numpy as np
import pytest

from benchmarks.losses import folders_of_features, replaces_default


@pytest.mark.parametrize(
    ("gains", "wins"),
    [([[2, 3, 2], [1, -1, 0]], True), ([[4, -2, 1], [1, 0, 0]], False), ([[6, 7, 6], [-1, -1.2, -1]], False)],
    ids=["ahead", "within the noise", "behind on one set"],
)
def test_only_a_clear_lead_replaces_the_default(gains: list[list[float]], wins: bool) -> None:
    assert replaces_default(np.array(gains)) == wins


def test_seeds_and_sweeps_are_found(tmp_path: Path) -> None:
    names = ["a/features/cmc", "a/seed1/features/cmc", "a+weight-2_6bc55f/features/cmc", "a/features/random"]
    folders = [tmp_path / name for name in names]
    for folder in folders:
        folder.mkdir(parents=True)
    assert folders_of_features(tmp_path / "a") == {"cmc": folders[:2], "cmc weight-2": folders[2:3]}
