"""With ``--fps`` the shards are a part of those without: the same instants of every view."""

import json
from contextlib import closing

import numpy as np
import pytest

from cocon.inference.views.extraction import Extractor, Machine
from cocon.own.tables.inputs import videos_from
from cocon.shards import Shard
from cocon.video.decoder import Times
from view_extractors.cli import main

SMALL = "{short_side: 24}"


def views(video, folder, *options):
    """Shards of rgb and flow, from one pass."""
    rgb, flow = folder / "rgb.h5", folder / "flow.h5"
    also = ["--also", "flow", str(flow), "--also-settings", "flow", SMALL]
    assert main(["rgb", str(video), "--output", str(rgb), "--settings", SMALL, *also, *options]) == 0
    return Shard(rgb), Shard(flow)


@pytest.mark.parametrize(
    ("rate", "frames", "kept"),
    [
        (30, 9, [0, 3, 6]),
        (30, 7, [0, 3, 6]),  # the last frame has the flow before it
        (60, 14, [0, 6, 12]),
        (25, 10, [0, 3, 5, 8]),
        (15, 7, [0, 2, 3, 5, 6]),
        (5, 3, [0, 1, 2]),
        (30, 1, [0]),
    ],
)
@pytest.mark.parametrize(("suffix", "threads"), [("mp4", "1"), ("mkv", "2")])
def test_stored_frames_are_some_of_all(tmp_path, write_video, moving, rate, frames, kept, suffix, threads):
    video = write_video(tmp_path / f"a.{suffix}", moving(frames), rate=rate)
    some = views(video, tmp_path / "some", "--fps", "10", "--threads", threads, "--batch-size", "2")
    for few, whole in zip(some, views(video, tmp_path / "all"), strict=True):
        row = few.videos["a"]
        assert (row.frames, row.status) == (len(kept), "ok")
        assert row.frames / row.fps == pytest.approx(frames / rate)
        assert few.parameters == whole.parameters | {"fps": 10}
        np.testing.assert_array_equal(few.read("a", range(len(kept))), whole.read("a", kept))


@pytest.mark.parametrize(
    ("rate", "times", "seconds"),
    [
        (1000, [7, 7.04, 7.07, 7.11], 0.11),  # a browser declares its clock
        (30, [0, 0.033, 0.067, 0.1, 0.133], 4 / 30),
        (10, [0, 0.1, 2.1], 2.1),
        (10, [0, 0.1, 0, 0.1], 0.3),  # joined segments
        (0, [None, None], 0.04),
    ],
)
def test_time_is_what_a_viewer_waits(rate, times, seconds):
    clock = Times(rate)
    for time in times:
        clock.add(time)
    assert clock.elapsed == pytest.approx(seconds)


def test_a_shard_of_another_rate_is_not_up_to_date(tmp_path, write_video, moving):
    video = write_video(tmp_path / "a.mp4", moving(12), rate=30)
    found = [views(video, tmp_path, "--fps", fps)[0].videos["a"].frames for fps in ("10", "0", "5")]
    assert found == [4, 12, 2]


def test_new_videos_are_embedded_at_the_rate_of_the_training(tmp_path, write_video, moving):
    trained_on, _ = views(write_video(tmp_path / "a.mp4", moving(3)), tmp_path, "--fps", "10")
    phone = write_video(tmp_path / "b.mp4", moving(18), rate=60)
    machine = Machine("cpu", 1, {}, True)
    with closing(
        Extractor(machine).batches(videos_from([phone]), {"rgb": trained_on.parameters}, 1)
    ) as batches:
        (new,), shards = next(batches)
        assert shards["rgb"].videos[new.id].frames == 3


def test_the_estimate_counts_stored_frames(tmp_path, write_video, moving, capsys):
    video, table = write_video(tmp_path / "a.mp4", moving(12), rate=30), tmp_path / "videos.csv"
    table.write_text(f"id,path\na,{video}\n")
    for amount, frames in ((["--manifest", str(table)], 4), (["--dataset", "ucf101"], 1_000_000)):
        assert main(["estimate", "flow", *amount, "--sample", str(video), "--fps", "10", "--json"]) == 0
        assert json.loads(capsys.readouterr().out)["frames"] == frames


@pytest.mark.parametrize("fps", ["-1", "nan", "inf", "fast"])
def test_what_is_no_rate_is_refused(fps, capsys):
    with pytest.raises(SystemExit):
        main(["rgb", "a.mp4", "--output", "a.h5", "--fps", fps])
    assert "--fps: invalid rate" in capsys.readouterr().err
