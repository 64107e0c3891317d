"""Why a clip got its label."""

from pathlib import Path

import numpy as np
import pytest

import cocon
from cocon.datasets.manifest import Video
from cocon.inference.explanation.explain import explain
from cocon.inference.explanation.occlusion import Occluder
from cocon.inference.in_memory import write_losslessly
from cocon.inference.labeller import Labeller
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.views.features import FeatureExtractor
from cocon.video import Region, Span
from tests.inference.project import Project, write_video
from tests.inference.project import cocon as command


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_the_views_add_up_to_the_lead(
    project: Project, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.inference.explanation.explain._MAX_SECONDS", 0)
    folder = project.model(tmp_path / "model", ["rgb", "flow"], "--settings", "{keep_views: true}")
    video = write_video(Path("mixed.mp4"), [0] * 7 + [1] * 4)
    with cocon.load(folder) as model:
        (why,) = model.explain([video, "missing.mp4"])
        second, first = np.sort(model.predict_proba(video)[0])[-2:]
    assert set(why.views) == {"rgb", "flow"}
    assert sum(why.views.values()) == why.lead == pytest.approx(np.log(first / second), abs=1e-4)
    assert why.heat_map is None
    assert "name a range of it" in why.remarks[-1]


def test_the_place_and_the_moment_of_a_mark_are_found(model: Model, monkeypatch: pytest.MonkeyPatch) -> None:
    frames_THWC = np.random.default_rng(0).integers(60, 120, (22, 50, 100, 3), np.uint8)
    frames_THWC[16:18, 42:, :16] = 255
    write_losslessly(Path("a.mov"), frames_THWC, 10)
    predictions = []

    def brightest(self, view, shards, ids, clip):
        for video in ids:
            predictions.append(video)
            yield np.array([[shards.read(video, range(shards.videos[video].frames)).max() / 300]])

    monkeypatch.setattr(FeatureExtractor, "_features", brightest)
    labeller = Labeller(
        model.features, ("mark", "plain"), ["rgb"], lambda x: np.c_[x["rgb"], 1 - x["rgb"]], 0
    )
    ((_, (why,)),) = explain(Predictor(labeller), [Video("a", "a.mov", "", "", {}, span=Span(1, 2.2))])
    assert np.argwhere(why.heat_map > 0.5).tolist() == [[4, 0]]
    assert [moment[:2] for moment in why.moments if moment.drop > 0.5] == [pytest.approx((1.6, 1.8))]
    assert len(predictions) == 33


def test_the_cells_tile_the_picture_and_leave_its_bars() -> None:
    frames_THWC = np.zeros((2, 23, 40, 3), np.uint8)
    frames_THWC[:, :, 7:33:2] = 200
    clip = Occluder(frames_THWC, 10, 0, Region(7, 0, 26, 23))
    times_covered = sum(clip.without_cells([cell]) == 100 for cell in range(25))
    assert (times_covered[:, :, 7:33] == 1).all()
    assert times_covered.sum() == 2 * 23 * 26 * 3


def test_the_command_writes_the_page_and_the_usual_table(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    predict = ["predict", write_video(Path("red.mp4"), [0] * 6), "--model", folder]
    assert command(*predict, "--explain", "--output", "explained.csv") == 0
    assert command(*predict, "--output", "plain.csv") == 0
    assert Path("explained.csv").read_bytes() == Path("plain.csv").read_bytes()
    page = Path("explanation.html").read_text()
    assert page.count("data:image/jpeg") == 6
    assert "&lt;b&gt;&amp;red" in page
    assert command(*predict, "--explain", "--timeline") != 0
    assert "--explain is for the labels of whole clips" in capsys.readouterr().err
