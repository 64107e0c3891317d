"""Streams of GStreamer's RTSP server: make test-rtsp."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from cocon.errors import DatasetError
from cocon.inference.streams.stream import Source, Stream, WindowSettings
from tests.inference.streams.camera_server import SECRET

pytestmark = pytest.mark.rtsp

PYTHON = os.environ.get("COCON_TESTS_GSTREAMER", "")
H264 = "openh264enc gop-size=12 ! rtph264pay"
JPEG = "jpegenc ! rtpjpegpay"
SETTINGS = WindowSettings(1.0, short_side=60)


@pytest.fixture(scope="module", autouse=True)
def gstreamer() -> None:
    check = [PYTHON, "-c", "import gi; gi.require_version('GstRtspServer', '1.0')"]
    if not os.path.exists(PYTHON) or subprocess.run(check, check=False).returncode:
        pytest.skip("COCON_TESTS_GSTREAMER must name a Python with GStreamer's RTSP server: make test-rtsp")


@contextlib.contextmanager
def serving(colour: str, codec: str, port: int = 0) -> Iterator[tuple[subprocess.Popen[bytes], int]]:
    frames = "video/x-raw,format=I420,width=160,height=120,framerate=12/1"
    pipeline = f"videotestsrc is-live=true pattern={colour} ! {frames} ! {codec}"
    command = [PYTHON, Path(__file__).with_name("rtsp_server.py"), str(port), f"{SECRET}@#", pipeline]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            yield server, int(server.stdout.readline())
        finally:
            server.kill()


def source_at(port: int, password: str = f"{SECRET}@%23") -> Source:
    return Source.of(f"rtsp://admin:{password}@127.0.0.1:{port}/live")


@pytest.mark.parametrize("codec", [H264, JPEG])
def test_a_restarted_server_is_joined_again(codec: str, caplog: pytest.LogCaptureFixture) -> None:
    with serving("red", codec) as (server, port), Stream(source_at(port), SETTINGS) as windows:
        red = next(window for window in windows if window.start > 0.5)
        server.kill()
        server.wait()
        with serving("blue", codec, port):
            blue = next(window for window in windows if window.frames[-1][0, 0].argmax() == 2)
    assert (red.rate, len(red.frames), red.frames[0].shape) == (12, 12, (60, 80, 3))
    assert red.end - red.start == pytest.approx(11 / 12, abs=0.02), "the times are those of the stamps"
    assert {frame[0, 0].argmax() for frame in blue.frames} == {2}
    assert blue.start > red.end
    assert f"rtsp://***@127.0.0.1:{port}/***2476 is lost" in caplog.text
    assert SECRET not in caplog.text


def test_a_frozen_server_counts_as_lost(caplog: pytest.LogCaptureFixture) -> None:
    with serving("red", H264) as (server, port), Stream(source_at(port), SETTINGS) as windows:
        before = next(iter(windows))
        server.send_signal(signal.SIGSTOP)
        while "is lost" not in caplog.text:
            time.sleep(0.1)
        server.send_signal(signal.SIGCONT)
        next(window for window in windows if window.start > before.end + 5)
    assert "after a gap" in caplog.text


def test_a_wrong_password() -> None:
    with (
        serving("red", H264) as (_, port),
        Stream(source_at(port, "wrong"), SETTINGS) as windows,
        pytest.raises(DatasetError, match="the user or the password is wrong"),
    ):
        next(iter(windows))
