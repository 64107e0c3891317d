"""The codec ``dct`` is read and kept, and never written.

``tests/shards/dct.h5.gz`` is of its last encoder: videos of two frames, named by their size, of qualities
from 30 to 100; ``squares`` has coefficients of more than eight bits.
"""

import hashlib
import tarfile
from pathlib import Path

import numpy as np
import pytest

from cocon.config.schema import RgbExtraction
from cocon.shards import Shard, ShardWriter, VideoRecord
from cocon.shards.codecs import decode, encode_as
from cocon.shards.compare import common_parameters
from tests.shards.written import recorded
from view_extractors.base import Output
from view_extractors.pipeline.run import extract
from view_extractors.rgb.decode import Rgb


@pytest.fixture
def shard(tmp_path: Path) -> Shard:
    return Shard(recorded("dct", tmp_path / "dct.h5"))


def test_the_pixels_are_those_of_the_releases_that_wrote_it(shard: Shard) -> None:
    pixels = b"".join(shard.read(video_id, [0, 1]).tobytes() for video_id in shard.videos)
    assert hashlib.sha256(pixels).hexdigest()[:16] == "8b13586684640fad"


def test_a_header_that_cannot_be(shard: Shard) -> None:
    (frame,) = shard.stored("16x16", [0])
    with pytest.raises(ValueError, match="3 channels, not 1"):
        decode(b"T\x01" + frame[2:], 1)
    with pytest.raises(ValueError, match="from 1 to 100"):
        decode(b"T\x03\x00" + frame[3:], 3)


def test_an_old_project_keeps_its_videos_and_new_ones_are_jpeg(
    repository: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    with tarfile.open(repository / "tests/releases/0.1.0.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    (path,) = tmp_path.glob("*/results/mine/shards/rgb/00000.h5")
    old = Shard(path)
    videos = {name: next(tmp_path.glob(f"*/data/clips/{name}.mp4")) for name in old.videos}
    frames = {name: old.read(name, range(18)) for name in videos}
    output = Output(Rgb(RgbExtraction(short_side=36, codec="dct")), path)
    assert (extract(videos, [output]).frames, caplog.messages) == (0, [])

    caplog.set_level("INFO", "cocon.shards.writer")
    added = {"new": videos["bow/bow_s01_t1"]}
    assert extract(added | videos, [output]).frames == 18
    assert caplog.messages == [f"{path}: the codec dct is only read; new videos are stored as JPEG"]
    mixed = Shard(path)
    assert (mixed.codec, next(mixed.stored("new", [0]))[:2]) == ("dct", b"\xff\xd8")
    for name in videos:
        np.testing.assert_array_equal(mixed.read(name, range(18)), frames[name])
    assert np.abs(mixed.read("new", range(18)) - frames["bow/bow_s01_t1"].astype(int)).mean() < 1.5

    for others in ({}, {"newer": added["new"]}):
        assert extract(added | others, [output]).frames == 18 * len(others)
        assert Shard(path).codec == "jpeg", "other programs can read all of it"
    assert common_parameters([old, mixed, Shard(path)])["codec"] == "dct"


def test_an_unfinished_extraction_goes_on(shard: Shard, tmp_path: Path) -> None:
    old, path = list(shard.stored("16x16", [0, 1])), tmp_path / "0.h5"
    new = encode_as("dct", np.zeros((16, 16, 3), np.uint8), 90)
    options = {"view": "rgb", "video_ids": ["a", "b"], "parameters": shard.parameters, "codec": "dct"}
    with ShardWriter(path, **options) as writer:
        writer.add(VideoRecord("b", 16, 16, 16, 16, 25.0, frames=old))
    with ShardWriter(path, **options) as writer:
        assert writer.pending == ["a"]
        with pytest.raises(ValueError, match="does not belong"):  # a video has one codec
            writer.add(VideoRecord("a", 16, 16, 16, 16, 25.0, frames=[new, *old]))
        writer.add(VideoRecord("a", 16, 16, 16, 16, 25.0, frames=[new]))
        writer.finish()
    assert (Shard(path).codec, list(Shard(path).stored("b", [0, 1]))) == ("dct", old)
