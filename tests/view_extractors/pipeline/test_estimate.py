import json
from concurrent.futures import Future

import numpy as np
import pytest

from cocon.config.schema import MaskExtraction, PoseExtraction, RgbExtraction
from cocon.shards.codecs import encode
from cocon.video import decode
from tests.view_extractors.pipeline.conftest import Mean, MeanMask, MeanPose
from view_extractors.base import Pending, Resources, resize, scaled_size
from view_extractors.cli import main
from view_extractors.pipeline import estimate as module
from view_extractors.pipeline.estimate import Cost, measure, published, write_sample
from view_extractors.rgb.decode import Rgb

SMALL = ("--settings", "rgb", "{short_side: 16}")


class TenBytes(MeanMask):
    def store(self, result):
        return bytes(10)


class LateMask(TenBytes):
    """Has all its work and results at the end of a video."""

    network = None

    def start(self, height, width):
        super().start(height, width)
        self.frames = []

    def process(self, batch):
        self.frames += batch
        return []

    def finish(self):
        return self.frames


class PendingMask(LateMask):
    """Its work is done by then, as by a GPU."""

    def start(self, height, width):
        super().start(height, width)
        self.done = Future()

    def process(self, batch):
        begin = len(self.frames)
        super().process(batch)
        return [Pending(self.done, index) for index in range(begin, len(self.frames))]

    def finish(self):
        self.done.set_result(super().finish())
        return []


@pytest.fixture(autouse=True)
def no_patience(monkeypatch):
    monkeypatch.setattr(module, "_PATIENCE", 0.05)


@pytest.fixture
def video(tmp_path, moving, write_video):
    return write_video(tmp_path / "v.mp4", moving(12))


def estimate(capsys, *arguments):
    assert main(["estimate", *map(str, arguments), "--json"]) == 0
    return json.loads(capsys.readouterr().out)


def test_hours_are_frames_times_cost():
    cpu = Cost("flow", "dis", False, "", decode=0.002, inference=0.01, write=0.003, bytes=1)
    assert cpu.seconds(cores=1, gpus=1) == pytest.approx(0.015)
    assert cpu.seconds(cores=3, gpus=8) == pytest.approx(0.005)
    gpu = Cost("flow", "raft", True, "", decode=0.002, inference=0.01, write=0.003, bytes=1)
    assert gpu.seconds(cores=4, gpus=2) == pytest.approx(0.005), "inference takes longest"
    assert gpu.seconds(cores=1, gpus=20) == pytest.approx(0.005), "decoding and writing take longest"


def test_bytes_and_shared_networks(video, monkeypatch, takes):
    """The video has twelve frames, and so three batches."""
    monkeypatch.setattr(module, "_PATIENCE", 100)
    takes(6, module, "instants_for")
    takes(8, Mean, "infer")
    takes(1, MeanPose, "process")
    takes(3, Rgb, "store")
    extractor = Rgb(RgbExtraction(short_side=16))
    extractors = [extractor, TenBytes(MaskExtraction()), MeanPose(PoseExtraction())]
    rgb, mask, pose = measure(extractors, [video], Resources(), batch_size=4)
    extractor.start(48, 64)
    sizes = [len(extractor.store(frame)) for frame in decode(video)]
    assert min(sizes) <= rgb.bytes <= max(sizes)
    assert mask.bytes == 10
    assert pose.bytes == 2 * 17 * 3 * 2
    assert (rgb.shares, mask.shares, pose.shares) == ("", "", "mask")
    stages = [(cost.decode, cost.inference, cost.write) for cost in (rgb, mask, pose)]
    assert stages == [(0.5, 0, 3), (0.5, 2, 0), (0, 0.25, 0)]


@pytest.mark.parametrize("late", [LateMask, PendingMask])
@pytest.mark.parametrize(("patience", "frames"), [(-1, 4), (100, 12)])
def test_work_at_the_end_of_a_video_counts(video, monkeypatch, takes, late, patience, frames):
    takes(6, LateMask, "finish")
    monkeypatch.setattr(module, "_PATIENCE", patience)
    (mask,) = measure([late(MaskExtraction())], [video], Resources(), batch_size=4)
    assert mask.bytes == 10
    assert mask.inference == 6 / frames


