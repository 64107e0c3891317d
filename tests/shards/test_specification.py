"""The snippets of docs/shard_format.md read what the shards hold, without our reader."""

import re
import zlib
from pathlib import Path
from typing import Any

import h5py
import numpy as np
import pytest
from xxhash import xxh64_intdigest

from cocon.shards import Shard
from cocon.shards.codecs import encode_as
from tests.shards.written import MASKS, PICTURES, recorded, write_shard


def snippet(repository: Path, codec: str) -> dict[str, Any]:
    """Run the Python that reads a frame, then that under the codec's heading; returns their variables."""
    text, names = (repository / "docs" / "shard_format.md").read_text(), {}
    for heading in ("## Frames", f"### `{codec}`"):
        exec(re.findall(rf"^{heading}$.*?```python\n(.*?)```", text, re.S | re.M)[0], names)
    return names


@pytest.fixture
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path / "00000.h5"


@pytest.mark.parametrize(("codec", "view", "channels"), [("delta", "flow", 2), ("jpeg", "rgb", 3)])
def test_pictures(repository: Path, path: Path, codec: Any, view: str, channels: int) -> None:
    write_shard(path, view, codec, {"a": [encode_as(codec, np.dstack(PICTURES[:channels]), 90)]})
    np.testing.assert_array_equal(snippet(repository, codec)["picture"], Shard(path).read("a", [0])[0])


@pytest.mark.parametrize("video", ["1x1", "1x9", "9x1", "15x17", "16x16", "45x70", "90x121", "squares"])
def test_dct(repository: Path, path: Path, video: str) -> None:
    """The specification is the decoder's slow twin: they differ by the rounding of colours."""
    old = Shard(recorded("dct", path.with_name("dct.h5")))
    picture = old.read(video, [0])[0]
    write_shard(path, "rgb", "dct", {"a": list(old.stored(video, [0]))}, picture.shape[:2])
    off = np.abs(snippet(repository, "dct")["picture"].astype(int) - picture)
    assert off.mean() < 0.1
    assert off.max() <= 1


def test_keypoints(repository: Path, path: Path) -> None:
    write_shard(path, "pose", "keypoints", {"a": [np.random.default_rng(0).uniform(0, 1, (2, 17, 3))]})
    np.testing.assert_array_equal(snippet(repository, "keypoints")["persons"], Shard(path).keypoints("a")[0])


def test_user_block(path: Path) -> None:
    """Read by the table of the specification: the place of the frames, and the checksum of all the rest."""
    content = write_shard(path, "mask", "delta", {"a": MASKS[:1]}).read_bytes()
    size, position, of_data = np.frombuffer(content, "<u8", 3, 16).tolist()
    version, crc = np.frombuffer(content, "<u4", 2, 8).tolist()
    assert content[:8] == b"CoConSh\n"
    assert (version, size) == (3, len(content))
    assert not any(content[40:512])
    assert crc == zlib.crc32(content[:12] + content[16:position] + content[position + of_data :])
    with h5py.File(path) as file:
        assert file.userblock_size == 512
        data = file["frames/data"]
        assert (data.id.get_offset(), len(data)) == (position, of_data)
        assert data[:].tobytes() == content[position : position + of_data]
        assert file["frames/xxh64"].dtype == np.uint64
        assert file["frames/xxh64"][0] == xxh64_intdigest(data[:].tobytes())
        for name, text in {"format": b"cocon-shard", "view": b"mask", "codec": b"delta"}.items():
            assert file.attrs[name] == text
        assert (file.attrs["version"], file["videos/id"][0], file["videos/frames"][0]) == (3, b"a", 1)
        assert file["videos/crc32"][0] == zlib.crc32(data[:].tobytes())
