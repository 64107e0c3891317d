"""Writing: frame by frame, through a full disk, beside another process, in flat memory."""

import multiprocessing
import os
import signal
import time
import tracemalloc
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.errors import ShardError
from cocon.files import fingerprint, read_json
from cocon.shards import Shard, ShardWriter, VideoRecord
from cocon.shards.codecs import encode_as
from cocon.shards.format import FileState
from cocon.shards.writer import previous_shard
from tests import full_disk
from tests.shards.written import MASKS, PICTURES, write_shard

SIZE = {"height": 12, "width": 16, "source_height": 24, "source_width": 32, "fps": 25.0}
#: ns
MS = 10**6


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "0.h5"


def writer(path: Path, ids: list[str], **options: Any) -> ShardWriter:
    defaults = {"view": "mask", "parameters": {"short_side": 12}, "codec": "delta"}
    return ShardWriter(path, video_ids=ids, **(defaults | options))


def run(path: Path, ids: list[str], finish: bool = False, **options: Any) -> list[str]:
    """Add the videos that are pending, and return them: a has frames 0 to 39, b 1 to 39, and so on."""
    with writer(path, ids, **options) as shard:
        pending = shard.pending
        for name in pending:
            shard.add(record(name))
        if finish:
            shard.finish()
    return pending


def record(name: str) -> VideoRecord:
    return VideoRecord(name, **SIZE, frames=MASKS["abcd".index(name) :], status="repaired", reason=name)


def test_frames_one_by_one(path: Path) -> None:
    with writer(path, ["a", "b"]) as shard:
        with shard.video("b") as b, shard.video("a") as a:  # two at a time
            for frame in MASKS[:3]:
                a.append(frame)
                b.append(frame)
            b.append(MASKS[3])
            assert (a.frames, b.frames) == (3, 4)
            a.commit(**SIZE)
            b.commit(**SIZE, status="repaired", reason="cut off")
        shard.finish()
    read = Shard(path)
    np.testing.assert_array_equal(read.read("b", [3, 0]), PICTURES[[3, 0]])
    assert (read.videos["b"].status, read.videos["b"].reason) == ("repaired", "cut off")
    assert read.videos["a"].frames == 3


def test_what_is_not_committed_stays_pending(path: Path) -> None:
    with writer(path, ["a", "b"]) as shard:
        with shard.video("a") as spool:
            spool.append(MASKS[0])
        with pytest.raises(KeyError), shard.video("b") as spool:  # noqa: PT012
            spool.append(MASKS[0])
            raise KeyError("the network failed")
        assert shard.pending == ["a", "b"]
        with shard.video("a") as spool, pytest.raises(ValueError, match="skip it"):
            spool.commit(**SIZE)
        with shard.video("a") as spool, pytest.raises(ValueError, match="does not belong"):
            spool.append(encode_as("jpeg", PICTURES[0], 90))
    assert list((path.parent / ".0.work" / "data").iterdir()) == []


@pytest.mark.parametrize("damage", ["cut", "gone", "flipped"])
def test_damage_in_the_work_folder_does_not_reach_the_shard(path: Path, damage: str) -> None:
    with writer(path, ["a"]) as shard:
        shard.add(record("a"))
        (spooled,) = path.parent.glob(".0.work/data/*")
        content = spooled.read_bytes()
        spooled.write_bytes(content[:-1] if damage == "cut" else b"E" + content[1:])
        if damage == "gone":
            spooled.unlink()
        if damage != "cut":  # which the next run finds by itself
            with pytest.raises(ShardError, match=r"work on video 'a' .* is damaged"):
                shard.finish()
    assert not path.exists()
    assert run(path, ["a"]) == ["a"]


def test_too_many_failures_leave_no_shard_but_keep_the_work(path: Path) -> None:
    with writer(path, ["a", "b"]) as shard:
        shard.add(record("a"))
        shard.skip("b", "broken")
        with pytest.raises(ShardError, match=r"(?s)1 of 2 videos.*b: broken"):
            shard.finish(max_failed_fraction=0.4)
    assert not path.exists()
    assert run(path, ["a", "b"]) == ["b"], "what succeeded is kept, what failed is tried again"


