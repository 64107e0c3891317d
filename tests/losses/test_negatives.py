"""Contrast within recordings equals plain contrast on each recording by itself."""

import pytest
import torch

from cocon.config.schema import Loss
from cocon.losses.cocon import CoConLoss
from cocon.registry.pretrainings import PRESETS

WITHIN = Loss(recordings_per_batch=2, measures=3)
Z = torch.randn(2, 6, 3, 8, 1, 1, generator=torch.Generator().manual_seed(0))


def total(loss: Loss, recordings: str, rows: list[int], preset: str = "cmc", **options: object) -> float:
    outputs = {view: (z[rows], z[rows, :1]) for view, z in zip(("rgb", "flow"), Z, strict=True)}
    names = [recordings[row] for row in rows]
    return CoConLoss(loss, preset)(outputs, recordings=names, **options).total.item()


@pytest.mark.parametrize(
    ("recordings", "groups"),
    [
        ("abaaba", [[0, 2, 3, 5], [1, 4]]),
        ("aaaaaa", [[0, 1, 2, 3, 4, 5]]),
        ("abcdef", [[0, 1, 2, 3, 4, 5]]),
        ("aabcdd", [[0, 1], [2, 3], [4, 5]]),
    ],
)
def test_clips_are_contrasted_within_their_group(recordings: str, groups: list[list[int]]) -> None:
    expected = sum(len(rows) * total(Loss(), recordings, rows) for rows in groups) / 6
    assert total(WITHIN, recordings, [*range(6)]) == pytest.approx(expected, rel=1e-5)


def test_clips_without_a_view_are_no_negatives() -> None:
    present = {"flow": [True, False, True, True, True, False]}
    expected = total(WITHIN, "aaabbb", [0, 2, 3, 4])
    assert total(WITHIN, "aaabbb", [*range(6)], present=present) == pytest.approx(expected)


@pytest.mark.parametrize("preset", [name for name, preset in PRESETS.items() if preset.predicts])
def test_the_presets_of_the_paper_ignore_both_keys(preset: str) -> None:
    rows = [*range(6)]
    measures = {"rgb": torch.randn(6, 3, 5)}
    assert total(WITHIN, "aaabbb", rows, preset, measures=measures) == total(Loss(), "aaabbb", rows, preset)
    assert not CoConLoss(WITHIN, preset).recordings_per_batch


def test_what_is_constant_in_a_recording_is_not_predicted() -> None:
    rows = [*range(6)]
    measures_BNC = torch.randn(6, 3, 5, generator=torch.Generator().manual_seed(0))
    shifted_BNC = measures_BNC + torch.tensor([0, 0, 0, 5, 5, 5])[:, None, None]
    for recordings, is_equal in [("aaabbb", True), ("aaaaaa", False), ("abcdef", False)]:
        plain, shifted = (
            total(WITHIN, recordings, rows, measures={"rgb": x}) for x in (measures_BNC, shifted_BNC)
        )
        assert (shifted == pytest.approx(plain)) == is_equal
