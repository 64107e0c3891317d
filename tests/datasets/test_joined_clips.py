from pathlib import Path

import cv2
import numpy as np
import pytest

from cocon.datasets.joined_clips import doubt_about_clips, refuse_joined_clips
from cocon.errors import DatasetError


@pytest.mark.parametrize(
    ("lengths", "has_cuts", "are_clips"),
    [
        ({"clip01-": 6, "clip02-": 6}, False, True),
        ({"s1_a1_": 6, "s1_a2_": 6, "s2_a1_": 6}, True, True),
        ({"anna_": 5, "ben_": 9, "zoe_": 7}, True, True),
        ({"12-58-": 6, "12-59-": 6, "13-00-": 6}, False, False),
        ({"cam1_": 6, "cam2_": 9, "cam3_": 6}, True, False),
        ({"left_": 6, "right_": 6, "top_": 6}, True, False),
        ({"rgb_": 9, "depth_": 6, "ir_": 5}, True, False),
    ],
)
def test_clips_are_told_from_clocks_and_cameras(
    tmp_path: Path, lengths: dict[str, int], has_cuts: bool, are_clips: bool
) -> None:
    grey = 0
    for prefix, length in lengths.items():
        grey += 50 * has_cuts
        for frame in range(length):
            grey += 2
            cv2.imwrite(str(tmp_path / f"{prefix}{frame:04}.png"), np.full((8, 8), grey, np.uint8))
    assert bool(doubt_about_clips(tmp_path)) == are_clips


def test_named_series_stop_a_run_only_in_the_place_of_a_class(tmp_path: Path) -> None:
    take = tmp_path / "walk" / "take"
    take.mkdir(parents=True)
    for name, length in {"anna": 5, "ben": 8, "carl": 12}.items():
        for frame in range(length):
            cv2.imwrite(str(take / f"{name}_{frame:04}.png"), np.zeros((8, 8), np.uint8))
    refuse_joined_clips(tmp_path)
    with pytest.raises(DatasetError, match="frames of 3 clips"):
        refuse_joined_clips(tmp_path / "walk")
