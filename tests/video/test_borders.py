"""Bars are found to the pixel, and dark parts of a scene are no bars."""

import cv2
import numpy as np
import pytest

from cocon.video import Footage
from cocon.video.borders import picture_in, without_borders
from tests.video_files import moving, write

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


def test_the_search_alone_accepts_a_logo_but_nothing_that_moves():
    frames = barred(PICTURE, (40, 40))
    frames[:, 4:10, 4:12] = 255
    assert picture_in(frames, check_all=False) == (0, 40, 64, 48)
    frames[2, 4:10, 4:12] = 0
    assert picture_in(frames, check_all=False) is None


@pytest.mark.parametrize(
    ("wall", "place", "colour"),
    [
        (4, np.s_[1, 10:40, 140:150], (200, 90, 60)),
        (235, np.s_[1, 10:40, 5:15], (200, 90, 60)),
        (4, np.s_[:, 36:46, 130:160], (200, 90, 60)),
        (4, np.s_[1, 10:40, 140:150], (14, 14, 14)),
        (128, np.s_[1, 10:40, 140:150], (200, 95, 110)),
        (4, np.s_[1, 21:25, 140:142], (90, 90, 90)),
        (4, np.s_[1, 10:40, 114:122], (40, 40, 40)),
        (4, np.s_[1, 10:40, 159:], (90, 90, 90)),
    ],
    ids=["one frame", "white", "lies still", "dark", "as bright", "tiny", "at the door", "at the margin"],
)
def test_a_wall_is_no_border_if_somebody_is_ever_in_front_of_it(wall, place, colour):
    frames = barred(PICTURE.repeat(10, axis=0), columns=(48, 48), shade=wall)
    assert picture_in(frames) == (48, 0, 64, 48)
    frames[place] = colour
    assert picture_in(frames, check_all=False) == (48, 0, 64, 48)
    assert picture_in(frames) is None


def test_the_bars_around_a_wall_with_a_person_are_still_cut():
    frames = barred(barred(PICTURE.repeat(10, axis=0), columns=(48, 48), shade=235), (20, 20))
    assert picture_in(frames) == (48, 20, 64, 48)
    frames[1, 30:60, 140:150] = 60
    assert picture_in(frames) == (0, 20, 160, 48)


def test_noise_and_a_fade_leave_bars_empty():
    frames = barred(PICTURE.repeat(10, axis=0), (33, 33), shade=16)
    frames[1] //= 4
    noisy = frames + np.random.default_rng(0).integers(0, 4, frames.shape, np.uint8)
    assert picture_in(noisy) == (0, 33, 64, 48)


@pytest.mark.parametrize("has_person", [False, True])
def test_every_frame_of_a_compressed_file_counts(tmp_path, has_person):
    frames = barred(np.array(moving(200, 48, 64)), columns=(45, 45))
    if has_person:
        frames[101, 10:40, 130:140] = 90
    path = write(tmp_path / "a.mp4", list(frames), options={"crf": "28", "g": "10"})
    assert Footage.of(without_borders(path, check_all=False)).region == (45, 0, 64, 48)
    assert Footage.of(without_borders(path)).region == (None if has_person else (45, 0, 64, 48))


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
