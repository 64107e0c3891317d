"""The student's features, with a network whose maps are known: it finds a bright square."""

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
import pytest

from cocon.config.schema import Clip
from cocon.errors import CheckpointError
from cocon.registry.views import MOBILENET, MOVEMENT, PARTS
from cocon.student import features, pooling
from cocon.student.features import Pictures, VideoFeatures, scenes_of
from cocon.student.maps import Maps

CLIP = Clip(blocks=8, frames_per_block=3, stride=1)
VIEWS = (MOBILENET, PARTS, MOVEMENT)
TEXTURE = cv2.GaussianBlur(np.random.default_rng(0).integers(256, size=(192, 192), dtype=np.uint8), (0, 0), 3)
TEXTURE = cv2.normalize(TEXTURE, None, 0, 100, cv2.NORM_MINMAX)


class FindsSquare:
    """Its maps are the picture's brightness, and its one heatmap shows what is bright."""

    def __init__(self, has_head: bool = True) -> None:
        self.has_head = has_head
        self.pictures = 0

    def __call__(self, pictures_NHWC: np.ndarray) -> Maps:
        self.pictures += len(pictures_NHWC)

        def shrunk(side: int) -> np.ndarray:
            greys = [cv2.resize(p[..., 0], (side, side), interpolation=cv2.INTER_AREA) for p in pictures_NHWC]
            return np.array(greys, np.float32)[:, None] / 255

        heatmaps = (shrunk(24) > 0.5).astype(np.float32) if self.has_head else None
        return Maps(shrunk(12), shrunk(6), heatmaps)


def square_at(places: Sequence[tuple[int, int]]) -> np.ndarray:
    """Return pictures of a textured square of 64 px, given the x and y of its corner in each."""
    pictures = np.repeat(TEXTURE[None, ..., None], len(places), 0).repeat(3, 3)
    for picture, (x, y) in zip(pictures, places, strict=True):
        picture[y : y + 64, x : x + 64] = TEXTURE[:64, :64, None] + 150
    return pictures


def seen_in(pictures: np.ndarray, network: Any = None, fps: float = 10) -> VideoFeatures:
    return VideoFeatures.of(
        network or FindsSquare(), Pictures(pictures.__getitem__, len(pictures), fps), VIEWS, CLIP
    )


@pytest.mark.parametrize(("step", "direction"), [((4, 0), 0), ((0, 4), 1), ((-4, 0), 2), ((0, -4), 3)])
def test_the_speed_under_a_heatmap_is_that_of_the_subject(step: tuple[int, int], direction: int) -> None:
    pictures = square_at([(64 + n * step[0], 64 + n * step[1]) for n in range(12)])
    speeds_4 = seen_in(pictures).per_frame.speeds_MR4[:, 0].mean(0)
    assert speeds_4.argmax() == direction
    assert speeds_4[direction] ** 2 == pytest.approx(4 / 192 * 10, rel=0.35)  # picture sides per second


def test_the_speed_does_not_depend_on_the_stored_rate() -> None:
    slow = seen_in(square_at([(20 + 6 * n, 64) for n in range(8)]), fps=10)
    fast = seen_in(square_at([(20 + 2 * n, 64) for n in range(22)]), fps=30)
    assert fast.per_frame.speeds_MR4[:, 0, 0].mean() == pytest.approx(
        slow.per_frame.speeds_MR4[:, 0, 0].mean(), rel=0.1
    )


def test_only_unmirrored_features_tell_left_from_right() -> None:
    pictures = square_at([(20 + 6 * n, 40 + 2 * n) for n in range(13)])
    right, left = seen_in(pictures), seen_in(np.ascontiguousarray(pictures[:, :, ::-1]))

    def distance(mirror: bool) -> float:
        return float(np.linalg.norm(right.features(MOVEMENT, mirror) - left.features(MOVEMENT, mirror)))

    assert distance(mirror=True) < 0.15 * distance(mirror=False)


def test_parts_are_pooled_where_the_heatmap_lies() -> None:
    maps = FindsSquare()(square_at([(0, 128), (96, 32)]))
    parts = pooling.parts_in(maps.heatmaps)
    cells_2 = np.array([[3.5, 19.5], [15.5, 7.5]])
    np.testing.assert_allclose(parts.centres_NK2[:, 0], cells_2 / 11.5 - 1, atol=1e-3)
    brightness = (TEXTURE[:64, :64].mean() + 150) / 255
    np.testing.assert_allclose(pooling.appearance_of(maps, parts), brightness, atol=0.01)


@pytest.mark.parametrize("frames", [1, 2, 5, 24, 25])
def test_a_video_of_any_length_has_finite_features_of_one_width(frames: int) -> None:
    seen = seen_in(square_at([(4 * n, 64) for n in range(frames)]))
    widths = {MOBILENET: 3 * (1 + 9), PARTS: 3 * 2, MOVEMENT: 3 * (3 + 17 * 4)}
    for view, width in widths.items():
        x_WD = seen.features(view, mirror=True)
        assert x_WD.shape == (len(seen.windows), width)
        assert np.isfinite(x_WD).all()


def test_a_long_video_is_seen_once_and_in_stretches_that_change_nothing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pictures = square_at([(2 * n, 64) for n in range(60)])
    network = FindsSquare()
    whole = seen_in(pictures, network)
    assert network.pictures == 15  # six for each 2.4 s, although the windows overlap
    monkeypatch.setattr(features, "_BATCH_SIZE", 4)
    for view in VIEWS:
        np.testing.assert_allclose(
            seen_in(pictures).features(view, True), whole.features(view, True), atol=1e-6
        )


def test_a_network_without_a_head_gives_only_its_own_view() -> None:
    frames = square_at([(0, 0), (9, 9), (90, 90)])
    pictures = Pictures(frames.__getitem__, 3, 10)
    network: Any = FindsSquare(has_head=False)
    assert VideoFeatures.of(network, pictures, [MOBILENET], CLIP).features(MOBILENET, True).shape[1] == 30
    steps_TD = scenes_of(network, pictures, np.array([2, 0, 2]))
    np.testing.assert_allclose(steps_TD[:, 0], frames[[2, 0, 2]].mean((1, 2, 3)) / 255, atol=0.005)
    with pytest.raises(CheckpointError, match="need the distilled network"):
        VideoFeatures.of(network, pictures, [PARTS], CLIP)
