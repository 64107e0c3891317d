"""Flow and masks from the pictures of other programs."""

import itertools
import json
from pathlib import Path

import cv2
import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.datasets.precomputed import with_precomputed
from cocon.errors import DatasetError
from cocon.shards import ShardSet
from cocon.video import Span
from tests.video.test_reading import write_series
from view_extractors.cli import main
from view_extractors.flow.base import bytes_to_flow


@pytest.fixture(autouse=True)
def in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_series(Path("clips/a"), "img_", range(10))
    Path("given/a").mkdir(parents=True)


def extracted(view, *options, paths=("clips/a",), span=None, **settings):
    videos = [Video(Path(path).name[0], path, "", "", {}, span=span) for path in paths]
    write_manifest(Path("list.csv"), with_precomputed(videos, {view: Path("given")}))
    settings = json.dumps({"backend": "files", "short_side": 16} | settings)
    files = ["--manifest", "list.csv", "--output", f"{view}/00000.h5"]
    assert main([view, *files, "--settings", settings, "--threads", "1", *options]) == 0
    return ShardSet.of_folder(Path(view))


@pytest.mark.parametrize(("prefix", "bound"), [("flow_", 32), ("", 20)])
def test_flow_has_the_sign_and_the_scale_of_our_own(prefix, bound):
    texture = cv2.resize(np.random.default_rng(0).integers(0, 255, (12, 16), np.uint8), (96, 64))
    frames = [np.roll(texture, (-number, 2 * number), (0, 1)) for number in range(10)]
    for number, frame in enumerate(frames):
        cv2.imwrite(f"clips/a/img_{number}.png", frame)
    for number, pair in enumerate(itertools.pairwise(frames)):
        flow_HW2 = cv2.DISOpticalFlow.create().calc(*pair, None)
        grey_HW2 = np.rint(np.interp(flow_HW2, [-bound, bound], [0, 255])).astype(np.uint8)
        for channel, axis in enumerate("xy"):
            cv2.imwrite(f"given/a/{prefix}{axis}_{number:05d}.jpg", grey_HW2[..., channel])
    for method in ({"files": {"bound": bound}}, {"backend": "dis"}):
        shards = extracted("flow", short_side=16, reference_fps=12.5, bound=4, **method)
        stored = bytes_to_flow(shards.read("a", range(10)), 4)
        assert np.median(stored, axis=(0, 1, 2)) == pytest.approx([1, -0.5], abs=0.1)


def test_both_roundings_of_no_motion_are_none():
    write_series(Path("given/a"), "flow_x_", [127] * 9)
    write_series(Path("given/a"), "flow_y_", [128] * 9)
    assert (extracted("flow", bound=1).read("a", range(10)) == 128).all()


def test_a_range_at_a_lower_rate_has_the_masks_of_its_frames_and_follows_a_change():
    for marked, expected in ((4, [0, 255, 0]), (6, [0, 0, 255])):
        write_series(Path("given/a"), "", [number == marked for number in range(10)])
        shards = extracted("mask", "--fps", "12.5", span=Span(0.08, 0.3))
        assert shards.read("a", range(3))[:, 0, 0, 0].tolist() == expected


@pytest.mark.parametrize(
    ("background", "subject", "suffix"),
    [([0], [255], "jpg"), ([0, 0, 0], [0, 128, 0], "png"), ([9, 9, 9, 0], [0, 0, 0, 255], "png")],
)
def test_a_region_gets_its_part_of_any_kind_of_mask(background, subject, suffix):
    for number in range(10):
        cv2.imwrite(f"given/a/{number}.{suffix}", np.uint8([[background] * 20 + [subject] * 12] * 32))
    row = extracted("mask", paths=["clips/a#xywh=8,0,8,8"]).read("a", [0])[0, 0, :, 0]
    assert row.tolist() == pytest.approx([0] * 4 + [255] * 12, abs=4)


def test_what_does_not_line_up_is_noted():
    for name in "bc":
        write_series(Path("clips", name), "img_", range(10))
    write_series(Path("given/a"), "", [0, 1])
    write_series(Path("given/b"), "", [1] * 10).joinpath("3.png").write_bytes(b"")
    shards = extracted("mask", paths=["clips/a", "clips/b", "clips/c"])
    assert [video.reason for video in shards.videos.values()] == [
        "2 images of mask are spread over 10 frames",
        "'3.png' cannot be read, so its frame is empty",
        "there are no images of mask, so that view is empty",
    ]
    assert shards.read("a", range(10))[:, 0, 0, 0].tolist() == [0] * 5 + [255] * 5


@pytest.mark.parametrize(
    ("numbers", "shown"),
    [([6, 7, 8, 9], "0000001111"), ([0, 1, 2, 4, 5, 6, 7, 8, 9], "1110111111"), ([4, 6], "0000111100")],
)
def test_masks_lie_on_the_frames_of_their_numbers(numbers, shown):
    for number in numbers:
        cv2.imwrite(f"given/a/{number:05d}.png", np.full((16, 16), 255, np.uint8))
    assert (extracted("mask").read("a", range(10))[:, 0, 0, 0] // 255).tolist() == list(map(int, shown))


@pytest.mark.parametrize("folder", ["given/{}/a", "given/a/{}"])
def test_flow_may_have_a_folder_per_axis(folder):
    write_series(Path(folder.format("u")), "frame", [160] * 9)
    write_series(Path(folder.format("v")), "frame", [128] * 9)
    along_x, along_y = extracted("flow").read("a", range(10)).mean((0, 1, 2))
    assert along_x > 140
    assert along_y == 128


def test_names_may_differ_by_a_suffix():
    folder = write_series(Path("given/b1_mask"), "", [0, 1])
    (video,) = with_precomputed([Video("b", "b1_color.avi", "", "", {})], {"mask": Path("given")})
    assert video.precomputed == {"mask": folder}


@pytest.mark.parametrize(
    ("paths", "view", "root", "message"),
    [
        (["walk/a.mp4", "run/a.mp4"], "flow", "given", "may belong to several videos"),
        (["clips/a"], "flow", "given", "given has no flow"),
        (["clips/a"], "mask", "clips", "clips has no mask"),
        (["clips/a", "given/a"], "mask", "given", "is listed as a video"),
    ],
)
def test_a_wrong_folder_is_refused(paths, view, root, message):
    with pytest.raises(DatasetError, match=message):
        with_precomputed([Video(path, path, "", "", {}) for path in paths], {view: Path(root)})
