import multiprocessing
import pickle
from pathlib import Path

import numpy as np
import pytest

from cocon.errors import ShardError
from cocon.shards import Shard, ShardSet, shard_of
from cocon.shards.codecs import encode
from tests.shards.written import MASKS, PICTURES, write_shard


def write(path: Path, *ids: str) -> Path:
    return write_shard(path, "mask", "delta", dict.fromkeys(ids, MASKS[:4]))


@pytest.mark.parametrize(("view", "channels"), [("rgb", 3), ("flow", 2), ("mask", 1)])
def test_frames_come_back_in_any_order(tmp_path: Path, view: str, channels: int) -> None:
    ramp = np.linspace(0, 30, 16)[None, :, None] + np.linspace(0, 20, 12)[:, None, None]  # JPEG keeps it well
    pictures = (ramp + 12 * np.arange(5)[:, None, None, None] + 20 * np.arange(channels)).astype(np.uint8)
    frames = [encode(picture, 98) for picture in pictures]
    shard = Shard(write_shard(tmp_path / "0.h5", view, "jpeg", {"a/x": frames, "b": frames[2:]}))
    read = shard.read("a/x", [4, 0, 0, 2])
    assert read.dtype == np.uint8
    np.testing.assert_allclose(read.astype(int), pictures[[4, 0, 0, 2]], atol=4)
    np.testing.assert_allclose(shard.read("b", [1]).astype(int), pictures[[3]], atol=4)


@pytest.mark.parametrize("names", [[], ["-rf", "a b;c'\"d", "ünïcode/名前", "line\nbreak", "bad\udcff"]])
def test_names_are_data(tmp_path: Path, names: list[str]) -> None:
    assert list(Shard(write(tmp_path / "0.h5", *names)).videos) == names


def test_one_gaussian_per_keypoint(tmp_path: Path) -> None:
    person = np.zeros((1, 17, 3), np.float32)
    person[0, 5] = (10.5 / 64, 20.5 / 48, 1.0)  # the centre of pixel (column 10, row 20)
    person[0, 6] = (10.5 / 64, 20.5 / 48, 0.5)
    keypoints = [person, np.zeros((0, 17, 3), np.float32)]
    write_shard(tmp_path / "0.h5", "pose", "keypoints", {"a": keypoints}, (48, 64), parameters={"sigma": 2.0})
    shard = Shard(tmp_path / "0.h5")
    heat = shard.read("a", [0, 1])
    assert heat.shape == (2, 48, 64, 17)
    assert heat[0, 20, 10, 5] == 255
    # one sigma away to the side, and to the side and below; half precision moves a point by 0.01 px
    assert heat[0, 20, 12, 5] == pytest.approx(255 * np.exp(-0.5), abs=2)
    assert heat[0, 22, 12, 5] == pytest.approx(255 * np.exp(-1.0), abs=2)
    assert heat[0, 20, 10, 6] in (127, 128), "the score is the height of the peak"
    assert heat[1].max() == 0, "nobody in the frame"
    np.testing.assert_allclose(shard.keypoints("a")[0], person, atol=1e-3)


def test_a_skipped_video_has_a_row_and_a_reason(tmp_path: Path) -> None:
    shard = Shard(write_shard(tmp_path / "0.h5", "mask", "delta", {"a": MASKS[:2], "b": "no frame"}))
    row = shard.videos["b"]
    assert (row.status, row.reason, row.usable) == ("skipped", "no frame", False)
    with pytest.raises(ShardError, match="skipped: no frame"):
        shard.read("b", [0])
    with pytest.raises(ShardError, match="no video 'c'"):
        shard.read("c", [0])
    with pytest.raises(IndexError, match="frames 0 to 1"):
        shard.read("a", [2])


def test_a_reader_survives_pickle_and_fork(tmp_path: Path) -> None:
    shards = ShardSet([write(tmp_path / "0.h5", "a")])
    copied = pickle.loads(pickle.dumps(shards)).read("a", [3])
    with multiprocessing.get_context("fork").Pool(2) as pool:
        for result in (shards.read("a", [3]), copied, *pool.starmap(shards.read, [("a", [3])] * 4)):
            np.testing.assert_array_equal(result, PICTURES[[3]])


def test_a_set_of_shards_speaks_with_one_voice(tmp_path: Path) -> None:
    write(tmp_path / "0.h5", "a")
    write_shard(tmp_path / "1.h5", "mask", "delta", {"b": MASKS[5:7]})
    shards = ShardSet.of_folder(tmp_path)
    assert {v.id: v.frames for v in shards.videos.values()} == {"a": 4, "b": 2}
    np.testing.assert_array_equal(shards.read("b", [1]), PICTURES[[6]])
    with pytest.raises(ShardError, match="is listed in"):
        ShardSet([tmp_path / "0.h5", tmp_path / "0.h5"])
    write_shard(tmp_path / "2.h5", "flow", "delta", {})
    with pytest.raises(ShardError, match="'flow', not 'mask'"):
        ShardSet.of_folder(tmp_path)
    with pytest.raises(ShardError, match="no shard in"):
        ShardSet.of_folder(tmp_path / "nowhere")


def test_the_planned_shards_and_no_others(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Those of a plan with more shards are named once, and not read."""
    for number, video_id in enumerate("abba"):
        write(tmp_path / f"{number:05d}.h5", video_id)
    with pytest.raises(ShardError, match="is listed in"):
        ShardSet.of_folder(tmp_path)
    assert list(ShardSet.of_folder(tmp_path, 2).videos) == ["a", "b"]
    assert [record.getMessage() for record in caplog.records] == [
        f"the number of shards is 2; left over in {tmp_path} and ignored: 00002.h5 to 00003.h5"
    ]
    (tmp_path / "00001.h5").unlink()
    with pytest.raises(ShardError, match=r"there is no shard .*/00001\.h5"):
        ShardSet.of_folder(tmp_path, 2)
    with pytest.raises(ShardError, match=r"00000\.h5"):
        ShardSet.of_folder(tmp_path / "nowhere", 1)


def test_the_shard_of_a_video_depends_on_its_id_alone() -> None:
    assert shard_of("123456789", 1 << 32) == 0xCBF43926, "the check value of CRC-32"
    counts = np.bincount([shard_of(f"class/video_{i}", 10) for i in range(2000)], minlength=10)
    assert counts.min() > 140
    assert counts.max() < 260
