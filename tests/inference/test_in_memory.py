"""Frames are recognised as frames, even in a form that no model takes."""

import numpy as np
import pytest
from PIL import Image

from cocon.errors import ConfigError
from cocon.inference.in_memory import as_files, is_in_memory

FRAMES_THWC = np.random.default_rng(0).integers(0, 255, (4, 8, 6, 3), np.uint8)
IMAGES = list(map(Image.fromarray, FRAMES_THWC))
GREY = list(FRAMES_THWC[..., 0])


def test_images_of_pil_are_frames() -> None:
    with as_files(iter(IMAGES), 10, keep_frames=True) as listed:
        assert np.array_equal(listed.videos[0].pictures, FRAMES_THWC)


@pytest.mark.parametrize(
    ("video", "message"),
    [
        (GREY, "frames must be RGB as uint8"),
        ([GREY, GREY], "frames must be RGB as uint8"),
        (GREY[0], "frames must be RGB as uint8"),
        ([None, *FRAMES_THWC], "one of the frames is None"),
        ([image.convert("HSV") for image in IMAGES], "these are HSV"),
        (IMAGES[0], "a single image is no video"),
    ],
)
def test_other_frames_are_told_how_frames_look(video: object, message: str) -> None:
    with pytest.raises(ConfigError, match=message), as_files(video, 10):
        pass


@pytest.mark.parametrize("dtype", [str, object])
def test_a_column_of_paths_is_no_grey_frame(dtype: type) -> None:
    assert not is_in_memory(np.array([["a.mp4"], ["b.mp4"]], dtype))
