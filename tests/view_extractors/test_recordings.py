"""Recordings as cameras and editors write them: frame rates, HDR, ranges, folders of pictures."""

import json
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from cocon.cli import main as cocon
from cocon.datasets.findings import check_videos
from cocon.datasets.manifest import read_manifest
from cocon.datasets.registry import list_videos
from cocon.shards import Shard, ShardSet
from cocon.shards.nobody import empty_views
from cocon.video import decode
from tests.datasets.cases import put, section
from tests.video_files import write
from tests.view_extractors.conftest import texture
from view_extractors.cli import main
from view_extractors.flow.base import bytes_to_flow

FLOW = "{backend: farneback, short_side: 48, bound: 8, reference_fps: %d}"
OWN = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "v", "table": "t.csv"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def extracted(view, *arguments, settings="{short_side: 48}"):
    options = ["--output", f"{view}.h5", "--settings", settings, "--threads", "1"]
    assert main([view, *map(str, arguments), *options]) == 0
    return Shard(Path(f"{view}.h5"))


def frames_of(shard, video_id):
    assert shard.videos[video_id].status == "ok"
    return shard.read(video_id, range(shard.videos[video_id].frames))


def pan(taken, rate):
    """0.8 s of a pan of 60 px/s, with ``taken`` pictures in the ``rate`` frames of a second."""
    wall = np.dstack([texture(48, 128)] * 3)
    shifts = (number * taken // rate * 60 / taken for number in range(rate * 4 // 5))
    return [cv2.warpAffine(wall, np.array([[1, 0, -x], [0, 1, 0]]), (64, 48)) for x in shifts]


def speeds(shard, video_id):
    """Per frame, px to the left."""
    return -np.median(bytes_to_flow(frames_of(shard, video_id), 8)[:, 8:-8, 8:-8, 0], axis=(1, 2))


@pytest.mark.parametrize(
    ("taken", "rate"), [(15, 15), (25, 25), (30, 30), (60, 60), (240, 240), (30, 60), (15, 30), (25, 30)]
)
@pytest.mark.parametrize("fps", [0, 10])
def test_one_movement_has_one_flow(write_video, taken, rate, fps):
    write_video(Path("a.mp4"), pan(taken, rate), rate=rate)
    found = speeds(extracted("flow", "a.mp4", "--fps", fps, settings=FLOW % 30), "a")
    assert len(found) == (fps or rate) * 4 // 5
    assert found.mean() == pytest.approx(2, rel=0.08)
    np.testing.assert_allclose(found, 2, rtol=0.3)


def test_flow_between_neighbours_comes_with_advice(write_video, capsys):
    write_video(Path("twice.mp4"), pan(30, 60), rate=60)
    write_video(Path("once.mp4"), pan(30, 30), rate=30)
    shard = extracted("flow", "twice.mp4", "once.mp4", "--fps", 10, settings=FLOW % 0)
    assert speeds(shard, "twice").max() < 0.2
    said = "".join(capsys.readouterr())
    assert "twice has repeated frames" in said
    assert "the videos have 30 to 60 frames/s" in said


def test_flow_without_motion_is_an_empty_view(write_video, moving):
    for step in (0, 1):
        write_video(Path("a.mkv"), moving(4, step=step), "ffv1", "bgr0")
        extracted("flow", "a.mkv", settings=FLOW % 30)
        found = empty_views({"flow": [Path("flow.h5"), Path("elsewhere.h5")]})
        assert [line[:25] for line in found] == ([] if step else ["The flow is zero in 100 %"])


def encode(path, pictures, layout, pixels, **properties):
    """Lossless, from arrays of any depth."""
    with av.open(path, "w") as output:
        stream = output.add_stream("ffv1", rate=10)
        stream.height, stream.width, stream.pix_fmt = *pictures[0].shape[:2], pixels
        for name, value in properties.items():
            setattr(stream.codec_context, name, value)
        for picture in pictures:
            output.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format=layout)))
        output.mux(stream.encode(None))
    return path


def thermal(scene):
    """20 to 34 °C in hundredths of a kelvin."""
    grey = cv2.convertScaleAbs(scene[..., 0].clip(64, 191) - 64, alpha=255 / 127)  # much is black or white
    kelvin = (29315 + grey * (1400 / 255)).astype(np.uint16)
    return encode("a.mkv", [kelvin] * 3, "gray16le", "gray16le"), np.dstack([grey] * 3)


def hdr(scene):
    """PQ in BT.2020 (ITU-R BT.2100 and BT.2087), with white at 203 cd/m²."""
    to_bt2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.0880, 0.8956]])
    light = ((scene / 255) ** 2.4 @ to_bt2020.T * 0.0203) ** (2610 / 16384)
    signal = ((3424 + 2413 * 32 * light) / (4096 + 2392 * 32 * light)) ** (2523 / 32)
    pictures = [np.rint(65535 * signal).astype(np.uint16)] * 3
    return encode("a.mkv", pictures, "rgb48le", "gbrp16le", color_trc=16, color_primaries=9), scene


