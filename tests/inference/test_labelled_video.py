"""``--output labelled.mp4``: the written file is decoded, and compared with its source."""

import shutil
from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest
from PIL import features

from cocon.errors import CoConError
from cocon.inference.outputs.labelled_video import lettering, overlay, write
from cocon.inference.outputs.labelled_video.lettering import IllegibleError, render_text
from cocon.inference.outputs.result import NO_PERSON, UNFAMILIAR, Result
from cocon.inference.outputs.results import Results
from cocon.inference.persons.person import Person
from cocon.inference.timeline import WindowScores
from cocon.signals.clock import SignalFile
from cocon.timelines.prediction.scores import NONE, Segment
from cocon.video import Footage, Region, Span, duration, frame_times, open_video
from tests.inference.project import cocon, write_video

SCORES = {"sit": 0.1, "walk": 0.9}
TIMES = tuple(number / 10 for number in range(10))
BEEP = 0.6


def dark_video(path: Path, times: Sequence[float] = TIMES, sound: str = "", origin: float = 0.0) -> Path:
    """320 x 240 px. Its second of sound begins at the timestamp ``origin``, and is silent until BEEP."""
    with av.open(str(path), "w") as container:
        stream: Any = container.add_stream("mpeg4", rate=10, width=320, height=240)
        if sound:
            track: Any = container.add_stream(sound, rate=32000, layout="mono")
            seconds_N = np.arange(32000) / 32000
            samples_N = np.sin(3000 * seconds_N) * (seconds_N > BEEP) / 2
            samples = av.AudioFrame.from_ndarray(samples_N[None].astype(np.float32), "flt", "mono")
            samples.sample_rate, samples.time_base = 32000, Fraction(1, 32000)
            samples.pts = round(32000 * origin)
            container.mux([*track.encode(samples), *track.encode()])
        for time in times:
            frame = av.VideoFrame.from_ndarray(np.full((240, 320, 3), 30, np.uint8))
            frame.pts = round(10 * (origin + time))
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return path


def clip(video: Path, **changes: Any) -> Result:
    return replace(Result(video.name, video, scores=SCORES), **changes)


def timeline(video: Path, *segments: Segment) -> Result:
    span_12 = np.array([[segments[0].start, segments[-1].end]])
    scores = WindowScores(tuple(SCORES), span_12, np.zeros((1, 2)), span_12, np.zeros((0, 1, 2)), 0.5)
    return Result(video.name, video, over_time=scores, segments=segments)


def saved(*results: Result) -> Path:
    path = results[0].path.with_name("labelled.mp4")
    Results(results, results[0].over_time is not None).save(path)
    return path


def frames_of(video: Path) -> list[np.ndarray]:
    with open_video(video, as_displayed=True) as reader:
        return list(reader)


def shows(frame_HW3: np.ndarray, text: str, size: int = 12) -> bool:
    """Whether a frame has this whole text, dark on a light colour."""
    grey_HW = cv2.cvtColor(frame_HW3, cv2.COLOR_RGB2GRAY)
    return bool(cv2.matchTemplate(grey_HW, 255 - render_text(text, size), cv2.TM_CCOEFF_NORMED).max() > 0.9)


def frames_with(video: Path, text: str) -> list[int]:
    return [number for number, frame_HW3 in enumerate(frames_of(video)) if shows(frame_HW3, text)]


def beeps(video: Path) -> list[float]:
    """The timestamps at which a sound begins after a silence."""
    loud = []
    with av.open(str(video)) as container:
        for frame in container.decode(audio=0):
            loud += list(frame.time + np.flatnonzero(frame.to_ndarray()[0] > 0.2) / frame.sample_rate)
    return list(np.array(loud)[np.diff(loud, prepend=-1) > 0.2])


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return dark_video(tmp_path / "a.mp4")


