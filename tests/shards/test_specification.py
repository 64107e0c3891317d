"""The snippets of docs/outputs.md read what the shards hold, without our reader."""

import re
import zlib
from pathlib import Path
from typing import Any

import cv2
import h5py
import lz4.block
import numpy as np
import pytest
from scipy.fft import idctn
from xxhash import xxh64_intdigest

from cocon.migrations.dct import quantisation
from cocon.shards import Shard
from cocon.shards.codecs import encode_as
from tests.shards.written import MASKS, PICTURES, recorded, write_shard


def snippet(repository: Path, codec: str) -> dict[str, Any]:
    """Run the Python that reads a frame, then that under the codec's heading; returns their variables."""
    text, names = (repository / "docs" / "outputs.md").read_text(), {}
    for heading in ("### Frames", f"#### `{codec}`"):
        exec(re.findall(rf"^{heading}$.*?```python\n(.*?)```", text, re.S | re.M)[0], names)
    return names


@pytest.fixture
def path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path / "00000.h5"


@pytest.mark.parametrize(("codec", "view", "channels"), [("delta", "flow", 2), ("jpeg", "rgb", 3)])
def test_pictures(repository: Path, path: Path, codec: Any, view: str, channels: int) -> None:
    write_shard(path, view, codec, {"a": [encode_as(codec, np.dstack(PICTURES[:channels]), 90)]})
    np.testing.assert_array_equal(snippet(repository, codec)["image"], Shard(path).read("a", [0])[0])


def dct_as_specified(frame: bytes) -> np.ndarray:
    height, width = np.frombuffer(frame, "<u2", 2, 4).tolist()
    grids = [(-(-height // side), -(-width // side)) for side in (8, 16, 16)]  # blocks down, blocks across
    ends = np.cumsum([down * across for down, across in grids])
    wide = np.frombuffer(
        frame, [("index", "<u4"), ("value", "<i2")], int.from_bytes(frame[8:12], "little"), 12
    )
    values = np.frombuffer(lz4.block.decompress(frame[12 + wide.nbytes :], 64 * ends[-1]), np.int8).astype(
        int
    )
    values[wide["index"]] = wide["value"]
    ycc = []
    for part, (down, across), table in zip(
        np.hsplit(values.reshape(64, -1), ends[:2]), grids, (0, 1, 1), strict=True
    ):
        part[0] = part[0].cumsum()
        coefficients = (part.T * quantisation(frame[2])[table]).reshape(down, across, 8, 8)
        blocks = idctn(coefficients, axes=(2, 3), norm="ortho")
        plane = np.floor(blocks + 0.5).clip(-128, 127).transpose(0, 2, 1, 3).reshape(8 * down, 8 * across)
        if table:  # bilinear: 3/4 and 1/4
            plane = cv2.resize(plane[: -(-height // 2), : -(-width // 2)], None, fx=2, fy=2)
        ycc.append(plane[:height, :width])
    y, cb, cr = ycc
    rgb = np.stack([y + 1.402 * cr, y - 0.344136 * cb - 0.714136 * cr, y + 1.772 * cb], axis=2) + 128
    return rgb.round().clip(0, 255).astype(np.uint8)


@pytest.mark.parametrize("video", ["1x1", "1x9", "9x1", "15x17", "16x16", "45x70", "90x121", "squares"])
def test_dct(path: Path, video: str) -> None:
    """The specification is the decoder's slow twin: they differ by the rounding of colours."""
    old = Shard(recorded("dct", path.with_name("dct.h5")))
    picture = old.read(video, [0])[0]
    (frame,) = old.stored(video, [0])
    off = np.abs(dct_as_specified(bytes(frame)).astype(int) - picture)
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
