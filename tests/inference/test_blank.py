"""A blank picture has no class, and its time is not observed."""

import csv
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import numpy as np
import pytest

import cocon
from cocon.cli import main
from cocon.inference.live import WindowLabeller
from cocon.inference.outputs.results import Results
from cocon.inference.predictor import Predictor
from cocon.inference.saved_model.load import Model
from cocon.inference.streams.stream import Window
from cocon.inference.views.blank import BLANK, MOSTLY_BLANK, PARTLY_BLANK
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.given_frames import GivenFrames
from cocon.inference.views.windows import Windows
from cocon.registry.views import MOBILENET
from cocon.video import open_video
from tests.inference.project import CLASSES, CLIP, FPS, write_video
from tests.releases.archives import unpacked
from tests.video_files import moving, write


@pytest.fixture(scope="module")
def loaded(folder: Path) -> Iterator[cocon.VideoClassifier]:
    with cocon.load(folder, "cpu").set_params(verbose=False) as model:
        yield model


def frames_of(path: Path, fps: int = FPS) -> np.ndarray:
    with open_video(path) as video:
        return np.array([instant.frame for instant in video.instants(fps)])


def save(path: Path, frames_THWC: np.ndarray, fps: int) -> Path:
    return write(path, list(frames_THWC), times=range(0, 1000 * len(frames_THWC) // fps, 1000 // fps))


def filmed(path: Path, colour: int, seconds: int, *black: tuple[float, float]) -> Path:
    """A video of one class, which is black from each start to its end."""
    frames_THWC = frames_of(write_video(path, [colour] * seconds * FPS))
    for start, end in black:
        frames_THWC[round(start * FPS) : round(end * FPS)] = 0
    return save(path, frames_THWC, FPS)


def window_of(frames_THWC: np.ndarray, rate: int) -> Window:
    size = frames_THWC.shape[2], frames_THWC.shape[1]
    return Window(list(frames_THWC), rate, 0, len(frames_THWC) / rate, datetime.now(UTC), size)


def test_a_blank_clip_has_a_row_without_a_label_and_is_no_failure(folder: Path, tmp_path: Path) -> None:
    clips = [filmed(tmp_path / "black.mp4", 0, 1, (0, 1)), filmed(tmp_path / "late.mp4", 2, 3, (0, 2))]
    table = tmp_path / "labels.csv"
    assert main(["predict", *map(str, clips), "--model", str(folder), "--output", str(table)]) == 0
    black, late = csv.DictReader(table.read_text("utf-8-sig").splitlines())
    assert (black["label"], black["score"], black["reason"]) == ("", "", BLANK)
    assert (late["label"], late["reason"]) == (CLASSES[2], PARTLY_BLANK)


def test_python_gives_it_no_class_and_no_explanation_but_an_embedding(
    loaded: cocon.VideoClassifier, tmp_path: Path
) -> None:
    black = filmed(tmp_path / "black.mp4", 0, 1, (0, 1))
    assert loaded.predict(black).tolist() == [None]
    assert np.isnan(loaded.predict_proba(black)).all()
    assert loaded.timeline(black) == []
    assert loaded.explain(black).unreadable == {str(black): BLANK}
    assert np.isfinite(loaded.embed(black)).all()


def test_blank_time_has_no_bout_but_counts_for_the_latency(
    loaded: cocon.VideoClassifier, tmp_path: Path
) -> None:
    video = filmed(tmp_path / "a.mp4", 1, 10, (0, 2), (4, 4.8), (6, 6.2), (9, 10))
    loaded.annotate(f"{video}@1-10", timeline=True).save(tmp_path / "scores.npz")
    results = Results.load(tmp_path / "scores.npz").decode(threshold=0, min_duration=1)
    segments = results[0].segments
    assert [segment.label for segment in segments] == [CLASSES[1]] * 2, "a flash divides no bout"
    assert np.array([segment[:2] for segment in segments]) == pytest.approx(np.array([[2, 4], [4.8, 9]]))
    row = next(row for row in results.summary() if row["label"] == CLASSES[1])
    assert (row["latency"], row["observed_duration"], row["share"]) == pytest.approx((1, 6.2, 1))


@pytest.mark.parametrize(("seconds", "reason"), [(4, BLANK), (3, MOSTLY_BLANK), (1, PARTLY_BLANK)])
def test_the_reason_says_how_much_is_blank(seconds: float, reason: str) -> None:
    frames_F2 = np.array([[0.0, 1], [1, 2], [2, 3], [3, 4]])
    windows = Windows("a", "ok", "", frames_F2, np.array([[0.0, 4]]), {"rgb": np.ones((1, 2))})
    assert windows.without_blank(np.array([[0.0, seconds]])).reason == reason


def test_a_stream_answers_a_blank_window_without_a_label(model: Model) -> None:
    grey_THWC = np.full((FPS, 48, 64, 3), 128, np.uint8)
    (result,) = WindowLabeller(Predictor.of_model(model))(window_of(grey_THWC, FPS))
    assert (result.usable, result.label, result.reason) == (True, None, BLANK)


def test_frames_that_need_no_file_lose_their_blank_time_too(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FeatureExtractor, "_by_student", lambda *_: {})
    features = FeatureExtractor(CLIP, {MOBILENET: {"fps": FPS, "side": 32, "jpeg_quality": 90}})
    frames = [np.zeros_like(moving(1)[0])] * 60 + moving(60)
    videos = [GivenFrames("a", "", "", "", {}, pictures=part, fps=30) for part in (frames[:60], frames)]
    black, late = features.of_videos(videos, [MOBILENET])
    assert (black.usable, black.reason) == (False, BLANK)
    assert late.span == pytest.approx([2, 4])


@pytest.mark.thorough
def test_a_model_of_recordings_keeps_its_bouts_around_blank_time(tmp_path: Path) -> None:
    project = unpacked("0.9.0", tmp_path)
    frames_THWC = frames_of(project / "rec/arena_1.mp4", 5)
    frames_THWC[45:50] = 0
    frames_THWC[140:] = 0
    save(tmp_path / "new.mp4", frames_THWC, 5)
    with cocon.load(project / "results/rec/model", "cpu") as loaded:
        results = loaded.annotate(tmp_path / "new.mp4", timeline=True)
    freezing = [segment[:2] for segment in results[0].segments if segment.label == "freeze"]
    assert freezing[0] == pytest.approx((10, 15.2), abs=0.15), "it freezes from 9.2 s on"
    assert results.summary()[0]["observed_duration"] == pytest.approx(27)
    with Model(project / "results/rec") as model:
        (result,) = WindowLabeller(Predictor.of_model(model, timeline=True))(window_of(frames_THWC[-75:], 5))
    assert (result.usable, result.label, result.reason) == (True, None, BLANK)
