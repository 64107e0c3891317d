"""Why a clip got its label."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

import cocon
from cocon.datasets.manifest import Video
from cocon.inference.explanation.explain import explain, predict_copies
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
    folder = project.model(tmp_path / "model", ["rgb", "flow"])
    video = write_video(Path("mixed.mp4"), [0] * 7 + [1] * 4)
    with cocon.load(folder) as model:
        explanations = model.explain([video, "missing.mp4"])
        second, first = np.sort(model.predict_proba(video)[0])[-2:]
    explanations.save("why.html")
    (why,) = explanations
    assert set(why.views) == {"rgb", "flow"}
    assert sum(why.views.values()) == why.lead == pytest.approx(np.log(first / second), abs=1e-4)
    assert why.heat_map is None
    page = Path("why.html").read_text()
    assert f"is {why.lead:+.2f} in log-odds, the sum of these views" in page
    assert '<bdi>missing.mp4</bdi></p>\n  <p class="remark">It has no explanation: ' in page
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
    clip = Occluder(frames_THWC, 10, [0, 0.1, 0.2], Region(7, 0, 26, 23))
    times_covered = sum(clip.without_cells([cell]) == 100 for cell in range(25))
    assert (times_covered[:, :, 7:33] == 1).all()
    assert times_covered.sum() == 2 * 23 * 26 * 3


@pytest.mark.parametrize("fill_gaps", [False, True])
def test_moments_have_their_true_seconds_at_a_variable_rate(fill_gaps: bool) -> None:
    with av.open("uneven.mov", "w") as container:
        stream = container.add_stream("qtrle", 30, width=16, height=16, pix_fmt="rgb24")
        for tick in [*range(60), *range(60, 240, 6)]:  # 30 frames a second, and then 5
            frame = av.VideoFrame.from_ndarray(np.full((16, 16, 3), tick, np.uint8))
            frame.pts = tick
            frame.time_base = Fraction(1, 30)
            container.mux(stream.encode(frame))
    clip = Occluder.of(Video("a", "uneven.mov", "", "", {}), fill_gaps=fill_gaps)
    spans = np.array([clip.span_of(moment) for moment in clip.moments])
    shown = np.array([clip.picture_of(moment).mean() / 30 for moment in clip.moments])
    assert ((spans[:, 0] < shown) & (shown < spans[:, 1])).all()
    assert spans[:, 0] == pytest.approx(np.arange(6) * 1.3 if fill_gaps else [0, 0.5, 1, 1.5, 2, 5], abs=0.1)


def test_a_longer_clip_has_smaller_frames() -> None:
    write_losslessly(Path("a.mov"), np.zeros((1, 400, 400, 3), np.uint8), 10)
    video = Video("a", "a.mov", "", "", {})
    assert [Occluder.of(video, seconds).frames_THWC.shape[1] for seconds in (5, 30, 120)] == [360, 360, 180]


@pytest.mark.thorough
def test_a_stopped_command_resumes(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    videos = [write_video(Path(f"{colour}.mp4"), [colour] * 6) for colour in (0, 1)]
    predict = ["predict", *videos, "--model", folder, "--explain", "--output", "why.html"]
    covered = []

    def stopped_once(predictor, video, *others):
        covered.append(video.id)
        if len(covered) == 2:
            raise KeyboardInterrupt
        return predict_copies(predictor, video, *others)

    monkeypatch.setattr("cocon.inference.explanation.explain.predict_copies", stopped_once)
    assert command(*predict) != 0
    assert [path.name for path in Path().glob("*.html")] == ["why.partial.html"]
    first_section = Path("why.partial.html").read_text().removesuffix("</html>\n")
    assert command(*predict, "--output", "labels.csv") == 0
    assert covered == ["0.mp4", "1.mp4", "1.mp4"]
    assert {path.name for path in Path().glob("*why*")} == {"why.html", ".why.html.kept"}
    assert Path("why.html").read_text().startswith(first_section)
    assert Path("why.html").read_text().count("data:image/jpeg") == 12
    assert len(Path("labels.csv").read_text().splitlines()) == 3


@pytest.mark.thorough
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
    assert command(*predict, "--explain", "--output", "why.pdf") != 0
    assert "use .html for the explanations" in capsys.readouterr().err
    assert command(*predict, "--explain", "--timeline") != 0
    assert "--explain is for the labels of whole clips" in capsys.readouterr().err
