import re
from collections.abc import Mapping
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING

import av
import numpy as np
import pytest
from scipy.special import softmax

from cocon.classifiers.clips.model import choose_threshold
from cocon.config.schema import Clip
from cocon.errors import ConfigError
from cocon.inference.labeller import Labeller
from cocon.inference.outputs.result import Result
from cocon.inference.outputs.results import Results
from cocon.inference.timeline import Segment, WindowScores, segments_of
from cocon.inference.views.features import FeatureExtractor
from cocon.inference.views.times import frame_times
from cocon.inference.views.windows import Windows
from cocon.own.tables.inputs import videos_from
from cocon.timelines.annotations.read import read_annotations
from cocon.timelines.recordings.listing import annotated_time
from tests.http_server import serving
from tests.inference.project import CLASSES, write_video
from tests.tables import read_csv
from tests.timelines.annotations.test_round_trip import submit

if TYPE_CHECKING:
    from playwright.sync_api import Page

A, B, C, UNSURE = (0.9, 0.05, 0.05), (0.05, 0.9, 0.05), (0.05, 0.05, 0.9), (0.4, 0.3, 0.3)


def timeline(p_WC: object, min_duration: float | None = None, pooled: int = 1) -> list[Segment]:
    """Of windows of 2 s that begin every second, at 10 frames a second."""
    p_WC = np.array(p_WC)
    windows_W2 = np.arange(len(p_WC))[:, None] + [0.0, 2.0]
    frames_F2 = frame_times(np.arange(10 * len(p_WC) + 11) / 10)
    return segments_of(
        frames_F2, windows_W2, lambda a, b: p_WC[a:b].mean(0), "abc", 0.6, min_duration, pooled
    )


def test_classes_meet_between_their_windows() -> None:
    assert [segment[:3] for segment in timeline([A] * 4 + [B] * 3)] == [(0, 4.5, "a"), (4.5, 8, "b")]


def test_where_it_is_unsure_there_is_no_class() -> None:
    first, unsure, last = timeline([A] * 3 + [UNSURE] * 4 + [A] * 3)
    assert (first.label, unsure.label, last.label) == ("a", None, "a")
    assert (unsure.start, unsure.end, unsure.score) == pytest.approx((3.6, 7.4, 0.58), abs=0.01)


def test_a_short_bout_is_smoothed_away() -> None:
    windows = [A] * 4 + [C] + [A] * 4
    assert [segment[:3] for segment in timeline(windows)] == [(0, 10, "a")]
    assert [segment.label for segment in timeline(windows, 0)] == ["a", "c", "a"]


def test_an_action_is_judged_as_a_whole() -> None:
    """Its beginning and its end are uncertain alone, and its neighbours do not dilute it."""
    windows = [B] * 4 + [UNSURE] * 2 + [A] * 4 + [UNSURE] * 2 + [C] * 4
    assert [segment.label for segment in timeline(windows)] == ["b", None, "a", None, "c"]
    segments = timeline(windows, pooled=8)
    assert [segment.label for segment in segments] == ["b", "a", "c"]
    assert [segment.score for segment in segments] == pytest.approx([0.9, 0.65, 0.9])


@pytest.mark.parametrize(("typical_frames", "pooled"), [(0, 3), (12, 3), (24, 3), (48, 6)])
def test_a_labeller_pools_one_and_a_half_training_videos(typical_frames: int, pooled: int) -> None:
    """One window has the feature 1, all others 0: a mean with it tells how many were pooled."""
    x_W1 = np.eye(21)[:, 10:11]
    times_W2 = 1.2 * np.arange(21)[:, None] + [0, 2.4]
    video = Windows("a", "ok", "", frame_times(np.arange(265) / 10), times_W2, {"rgb": x_W1})

    def probabilities(x: Mapping[str, np.ndarray]) -> np.ndarray:
        return np.hstack([x["rgb"], 1 - x["rgb"]])

    features = FeatureExtractor(Clip(blocks=8, frames_per_block=3, stride=1), {})
    scores = Labeller(features, ("a", "b"), ["rgb"], probabilities, 0.6, typical_frames).window_scores(video)
    assert [scores.probabilities[10, 0], *scores.pooled[:, 10, 0]] == pytest.approx(
        1 / np.arange(1, pooled + 1)
    )


