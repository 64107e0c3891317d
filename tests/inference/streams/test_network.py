"""What cameras send, from a server on this machine."""

import contextlib
import io
import itertools
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from unittest.mock import Mock

import av
import cv2
import numpy as np
import pytest

from cocon.errors import DatasetError
from cocon.files.addresses import Address
from cocon.inference.streams import packets
from cocon.inference.streams.clock import FrameClock
from cocon.inference.streams.connection import BACKLOG, DAMAGED, Received, in_real_time, with_jumps_marked
from cocon.inference.streams.motion_jpeg import pictures_in
from cocon.inference.streams.network import network_frames
from cocon.inference.streams.stream import Source, Stream, WindowSettings
from tests.http_server import serving
from tests.inference.streams.camera_server import SECRET, coloured

JPEGS = [cv2.imencode(".jpg", coloured(colour)[..., ::-1])[1].tobytes() for colour in range(3)]
MULTIPART = b"HTTP/1.1 200 OK\r\nContent-Type: multipart/x-mixed-replace;boundary=edge\r\n\r\n"
OK = b"HTTP/1.1 200 OK\r\n\r\n"
FRAGMENTS = {"movflags": "empty_moov+default_base_moof+frag_every_frame"}


@pytest.fixture(autouse=True)
def no_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")


@contextlib.contextmanager
def answering(answer: bytes, stays_open: bool = False) -> Iterator[tuple[str, list[bytes]]]:
    """Give every request of HTTP or RTSP one answer. Yield the host, and the first lines of the requests."""
    requests: list[bytes] = []
    has_ended = threading.Event()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError):
                while lines := list(itertools.takewhile(bytes.strip, self.rfile)):
                    requests.append(lines[0])
                    sequence = b"".join(line for line in lines if line.startswith(b"CSeq"))
                    self.wfile.write(answer.replace(b"\r\n", b"\r\n" + sequence, 1))
                    if not sequence:
                        break
                if stays_open:
                    has_ended.wait(60)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}", requests
        finally:
            has_ended.set()
            server.shutdown()


def first_frames(answer: bytes, count: int, path: str = "/video") -> list[Received]:
    """The first frames of a connection that stays open. A single one must do."""
    with answering(answer, stays_open=True) as (host, requests):
        connection = network_frames(Address(f"http://{host}{path}"), 0, threading.Event())
        frames = list(itertools.islice(connection, count))
    connection.close()
    assert len(requests) == 1
    return frames


def refusal(address: str) -> str:
    with pytest.raises(DatasetError) as raised, Stream(Source.of(address), WindowSettings(60)) as windows:
        next(iter(windows))
    assert SECRET not in str(raised.value)
    return str(raised.value)


def encoded(container_format: str, options: dict[str, str] | None = None, codec: str = "libx264") -> bytes:
    """Four seconds of noise."""
    content = io.BytesIO()
    with av.open(content, "w", container_format, options) as container:
        stream = container.add_stream(codec, 10, {"tune": "zerolatency"}, width=48, height=32)
        stream.pix_fmt = "yuvj420p" if codec == "mjpeg" else "yuv420p"
        for picture_HW3 in np.random.default_rng(0).integers(0, 255, (40, 32, 48, 3), np.uint8):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(picture_HW3)))
        container.mux(stream.encode())
    return content.getvalue()


def sized(content: bytes, size: int = 0) -> bytes:
    return b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (size or len(content), content)


PARTS: dict[str, Callable[[bytes], bytes]] = {
    "boundary last": lambda jpeg: b"Content-Type: image/jpeg\r\n\r\n" + jpeg + b"\r\n--edge\r\n",
    "image/jpg": lambda jpeg: b"--edge\r\nContent-Type: image/jpg\r\n\r\n" + jpeg + b"\r\n",
    "text/plain": lambda jpeg: b"--edge\r\nContent-Type: text/plain\r\n\r\n" + jpeg + b"\r\n",
    "no dashes or line break": lambda jpeg: b"edgeContent-Type: image/jpeg\r\n\r\n" + jpeg,
    "bare line feeds": lambda jpeg: b"--edge\nContent-Type: image/jpeg\n\n" + jpeg + b"\n",
    "wrong length": lambda jpeg: b"--other\r\nContent-Length: 99\r\n\r\n" + jpeg + b"\r\n",
    "padded": lambda jpeg: bytes(9) + jpeg + bytes(99),
    "raw": lambda jpeg: jpeg,
}


