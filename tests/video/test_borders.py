"""Bars are found to the pixel, and dark parts of a scene are no bars."""

import cv2
import numpy as np
import pytest

from cocon.video.borders import picture_in

PICTURE = np.random.default_rng(0).integers(60, 200, (4, 48, 64, 3), np.uint8)


def barred(frames, rows=(0, 0), columns=(0, 0), shade=0):
    return np.pad(frames, ((0, 0), rows, columns, (0, 0)), constant_values=shade)


@pytest.mark.parametrize(
    ("rows", "columns", "shade"),
    [
        ((33, 33), (0, 0), 0),
        ((0, 0), (11, 11), 16),
        ((9, 9), (20, 20), 0),
        ((10, 40), (0, 0), 0),
        ((33, 33), (0, 0), 255),
    ],
    ids=["phone", "sides", "all around", "off centre", "white"],
)
def test_the_picture_between_bars(rows, columns, shade):
    assert picture_in(barred(PICTURE, rows, columns, shade)) == (columns[0], rows[0], 64, 48)


def test_bars_within_bars():
    assert picture_in(barred(barred(PICTURE, (8, 8)), (30, 30), shade=255)) == (0, 38, 64, 48)


def test_a_logo_is_cut_off_but_nothing_that_moves():
    frames = barred(PICTURE, (40, 40))
    frames[:, 4:10, 4:12] = 255
    assert picture_in(frames) == (0, 40, 64, 48)
    frames[2, 4:10, 4:12] = 0
    assert picture_in(frames) is None


def test_a_night_sky_stays_also_between_bars():
    night = barred(PICTURE, (30, 0))
    assert picture_in(night) is None
    night[:, 30:40, ::2] = 0  # a skyline
    assert picture_in(barred(night, (20, 20))) == (0, 20, 64, 78)


def test_a_lit_spot_in_a_dark_room_has_no_borders():
    light_L = np.exp(-(np.linspace(-4, 4, 120) ** 2))
    frame = np.dstack([200 * np.outer(light_L, light_L)] * 3).astype(np.uint8)
    assert picture_in([frame]) is None


def test_furniture_in_a_dark_room_is_no_edge():
    frames = np.zeros((4, 120, 100, 3), np.uint8)
    frames[:, 52:100, 10:74] = PICTURE
    frames[:, 90:, 94:] = 12  # a glow
    frames[:, 2:52, 40:50] = 30  # a person who stands still
    assert picture_in(frames) is None


def test_a_silhouette_in_depth_has_no_borders():
    frame = np.zeros((120, 160, 3), np.uint8)
    cv2.rectangle(frame, (62, 35), (98, 110), (150,) * 3, -1)
    cv2.circle(frame, (80, 22), 12, (140,) * 3, -1)
    assert picture_in([frame]) is None


def test_neither_an_arena_nor_a_black_video_has_borders():
    assert picture_in(barred(PICTURE, (9, 9), (9, 9), shade=230)) is None
    assert picture_in(0 * PICTURE) is None