@pytest.mark.parametrize("min_duration", [None, 0, 5])
def test_kept_scores_give_the_segments_that_the_features_give(
    min_duration: float | None, tmp_path: Path
) -> None:
    x_WC = np.random.default_rng(0).normal(0, 2, (600, 3)).astype(np.float32)
    times_W2 = 1.2 * np.arange(600)[:, None] + [0, 2.4]
    video = Windows("a", "ok", "", frame_times(np.arange(7213) / 10), times_W2, {"rgb": x_WC})
    features = FeatureExtractor(Clip(blocks=8, frames_per_block=3, stride=1), {})
    labeller = Labeller(features, ("a", "b", "c"), ["rgb"], lambda x: softmax(x["rgb"], 1), 0.6, 48)
    Results([Result("a", Path("a"), over_time=labeller.window_scores(video))], True).save(tmp_path / "a.npz")
    (kept,) = Results.load(tmp_path / "a.npz").decode(0.5, min_duration)

    def classify(first: int, last: int) -> np.ndarray:
        return np.asarray(softmax(video.mean(slice(first, last))["rgb"][0]))

    expected = segments_of(video.frames, times_W2, classify, "abc", 0.5, min_duration, 6)
    assert len(expected) > 20
    assert kept.segments == expected


@pytest.mark.parametrize("typical_frames", [10, 400])
def test_chunks_are_scored_as_the_whole_video(typical_frames: int) -> None:
    x_WC = np.random.default_rng(0).normal(0, 2, (90, 3)).astype(np.float32)
    times_W2, frames_F2 = np.arange(90)[:, None] + [0.0, 1.0], frame_times(np.arange(901) / 10)

    def chunk(first: int, stop: int) -> Windows:
        own_F2 = frames_F2[10 * first : 10 * stop].copy()
        own_F2[-1, 1] -= 0.02 * (stop < 90)  # a range ends before the next frame
        return Windows("a", "ok", "", own_F2, times_W2[first:stop], {"rgb": x_WC[first:stop]})

    features = FeatureExtractor(Clip(blocks=8, frames_per_block=3, stride=1), {})
    labeller = Labeller(features, tuple("abc"), ["rgb"], lambda x: softmax(x["rgb"], 1), 0.6, typical_frames)
    whole = labeller.window_scores(chunk(0, 90))
    joined = labeller.window_scores(chunk(0, 40), [chunk(40, 41), chunk(41, 88), chunk(88, 90)])
    np.testing.assert_equal(vars(joined), vars(whole))


def test_a_long_pause_does_not_swallow_an_action_of_its_likeliest_class() -> None:
    _, action, _ = segments = timeline([UNSURE] * 50 + [A] * 4 + [UNSURE] * 50, pooled=3)
    assert [segment.label for segment in segments] == [None, "a", None]
    assert (action.start, action.end) == pytest.approx((50.5, 54.5), abs=0.35)


@pytest.mark.parametrize("seed", range(5))
def test_segments_cover_the_video_and_none_is_short(seed: int) -> None:
    segments = timeline(np.random.default_rng(seed).dirichlet([0.3] * 3, 200), 2.5, pooled=3)
    assert (segments[0].start, segments[-1].end) == (0, 201)
    assert all(one.end == other.start and one.label != other.label for one, other in pairwise(segments))
    assert min(segment.end - segment.start for segment in segments) > 2.499


def test_a_single_frame_between_two_gaps_has_its_own_segment() -> None:
    frames_F2 = frame_times(np.array([0, 0.1, 0.2, 30, 60, 60.1, 60.2]))
    segments = segments_of(frames_F2, np.array([[0, 60.2]]), lambda *_: np.array(B), "abc", 0.6)
    np.testing.assert_allclose([segment[:2] for segment in segments], [(0, 0.3), (30, 30.1), (60, 60.2)])


@pytest.mark.parametrize(
    ("row", "expected"), [([0.8, 0.125, 0.075], 0.63), ([0.9, 0.0555, 0.0445], 0.56), ([0.6, 0.39, 0.01], 0)]
)
def test_the_threshold_lies_between_known_and_unknown_classes(row: list[float], expected: float) -> None:
    """Without the right class the next one would have 0.125 / 0.2, or 0.555. With 0.975 nothing tells them
    apart, and accepting the known ones counts more."""
    p_NC = np.array([np.roll(row, shift) for shift in range(3)])
    assert choose_threshold(p_NC, np.arange(3)) == expected


SEGMENTS = [Segment(0, 2, CLASSES[0], 0.9), Segment(2, 3, None, 0.6), Segment(3, 6, "</script>\n\nb", 0.7)]


def results_of(video: Path, segments: list[Segment], begin: float = 0) -> Results:
    times_12 = np.array([[begin, max(segment.end for segment in segments)]])
    scores = WindowScores(("a", "b", "c"), times_12, np.array([A]), times_12, np.zeros((0, 1, 3)), 0.5)
    return Results([Result(video.name, video, over_time=scores, segments=segments)], timeline=True)


