"""Windows of live sources: scripted ones for the times, and real servers for the connections."""

import threading
import time
import traceback
import weakref
from collections.abc import Iterable, Iterator
from pathlib import Path
from unittest.mock import Mock

import av
import cv2
import numpy as np
import pytest

from cocon import system
from cocon.errors import DatasetError
from cocon.files.addresses import Address
from cocon.inference.streams import cameras, network, stream
from cocon.inference.streams.connection import BACKLOG, DAMAGED, Received
from cocon.inference.streams.stream import Source, Stream, Window, WindowSettings
from cocon.video import VideoError
from tests.inference.project import write_video
from tests.inference.streams.camera_server import SECRET, coloured, running_camera

SHORT = WindowSettings(0.3)
ONE_SECOND = WindowSettings(1.0)


@pytest.fixture(autouse=True)
def quick_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stream, "_FIRST_RETRY", 0.01)
    monkeypatch.setenv("no_proxy", "127.0.0.1")


def numbered(number: int, arrival: float, stamp: float | None = None, side: int = 1) -> Received:
    return Received(np.full((side, side, 3), number), stamp, arrival)


def numbers_in(window: Window) -> list[int]:
    return [frame[0, 0, 0] for frame in window.frames]


def window_after(frames: Iterable[Received], settings: WindowSettings = ONE_SECOND) -> Window:
    """The only window that is left for a caller who was busy while all frames came."""
    has_ended = threading.Event()

    def connect(*_: object) -> Iterator[Received]:
        try:
            yield from frames
        finally:
            has_ended.set()

    with Stream(Source("script", connect, is_file=True), settings) as windows:
        has_ended.wait()
        (window,) = windows
    return window


def first_window(source: int | str) -> Window:
    with Stream(Source.of(source), SHORT) as windows:
        return next(iter(windows))


def test_a_busy_caller_gets_the_newest_frames_at_the_wanted_rate() -> None:
    window = window_after((numbered(n, n / 30) for n in range(301)), WindowSettings(1.0, max_rate=10))
    assert numbers_in(window) == list(range(273, 301, 3))
    assert (window.rate, window.start, window.end) == pytest.approx((10, 9.1, 10))


def test_a_slow_camera_keeps_its_rate() -> None:
    window = window_after((numbered(n, 2 * n) for n in range(30)), WindowSettings(6.0, max_rate=10))
    assert (window.rate, numbers_in(window)) == (0.5, [27, 28, 29])


@pytest.mark.parametrize(("pause", "side"), [(2, 1), (0, 2)])
def test_no_window_spans_a_stall_or_a_change_of_size(pause: int, side: int) -> None:
    frames = [numbered(n, n / 10) for n in range(20)]
    frames += [numbered(n, n / 10 + pause, side=side) for n in range(20, 40)]
    assert numbers_in(window_after(frames[:28])) == list(range(10, 20))
    assert numbers_in(window_after(frames)) == list(range(30, 40))


def test_old_frames_are_freed() -> None:
    alive = weakref.WeakValueDictionary()
    counts = []

    def frames() -> Iterator[Received]:
        for number in range(1000):
            received = numbered(number, number / 10)
            alive[number] = received.frame
            counts.append(len(alive))
            yield received

    window_after(frames())
    assert max(counts) <= 13


def test_a_backlog_ends_the_connection_once_it_has_given_a_window() -> None:
    numbers = []

    def frames() -> Iterator[Received]:
        for number in range(100):
            numbers.append(number)
            yield numbered(number, number / 8)._replace(backlog=number / 2)

    with pytest.raises(DatasetError, match="this computer decodes it too slowly"):
        window_after(frames(), WindowSettings(2.0))
    assert numbers[-1] == 16


@pytest.mark.parametrize("speed", [0.4, 2.5])
def test_a_wrong_clock_is_named_once_and_windows_last_real_seconds(
    speed: float, caplog: pytest.LogCaptureFixture
) -> None:
    window = window_after(numbered(n, n / 10, speed * n / 10) for n in range(200))
    assert numbers_in(window) == list(range(190, 200))
    (message,) = caplog.messages
    assert "disagree with this computer's clock" in message


