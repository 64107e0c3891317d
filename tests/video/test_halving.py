from fractions import Fraction

import cv2
import numpy as np
import pytest

from cocon.video import open_video
from tests.video_files import moving, write


def _hdr(stream):
    stream.codec_context.color_trc, stream.codec_context.color_primaries = 16, 9


def _bt709(stream):
    stream.codec_context.colorspace = 1


def _wide(stream):
    stream.codec_context.sample_aspect_ratio = Fraction(4, 3)


@pytest.mark.parametrize(
    ("codec", "pixels", "setup"),
    [
        ("libx264", "yuv420p", _bt709),
        ("libx264", "yuv420p", _wide),
        ("libx264", "yuv420p10le", _hdr),
        ("mjpeg", "yuvj422p", None),
        ("ffv1", "gray16le", None),
        ("ffv1", "bgr0", None),
    ],
)
def test_pictures_that_are_scaled_early_are_those_scaled_late(tmp_path, codec, pixels, setup):
    frames = [cv2.resize(frame, (330, 250)) for frame in moving(4, 48, 64)]
    path = write(tmp_path / "a.mkv", frames, codec, pixels, setup=setup)
    options = {"pairs": True, "reference_fps": 25}
    with open_video(path, as_displayed=True) as early, open_video(path, as_displayed=True) as late:
        both = list(zip(early.instants(short_side=60, **options), late.instants(**options), strict=True))
    assert (early.height, early.width) == (late.height, late.width)
    for small, large in both:
        assert small.time == large.time
        for ours, theirs in zip(small.pair, large.pair, strict=True):
            assert ours.shape == (60, 2 * round(30 * late.width / late.height), 3)
            expected = cv2.resize(theirs, ours.shape[1::-1], interpolation=cv2.INTER_AREA)
            assert cv2.absdiff(ours, expected).mean() < 4


def test_a_small_picture_stays_as_it_is(tmp_path):
    path = write(tmp_path / "a.mp4", moving(1))
    with open_video(path) as one, open_video(path) as other:
        np.testing.assert_array_equal(next(one.instants(short_side=240)).frame, next(iter(other)))
