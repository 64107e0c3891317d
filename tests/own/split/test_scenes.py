"""The choice of test videos from their colours and the order of their names."""

import numpy as np
import pytest

from cocon.own.split.dealing import groups_to_test
from cocon.training.class_similarity import unit_rows

RECORDINGS = np.arange(240) // 5
LABELS = np.array(["a", "b"])[np.arange(240) // 120]


def leaks(noise: float, order: np.ndarray) -> int:
    """Test clips whose recording is in training; ``noise`` is how much the clips of one differ."""
    rng = np.random.default_rng(0)
    looks_ND = unit_rows(3 + rng.normal(size=(48, 60))[RECORDINGS] + noise * rng.normal(size=(240, 60)))
    tested = groups_to_test(range(240), [(label,) for label in LABELS[order]], colours_ND=looks_ND[order])
    chosen_N = np.isin(np.arange(240), list(tested))
    assert 50 <= chosen_N.sum() <= 70
    return int(np.isin(RECORDINGS[order][chosen_N], RECORDINGS[order][~chosen_N]).sum())


def test_clips_that_look_alike_stay_together_whatever_their_names() -> None:
    assert leaks(0.3, np.random.default_rng(1).permutation(240)) == 0


@pytest.mark.parametrize("noise", [0.3, 1.5])
def test_clips_that_are_numbered_as_they_were_cut_stay_together_although_they_look_different(
    noise: float,
) -> None:
    assert leaks(noise, np.arange(240)) <= 8, "one recording a class may lie across the border"
