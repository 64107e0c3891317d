"""The rate, the series and the grey levels of pictures."""

import av
import cv2
import numpy as np
import pytest

from cocon.datasets.chunks import extent_of
from cocon.shards import ShardSet
from cocon.video import Span, frame_times, numbered_pictures, open_video
from cocon.video.levels import common_levels
from cocon.video.reading import Reading
from view_extractors.cli import main


def write_series(folder, name, values, dtype=np.uint8):
    """Write a plain grey picture for each value."""
    folder.mkdir(parents=True, exist_ok=True)
    for number, value in enumerate(values):
        cv2.imwrite(str(folder / f"{name}{number}.png"), np.full((16, 16), value, dtype))
    return folder


def test_a_rate_decides_which_frames_a_time_means(tmp_path):
    write_series(tmp_path, "img_", range(60))
    assert extent_of(tmp_path) == (0, 2.4)
    with Reading(rate=30).applied(), open_video(tmp_path, Span(1.0, 1.1)) as video:
        assert [frame[0, 0, 0] for frame in video] == [30, 31, 32]
        assert extent_of(tmp_path).end == frame_times(tmp_path)[-1] == 2


@pytest.mark.parametrize(
    ("counts", "wanted", "chosen"),
    [
        ({"depth_": 6, "rgb_": 5}, None, "rgb_"),
        ({"depth_": 6, "rgb_": 6, "ir": 6}, "IR", "ir"),
        ({"aligned_depth_to_color_": 6, "img": 6}, None, "img"),
        ({"flow_x_": 5, "flow_y_": 5, "img_": 6}, None, "img_"),
        ({"depth_": 6, "rgb_preview": 2}, None, "depth_"),
    ],
)
def test_the_colour_frames_are_the_video_unless_others_are_named(tmp_path, counts, wanted, chosen):
    for name, count in counts.items():
        write_series(tmp_path, name, range(count))
    with Reading(series=wanted).applied():
        assert numbered_pictures(tmp_path)[0].name == f"{chosen}0.png"


def test_a_distance_has_one_grey_in_all_clips_however_dark(tmp_path):
    near = write_series(tmp_path / "near", "d", [0, 1000, 1100], np.uint16)
    far = tmp_path / "far.mkv"
    with av.open(far, "w") as container:
        stream = container.add_stream("ffv1", 25, width=16, height=16, pix_fmt="gray16le")
        for value in (1100, 2000, 65535):
            frame = av.VideoFrame.from_ndarray(np.full((16, 16), value, np.uint16), "gray16le")
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    assert common_levels([near, far]) == (900, 2100)
    assert common_levels([near, write_series(tmp_path / "usual", "", [1, 2])]) is None

    options = ["--grey-levels", "900", "2175", "--brighten", "--as-displayed", "--threads", "2"]
    assert main(["rgb", str(near), str(far), "--output", str(tmp_path / "rgb/00000.h5"), *options]) == 0
    shards = ShardSet.of_folder(tmp_path / "rgb")
    assert shards.read("near", range(3))[:, 0, 0, 0].tolist() == [0, 20, 40]
    assert shards.read("far", range(3))[:, 0, 0, 0].tolist() == [40, 220, 255]
    assert Reading.of(shards.shards[0].parameters) == Reading(levels=(900, 2175))


@pytest.mark.parametrize(
    ("first", "second", "word"),
    [
        ("cam1_{}.png", "cam2_{}.png", "cam2"),
        ("{}_Cam_00.png", "{}_Cam_01.png", "cam1"),
        ("{}.jpg", "{}.png", "png"),
    ],
)
def test_series_may_differ_only_in_a_camera_or_a_type(tmp_path, first, second, word):
    one, other = ([tmp_path / name.format(number) for number in range(3)] for name in (first, second))
    for path in one + other:
        path.touch()
    for wanted, expected in ((None, one), (word, other)):
        with Reading(series=wanted).applied():
            assert numbered_pictures(tmp_path) == expected


def test_the_only_number_counts_frames_and_no_cameras(tmp_path):
    assert len(numbered_pictures(write_series(tmp_path, "cam_", range(4)))) == 4


@pytest.mark.parametrize(("odd", "levels"), [(40_000, (900, 2100)), (2500, (850, 2650))])
def test_a_speckled_frame_does_not_widen_the_scale_but_a_farther_thing_does(tmp_path, odd, levels):
    videos = [write_series(tmp_path / name, "", [1000, 2000] * 2, np.uint16) for name in "abcd"]
    write_series(videos[0], "", [odd], np.uint16)
    assert common_levels(videos) == levels


@pytest.mark.parametrize(("unit", "dtype"), [(1, np.float32), (1000, np.float32), (1, np.float64)])
def test_depth_in_floats_is_read_in_millimetres(tmp_path, unit, dtype):
    for number, metres in enumerate([1.2, np.nan, 2.4, np.inf]):
        cv2.imwrite(str(tmp_path / f"{number}.tiff"), np.full((16, 16), metres * unit, dtype))
    with Reading(levels=(0, 2550)).applied(), open_video(tmp_path) as video:
        assert [frame[0, 0, 0] for frame in video] == [120, 0, 240, 0]
