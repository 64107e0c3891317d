"""The share of frames without anybody: in the shard, from what old shards store, in words."""

from pathlib import Path

import h5py
import numpy as np
import pytest

from cocon.commands.shards import info
from cocon.shards import Shard, nobody
from cocon.shards.codecs import encode_as
from tests.shards.hostile import edit
from tests.shards.written import write_shard

EMPTY = np.zeros((12, 16, 1), np.uint8)
ONE_PIXEL = EMPTY.copy()
ONE_PIXEL[11, 15] = 1
MASKS = [encode_as("delta", picture, 0) for picture in (EMPTY, ONE_PIXEL, EMPTY, EMPTY)]
POSES = [np.full((persons, 17, 3), 0.5, np.float32) for persons in (0, 1, 0, 0)]


def write(path: Path, view: str, content: list) -> Path:
    """A shard with the video a, and b of which nothing can be decoded."""
    return write_shard(path, view, "keypoints" if view == "pose" else "delta", {"b": "broken", "a": content})


@pytest.mark.parametrize(("view", "content"), [("mask", MASKS), ("pose", POSES)])
def test_the_shard_counts_frames_without_anybody(tmp_path: Path, view: str, content: list) -> None:
    path = write(tmp_path / "0.h5", view, content)
    with h5py.File(path) as file:
        assert file["videos/nobody"][:].tolist() == [0, 3]
    rows = Shard(path).videos.values()
    assert nobody.share(rows) == 0.75
    edit(path, lambda file: file.pop("videos/nobody"))  # as release 0.2.0 wrote it
    assert list(Shard(path).videos.values()) == list(rows)


def test_other_views_say_nothing(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    still = encode_as("delta", np.zeros((12, 16, 2), np.uint8), 0)
    path = write(tmp_path / "0.h5", "flow", [still])
    assert nobody.share(Shard(path).videos.values()) is None
    info([path], as_json=False)
    assert "nobody" not in capsys.readouterr().out


def test_advice_when_the_share_is_high(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    info([write(tmp_path / "0.h5", "pose", POSES)], as_json=False)
    assert "pose: nobody found in 75 % of the frames; look at some" in capsys.readouterr().out
    assert nobody.sentence("mask", 0.004) == "mask: nobody found in 0.4 % of the frames"
    assert nobody.sentence("mask", 0) == "mask: nobody found in 0 % of the frames"