@pytest.mark.parametrize("manner", PARTS)
def test_sloppy_motion_jpeg_gives_each_picture_at_once(manner: str) -> None:
    frames = first_frames(MULTIPART + b"".join(map(PARTS[manner], JPEGS)), 3, "/faststream.jpg")
    assert [received.frame[0, 0].argmax() for received in frames] == [0, 1, 2]


@pytest.mark.parametrize("size", [1, 2, 3, 7, 10_000])
def test_pictures_are_found_wherever_the_bytes_are_cut(size: int) -> None:
    thumbnail = b"\xff\xe1" + (len(JPEGS[1]) + 2).to_bytes(2, "big") + JPEGS[1]
    pictures = [JPEGS[0][:2] + thumbnail + JPEGS[0][2:], JPEGS[1][:-2], JPEGS[2]]
    content = JPEGS[0][300:] + b"".join(pictures) + b"\xff\xe0\xff\xff" + JPEGS[0]
    chunks = (content[start : start + size] for start in range(0, len(content), size))
    assert list(pictures_in(chunks)) == [*pictures, JPEGS[0]]


@pytest.mark.parametrize("container_format", ["mp4", "mpegts", "flv", "matroska", "h264"])
def test_an_endless_stream_is_no_file(container_format: str) -> None:
    options = {"mp4": FRAGMENTS, "matroska": {"live": "1"}}.get(container_format)
    first, second = first_frames(OK + encoded(container_format, options), 2, "/live.mp4")
    if container_format == "h264":
        assert first.stamp is None
    else:
        assert second.stamp - first.stamp == pytest.approx(0.1)


def test_segments_are_fetched_before_they_are_due_and_expire() -> None:
    playlist = "#EXTM3U\n#EXT-X-TARGETDURATION:1\n" + "".join(f"#EXTINF:0.2,\n{name}.ts\n" for name in "abc")
    with serving() as server:
        server.files = dict.fromkeys(["/a.ts", "/b.ts", "/c.ts"], encoded("mpegts"))
        connection = network_frames(
            Address(server.add("/live.m3u8", playlist.encode())), 0, threading.Event()
        )
        assert next(connection).frame.shape == (32, 48, 3)
        while ("/c.ts", "bytes=0-") not in server.asked:
            time.sleep(0.01)
        server.files["/live.m3u8"] += b"#EXT-X-ENDLIST\n"
        connection.close()


@pytest.mark.parametrize(
    ("interval", "jump", "gaps"),
    [(0.1, 600, [20]), (0.1, 5, [20]), (0.1, -600, []), (2, 0, [1]), (2, 20, [1, 20])],
)
def test_segments_go_on_at_once_after_a_jump(
    monkeypatch: pytest.MonkeyPatch, interval: float, jump: float, gaps: list[int]
) -> None:
    """The first interval of a slow camera is a gap as well, since its rate is not yet known."""
    now = [0.0]

    def wait(seconds: float) -> None:
        now[0] += max(seconds, 0)

    monkeypatch.setattr("cocon.inference.streams.connection.time", Mock(monotonic=lambda: now[0]))
    frames = (Received(np.array(n), n * interval + jump * (n >= 20), now[0]) for n in range(40))
    clock = FrameClock()
    paced = in_real_time(with_jumps_marked(frames), Mock(wait=wait))
    timed = [known for received in paced for known in clock.advance(received)]
    assert now[0] == pytest.approx((38 if jump else 39) * interval)
    assert [number for number, known in enumerate(timed) if known.gap is not None] == gaps
    assert len(timed) == 40


