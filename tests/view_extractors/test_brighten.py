"""With ``--brighten`` dark videos show what is in them, and others stay as they are."""

from contextlib import closing

import numpy as np
import pytest

from cocon.inference.views.extraction import Extractor, Machine
from cocon.own.tables.inputs import videos_from
from cocon.video.decoder import Instant
from cocon.workflow.records.lists import said_by_shard
from tests.view_extractors.test_fps import views


@pytest.mark.parametrize(
    ("ground", "lamp", "expected"),
    [
        (14, 14, [56, 56]),
        (2, 32, [8, 128]),
        (1, 1, [16, 16]),
        (0, 0, [0, 0]),
        (60, 60, [60, 60]),
        (2, 200, [2, 200]),
    ],
    ids=["dim", "with a dim lamp", "at most 16 times", "black", "light enough", "bright on black"],
)
def test_the_gain(ground, lamp, expected):
    frame = np.full((20, 30, 3), ground, np.uint8)
    frame[-2:] = lamp
    assert Instant(frame).brightened().frame[[0, -1], 0, 0].tolist() == expected


def test_both_frames_of_a_flow_have_one_gain():
    first, second = (np.full((1, 1, 3), level, np.uint8) for level in (14, 100))
    assert [frame.max() for frame in Instant(first, (first, second)).brightened().pair] == [56, 255]


def test_a_light_video_is_stored_as_without(tmp_path, write_video, moving):
    video = write_video(tmp_path / "a.mp4", moving(4))
    for one, other in zip(
        views(video, tmp_path / "a", "--brighten"), views(video, tmp_path / "b"), strict=True
    ):
        np.testing.assert_array_equal(one.read("a", range(4)), other.read("a", range(4)))


@pytest.mark.thorough
def test_a_dark_video_is_amplified_in_its_shard_and_for_an_exported_encoder(tmp_path, write_video, moving):
    video = write_video(tmp_path / "a.mp4", [frame // 8 for frame in moving(4)])
    assert views(video, tmp_path)[0].read("a", [0]).mean() < 20
    rgb, _ = views(video, tmp_path, "--brighten")
    assert rgb.read("a", [0]).mean() == pytest.approx(56, abs=2)
    assert said_by_shard(rgb.path)["extraction"]["brighten"]
    machine = Machine("cpu", 1, {}, True)
    with closing(Extractor(machine).batches(videos_from([video]), {"rgb": rgb.parameters}, 1)) as batches:
        (new,), shards = next(batches)
        np.testing.assert_array_equal(shards["rgb"].read(new.id, [0]), rgb.read("a", [0]))
