"""Nothing is computed twice for a picture that has not changed, and no movement is lost."""

import json
from collections.abc import Iterable, Iterator

import cv2
import numpy as np
import pytest

from cocon.registry.views import FLOW_ZERO
from cocon.shards import Shard
from cocon.video import Instant
from cocon.video.unchanged import with_repeats
from tests.tiny_published import tiny_model
from tests.video_files import RATE, moving, write
from tests.view_extractors.test_fps import views
from view_extractors.base import Once
from view_extractors.cli import main
from view_extractors.networks.litert import LiteRt
from view_extractors.published import extractor as published

ROOM = (moving(1, 240, 320)[0] // 2 + 60).astype(np.uint8)
FPS = 10


def filmed(scenes: Iterable[np.ndarray], noise: float = 4.0, rate: float = RATE) -> Iterator[np.ndarray]:
    """Yield RGB frames as from a cheap camera: with noise (sigma in grey levels), 4 % flicker and a clock."""
    random = np.random.default_rng(0)
    grain = None
    for number, scene in enumerate(scenes):
        height, width = scene.shape[:2]
        if grain is None:
            grain = random.normal(0, noise, (2 * height, 2 * width, 3)).astype(np.float32)
        top, left = random.integers((height, width))
        light = scene * np.float32(1 + 0.04 * np.sin(1.3 * number))
        frame = (light + grain[top : top + height, left : left + width]).clip(0, 255).astype(np.uint8)
        clock = "10:{:02}:{:02}".format(*divmod(int(number / rate + 0.4), 60))
        cv2.putText(frame, clock, (4, height // 12), cv2.FONT_HERSHEY_SIMPLEX, height / 480, (255, 255, 255))
        yield frame


def with_person(x, y=120, height=12, contrast=40):
    """The room with an upright shape, whose place may lie between pixels."""
    shape = np.zeros(ROOM.shape, np.uint8)
    shape[y : y + height, : height // 3] = contrast
    return cv2.subtract(ROOM, cv2.warpAffine(shape, np.array([[1, 0, x], [0, 1, 0]], float), (320, 240)))


def new_frames(frames):
    """Which of the frames are computed."""
    instants = (Instant(frame, time=number / FPS) for number, frame in enumerate(frames))
    shown = [instant.frame for instant in with_repeats(instants, lambda each: each)]
    assert len(shown) == len(frames)
    return np.array([ours is theirs for ours, theirs in zip(shown, frames, strict=True)])


@pytest.mark.parametrize(("noise", "divisor"), [(0, 1), (4, 1), (12, 1), (1, 8)])
def test_noise_flicker_and_a_clock_are_no_change(noise, divisor):
    new = new_frames(list(filmed([ROOM // divisor] * 120, noise, FPS)))
    assert new[0]
    assert not new[55:].any(), "a clock is known after three ticks"


@pytest.mark.parametrize("y", [120, 8], ids=["anywhere", "beside the clock"])
def test_a_distant_person_is_followed_in_every_frame(y):
    scenes = [ROOM] * 43 + [with_person(120 + step / 2, y) for step in range(40)] + [ROOM] * 30
    new = new_frames(list(filmed(scenes, 4, FPS)))
    assert new[43:84].all()
    assert not new[-5:].any()


@pytest.mark.parametrize("y", [120, 8], ids=["anywhere", "beside the clock"])
def test_a_slow_drift_adds_up(y):
    places = 120 + np.arange(200) / 40
    new = new_frames(list(filmed([with_person(x, y) for x in places], 4, FPS)))
    shown = np.maximum.accumulate(np.where(new, places, 0))
    assert (places - shown).max() < 1.5, "px"
    assert new.mean() < 0.5


def test_a_small_subject_that_stirs_once_a_second_is_no_clock():
    places = [120, 120, 120, 120, 120, 123, 120, 123, 120, 120] * 8
    assert new_frames([with_person(x) for x in places]).reshape(8, FPS)[:, 5:9].all()


def test_a_slow_pan_a_lamp_and_a_colour_are_changes():
    pan = [
        cv2.warpAffine(moving(9, 240, 320)[0], np.array([[1, 0, -x / 2], [0, 1, 0]]), (300, 240))
        for x in range(20)
    ]
    assert new_frames(pan).all()
    red, green = (np.full((24, 32, 3), colour, np.uint8) for colour in ((200, 49, 100), (49, 126, 100)))
    for before, after in ((ROOM, ROOM // 2), (red, green)):
        assert new_frames([before.copy() for _ in range(10)] + [after])[-2:].tolist() == [False, True]


def test_once_computes_a_repeat_neither_within_nor_across_batches():
    once, asked = Once(), []
    a, b = [1], [1]

    def numbered(batch):
        asked.extend(batch)
        return range(len(asked) - len(batch), len(asked))

    assert [once(numbered, batch) for batch in ([a, a, b], [], [b], [b, a])] == [[0, 0, 1], [], [1], [1, 2]]


@pytest.mark.parametrize("rate", [[], ["--fps", "10"]])
def test_a_movement_is_stored_as_without_skipping_and_a_rest_has_no_flow(tmp_path, rate):
    pan = moving(10, 48, 64)
    video = write(tmp_path / "a.mp4", [pan[0]] * 40 + pan + [pan[-1]] * 40)
    ours, every = views(video, tmp_path / "a", "--skip-unchanged", *rate), views(video, tmp_path / "b", *rate)
    times = every[0].times("a")[: every[0].videos["a"].frames]
    moves, rests = np.flatnonzero((times >= 1.6) & (times < 2)), np.flatnonzero(times > 2.6)
    for one, other in zip(ours, every, strict=True):
        assert one.parameters == other.parameters | {"skip_unchanged": True}
        np.testing.assert_array_equal(one.times("a"), other.times("a"))
        np.testing.assert_array_equal(one.read("a", moves[1:]), other.read("a", moves[1:]))
    np.testing.assert_array_equal(ours[1].read("a", moves[:1]), every[1].read("a", moves[:1]))
    assert (ours[1].read("a", rests) == FLOW_ZERO).all()


def test_a_published_model_does_not_see_a_still_picture_again(tmp_path, monkeypatch):
    calls = []

    def encode(frames_TCHW):
        calls.append(len(frames_TCHW))
        return frames_TCHW.mean((2, 3))

    monkeypatch.setattr(published, "_encoder", lambda *_: encode)
    settings = json.dumps({"model": str(tiny_model(tmp_path / "m"))})
    video = write(tmp_path / "a.mp4", moving(1) * 300)
    command = ["published", video, "--settings", settings, "--output", tmp_path / "m.h5", "--skip-unchanged"]
    assert main(list(map(str, command))) == 0
    assert calls == [8, 8], "of five segments"
    assert len(Shard(tmp_path / "m.h5").embeddings("a")) == 300


@pytest.mark.usefixtures("movenet_weights")
@pytest.mark.thorough
def test_a_person_who_lies_still_stays_without_the_networks(tmp_path, shared_data, monkeypatch):
    from cocon.video import decode

    calls, run = [], LiteRt.__call__
    monkeypatch.setattr(LiteRt, "__call__", lambda *arguments: calls.append(1) or run(*arguments))
    *_, lying = decode(shared_data / "sets" / "ur_fall" / "videos" / "fall-03-cam0.mp4")
    video, pose, mask = (
        write(tmp_path / "a.mp4", list(filmed([lying] * 250))),
        tmp_path / "p.h5",
        tmp_path / "m.h5",
    )
    command = ["pose", video, "--output", pose, "--also", "mask", mask, "--fps", 10, "--skip-unchanged"]
    assert main([*map(str, command), "--device", "cpu"]) == 0
    assert len(calls) <= 2 * 30, "of two networks and 100 frames"
    assert all(len(persons) for persons in Shard(pose).keypoints("a")[40:])
    assert Shard(mask).read("a", [99]).max() > 128


def test_only_views_that_read_no_detail_get_frames_that_were_scaled_early(tmp_path):
    video = write(tmp_path / "a.mp4", [cv2.resize(frame, (640, 480)) for frame in moving(3)])
    stored = {}
    for options in ([], ["--scale-early"]):
        rgb, flow = (tmp_path / f"{view}{len(options)}.h5" for view in ("rgb", "flow"))
        command = ["rgb", video, "--output", rgb, "--settings", "{short_side: 300}", "--also", "flow", flow]
        command += ["--also-settings", "flow", "{short_side: 60, compute_short_side: 60}", *options]
        assert main(list(map(str, command))) == 0
        assert Shard(flow).videos["a"].source_height == 480
        stored[bool(options)] = [Shard(path).read("a", range(3)).astype(int) for path in (rgb, flow)]
    np.testing.assert_array_equal(stored[True][0], stored[False][0])
    assert 0 < np.abs(stored[True][1] - stored[False][1]).mean() < 1
