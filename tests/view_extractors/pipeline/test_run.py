import dataclasses
import os

import numpy as np
import pytest

from cocon.config.schema import RgbExtraction
from cocon.errors import ShardError
from cocon.files import sha256_of
from cocon.shards import Shard
from cocon.shards.reader import verify
from tests.view_extractors.pipeline.conftest import Mean, all_views
from view_extractors.base import Output, Resources
from view_extractors.pipeline.progress import Progress
from view_extractors.pipeline.run import extract
from view_extractors.rgb.decode import Rgb


class Recorder(Progress):
    def __init__(self):
        self.rows, self.fresh, self.frame_count = {}, [], 0

    def frames(self, count, expected):
        self.frame_count += count

    def video(self, video_id, frames, reason):
        self.rows[video_id] = (frames, reason)

    def up_to_date(self, path):
        self.fresh.append(path.name)


@pytest.fixture
def videos(tmp_path, moving, write_video):
    counts = {"a": 5, "b": 1, "c": 21}
    return {name: write_video(tmp_path / f"{name}.mp4", moving(n)) for name, n in counts.items()}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "rgb.h5"


def rgb(path, **settings):
    return Output(Rgb(RgbExtraction(**{"short_side": 24, **settings})), path)


def recorded(videos, outputs, **options):
    recorder = Recorder()
    extract(videos, outputs, progress=recorder, **options)
    return recorder


def run_again(videos, path, **options):
    """Which videos are extracted by another call."""
    return sorted(recorded(videos, [rgb(path)], max_failed_fraction=0.5, **options).rows)


def test_every_view_has_the_frames_of_the_video(tmp_path, videos):
    extract(videos, all_views(tmp_path))
    for name, channels in (("rgb", 3), ("flow", 2)):
        shard = Shard(tmp_path / f"{name}.h5")
        assert shard.view == name
        assert {row.id: row.frames for row in shard.videos.values()} == {"a": 5, "b": 1, "c": 21}
        row = shard.videos["a"]
        assert (row.height, row.width, row.source_height, row.source_width) == (24, 32, 48, 64)
        assert (row.status, row.reason, row.fps) == ("ok", "", 10.0)
        assert shard.read("a", [0, 4]).shape == (2, 24, 32, channels)
    assert (Shard(tmp_path / "flow.h5").read("b", [0]) == 128).all()
    assert Shard(tmp_path / "flow.h5").parameters["tvl1_opencv"]["lambda"] == 0.15
    assert Shard(tmp_path / "rgb.h5").parameters["backend"] == "decode"


def test_views_of_one_network_share_its_work_and_its_bytes(tmp_path, videos):
    together = all_views(tmp_path / "together")[2:]
    Mean.created = Mean.started = Mean.seen = 0
    extract(videos, together)
    assert (Mean.created, Mean.started, Mean.seen) == (1, 3, 27)
    for shared, apart in zip(together, all_views(tmp_path / "apart")[2:], strict=True):
        extract(videos, [apart], batch_size=3)
        assert verify(shared.path) == verify(apart.path), "the rows hold the checksums of the frames"
        assert len({row.crc32 for row in verify(shared.path)}) == 3


def test_bad_videos_become_rows_with_reasons(tmp_path, videos, bad_videos):
    (tmp_path / "loop.mp4").symlink_to("loop.mp4")
    absent = {"gone": bad_videos["gone"], "loop": tmp_path / "loop.mp4", "long": tmp_path / ("x" * 300)}
    recorder = recorded(videos | bad_videos | absent, [rgb(tmp_path / "rgb.h5")], max_failed_fraction=0.5)
    rows = Shard(tmp_path / "rgb.h5").videos
    statuses = dict.fromkeys("abc", "ok") | dict.fromkeys([*absent, "text"], "skipped") | {"cut": "repaired"}
    assert {name: row.status for name, row in rows.items()} == statuses
    assert {rows[name].reason for name in absent} == {"file is missing"}
    assert "cannot be opened" in rows["text"].reason
    assert 0 < rows["cut"].frames < 40
    assert recorder.rows == {name: (row.frames, row.reason) for name, row in rows.items()}


@pytest.mark.parametrize("shape", [(16, 8192), (8192, 16)])
def test_a_video_that_is_too_long_and_narrow_is_skipped_before_inference(tmp_path, write_video, shape):
    videos = {"v": write_video(tmp_path / "v.mkv", [np.zeros((*shape, 3), np.uint8)] * 3, "ffv1", "bgr0")}
    outputs = all_views(tmp_path, 75)
    Mean.started = Mean.seen = 0
    recorder = recorded(videos, outputs, max_failed_fraction=1.0)
    assert (Mean.started, Mean.seen, recorder.frame_count) == (0, 0, 0)
    for output in outputs:
        row = verify(output.path)[0]
        assert (row.status, row.frames) == ("skipped", 0)
        assert row.reason.startswith("aspect ratio too extreme to store: ")
    assert recorder.rows["v"][0] == 0