def anamorphic(scene):
    def wide_pixels(stream):
        stream.codec_context.sample_aspect_ratio = Fraction(2)

    half = cv2.resize(scene, (32, 48), interpolation=cv2.INTER_AREA)
    return write(Path("a.mp4"), [half] * 3, pixels="yuv444p", setup=wide_pixels), scene


@pytest.mark.parametrize(("make", "note"), [(thermal, "grey of"), (hdr, "HDR"), (anamorphic, "pixels that")])
def test_pictures_are_stored_as_displayed_or_with_a_note(moving, capsys, make, note):
    path, scene = make(moving(1)[0])
    coded = frames_of(extracted("rgb", path), "a")[0]
    assert f"a has {note}" in "".join(capsys.readouterr())
    assert coded.shape != scene.shape or np.abs(coded - scene.astype(int)).mean() > 15
    shown = frames_of(extracted("rgb", path, "--as-displayed"), "a")[0]
    assert "--as-displayed" not in "".join(capsys.readouterr())
    assert np.abs(shown - scene.astype(int)).mean() < 8


def test_a_raw_stream_has_the_rate_of_its_header(write_video, moving):
    shard = extracted("rgb", write_video(Path("a.h264"), moving(30), rate=30))
    np.testing.assert_allclose(shard.times("a"), np.arange(31) / 30, atol=1e-3)


def test_stored_frames_keep_their_times_across_a_pause(moving):
    times = [0, 100, 200, 60_000, 60_100, 60_200]
    shard = extracted("rgb", write(Path("a.mkv"), moving(6), times=times), "--fps", 10)
    np.testing.assert_allclose(shard.times("a")[:-1], np.divide(times, 1000), atol=1e-3)


def indexed(table):
    """Write the manifest ``m.csv``, after the check that a run begins with."""
    put(Path("t.csv"), table)
    check_videos("mine", own := section(**OWN), list_videos(own), 0)
    assert cocon(["index", "--settings", json.dumps(OWN), "--output", "m.csv"]) == 0
    return read_manifest(Path("m.csv"))


def test_a_folder_of_pictures_is_a_video_that_is_extracted_once(moving):
    pictures = moving(11)
    for number, picture in enumerate(pictures):
        put(Path(f"v/walk/a/img_{number}.png"), cv2.imencode(".png", picture[..., ::-1])[1].tobytes())
    np.testing.assert_array_equal(list(decode(Path("v/walk/a"))), pictures)
    table = "video,label,split\nwalk/a,walk,train\n"
    videos = indexed(table)
    assert len(frames_of(extracted("rgb", "--manifest", "m.csv"), "walk/a")) == 11
    ShardSet([Path("rgb.h5")]).check_videos(videos)
    written = Path("rgb.h5").stat().st_mtime_ns
    extracted("rgb", "--manifest", "m.csv")
    assert Path("rgb.h5").stat().st_mtime_ns == written
    Path("v/walk/a/img_10.png").unlink()
    indexed(table)
    assert len(frames_of(extracted("rgb", "--manifest", "m.csv"), "walk/a")) == 10


def test_only_the_ranges_of_a_table_are_stored_and_estimated(write_video, moving, capsys):
    write_video(Path("v/a.mp4"), moving(40))
    whole = frames_of(extracted("rgb", "v/a.mp4"), "a")
    videos = indexed("video,label,split,start,end\na.mp4,x,train,0.5,1.2\na.mp4,y,train,0:03,\n")
    shard = extracted("rgb", "--manifest", "m.csv")
    ShardSet([Path("rgb.h5")]).check_videos(videos)
    for video, (first, last) in zip(videos, [(5, 12), (30, 40)], strict=True):
        np.testing.assert_array_equal(frames_of(shard, video.id), whole[first:last])
        np.testing.assert_allclose(shard.times(video.id), np.arange(first, last + 1) / 10, atol=1e-3)
    capsys.readouterr()
    assert main(["estimate", "rgb", "--manifest", "m.csv", "--json"]) == 0
    estimate = json.loads(capsys.readouterr().out)
    assert (estimate["videos"], estimate["frames"]) == (2, 17)


def test_another_range_under_the_same_id_is_extracted_again(write_video, moving):
    write_video(Path("a.mp4"), moving(20))
    for start in (0, 1):
        put(Path("m.csv"), f"id,path,start,end\nmine,a.mp4,{start},{start + 0.5}\n")
        assert extracted("rgb", "--manifest", "m.csv").times("mine")[0] == pytest.approx(start)


def test_two_files_of_one_name_are_two_videos(write_video, moving):
    paths = [write_video(Path(f"{name}/a.mp4"), moving(count)) for name, count in (("x", 2), ("y", 3))]
    rows = extracted("rgb", *paths).videos
    assert {video_id: row.frames for video_id, row in rows.items()} == {"x/a": 2, "y/a": 3}
