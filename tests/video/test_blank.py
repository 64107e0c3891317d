"""Which frames show nothing."""

import numpy as np
import pytest

from cocon.video.blank import is_blank_frame
from tests.video_files import moving

SHAPE = (360, 640, 3)


@pytest.mark.parametrize("colour", [(0, 0, 0), (16, 16, 16), (0, 0, 200), (255, 255, 255)])
@pytest.mark.parametrize("noise", [0, 2])
@pytest.mark.parametrize("shape", [SHAPE, (64, 64, 3)])
def test_any_single_colour_is_blank(
    colour: tuple[int, int, int], noise: float, shape: tuple[int, ...]
) -> None:
    frame_HW3 = np.random.default_rng(0).normal(colour, noise, shape)
    assert is_blank_frame(frame_HW3.round().clip(0, 255).astype(np.uint8))


def test_a_scene_in_a_few_dark_levels_is_not() -> None:
    assert not is_blank_frame(moving(1)[0] // 32)


def test_nor_is_a_tiny_subject_on_a_plain_ground() -> None:
    frame_HW3 = np.full(SHAPE, 200, np.uint8)
    frame_HW3[101:103, 101:103] = 150
    assert not is_blank_frame(frame_HW3)


def test_nor_is_one_that_differs_only_in_its_hue() -> None:
    frame_HW3 = np.full(SHAPE, (100, 120, 100), np.uint8)
    frame_HW3[100:200, 100:200] = 120, 100, 100
    assert not is_blank_frame(frame_HW3)