@pytest.mark.parametrize("threads", [1, 2])
def test_a_view_that_cannot_store_a_video_does_not_hold_up_the_others(tmp_path, videos, write_video, threads):
    long = [np.full((16, 8192, 3), value, np.uint8) for value in (10, 20, 30)]
    videos["long"] = write_video(tmp_path / "long.mkv", long, "ffv1", "bgr0")
    together = all_views(tmp_path / "together", 16, mask_side=75)
    resources = Resources(threads, "cpu")
    recorder = recorded(videos, together, max_failed_fraction=0.25, resources=resources)
    found = {output.extractor.view: verify(output.path) for output in together}
    assert [row.status for row in found["rgb"]] == [row.status for row in found["pose"]] == ["ok"] * 4
    assert [row.status for row in found["mask"]] == ["ok"] * 3 + ["skipped"]
    assert recorder.rows["long"] == (3, found["mask"][-1].reason)
    for output in all_views(tmp_path / "apart", 16, mask_side=75):
        extract(videos, [output], max_failed_fraction=0.25, resources=resources)
        assert verify(output.path) == found[output.extractor.view], "the same whoever shares the decoder"


def test_videos_that_were_missing_already_are_no_failures(tmp_path, path, videos):
    """What was there when the videos were listed does count."""
    videos |= {name: tmp_path / f"{name}.mp4" for name in ("planned", "vanished")}
    was_there = {"planned": False, "vanished": True, "a": False}
    with pytest.raises(ShardError, match=r"1 of 4 videos .* failed .*\n +vanished: .* but was there"):
        extract(videos, [rgb(path)], was_there=was_there)
    assert not path.exists()
    assert run_again(videos, path, was_there=was_there) == ["vanished"], "what succeeded is kept"
    rows = Shard(path).videos
    assert (rows["a"].status, rows["planned"].reason) == ("ok", "file is missing")


def test_finished_shard_is_left_alone_until_something_changes(path, videos, moving, write_video):
    def run(**settings):
        recorder = recorded(videos, [rgb(path, **settings)])
        return recorder.fresh, len(recorder.rows)

    assert run() == ([], 3)
    assert run() == (["rgb.h5"], 0)
    assert run(jpeg_quality=50) == ([], 3)
    assert run(jpeg_quality=50) == (["rgb.h5"], 0)
    write_video(videos["b"], moving(2))
    assert run(jpeg_quality=50) == ([], 1), "the others are taken over"
    path.write_bytes(path.read_bytes()[:-100])
    assert run(jpeg_quality=50) == ([], 3)


def test_a_video_in_place_of_another_is_noticed_however_old_it_is(
    tmp_path, path, videos, moving, write_video
):
    assert run_again(videos, path) == ["a", "b", "c"]
    state = videos["b"].stat()
    rows = Shard(path).videos
    assert (rows["b"].source_bytes, rows["b"].source_modified) == (state.st_size, state.st_mtime_ns)
    older = write_video(tmp_path / "older.mp4", moving(7))
    os.utime(older, (0, 1_500_000_000))
    older.replace(videos["b"])
    assert run_again(videos, path) == ["b"]
    assert Shard(path).videos["b"].frames == 7
    assert run_again(videos, path) == []
    os.utime(videos["a"], ns=(0, videos["a"].stat().st_mtime_ns + 5_000_000))
    assert run_again(videos, path) == ["a"]
    os.utime(videos["a"], (0, int(videos["a"].stat().st_mtime)))
    assert run_again(videos, path) == [], "unpacked again by tar, which keeps whole seconds"


def test_a_video_that_comes_late_is_noticed(tmp_path, path, videos):
    there = tmp_path / "elsewhere.mp4"
    videos["a"].rename(there)
    assert run_again(videos, path) == ["a", "b", "c"]
    assert (Shard(path).videos["a"].status, Shard(path).videos["a"].source_bytes) == ("skipped", 0)
    assert run_again(videos, path) == []
    there.rename(videos["a"])
    assert run_again(videos, path) == ["a"]
    assert Shard(path).videos["a"].frames == 5


def test_a_shard_of_version_2_is_compared_by_its_age(path, videos, monkeypatch):
    run_again(videos, path)
    shard = Shard(path)
    rows = [dataclasses.replace(row, source_bytes=0, source_modified=0) for row in shard.videos.values()]
    shard.version, shard.videos = 2, {row.id: row for row in rows}
    monkeypatch.setattr("view_extractors.pipeline.run.Shard", lambda path: shard)
    monkeypatch.setattr("view_extractors.pipeline.run.verify", lambda path: rows)
    assert run_again(videos, path) == []
    os.utime(videos["a"], (0, path.stat().st_mtime + 5))
    assert run_again(videos, path) == ["a"]


def test_checksums_of_the_list(path, videos):
    """They are stored when they are right; a file that is not the one of the list stops the run."""
    right = sha256_of(videos["b"])
    assert run_again(videos, path, checksums={"b": right}) == ["a", "b", "c"]
    assert [row.source_sha256 for row in Shard(path).videos.values()] == ["", right, ""]
    assert run_again(videos, path, checksums={"b": right}) == []
    assert run_again(videos, path) == []
    with pytest.raises(ShardError, match="is not the file in the list of videos"):
        run_again(videos, path, checksums={"b": "0" * 64})
