"""A model recognises the footage that it was fitted on."""

import shutil
from pathlib import Path

import pytest

from cocon.datasets.manifest import Video
from cocon.inference.metrics import AllSeenError, classification_metrics, describe, warn_if_unknown
from cocon.inference.saved_model.learned import Learned
from cocon.inference.timeline_metrics import scored_timelines
from cocon.signals.clock import SignalFile
from cocon.timelines.recordings.events import NONE
from cocon.video import Span
from tests.inference.project import write_video
from tests.inference.test_timeline_metrics import rows, timeline


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Two videos of 10 s, and a copy of the first."""
    monkeypatch.chdir(tmp_path)
    for seed, name in enumerate("ab"):
        write_video(Path(f"{name}.mp4"), [0] * 100, seed)
    shutil.copy("a.mp4", "copy.mp4")


def learned_of(path: str, span: Span | None = None) -> Learned:
    return Learned.model_validate_json(Learned.of([(Path(path), span)], {}).model_dump_json())


@pytest.mark.parametrize(
    ("trained", "trained_span", "given", "span", "expected"),
    [
        ("a.mp4", None, "copy.mp4", None, True),
        ("a.mp4", None, "b.mp4", None, False),
        ("a.mp4", None, "copy.mp4", Span(3, 3.1), True),
        ("a.mp4", Span(2, 4), "copy.mp4", None, True),
        ("a.mp4", Span(2, 2.1), "copy.mp4", None, True),
        ("a.mp4", Span(2, 4), "copy.mp4", Span(3, 8), True),
        ("a.mp4", Span(2, 4), "a.mp4", Span(3.9, 6), False),
        ("a.mp4#xywh=0,0,22,32", None, "copy.mp4#xywh=1,0,20,32", None, True),
        ("a.mp4#xywh=0,0,22,32", None, "a.mp4#xywh=18,0,22,32", None, False),
        ("a.mp4#xywh=0,0,22,32", None, "a.mp4", None, True),
        ("b.mp4#then=a.mp4", Span(12, 14), "copy.mp4", Span(2, 4), True),
        ("b.mp4#then=a.mp4", Span(12, 14), "b.mp4", None, False),
        ("a.mp4", None, "copy.mp4#then=b.mp4", Span(11, 14), False),
        ("gone.mp4", None, "lost.mp4", None, False),
    ],
)
def test_files_ranges_and_regions_are_known_by_their_content(
    trained: str, trained_span: Span | None, given: str, span: Span | None, expected: bool
) -> None:
    video = Video(given, given, "", "", {}, span=span)
    assert learned_of(trained, trained_span).among([video]) == [expected]


def test_a_model_says_what_it_cannot_know(caplog: pytest.LogCaptureFixture) -> None:
    warn_if_unknown(learned_of("a.mp4"))
    assert not caplog.text
    warn_if_unknown(None)
    metrics = classification_metrics(["x"], ["x"], ["x"], None)
    assert (metrics["accuracy"], metrics["learned"], metrics["others"]) == (1, None, None)
    assert "does not know its training videos" in caplog.text
    warn_if_unknown(learned_of("gone.mp4"))
    assert "does not know 1 of its training videos" in caplog.text


@pytest.mark.parametrize("how", ["pretrained", "pseudo_labelled"])
def test_footage_that_was_learned_without_labels_does_not_count(how: str) -> None:
    learned = Learned(**{how: learned_of("a.mp4")})
    is_learned = learned.among([Video(name, name, "", "", {}) for name in ("copy.mp4", "b.mp4")])
    metrics = classification_metrics(["x", "y"], ["x", "x"], ["x", "y"], is_learned)
    assert (metrics["accuracy"], metrics["n"], metrics["learned"]) == (0, 1, 1)
    assert "left out: 1 video that the model was trained on" in describe(metrics)
    with pytest.raises(AllSeenError, match="all of this footage"):
        classification_metrics(["x", None], ["x", "x"], ["x", "y"], is_learned)


def test_a_new_video_with_a_learned_file_of_another_modality_is_not_new() -> None:
    Path("imu.csv").write_text("x,y\n1,2\n")
    Path("other.csv").write_text("x,y\n3,4\n")
    learned = Learned(partners=Learned.of([(Path("a.mp4"), None), (Path("imu.csv"), None)], {}))
    videos = [
        Video("b", "b.mp4", "", "", {}, second_videos={"side": Path("copy.mp4")}),
        Video("b", "b.mp4", "", "", {}, signals={"imu": SignalFile(Path("imu.csv"))}),
        Video("b", "b.mp4", "", "", {}, signals={"imu": SignalFile(Path("other.csv"))}),
    ]
    assert learned.among(videos) == [True, True, False]
    adapted_to = Video("a", "a.mp4", "", "", {}, signals={"imu": SignalFile(Path("other.csv"))})
    assert Learned().with_videos([adapted_to]).among(videos) == [False, False, True]


def test_timelines_are_scored_without_the_learned_time() -> None:
    path = Path("copy.mp4").resolve()
    annotated = {path: rows((0, 4, "a"), (4, 6, NONE), (6, 10, "b"))}
    results = [timeline(path, (0, 4, "a"), (4, 9, None), (9, 10, "b"))]
    scored = scored_timelines(annotated, results, "ab", learned_of("a.mp4", Span(0, 5.9)))
    figures = scored.as_dict()
    assert (figures["frame_accuracy"], figures["seconds"], figures["learned"]) == pytest.approx((0.25, 4, 6))
    assert "left out: 6.0 s that the model was trained on" in scored.describe()
    with pytest.raises(AllSeenError):
        scored_timelines(annotated, results, "ab", learned_of("a.mp4"))
    assert scored_timelines(annotated, results, "ab", learned_of("b.mp4")).learned == 0