def checked(predictions: Path) -> Path:
    """Edit a file as somebody would who has checked it, since unchanged predictions are no annotations."""
    if predictions.suffix == ".json":
        submit(predictions)
    predictions.write_text(re.sub("NOTE cocon_prediction.*", "", predictions.read_text()) + "\n")
    return predictions


def test_overlapping_segments_and_point_events_are_written_and_summed_up(tmp_path: Path) -> None:
    segments = [Segment(2, 5, "a", 1), Segment(3, 3, "b", 1), Segment(5, 7, None, 1), Segment(7, 8, "a", 1)]
    results = results_of(tmp_path / "v.mp4", segments, begin=1)
    results.save(tmp_path / "a.vtt")
    assert (
        "00:00:05.000\na\n\npoint-2\n00:00:03.000 --> 00:00:03.500\nb\n" in (tmp_path / "a.vtt").read_text()
    )
    results.save_summary(tmp_path / "a.csv")
    assert [list(row.values())[:6] for row in read_csv(tmp_path / "a.csv")] == [
        ["v.mp4", "a", "2", "4.000", "2.000", "1.000"],
        ["v.mp4", "b", "1", "0.000", "0.000", "2.000"],
        ["v.mp4", "c", "0", "0.000", "", ""],
    ]


@pytest.mark.parametrize("suffix", [".eaf", ".json"])
def test_a_timeline_of_a_range_is_read_back_as_annotations(suffix: str, tmp_path: Path) -> None:
    video = write_video(tmp_path / "videos" / "v.mp4", [0] * 90)
    results_of(video, [Segment(2, 5, "a", 1), Segment(3, 4, "b", 1)], begin=2).save(tmp_path / f"a{suffix}")
    read = read_annotations(checked(tmp_path / f"a{suffix}"), video.parent).annotations
    assert [(round(row.start), round(row.end), row.label) for row in read] == [
        (0, 2, ""),
        (2, 5, "a"),
        (3, 4, "b"),
        (5, 9, ""),
    ]


@pytest.mark.parametrize(("video", "suffix"), [("a.mp4#then=b.mp4", ".eaf"), ("a.mp4#xywh=0,0,8,8", ".json")])
def test_a_tool_gets_no_recording_that_it_cannot_show(video: str, suffix: str, tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="cannot hold a re"):
        results_of(Path(video), SEGMENTS).save(tmp_path / f"a{suffix}")


def test_a_player_reads_the_subtitles_as_text(tmp_path: Path) -> None:
    results_of(Path("a"), [*SEGMENTS, Segment(3599.9996, 3725.25, "late", 1.0)]).save(tmp_path / "a.vtt")
    with av.open(str(tmp_path / "a.vtt")) as container:
        stream = container.streams.subtitles[0]
        packets = [packet for packet in container.demux(stream) if packet.size]
        texts = [stream.decode(packet)[0].dialogue.decode() for packet in packets]  # type: ignore[attr-defined]
    assert [(packet.pts, packet.duration) for packet in packets] == [
        (0, 2000),
        (3000, 3000),
        (3600000, 125250),
    ]
    assert texts[0] == CLASSES[0]
    assert texts[1].startswith("</script>")


@pytest.mark.browser
def test_a_click_on_a_bar_seeks(tab: "Page", tmp_path: Path) -> None:
    from playwright.sync_api import expect

    video = write_video(tmp_path / "my videos" / '<a> #1?%20"ü.webm', [0] * 30 + [2] * 30)
    results_of(video, SEGMENTS).save(tmp_path / "pages" / "a.html")
    tab.goto((tmp_path / "pages" / "a.html").as_uri())
    tab.wait_for_function("document.querySelector('video').duration > 5")
    expect(tab.locator("h1")).to_have_text(f"Timeline of {video.name}")
    expect(tab.locator(".name").nth(1)).to_have_text(CLASSES[0])
    expect(tab.locator("#fault")).to_be_hidden()
    tab.locator("[data-start='3.000']").click()
    expect(tab.locator("video")).to_have_js_property("currentTime", 3)
    expect(tab.locator("#now")).to_contain_text("</script>")
    lane = tab.locator(".lane").last
    box = lane.bounding_box()
    assert box
    lane.click(position={"x": box["width"] / 6, "y": 5})
    assert tab.evaluate("document.querySelector('video').currentTime") == pytest.approx(1, abs=0.02)
    tab.evaluate("document.querySelector('video').play()")
    expect(tab.locator("#now")).to_contain_text("none of the classes", timeout=30_000)
    write_video(video, [0] * 60, pause=(0, 10))  # its clock begins at 10 s
    results_of(video, SEGMENTS).save(tmp_path / "pages" / "a.html")
    tab.reload()
    tab.wait_for_function("document.querySelector('video').duration > 5")
    tab.locator("[data-start='3.000']").click()
    expect(tab.locator("video")).to_have_js_property("currentTime", 13)
    expect(tab.locator("#now")).to_contain_text("</script>")
    tab.evaluate("Object.defineProperty(video, 'videoWidth', {value: 0}); video.load()")  # only sound
    expect(tab.locator("#fault")).to_be_visible()
    first, _ = (write_video(tmp_path / name, [0] * 25) for name in ("1.webm", "2.webm"))
    results_of(Path(f"{first}#then=2.webm&xywh=4,0,8,8"), SEGMENTS).save(tmp_path / "divided.html")
    tab.goto((tmp_path / "divided.html").as_uri())
    tab.locator("[data-start='3.000']").click()
    tab.wait_for_function("video.readyState && video.src.endsWith('2.webm') && video.currentTime == 0.5")
    tab.wait_for_function("document.querySelector('#region').viewBox.baseVal.width == video.videoWidth")
    tab.locator("[data-start='2.000']").click()
    expect(tab.locator("#now")).to_contain_text("none of the classes")
    tab.evaluate("video.play()")
    expect(tab.locator("#now")).to_contain_text("</script>", timeout=30_000)
    video.unlink()
    tab.goto((tmp_path / "pages" / "a.html").as_uri())
    expect(tab.locator("#fault")).to_be_visible()


