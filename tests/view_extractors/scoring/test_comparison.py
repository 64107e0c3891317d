import json
from dataclasses import replace

import numpy as np
import pytest

from cocon.config.schema import MaskExtraction, PoseExtraction
from cocon.errors import AssetError
from cocon.registry.backends import BACKENDS
from tests.view_extractors.scoring.truths import save_truth
from view_extractors.base import Extractor
from view_extractors.cli import main
from view_extractors.flow.dis import Dis
from view_extractors.scoring import comparison

FRAMES, HEIGHT, WIDTH = 4, 96, 128


@pytest.fixture
def known(tmp_path, moving, write_video):
    """Two videos that move left by 2 px, with their truth, and the manifest."""
    flow = np.zeros((2, HEIGHT, WIDTH, 2), np.int16)
    flow[..., 0] = -2 * 64
    mask = np.zeros((FRAMES, HEIGHT, WIDTH), bool)
    mask[:, 30:60, 40:80] = True
    joints, rows = np.zeros((FRAMES, 17, 2), np.float32), "id,path\nunknown,nowhere.mp4\n"
    for name in ("a", "b"):
        path = write_video(tmp_path / "videos" / f"{name}.mp4", moving(FRAMES, HEIGHT, WIDTH, step=2))
        rows += f"{name},{path}\n"
        save_truth(tmp_path / "truth" / f"{name}.npz", mask, joints=joints, flow_index=[0, 2], flow=flow)
    (tmp_path / "manifest.csv").write_text(rows)
    return tmp_path


def command(root, *arguments):
    given = ["compare", "--manifest", root / "manifest.csv", "--truth", root / "truth", *arguments]
    return main([*map(str, given)])


@pytest.fixture
def two_methods(monkeypatch):
    methods = {name: BACKENDS["flow"][name] for name in ("dis", "farneback")}
    monkeypatch.setitem(BACKENDS, "flow", methods)


def test_every_backend_is_measured_against_the_truth(known, two_methods, capsys):
    assert command(known, "--views", "flow", "--output", known / "out.json") == 0
    written = json.loads((known / "out.json").read_text())
    assert written["videos"] == ["a", "b"]
    assert [row["backend"] for row in written["backends"]] == ["dis", "farneback"]
    for row in written["backends"]:
        assert row["figures"]["videos"] == 2
        stored_motion = 2 * 150 / HEIGHT
        assert row["figures"]["end-point error, still"] == pytest.approx(stored_motion)
        assert row["figures"]["end-point error on the person"] < 0.1 * stored_motion
        assert row["ms_per_frame"] > 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.split()[1] for line in lines] == ["dis", "farneback"]


def test_a_backend_that_cannot_run_is_named_and_the_others_go_on(known, two_methods, monkeypatch, capsys):
    def fail(self, resources):
        raise AssetError("the weights are nowhere")

    monkeypatch.setattr(Dis, "prepare", fail)
    monkeypatch.setattr(
        comparison, "to_install", lambda entry: "pip install it" if entry.name == "farneback" else ""
    )
    assert command(known, "--views", "flow") == 0
    reasons = [line.split(maxsplit=2)[2] for line in capsys.readouterr().out.splitlines()]
    assert reasons == ["the weights are nowhere", "not installed: pip install it"]


class Nobody(Extractor):
    view, backend, section, codec = "pose", "blazepose", PoseExtraction, "keypoints"

    def process(self, batch):
        return [np.zeros((0, 17, 3), np.float32) for _ in batch]


class WholeFrame(Extractor):
    view, backend, section = "mask", "blazepose", MaskExtraction

    def process(self, batch):
        return [self.encode(np.full((*self.stored_size, 1), 255, np.uint8)) for _ in batch]


@pytest.fixture
def two_persons(known, moving, write_video, monkeypatch):
    """One video of two persons, who fill the left and the right half but for a margin; the backends above."""
    for view, name in (("pose", "Nobody"), ("mask", "WholeFrame")):
        entry = replace(BACKENDS[view]["blazepose"], path=f"{__name__}:{name}", package="")
        monkeypatch.setitem(BACKENDS, view, {"blazepose": entry})
    root = known / "two"
    video = write_video(root / "videos" / "pair.mp4", moving(FRAMES, HEIGHT, WIDTH))
    (root / "manifest.csv").write_text(f"id,path\npair,{video}\n")
    persons = np.zeros((FRAMES, 2, HEIGHT, WIDTH), bool)
    persons[:, 0, 16:80, 8:56], persons[:, 1, 16:80, 72:120] = True, True
    y, x = np.mgrid[20:70:17j, 20:40:17j].reshape(2, 17, 17)[:, :, 0]
    joints = np.tile(np.stack([x, y], 1).astype(np.float32), (FRAMES, 2, 1, 1))
    joints[:, 0, [5, 11]] += 9
    save_truth(root / "truth" / "pair.npz", persons, joints=joints)
    return root


def test_videos_of_two_persons_have_a_table_of_their_own(known, two_persons, capsys):
    arguments = ["--two-persons", two_persons, "--views", "pose", "mask", "--output", known / "out.json"]
    assert command(known, *arguments) == 0
    written = json.loads((known / "out.json").read_text())
    assert (written["videos"], written["two_persons"]) == (["a", "b"], ["pair"])
    pose, mask = written["backends"]
    assert pose["figures"]["detection rate"] == 0
    assert pose["several"]["persons"] == 2 * FRAMES
    assert pose["several"]["persons found"] == 0
    assert mask["several"]["persons covered"] == 1
    assert mask["several"]["IoU"] == pytest.approx(2 * 64 * 48 / (HEIGHT * WIDTH), rel=0.03)
    first, second = capsys.readouterr().out.split("several persons in a frame:")
    assert "detection rate" in first
    assert "persons covered, the smaller 1" in second


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--truth elsewhere", "has ground truth in"),
        ("--manifest two/manifest.csv --truth two/truth", "has several persons in a frame"),
        ("--two-persons .", "has one person in a frame"),
        ("--two-persons empty", "there is no video in the folder"),
        ("--videos 0", "--videos must be at least 1"),
    ],
)
def test_mistakes_are_explained(known, two_persons, monkeypatch, capsys, arguments, message):
    monkeypatch.chdir(known)
    (known / "empty" / "videos").mkdir(parents=True)
    assert command(known, "--views", "mask", *arguments.split()) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(("there", "count", "chosen"), [(11, 6, "013579"), (3, 6, "012"), (5, 1, "0")])
def test_videos_are_chosen_evenly(tmp_path, monkeypatch, there, count, chosen):
    monkeypatch.setitem(BACKENDS, "flow", {})
    (tmp_path / "manifest.csv").write_text("id,path\n" + "".join(f"{i},x.mp4\n" for i in range(there)))
    for i in range(there):
        (tmp_path / f"{i}.npz").touch()
    options = ["--truth", tmp_path, "--views", "flow", "--videos", count, "--output", tmp_path / "out.json"]
    assert command(tmp_path, *options) == 0
    assert json.loads((tmp_path / "out.json").read_text())["videos"] == list(chosen)