def test_a_stream_may_declare_a_huge_length() -> None:
    with answering(sized(encoded("mp4", FRAGMENTS), 2**31 - 1)) as (host, _):
        assert next(network_frames(Address(f"http://{host}/"), 0, threading.Event())).frame.any()


@pytest.mark.parametrize(
    ("path", "answer", "message"),
    [
        ("/", lambda: sized(b"<html>Log in</html>"), "something else than video"),
        ("/", lambda: OK + "<html>Grüß dich</html>".encode(), "something else than video"),
        ("/", lambda: OK + b'<HTML><img src="/stream"></HTML>', "something else than video"),
        ("/", lambda: OK + b"<?xml?><MPD>", "cannot read the protocol DASH"),
        ("/snapshot.jpg", lambda: sized(JPEGS[0]), "not of a snapshot"),
        ("/snapshot.cgi", lambda: OK + JPEGS[0], "not of a snapshot"),
        ("/a.png", lambda: sized(cv2.imencode(".png", coloured(0))[1].tobytes()), "not of a snapshot"),
        ("/video", lambda: sized(encoded("matroska")), "it is a file"),
        ("/video", lambda: sized(encoded("avi", codec="mjpeg")), "it is a file"),
        ("/live.mp4", lambda: sized(encoded("mp4", FRAGMENTS | {"movflags": "+empty_moov"})), "it is a file"),
        ("/video", lambda: OK + encoded("flv"), "it is a file"),
    ],
)
def test_addresses_of_other_things_than_streams(path: str, answer: Callable[[], bytes], message: str) -> None:
    if "DASH" in message and av.ContainerFormat("dash").is_input:
        pytest.skip("this build of PyAV has DASH")
    with answering(answer()) as (host, _):
        text = refusal(f"http://{host}{path}")
    assert message in text
    assert ("download" in text) == (message == "it is a file")


@pytest.mark.parametrize("scheme", ["http", "rtsp"])
@pytest.mark.parametrize(
    ("offers", "message"),
    [
        (['Digest realm="a", algorithm="SHA-256"'], "Digest with SHA-256, which FFmpeg lacks"),
        (["Digest algorithm=MD5", "Digest algorithm=SHA-512-256"], "Digest with SHA-512-256"),
        (["NTLM"], "by NTLM"),
        (["Digest algorithm=SHA-256", "Digest algorithm=MD5"], "the password is wrong"),
        (['Digest realm="a"'], "the password is wrong"),
        (["Negotiate", 'Basic realm="a"'], "the password is wrong"),
    ],
)
def test_the_password_is_blamed_only_if_it_was_tried(scheme: str, offers: list[str], message: str) -> None:
    headers = "".join(f"WWW-Authenticate: {offer}\r\n" for offer in offers)
    with answering(f"{scheme.upper()}/1.0 401 Unauthorized\r\n{headers}\r\n".encode()) as (host, _):
        text = refusal(f"{scheme}://admin:{SECRET}@{host}/video?token={SECRET}")
    assert message in text
    assert ("password" in text) == ("password" in message)


def test_a_protocol_that_pyav_lacks_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(av, "open", Mock(side_effect=av.error.ProtocolNotFoundError(1, "Protocol not found")))
    for scheme in ("srt", "webrtc"):
        text = refusal(f"{scheme}://127.0.0.1:9/?passphrase={SECRET}")
        assert f"cannot read the protocol {scheme}" in text
        assert "RTSP" in text
        assert "password" not in text


def test_a_frame_tells_why_those_before_it_are_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(packets, "time", Mock(monotonic=lambda: 10))
    waiting = [(JPEGS[0], 8), (JPEGS[0], 9.5), (JPEGS[1], 10), (JPEGS[0][:200], 10), (JPEGS[2], 10)]
    arrived = [(av.Packet(picture), arrival) for picture, arrival in waiting]
    track = packets.Track(iter([]), av.CodecContext.create("mjpeg", "r"))
    frames = packets.decoded(track, arrived, 0, threading.Event())
    assert [(frame.backlog, frame.left_out) for frame in frames] == [(0.5, BACKLOG), (0, ""), (0, DAMAGED)]