@pytest.mark.parametrize(
    ("left_out", "failure", "reason"),
    [
        ("", "", "the camera or the network leaves out frames"),
        (DAMAGED, "", DAMAGED),
        (BACKLOG, "", BACKLOG),
        ("", "it does not answer", "it does not answer"),
    ],
)
def test_the_reason_for_half_a_minute_without_a_window_is_said_once(
    left_out: str,
    failure: str,
    reason: str,
    caplog: pytest.LogCaptureFixture,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    seconds = 0
    has_passed = threading.Event()

    def connect(*_: object) -> Iterator[Received]:
        nonlocal seconds
        while seconds < 100:
            if seconds > 40:
                has_passed.wait(60)
            for number in range(8):
                yield numbered(0, seconds + number / 10, seconds + number / 10)._replace(left_out=left_out)
            seconds += 2 if not failure else 25
            if failure:
                raise VideoError(failure)
        yield from (numbered(1, seconds + n / 10, seconds + n / 10) for n in range(20))

    monkeypatch.setattr(stream, "time", Mock(monotonic=lambda: seconds))
    monkeypatch.setattr(stream, "_LONGEST_WAIT", 0.01)
    monkeypatch.setattr(
        caplog.handler, "filters", [lambda record: "no answer" not in record.msg or not has_passed.set()]
    )
    with Stream(Source("door", connect), ONE_SECOND) as windows:
        next(iter(windows))
    (message,) = [message for message in caplog.messages if "no answer" in message]
    assert message.startswith(f"no answer for door in 30 s (each needs 1.0 s without a gap): {reason}")


def test_motion_jpeg_has_no_stamps_and_is_scaled() -> None:
    with running_camera() as camera:
        received = next(network.network_frames(Address(camera.address), 16, threading.Event()))
    assert (received.stamp, received.frame.shape) == (None, (16, 20, 3))


@pytest.mark.parametrize("hangs_up", [True, False])
def test_a_lost_camera_is_reported_and_joined_again(
    hangs_up: bool, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(network, "_READ_TIMEOUT", 1.0)
    with running_camera() as camera:
        with Stream(Source.of(camera.address), SHORT) as windows:
            red = next(iter(windows))
            camera.frame = None
            camera.refusals = 2
            if hangs_up:
                camera.drop()
            while camera.refusals:
                time.sleep(0.01)
            camera.frame = coloured(2)
            blue = next(window for window in windows if window.frames[-1][0, 0].argmax() == 2)
        assert camera.has_lost_client.wait(60)
    assert {frame[0, 0].argmax() for frame in blue.frames} == {2}
    assert blue.start > red.end
    assert "/***0cab?*** is lost at" in caplog.text
    assert "after a gap of" in caplog.text


def test_a_refused_password_is_in_no_error_and_no_log_of_ffmpeg(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(1)
    av.logging.set_level(av.logging.TRACE)
    try:
        with running_camera() as camera, pytest.raises(DatasetError, match="password is wrong") as raised:
            first_window(camera.address.replace("admin", "guest"))
    finally:
        av.logging.set_level(None)
    shown = [caplog.text, repr(Source.of(camera.address)), *traceback.format_exception(raised.value)]
    assert SECRET not in "".join(shown)


def test_a_number_is_a_camera_unless_it_names_a_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def read() -> tuple[bool, np.ndarray]:
        time.sleep(0.03)
        return True, coloured(0)

    open_camera = Mock(return_value=Mock(read=read))
    monkeypatch.setattr(cv2, "VideoCapture", open_camera)
    monkeypatch.chdir(tmp_path)
    assert first_window("0").frames[0][0, 0].argmax() == 2, "OpenCV gives BGR"
    write_video(Path("short.mp4"), [1, 1]).rename("0")
    assert first_window("0").frames[0][0, 0].argmax() == 1
    open_camera.assert_called_once_with(0)
    open_camera.return_value.isOpened.return_value = False
    with pytest.raises(DatasetError, match="camera 0 cannot be watched: there is no such camera"):
        first_window(0)


def test_on_macos_the_main_thread_asks_for_the_camera_and_waits_for_the_answer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    questions = []

    def read() -> tuple[bool, np.ndarray]:
        time.sleep(0.03)
        return True, coloured(0)

    def open_camera(number: int) -> Mock:
        """As AVFoundation's: it fails until the user has answered, whom only the main thread can ask."""
        is_allowed = len(questions) == 3
        if not is_allowed and threading.current_thread() is threading.main_thread():
            questions.append(number)
        return Mock(read=read, isOpened=lambda: is_allowed)

    monkeypatch.setattr(cv2, "VideoCapture", open_camera)
    monkeypatch.setattr(system, "ASKS_FOR_CAMERA", True)
    monkeypatch.setattr(cameras, "_PAUSE", 0)
    assert first_window(0).frames
    questions.append(0)  # it is refused
    with pytest.raises(DatasetError, match="Privacy & Security"):
        first_window(0)
