"""Rooms are random patterns in a hue; videos are two frames of them."""

from collections.abc import Callable

import cv2
import numpy as np
import pytest

from cocon.datasets.scenes import colour_histogram
from cocon.evaluation.same_scene import Scenes

ROOMS = range(16)


def room(pattern: int, hue: int, left: int = 0) -> np.ndarray:
    noise = np.random.default_rng(pattern).integers(40, 256, (12, 20, 3), np.uint8)
    hsv = cv2.resize(noise, (160, 96), interpolation=cv2.INTER_CUBIC)
    hsv[..., 0] = 10 * hue + hsv[..., 0] // 26
    return np.stack([cv2.cvtColor(hsv, cv2.COLOR_HSV2RGB)[:, left : left + 128]] * 2)


def grey(frames: np.ndarray) -> np.ndarray:
    return frames.max(3, keepdims=True).repeat(3, 3)


def partner(test: np.ndarray, train: list[np.ndarray]) -> tuple[int, bool] | None:
    """The number of the training video with the same scene, and whether details match."""
    videos = {"test": test} | {str(n): frames for n, frames in enumerate(train)}
    scenes = Scenes({name: colour_histogram(list(f)) for name, f in videos.items()}, videos.__getitem__)
    match = scenes.shared(["test"], list(videos)[1:]).get("test")
    return (int(match.video), match.confirmed) if match else None


@pytest.mark.parametrize("light", [np.copy, grey, lambda frames: frames // 6])
def test_details_confirm_a_room_after_the_camera_has_turned(
    light: Callable[[np.ndarray], np.ndarray],
) -> None:
    assert partner(light(room(3, 3, left=8)), [light(room(n, n)) for n in ROOMS]) == (3, True)


def test_colours_that_one_video_alone_shares_are_not_confirmed() -> None:
    assert partner(room(99, 3), [room(n, n) for n in ROOMS]) == (3, False)


@pytest.mark.parametrize("count", [1, len(ROOMS)])
def test_being_grey_is_no_scene(count: int) -> None:
    assert partner(grey(room(99, 3)), [grey(room(n, n)) if n < count else room(n, n) for n in ROOMS]) is None


def test_the_room_of_a_fixed_camera_is_not_named() -> None:
    assert partner(room(0, 0), [room(0, 0, left=n) for n in ROOMS]) is None


def test_a_logo_in_all_videos_confirms_nothing() -> None:
    videos = [room(99, 3), *(room(n, n) for n in ROOMS)]
    for frames in videos:
        frames[:, :48] = grey(room(50, 0))[:, :48]
    assert partner(videos[0], videos[1:]) == (3, False)


@pytest.mark.parametrize("size", [(96, 128), (1, 1)])
def test_black_frames_show_no_scene(size: tuple[int, int]) -> None:
    black = np.zeros((2, *size, 3), np.uint8)
    assert partner(black, [black, room(1, 1), room(2, 2)]) is None