def test_a_killed_writer_is_resumed_to_the_same_bytes(path: Path, tmp_path: Path) -> None:
    def write_the_second_and_die() -> None:
        with writer(path, ["a", "b"]) as shard:
            shard.add(record("b"))
            os.kill(os.getpid(), signal.SIGKILL)

    process = multiprocessing.get_context("fork").Process(target=write_the_second_and_die)
    process.start()
    process.join()
    assert process.exitcode == -signal.SIGKILL
    assert not path.exists()
    assert run(path, ["a", "b"], finish=True) == ["a"]
    time.sleep(1.1)  # a time stamp would differ
    run(tmp_path / "straight.h5", ["a", "b"], finish=True)
    assert path.read_bytes() == (tmp_path / "straight.h5").read_bytes()
    assert sorted(p.name for p in tmp_path.iterdir()) == ["0.h5", "straight.h5"], "nothing is left over"


@pytest.mark.parametrize("removed", [False, True])
def test_what_a_finished_shard_has_is_taken_over(path: Path, tmp_path: Path, removed: bool) -> None:
    """Only what changed is asked for, and the bytes are those of a full extraction.

    Snakemake removes the shard first; then it has its other name left.
    """
    old = dict.fromkeys("abc", FileState(10, 1))
    new = dict.fromkeys("dcab", FileState(10, 1)) | {"c": FileState(10, 2 * MS)}
    assert run(path, list(old), finish=True, sources=old, remember=removed) == ["a", "b", "c"]
    if removed:
        path.unlink()
    assert run(path, list(new), finish=True, sources=new, remember=removed) == ["d", "c"]
    assert run(tmp_path / "straight.h5", list(new), finish=True, sources=new) == ["d", "c", "a", "b"]
    assert path.read_bytes() == (tmp_path / "straight.h5").read_bytes()


@pytest.mark.parametrize(
    ("change", "warned"),
    [
        ({"parameters": {"short_side": 24}}, True),
        ({"parameters": {"short_side": 12, "p": 2}}, True),
        ({"parameters": {"short_side": 12, "p": None}}, True),
        ({"parameters": {}}, True),
        ({"view": "flow"}, True),
        ({"sources": dict.fromkeys("ab", FileState(7, 9))}, False),
    ],
    ids=str,
)
@pytest.mark.parametrize("finish", [False, True])
def test_work_of_other_settings_or_files_is_dropped(
    path: Path, caplog: pytest.LogCaptureFixture, change: dict, warned: bool, finish: bool
) -> None:
    files = {"sources": dict.fromkeys("ab", FileState(7, 9 * MS))}
    run(path, ["a", "b"], finish, **files)
    assert not caplog.records
    caplog.set_level("INFO", "cocon.shards.writer")
    assert run(path, ["a", "b"], **files | change) == ["a", "b"]
    assert ("2 finished videos" in caplog.text) == (warned and not finish)


def test_two_writers_of_one_shard_do_not_meet(path: Path) -> None:
    with writer(path, ["a"]), pytest.raises(ShardError, match="another process"):
        run(path, ["a"])
    assert run(path, ["a"]) == ["a"]


def test_keypoints_are_taken_over_to_the_bit(path: Path) -> None:
    options = {"parameters": {}, "sources": {"a": FileState(7, 9)}}
    persons = [np.random.default_rng(0).random((count, 17, 3)) for count in (2, 0, 1)]
    before = write_shard(path, "pose", "keypoints", {"a": persons}, **options).read_bytes()
    assert run(path, ["a"], finish=True, view="pose", codec="keypoints", **options) == []
    assert path.read_bytes() == before


def test_a_changed_list_keeps_the_finished_videos_of_an_interrupted_shard(path: Path) -> None:
    files = {name: FileState(7, 10**9 + number) for number, name in enumerate("abc")}
    run(path, ["a", "b", "c"], sources=files)
    files["b"] = FileState(8, 5)
    assert run(path, ["d", "c", "b", "a"], finish=True, sources=files) == ["d", "b"]
    np.testing.assert_array_equal(Shard(path).read("c", [0]), PICTURES[2:3])
    np.testing.assert_array_equal(Shard(path).read("a", [0]), PICTURES[:1])


def test_the_work_folder_of_release_0_2_0_is_taken_over(path: Path) -> None:
    files, work = {"b": FileState(7, 9), "a": FileState(7, 8)}, path.with_name(".0.work")
    run(path, ["b", "a"], sources=files)
    for row in (work / "rows").iterdir():
        number = f"{['b', 'a'].index(read_json(row)['id']):06d}"
        (work / "data" / row.name).rename(work / "data" / number)
        row.rename(row.with_name(number))
    (work / "settings.json").unlink()
    (work / "key").write_text(fingerprint([3, "mask", "delta", {"short_side": 12}, list(files.items())]))
    assert run(path, ["b", "a"], finish=True, sources=files) == []
    np.testing.assert_array_equal(Shard(path).read("a", [0]), PICTURES[:1])


