import weakref

import numpy as np
import pytest

from cocon.video import VideoError
from view_extractors.base import MAX_SIDE, resize, resize_once, scaled_size


def test_sizes():
    assert scaled_size(240, 320, 150) == (150, 200)
    assert scaled_size(321, 99, 150) == (486, 150)
    assert scaled_size(1, 1000, 10) == (10, 10000)
    assert scaled_size(16, 3493, 150) == (150, MAX_SIDE - 3)
    for size in ((16, 8192), (8192, 16)):
        with pytest.raises(VideoError, match=r"aspect ratio too extreme .* (76800x150|150x76800) px"):
            scaled_size(*size, 150)
    assert resize(np.zeros((10, 20, 3), np.uint8), (5, 9)).shape == (5, 9, 3)
    checks = np.indices((8, 8)).sum(axis=0).astype(np.uint8) % 2 * 200
    assert (resize(checks, (4, 4)) == 100).all(), "shrinking averages areas"


def test_views_share_a_resized_frame_as_long_as_the_frame_lives():
    frame = np.random.default_rng(0).integers(256, size=(10, 20, 3), dtype=np.uint8)
    small = resize_once(frame, (5, 9))
    np.testing.assert_array_equal(small, resize(frame, (5, 9)))
    assert resize_once(frame, (5, 9)) is small
    assert resize_once(frame, (4, 8)).shape == (4, 8, 3)
    assert resize_once(frame, (10, 20)) is frame
    kept = weakref.ref(small)
    del frame, small
    assert kept() is None