@pytest.mark.browser
def test_without_range_requests_the_video_jumps_or_the_page_says_why(tab: "Page", tmp_path: Path) -> None:
    video = write_video(tmp_path / "a.webm", [0] * 60)
    results_of(video, SEGMENTS).save(tmp_path / "a.html")
    with serving() as server:
        server.ranges = False
        server.add("/a.webm", video.read_bytes())
        tab.goto(server.add("/a.html", (tmp_path / "a.html").read_bytes()))
        tab.wait_for_function("video.duration > 5")
        tab.locator("[data-start='3.000']").click()
        tab.wait_for_function("!video.seeking")
        has_jumped = tab.evaluate("video.currentTime") == 3
        assert tab.is_visible("#unseekable") != has_jumped
        is_firefox = "Firefox" in tab.evaluate("navigator.userAgent")
        assert is_firefox or not has_jumped, "only Firefox jumps within what it has loaded"


@pytest.mark.browser
def test_on_a_phone_the_lanes_stay_in_place_and_show_their_names(tab: "Page", tmp_path: Path) -> None:
    results_of(write_video(tmp_path / "a.webm", [0] * 60), SEGMENTS).save(tmp_path / "a.html")
    tab.set_viewport_size({"width": 390, "height": 800})
    tab.goto((tmp_path / "a.html").as_uri())
    before = tab.locator("main").bounding_box()
    tab.evaluate("document.querySelector('#now').textContent = 'a long caption '.repeat(9)")
    assert tab.locator("main").bounding_box() == before
    assert tab.locator(".name").evaluate_all("all => all.every(one => one.scrollWidth <= one.clientWidth)")


@pytest.mark.browser
@pytest.mark.parametrize(("width", "count"), [(1280, 5), (600, 3), (320, 2)])
def test_the_times_of_the_axis_stand_apart(tab: "Page", tmp_path: Path, width: int, count: int) -> None:
    results_of(write_video(tmp_path / "a.webm", [0] * 60), SEGMENTS).save(tmp_path / "a.html")
    tab.set_viewport_size({"width": width, "height": 800})
    tab.goto((tmp_path / "a.html").as_uri())
    boxes = [box for time in tab.locator(".axis span:visible").all() if (box := time.bounding_box())]
    assert len(boxes) == count
    assert all(left["x"] + left["width"] + 8 < right["x"] for left, right in pairwise(boxes))


@pytest.mark.parametrize("name", ["x.eaf", "x.csv", "two.vtt"])
def test_the_timeline_of_an_arena_is_read_back_as_that_arena_s(name: str, tmp_path: Path) -> None:
    folder = write_video(tmp_path / "rec" / "v.mp4", [0] * 30).parent
    (folder / "layout.csv").write_text("video,id,x,y,width,height\nv.mp4,one,0,0,16,16\nv.mp4,two,16,0,16,16")
    _, arena = videos_from([folder])
    (result,) = results_of(arena.path, [Segment(0, 1, None, 1), Segment(1, 3, "a", 1)])
    Results([replace(result, video=arena.id)], True).save(tmp_path / name)
    (events,) = annotated_time(folder, checked(tmp_path / name)).values()
    assert [event[:3] for event in events if event.label == "a"] == [("two", 1, 3)]