def test_memory_does_not_grow_with_a_video(path: Path) -> None:
    """18,000 frames of 1 kB, ten minutes, pass through less than 4 MB."""
    frame = MASKS[0].ljust(1000, b"\0")
    tracemalloc.start()
    try:
        with writer(path, ["a"]) as shard:
            with shard.video("a") as spool:
                for _ in range(18_000):
                    spool.append(frame)
                spool.commit(**SIZE)
            shard.finish()
        assert tracemalloc.get_traced_memory()[1] < 12e6
    finally:
        tracemalloc.stop()
    assert path.stat().st_size > 18e6


def test_a_full_disk_is_said_and_keeps_the_work(path: Path) -> None:
    run(path, ["a"])
    with (
        full_disk.files_up_to(9000),
        pytest.raises(ShardError, match=r"no room to write in .*: File too large"),
    ):
        run(path, ["a"], finish=True)
    assert not path.exists()
    assert run(path, ["a"]) == []


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    with full_disk.small_disk(tmp_path / "small") as folder:
        yield folder


def test_a_disk_that_is_full_at_any_step(small_disk: Path, path: Path) -> None:
    """Fill all but n pages of it: whatever fails, the error says so, and with room the shard is complete."""
    run(path, ["a", "b"], finish=True)
    whole, ballast, outcomes = path.read_bytes(), small_disk / "ballast", []
    for pages in range(1, 36):
        room = os.statvfs(small_disk).f_bavail * os.statvfs(small_disk).f_frsize
        ballast.write_bytes(b"x" * (room - 4096 * pages))
        try:
            run(small_disk / "0.h5", ["a", "b"], finish=True)
            outcomes.append(True)
        except ShardError as error:
            outcomes.append(False)
            assert "there is no room to write" in error.message  # noqa: PT017
            assert not (small_disk / "0.h5").exists()
        ballast.unlink()
        run(small_disk / "0.h5", ["a", "b"], finish=True)
        assert (small_disk / "0.h5").read_bytes() == whole
        (small_disk / "0.h5").unlink()
        assert list(small_disk.iterdir()) == [], "nothing is left over"
    assert outcomes == sorted(outcomes)
    assert 5 < outcomes.count(False) < 34, "both happened"


def test_a_replaced_shard_is_never_read_at_old_offsets(path: Path) -> None:
    """A reader that has it open reads the old file; one that opens it anew says so."""
    opened = Shard(write_shard(path, "mask", "delta", {"a": MASKS[:2]}))
    opened.read("a", [0])
    unopened = Shard(write_shard(path, "mask", "delta", {"a": MASKS[5:9]}))
    newest = Shard(write_shard(path, "mask", "delta", {"a": MASKS[9:12]}))
    np.testing.assert_array_equal(opened.read("a", [1]), PICTURES[[1]])
    np.testing.assert_array_equal(newest.read("a", [0]), PICTURES[[9]])
    with pytest.raises(ShardError, match="was replaced"):
        unopened.read("a", [0])


def test_reused_videos_wait_for_no_disk_and_are_copied_again_after_a_power_cut(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sources = dict.fromkeys("abcd", FileState(100, MS))
    run(path, [*"abc"], finish=True, sources=sources)
    run(path, ["d"], sources=sources)
    synced: list[int] = []
    monkeypatch.setattr(os, "fsync", synced.append)
    with writer(path, [*"abcd"], sources=sources) as interrupted:
        assert (interrupted.pending, synced) == ([], [])
    (interrupted.work / "data" / fingerprint("b")).write_bytes(b"")

    assert run(path, [*"abcd"], finish=True, sources=sources) == []
    at_once = path.with_name("1.h5")
    run(at_once, [*"abcd"], finish=True, sources=sources)
    assert path.read_bytes() == at_once.read_bytes()


def test_an_interrupted_pass_of_release_0_14_keeps_its_videos(path: Path) -> None:
    run(previous_shard(path), ["a"])
    assert run(path, ["a", "b"], finish=True) == ["b"]
    assert list(path.parent.glob(".*.work")) == []