def test_published_data_set_on_other_cores(capsys, takes):
    takes(1, module, "instants_for")
    takes(1 / 1024, Rgb, "process")
    takes(1 / 512, Rgb, "store")
    one, many = (estimate(capsys, "rgb", "--dataset", "hmdb51", *SMALL, "--cores", n) for n in (1, 1000))
    assert (one["videos"], one["frames"]) == (published()["hmdb51"].videos, published()["hmdb51"].frames)
    assert one["hours"] == one["views"]["rgb"]["hours"] == pytest.approx(1000 * many["hours"])
    rgb = one["views"]["rgb"]
    assert rgb["gigabytes"] == pytest.approx(rgb["bytes"] * 630_000 / 1e9)
    assert (rgb["decode"], rgb["inference"], rgb["write"]) == (1 / 120, 1 / 4096, 1 / 512)
    assert rgb["hours"] == pytest.approx((rgb["decode"] + rgb["inference"] + rgb["write"]) * 630_000 / 3600)
    assert any("320x240 px" in line for line in one["assumed"])


def test_manifest_is_counted_by_what_its_videos_declare(tmp_path, capsys, moving, write_video):
    rows = [f"{n},{write_video(tmp_path / f'{n}.mp4', moving(n))}" for n in (4, 8)]
    table = tmp_path / "m.csv"
    table.write_text("\n".join(["id,path", *rows, f"gone,{tmp_path / 'gone.mp4'}"]))
    figures = estimate(capsys, "rgb", "--manifest", table, *SMALL)
    assert (figures["videos"], figures["frames"]) == (3, 18)


@pytest.mark.parametrize("name", ["starts_at_10_h.ts", "starts_at_10_h.mkv"])
def test_the_end_of_a_video_is_not_its_length(tmp_path, capsys, repository, name):
    table = tmp_path / "m.csv"
    table.write_text(f"id,path\nlate,{repository / 'tests' / 'video' / 'files' / name}")
    assert estimate(capsys, "rgb", "--manifest", table, *SMALL)["frames"] == 25


def test_own_numbers_and_an_own_sample_as_a_table(capsys, video):
    arguments = ["estimate", "rgb", "--videos", "10", "--frames", "36000000", "--sample", str(video)]
    assert main([*arguments, *SMALL, "--cores", "2"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].split() == ["view", "backend", "decode", "inference", "write", "time", "size"]
    assert lines[1].startswith("rgb   decode")
    assert lines[2].startswith("all")
    assert lines[3] == "assumed:"
    assert "36,000,000 frames" in lines[4]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "nothing to estimate"),
        (["--videos", "3"], "nothing to estimate"),
        (["--dataset", "ucf101", "--manifest", "m.csv"], "nothing to estimate"),
        (["--manifest", "absent.csv"], "no manifest"),
        (["--manifest", "empty.csv"], "can be opened"),
        (["--dataset", "ucf101", "--size", "big"], "--size big"),
        (["--dataset", "ucf101", "--cores", "0"], "--cores"),
        (["--dataset", "ucf101", "--settings", "flow", "{}"], "flow"),
        (["depth", "--dataset", "ucf101"], "no view 'depth'"),
    ],
)
def test_mistakes_are_explained(tmp_path, monkeypatch, capsys, arguments, message):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "empty.csv").write_text("id,path\na,absent.mp4\n")
    assert main(["estimate", "rgb", *arguments]) == 2
    assert message in capsys.readouterr().err


def test_rendered_sample_has_the_detail_of_real_clips(tmp_path):
    sample = write_sample(tmp_path / "s.mkv", 4, (255, 340), "libx264")
    frames = list(decode(sample))
    assert len(frames) == 4
    assert frames[0].shape == (256, 340, 3)
    assert np.abs(np.diff(np.stack(frames).astype(int), axis=0)).mean(axis=(1, 2, 3)).min() > 2, (
        "the camera moves"
    )
    stored = [len(encode(resize(frame, scaled_size(256, 340, 150)), 90)) for frame in frames]
    assert 7_000 < np.mean(stored) < 13_000
