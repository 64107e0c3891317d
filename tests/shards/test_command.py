"""``cocon shards verify|info|show``."""

import json
import os
from pathlib import Path

import av
import cv2
import h5py
import numpy as np
import pytest

from cocon.cli import main
from cocon.shards.codecs import PictureCodec, encode_as
from tests.shards.written import write_shard

HEIGHT, WIDTH, FRAMES = 30, 40, 9
PERSON = np.full((1, 17, 3), (0.75, 0.5, 1.0), np.float32)


@pytest.fixture
def shards(tmp_path: Path) -> Path:
    """Four views of a grey video in which everything moves right and one person stands at the right."""
    mask = np.zeros((HEIGHT, WIDTH, 1), np.uint8)
    mask[:, WIDTH // 2 :] = 255
    flow = np.full((HEIGHT, WIDTH, 2), (228, 128), np.uint8)
    pictures = {"rgb": np.full((HEIGHT, WIDTH, 3), 100, np.uint8), "flow": flow, "mask": mask}
    codecs: dict[str, PictureCodec] = {"rgb": "jpeg", "flow": "delta", "mask": "delta"}
    for view in ("rgb", "flow", "mask", "pose"):
        frame = PERSON if view == "pose" else encode_as(codecs[view], pictures[view], 95)
        videos = {"a b": [frame] * FRAMES, "c": "no frame can be decoded"}
        path, codec = tmp_path / view / "00000.h5", codecs.get(view, "keypoints")
        write_shard(path, view, codec, videos, (HEIGHT, WIDTH), parameters={"sigma": 2.0, "bound": 10.0})
    return tmp_path


def test_verify_names_the_bad_one_and_goes_on(shards: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shards", "verify", str(shards)]) == 0
    assert "4 shards, all whole" in capsys.readouterr().out
    bad = shards / "flow" / "00000.h5"
    bad.write_bytes(bad.read_bytes()[:-7])
    assert main(["shards", "verify", str(shards)]) == 2
    captured = capsys.readouterr()
    lines = captured.out.splitlines()
    assert [line.split()[0] for line in lines] == ["BAD", "whole", "whole", "whole"]
    assert str(bad) in lines[0]
    assert "1 of 4 shards are bad" in captured.err


def test_a_file_that_cannot_be_read_is_not_to_be_deleted(
    shards: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    secret, opening = shards / "flow" / "00000.h5", os.open

    def refuse(path: Path, flags: int) -> int:
        if path == secret:
            raise PermissionError(13, "Permission denied")
        return opening(path, flags)

    monkeypatch.setattr(os, "open", refuse)
    (shards / "rgb" / "folder.h5").mkdir()
    with h5py.File(shards / "rgb" / "features.h5", "w") as file:
        file["ids"] = [1]
    os.mkfifo(shards / "rgb" / "pipe.h5")
    assert main(["shards", "verify", str(shards)]) == 2
    captured = capsys.readouterr()
    assert f"{secret} cannot be opened (Permission denied)" in captured.out
    assert "folder.h5 is a folder" in captured.out
    assert "pipe.h5 is not a regular file" in captured.out
    assert "features.h5 is an HDF5 file, but not a shard" in captured.out
    assert "4 of 7 files cannot be read as shards" in captured.err
    assert "delete" not in captured.err


def test_a_folder_without_shards_is_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shards", "verify", str(tmp_path)]) == 2
    assert "there is no shard in" in capsys.readouterr().err


def test_info(shards: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shards", "info", str(shards / "flow")]) == 0
    text = capsys.readouterr().out
    for part in (
        "format      version 3\n",
        "files that it does not",
        "flow, coded as delta",
        "2 videos (1 ok, 1 skipped)",
        "bound       10.0",
        "c: no frame can",
    ):
        assert part in text
    assert main(["shards", "info", str(shards), "--json"]) == 0
    documents = json.loads(capsys.readouterr().out)
    assert [document["view"] for document in documents] == ["flow", "mask", "pose", "rgb"]
    assert documents[0]["parameters"]["bound"] == 10.0
    assert documents[0]["videos"][0] | {"crc32": 0} == {
        "id": "a b", "frames": FRAMES, "height": HEIGHT, "width": WIDTH, "source_height": 60,
        "source_width": 80, "fps": 25.0, "status": "ok", "reason": "", "crc32": 0,
        "source_bytes": 0, "source_modified": 0, "source_sha256": "", "nobody": -1,
        "border_left": 0, "border_top": 0,
    }  # fmt: skip


def test_status(shards: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shards", "show", str(shards), "--status"]) == 0
    header, a, c = [line.split() for line in capsys.readouterr().out.splitlines()]
    assert header[-4:] == ["rgb", "flow", "mask", "pose"]
    assert a == ["a", "b", "9", "25.00", "80x60", "ok", "ok", "ok", "ok"]
    assert c[4:8] == ["skipped"] * 4


def test_sheet(shards: Path, tmp_path: Path) -> None:
    output = tmp_path / "sheet.png"
    arguments = ["--video", "a b", "--output", str(output), "--frames", "3", "--height", "60"]
    assert main(["shards", "show", str(shards), *arguments]) == 0
    sheet = cv2.imread(str(output))[..., ::-1]
    assert sheet.shape == (16 + 4 * (16 + 60), 3 * (80 + 2), 3)
    rgb, flow, mask, pose = (sheet[32 + 76 * row : 92 + 76 * row, :80].astype(int) for row in range(4))
    np.testing.assert_allclose(rgb, 100, atol=3)
    assert (flow[..., 0] > flow[..., 1] + 100).all(), "to the right is red"
    np.testing.assert_allclose(mask[:, :38], 100, atol=3)
    assert (mask[:, 42:, 0] > 150).all(), "the mask is laid over in red"
    lit = np.abs(pose - np.median(pose, axis=(0, 1))).sum(axis=2) > 60
    assert lit[30, 60]
    assert not lit[:, :30].any()


def test_a_sheet_tells_persons_apart(tmp_path: Path) -> None:
    left, right = PERSON.copy(), PERSON.copy()
    left[..., 0], right[..., 0] = 0.25, 0.75
    path = tmp_path / "pose.h5"
    frames = [np.concatenate([left, right]), np.concatenate([right, left]), left]
    write_shard(path, "pose", "keypoints", {"a": frames}, (HEIGHT, WIDTH), parameters={"sigma": 4.0})
    output = tmp_path / "sheet.png"
    arguments = ["--output", str(output), "--frames", "3", "--height", "60"]  # of the first video
    assert main(["shards", "show", str(path), *arguments]) == 0
    sheet = cv2.imread(str(output))[32:, :, ::-1].astype(int)
    # A little beside the joints lies the heat alone; it has the colour of the person.
    y = round(60 * float(PERSON[0, 0, 1])) + 5
    first, second, third = (
        [sheet[y, 82 * column + x] - [60, 60, 60] for x in (20, 60)] for column in range(3)
    )
    for amber, blue in (first, second):  # whoever comes first in the frame
        assert amber[0] > amber[2] + 30
        assert blue[2] > blue[0] + 30
    assert third[0][0] > third[0][2] + 30
    assert abs(third[1]).max() < 10


def test_a_sheet_of_nothing_says_why(shards: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shards", "show", str(shards), "--video", "c"]) == 2
    assert "it was skipped (no frame can be decoded)" in capsys.readouterr().err
    assert main(["shards", "show", str(shards), "--video", "d"]) == 2
    assert "no shard of 4 has it" in capsys.readouterr().err
    assert main(["shards", "show", str(shards), "--video", "a b", "--frames", "0"]) == 2


def test_a_second_video_is_drawn_below_and_leaves_the_other_views_their_frames(shards: Path) -> None:
    def sheet() -> np.ndarray:
        assert main(["shards", "show", str(shards), "--output", str(shards / "sheet.png")]) == 0
        return cv2.imread(str(shards / "sheet.png"))

    alone = sheet()
    frames = [encode_as("jpeg", np.full((16, 16, 3), 200, np.uint8), 95)] * 2
    write_shard(shards / "side.video/00000.h5", "side.video", "jpeg", {"a b": frames}, (16, 16))
    both = sheet()
    assert np.array_equal(both[: len(alone)], alone)
    assert both[-1, 0].tolist() == [200] * 3


def frames_of(path: Path) -> tuple[np.ndarray, float]:
    """The frames (T, H, W, 3) and the rate of a video in the form that browsers play."""
    with av.open(str(path)) as container:
        stream = container.streams.video[0]
        assert (stream.codec_context.name, stream.codec_context.pix_fmt) == ("h264", "yuv420p")
        frames = [frame.to_ndarray(format="rgb24") for frame in container.decode(stream)]
        return np.array(frames, int), float(stream.average_rate)


def test_a_video_has_the_views_side_by_side(shards: Path) -> None:
    output = shards / "views.MP4"
    assert main(["shards", "show", str(shards), "--output", str(output), "--height", "61"]) == 0
    frames, rate = frames_of(output)
    assert frames.shape == (FRAMES, 16 + 62, 4 * (81 + 2), 3)
    assert rate == 25
    rgb, flow, mask, _ = (frames[:, 24:70, 83 * column + 8 : 83 * column + 72] for column in range(4))
    np.testing.assert_allclose(rgb, 100, atol=10)
    assert (flow[..., 0] > flow[..., 1] + 100).all(), "to the right is red"
    assert (mask[:, :, 40:, 0] > 150).all()


def test_a_long_video_has_one_scale_of_flow_and_a_second_camera_in_time(tmp_path: Path) -> None:
    def coded(*values: int) -> bytes:
        return encode_as("delta", np.full((16, 16, len(values)), values, np.uint8), 0)

    flow = [coded(228, 128)] * 64 + [coded(148, 128)] * 16
    write_shard(tmp_path / "flow.h5", "flow", "delta", {"a": flow}, (16, 16), 12.5, parameters={"bound": 10})
    side = [coded(0, 0, 0)] * 20 + [coded(200, 200, 200)] * 20
    write_shard(tmp_path / "side.h5", "side.video", "delta", {"a": side}, (16, 16), 6.25)
    assert main(["shards", "show", str(tmp_path), "--output", str(tmp_path / "a.mp4"), "--height", "32"]) == 0
    frames, rate = frames_of(tmp_path / "a.mp4")
    assert (len(frames), rate) == (80, 12.5)
    assert frames[0, 32, 16, 1] < 50 < 150 < frames[-1, 32, 16, 1], "slow motion is pale"
    assert frames[37, 32, 50, 0] < 50 < 150 < frames[42, 32, 50, 0]


@pytest.mark.parametrize(
    ("name", "grey"),
    [("a", 10), ("videos/a.avi", 10), ("videos/wave/a.avi", 20), ("/data/wave/a.mp4", 20), ("b.mp4", 30)],
)
def test_a_video_is_found_by_the_path_of_its_file(tmp_path: Path, name: str, grey: int) -> None:
    greys = {"a": 10, "wave/a": 20, "b@1.000-2.000": 30}
    videos = {
        video: [encode_as("delta", np.full((16, 16, 3), value, np.uint8), 0)]
        for video, value in greys.items()
    }
    shard = write_shard(tmp_path / "rgb.h5", "rgb", "delta", videos, (16, 16))
    assert main(["shards", "show", str(shard), "--video", name, "--output", str(tmp_path / "a.png")]) == 0
    assert cv2.imread(str(tmp_path / "a.png"))[-1, 0, 0] == grey


@pytest.mark.parametrize("name", ["views.gif", "views.jpg", "views"])
def test_an_unknown_suffix_is_refused(shards: Path, capsys: pytest.CaptureFixture[str], name: str) -> None:
    assert main(["shards", "show", str(shards), "--output", str(shards / name)]) == 2
    assert ".png for a sheet, or in .mp4" in capsys.readouterr().err
    assert not (shards / name).exists()


def test_the_views_do_not_replace_their_video(shards: Path) -> None:
    video = shards / "a b.mp4"
    video.write_bytes(b"film")
    assert main(["shards", "show", str(shards), "--video", str(video), "--output", str(video)]) == 2
    assert video.read_bytes() == b"film"