def test_the_command_labels_a_video_also_from_kept_scores(
    folder: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    video = write_video(tmp_path / "a.mp4", [1] * 20)
    first, second, kept = tmp_path / "first.mp4", tmp_path / "second.mp4", tmp_path / "a.npz"
    options = ["--timeline", "--threshold", 0, "--output"]
    assert cocon("predict", video, "--model", folder, *options, first, "--output", kept) == 0
    assert cocon("predict", kept, *options, second) == 0
    assert frames_with(first, "=green") == frames_with(second, "=green") == list(range(20))
    assert frames_of(first)[0].shape == (8 * 32, 8 * 40, 3)
    assert first.read_bytes().index(b"moov") < first.read_bytes().index(b"mdat")
    assert "has changed" not in capsys.readouterr().err

    write_video(video, [0] * 30)
    assert cocon("predict", kept, *options, second) == 0
    assert "has changed since the prediction" in capsys.readouterr().err


def test_segments_overlap_points_linger_and_unscored_time_is_bare(video: Path) -> None:
    segments = [Segment(0.1, 0.3, "walk", 0.87), Segment(0.2, 0.2, "sit", 0.6), Segment(0.3, 0.9, None, 0.7)]
    output = saved(timeline(video, *segments))
    assert frames_with(output, "walk") == frames_with(output, "0.87") == [1, 2]
    assert frames_with(output, "sit") == [2, 3, 4, 5, 6]
    assert frames_with(output, NONE) == [7, 8]
    assert frames_of(output)[0].max() < 50 > frames_of(output)[9].max()


def test_a_label_ends_while_the_picture_stands_still(tmp_path: Path) -> None:
    output = saved(timeline(dark_video(tmp_path / "a.mkv", [0, 0.1, 5]), Segment(0, 2, "walk", 0.9)))
    assert [*frame_times(output)[:-1], duration(output)] == pytest.approx([0, 0.1, 2, 5, 5.1])
    assert frames_with(output, "walk") == [0, 1]


def test_ranges_and_arenas_have_their_own_times_and_places(video: Path) -> None:
    left, right = (Footage((video,), Region(x, 0, 160, 240)).path for x in (0, 160))
    walks = replace(clip(left), video="left@0.200-0.400")
    sits = replace(clip(right, scores={"sit": 1.0}), video="right@f7-end")
    output = saved(walks, sits)
    assert frames_with(output, "walk") == [2, 3]
    assert frames_with(output, "sit") == [7, 8, 9]
    assert shows(frames_of(output)[7][:, 160:], "sit")


def test_persons_in_one_corner_get_their_own_colours_and_whole_tags(video: Path) -> None:
    first = Person(1, Span(0, 1), np.zeros(1), np.array([[280, -10, 330, 100]]))
    second = Person(2, Span(0.5, 1), np.zeros(1), np.array([[290, 0, 320, 200]]))
    output = saved(clip(video, person=first), clip(video, person=second, scores={"sit": 1.0}))
    assert frames_with(output, "walk") == frames_with(output, "#1") == list(range(10))
    assert frames_with(output, "sit") == frames_with(output, "#2") == list(range(5, 10))
    frame_HW3 = frames_of(output)[5]
    assert frame_HW3[80, 280] == pytest.approx(np.array([112, 231, 255]), abs=40)
    assert frame_HW3[150, 290] == pytest.approx(np.array([255, 112, 190]), abs=40)


def test_a_long_label_leaves_room_for_its_score(video: Path) -> None:
    assert shows(frames_of(saved(clip(video, scores={"walk " * 40: 0.9})))[0], "... 0.90", 10)


def test_doubts_are_shown(video: Path) -> None:
    frame_HW3 = frames_of(saved(clip(video, reason=UNFAMILIAR)))[0]
    assert shows(frame_HW3, "0.90?")
    assert shows(frame_HW3, f"uncertain: {UNFAMILIAR}", 10)
    assert shows(frames_of(saved(clip(video, scores={}, reason=NO_PERSON)))[0], f"no label: {NO_PERSON}", 10)


@pytest.mark.parametrize(
    ("name", "sound", "origin", "times", "written"),
    [
        ("a.mp4", "aac", 0, (0.4, 0.5, 0.8, 0.9), ("aac", 32000)),
        ("a.mkv", "mp3", 100, TIMES, ("mp3float", 32000)),
        ("a.mkv", "flac", 100, TIMES[3:], ("aac", 48000)),
        ("a.ts", "mp2", 7, TIMES, ("aac", 48000)),
        ("a.avi", "pcm_s16le", 0, TIMES, ("aac", 48000)),
    ],
)
def test_frames_and_sound_keep_their_times(
    tmp_path: Path, name: str, sound: str, origin: float, times: Sequence[float], written: tuple[str, int]
) -> None:
    output = saved(clip(dark_video(tmp_path / name, times, sound, origin)))
    assert [*frame_times(output)[:-1], duration(output)] == pytest.approx([*times, 1], abs=0.002)
    assert beeps(output) == pytest.approx([BEEP], abs=0.005)
    with av.open(str(output)) as container:
        assert (container.streams.audio[0].name, container.streams.audio[0].rate) == written


def test_ambisonics_are_heard(tmp_path: Path) -> None:
    with av.open(str(tmp_path / "a.mkv"), "w") as container:
        stream: Any = container.add_stream("mpeg4", rate=1, width=320, height=240)
        track: Any = container.add_stream("libopus", 48000, {"mapping_family": "2"}, layout="ambisonic 1")
        seconds_N = np.arange(48000) / 48000
        samples_N4 = np.outer(np.sin(3000 * seconds_N) * (seconds_N > BEEP) / 2, [1, 0, 0, 0])
        samples = av.AudioFrame("flt", "ambisonic 1", 48000)
        samples.planes[0].update(samples_N4.astype(np.float32).tobytes())
        samples.sample_rate, samples.pts = 48000, 0
        container.mux([*track.encode(samples), *track.encode()])
        container.mux([*stream.encode(av.VideoFrame.from_ndarray(np.zeros((240, 320, 3), np.uint8)))])
    assert beeps(saved(clip(tmp_path / "a.mkv"))) == pytest.approx([BEEP], abs=0.02)


def test_a_camcorders_file_gets_a_low_level_and_no_combs(tmp_path: Path) -> None:
    with av.open(str(tmp_path / "a.dv"), "w") as container:  # FFmpeg gives 60,000 as its rate
        stream: Any = container.add_stream("dvvideo", 25, width=720, height=576)
        for number in range(5):
            picture_HW3 = np.zeros((576, 720, 3), np.uint8)
            for field in (0, 1):  # a bar moves between the fields too
                left = 40 * (2 * number + 1 - field)
                picture_HW3[field::2, left : left + 40] = 200
            container.mux(stream.encode(av.VideoFrame.from_ndarray(picture_HW3)))
    output = saved(clip(tmp_path / "a.dv"))
    with av.open(str(output)) as container:
        assert container.streams.video[0].codec_context.extradata[3] <= 31
    assert frame_times(output) == pytest.approx(np.arange(6) / 25, abs=0.002)
    before_HW3, after_HW3 = (frames_of(file)[2][200:400].astype(int) for file in (tmp_path / "a.dv", output))
    assert np.abs(np.diff(after_HW3, axis=0)).mean() < np.abs(np.diff(before_HW3, axis=0)).mean() / 10


def test_joined_files_share_a_clock_even_if_one_is_silent(video: Path) -> None:
    loud = dark_video(video.with_name("b.mp4"), sound="aac")
    output = saved(timeline(Footage((loud, video, loud)).path, Segment(1.9, 2.1, "walk", 0.9)))
    assert frames_with(output, "walk") == [19, 20]
    assert beeps(output) == pytest.approx([BEEP, 2 + BEEP], abs=0.005)


def test_a_folder_of_frames_keeps_the_rate_of_its_prediction(folder: Path, tmp_path: Path) -> None:
    (tmp_path / "frames").mkdir()
    for number in range(12):
        cv2.imwrite(str(tmp_path / "frames" / f"{number}.png"), np.zeros((24, 32, 3), np.uint8))
    options = ["--model", folder, "--rate", "video=4", "--output", tmp_path / "a.npz"]
    assert cocon("predict", tmp_path / "frames", *options) == 0
    assert frame_times(saved(*Results.load(tmp_path / "a.npz"))) == pytest.approx(np.arange(13) / 4)


@pytest.mark.parametrize(
    ("codec", "pixels", "tags", "rotation", "shape"),
    [
        ("png", "rgb24", {"width": 321, "height": 241}, 0, (242, 322)),
        ("mjpeg", "yuvj422p", {}, 0, (240, 320)),
        ("libx264", "yuv420p", {"colorspace": 1}, 90, (320, 240)),
        ("libx264", "yuv420p", {"sample_aspect_ratio": Fraction(3, 2)}, -90, (480, 240)),
        ("libx264", "yuv444p10le", {"colorspace": 1, "color_range": 2}, 0, (240, 320)),
        ("libx264", "yuv420p10le", {"colorspace": 9, "color_trc": 18, "color_primaries": 9}, 0, (240, 320)),
    ],
)
def test_the_picture_is_as_a_player_shows_it(
    tmp_path: Path, codec: str, pixels: str, tags: dict[str, Any], rotation: int, shape: tuple[int, int]
) -> None:
    quarters_HW3 = np.array([[[200, 40, 40], [40, 200, 40]], [[20, 20, 20], [230, 230, 230]]], np.uint8)
    with av.open(str(tmp_path / "a.mov"), "w") as container:
        stream: Any = container.add_stream(codec, 10, pix_fmt=pixels, **{"width": 320, "height": 240, **tags})
        stream.set_display_rotation(rotation)
        frame = av.VideoFrame.from_ndarray(quarters_HW3.repeat(120, 0).repeat(160, 1))
        container.mux([*stream.encode(frame), *stream.encode()])
    output = saved(clip(tmp_path / "a.mov"))
    (before_HW3,), (after_HW3,) = frames_of(tmp_path / "a.mov"), frames_of(output)
    assert after_HW3.shape[:2] == shape
    corners = np.ix_([50, -50], [50, -50])
    assert after_HW3[corners].astype(int) == pytest.approx(before_HW3[corners].astype(int), abs=5)
    assert shows(after_HW3, "walk")
    with av.open(str(output)) as container:
        assert (container.streams.video[0].name, container.streams.video[0].pix_fmt) == ("h264", "yuv420p")


def test_a_label_that_no_font_has_gets_a_number(video: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert shows(frames_of(saved(clip(video, scores={"sit": 0.1, "a\U000d1234": 0.9})))[0], "class 2")
    assert "as 'class 2', because no installed font has all the characters" in caplog.text


@pytest.mark.skipif(not hasattr(cv2, "FontFace"), reason="needs OpenCV 5")
@pytest.mark.parametrize("letters", ["ab", "üé", "жя", "走跑", "あの", "걷기"])
def test_these_scripts_need_no_installed_font(letters: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lettering, "_font_files", list)
    assert not np.array_equal(render_text(letters[0], 16), render_text(letters[1], 16))


def test_arabic_letters_are_joined() -> None:
    try:
        ink_HW = render_text("سلم", 40) > 100
    except IllegibleError as error:
        pytest.skip(error.message)
    assert cv2.connectedComponents(ink_HW.astype(np.uint8))[0] == 2  # with the background


@pytest.mark.parametrize("label", ["سلم", "क्रिया", "วิ่ง"])
def test_a_script_is_not_drawn_without_its_layout(label: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(features, "check", lambda feature: False)
    with pytest.raises(IllegibleError, match="needs the library FriBiDi"):
        render_text(label, 16)


def test_what_cannot_be_shown_is_refused(video: Path) -> None:
    missing = clip(video.with_name("b.mp4"))
    for results, sentence in [
        ([clip(video), missing], "holds one video, not 2"),
        ([missing], "needs the frames of .*b.mp4: file is missing"),
        ([replace(missing, video="<video 1>")], "was given in memory"),
        ([replace(missing, signals={"tracks": SignalFile(missing.path)})], "has only tracks"),
    ]:
        with pytest.raises(CoConError, match=sentence):
            saved(*results)
    with pytest.raises(CoConError, match="is one of the inputs"):
        Results([clip(Footage((missing.path, video)).path)], False).save(video)
    assert list(video.parent.iterdir()) == [video]


def test_a_long_video_shows_progress(
    video: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(write, "_MANY_FRAMES", 5)
    with caplog.at_level("INFO", "cocon"):
        saved(clip(video))
    assert caplog.messages == ["wrote 5 of 10 frames", "wrote 10 of 10 frames"]


def test_a_stop_leaves_no_file(video: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def stop(self: object, canvas: object, seconds: float) -> None:
        if seconds > 0.5:
            raise KeyboardInterrupt

    monkeypatch.setattr(overlay.Overlay, "draw", stop)
    with pytest.raises(KeyboardInterrupt):
        saved(clip(video))
    assert list(video.parent.iterdir()) == [video]


@pytest.mark.browser
@pytest.mark.skipif(not shutil.which("chromium"), reason="needs Chromium")
@pytest.mark.parametrize("sound", ["aac", "mp3", "flac"])
def test_a_browser_plays_it_on_the_clock_of_the_timeline(tmp_path: Path, sound: str) -> None:
    from playwright.sync_api import sync_playwright

    saved(timeline(dark_video(tmp_path / "a.mkv", TIMES[3:], sound, 100), Segment(0.6, 0.8, "walk", 0.9)))
    (tmp_path / "a.html").write_text('<video id="video" src="labelled.mp4" muted autoplay></video>')
    with sync_playwright() as driver:
        page = driver.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.goto((tmp_path / "a.html").as_uri())
        page.wait_for_function("video.ended && video.webkitAudioDecodedByteCount > 0")
        seek = """time => new Promise(shown => {
            video.requestVideoFrameCallback(shown);
            video.currentTime = time;
        })"""
        for seconds, has_label in [(0.45, False), (0.7, True)]:
            page.evaluate(seek, seconds)
            picture = np.frombuffer(page.locator("video").screenshot(), np.uint8)
            assert shows(cv2.imdecode(picture, cv2.IMREAD_COLOR_RGB), "walk") == has_label
