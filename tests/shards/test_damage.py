"""Cut-off and bit-flipped shards: always an error, never a crash, never something else in silence."""

from pathlib import Path

import h5py
import numpy as np
import pytest

from cocon.errors import ShardError
from cocon.shards import Shard
from cocon.shards.codecs import encode_as
from cocon.shards.format import DamagedShardError
from cocon.shards.reader import verify
from tests.shards.written import flip, write_shard

VIEWS = {"jpeg": "rgb", "delta": "flow", "keypoints": "pose"}


@pytest.fixture(params=VIEWS)
def shard(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    rng = np.random.default_rng(1)
    codec, view = request.param, VIEWS[request.param]

    def video() -> list:
        if codec == "keypoints":
            return [rng.uniform(0, 1, (n, 17, 3)).astype(np.float32) for n in (1, 0, 2)]
        pictures = rng.integers(0, 256, (3, 12, 16, 2 if view == "flow" else 3), np.uint8)
        return [encode_as(codec, picture, 90) for picture in pictures]

    return write_shard(tmp_path / f"{codec}.h5", view, codec, {"a": video(), "b": video(), "c": "broken"})


def read_all(path: Path) -> None:
    """Open and read everything, as training does."""
    shard = Shard(path)
    for video_id in "ab":
        assert shard.read(video_id, range(3)).shape[:3] == (3, 12, 16)


def damaged(path: Path, content: bytes) -> None:
    path.write_bytes(content)
    for read in (verify, read_all):
        with pytest.raises(ShardError, match=path.name):
            read(path)


def test_every_flipped_bit_is_found(shard: Path) -> None:
    """Bytes drawn at random from the whole file, and every byte of the user block that means something."""
    rng, whole = np.random.default_rng(2), shard.read_bytes()
    positions = [*range(40), *rng.integers(0, len(whole), 120).tolist()]
    for position in positions:
        content = bytearray(whole)
        content[position] ^= 1 << int(rng.integers(8))
        damaged(shard, content)


@pytest.mark.parametrize("offset", [0, 20])
def test_a_damaged_frame_is_named(shard: Path, offset: int) -> None:
    flip(shard, 5, offset)  # the last of b
    reader = Shard(shard)
    reader.read("a", [0, 1, 2])
    reader.read("b", [1, 0])
    for read in (lambda: reader.read("b", [0, 2]), lambda: list(reader.stored("b", [2]))):
        with pytest.raises(ShardError, match="frame 2 of video 'b' is damaged") as error:
            read()
        assert str(shard) in error.value.message
        assert f"cocon shards verify {shard}" in error.value.hint
    with pytest.raises(ShardError, match="frame 2 of video 'b' is damaged"):
        verify(shard)


def test_cuts_bytes_at_the_end_and_exchanged_blocks_are_found(shard: Path) -> None:
    rng, whole = np.random.default_rng(3), shard.read_bytes()
    for size in [0, 1, 8, 39, 100, 511, 512, 3000, len(whole) - 1, *rng.integers(0, len(whole), 40).tolist()]:
        damaged(shard, whole[:size])
    damaged(shard, whole + b"x")
    middle = len(whole) // 2
    damaged(shard, whole[:512] + whole[middle:] + whole[512:middle])


def test_a_file_that_is_cut_off_while_it_is_open_gives_an_error(shard: Path) -> None:
    reader = Shard(shard)
    reader.read("a", [0])
    with shard.open("r+b") as file:
        file.truncate(600)
    with pytest.raises(ShardError, match=r"replaced|cut off"):
        reader.read("b", [2])


def test_version_1_is_named(tmp_path: Path) -> None:
    with h5py.File(tmp_path / "old.h5", "w") as file:
        file.attrs["format"], file.attrs["version"] = "cocon-shard", 1
    with pytest.raises(ShardError, match="version 2") as error:
        Shard(tmp_path / "old.h5")
    assert "run the workflow again" in str(error.value)


def test_a_shard_that_is_open_for_writing_is_not_called_damaged(shard: Path) -> None:
    with h5py.File(shard, "a"):
        as_after_a_crash = shard.read_bytes()
        with pytest.raises(ShardError, match=r"another program has .* open for writing") as error:
            verify(shard)
    assert not isinstance(error.value, DamagedShardError)
    assert "delete" not in error.value.hint
    read_all(shard)
    shard.write_bytes(as_after_a_crash)
    h5py.File(shard, "r+").close()
    read_all(shard)
