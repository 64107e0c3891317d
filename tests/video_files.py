"""Makes videos, whole and broken, for the decoder's tests and benchmarks."""

import struct
from collections.abc import Callable, Sequence
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np

HEIGHT = 96
WIDTH = 128
FRAMES = 40
GROUP = 10  # frames from one keyframe to the next
RATE = 25

_MATRIX = struct.Struct(">9i")
_ONE = 1 << 16  # 1.0 in the fixed-point format of a display matrix


def moving(frames: int = FRAMES, height: int = HEIGHT, width: int = WIDTH) -> list[np.ndarray]:
    """Return RGB frames (height, width, 3) of a window that moves over a smooth random texture."""
    noise = np.random.default_rng(0).normal(size=(height, width + 2 * frames, 3)).astype(np.float32)
    smooth = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 30, 220, cv2.NORM_MINMAX)
    wide = smooth.astype(np.uint8)
    return [np.ascontiguousarray(wide[:, 2 * i : 2 * i + width]) for i in range(frames)]


def write(
    path: Path,
    frames: Sequence[np.ndarray] | None = None,
    codec: str = "libx264",
    pixels: str = "yuv420p",
    *,
    times: Sequence[int] | None = None,
    options: dict[str, str] | None = None,
    container: dict[str, str] | None = None,
    before: Callable[[av.container.OutputContainer], Sequence[av.Packet]] | None = None,
    setup: Callable[[av.video.stream.VideoStream], object] | None = None,
) -> Path:
    """Encode frames (default: :func:`moving`), at ``times`` (ms) or 25 per second.

    ``before`` may add other streams and returns their packets; ``setup`` sees the stream before it is opened.
    """
    frames = moving() if frames is None else frames
    quality = {"crf": "14", "preset": "veryfast", "bf": "2"} if codec == "libx264" else {}
    with av.open(f"file:{path}", "w", options=container or {}) as output:
        others = before(output) if before else []
        stream = output.add_stream(codec, rate=RATE, options=quality | (options or {}))
        stream.height, stream.width = frames[0].shape[:2]
        stream.pix_fmt = pixels
        stream.thread_count = 1
        stream.codec_context.gop_size = GROUP
        stream.bit_rate = 2_000_000
        if times is not None:
            stream.codec_context.time_base = Fraction(1, 1000)
        if setup:
            setup(stream)
        stream.codec_context.open()
        output.start_encoding()
        output.mux(others)
        for number, picture in enumerate(frames):
            frame = av.VideoFrame.from_ndarray(picture, format="rgb24")
            if times is not None:
                frame.pts = times[number]
                frame.time_base = Fraction(1, 1000)
            output.mux(stream.encode(frame))
        output.mux(stream.encode(None))
    return path


def silence(path: Path, codec: str = "pcm_s16le", covered: bool = False) -> Path:
    """Write a file with silent audio and no video; ``covered`` adds a cover picture."""
    with av.open(str(path), "w") as output:
        stream = output.add_stream(codec, rate=44100, layout="mono")
        pictures = cover(output) if covered else []
        output.start_encoding()
        output.mux(pictures)
        for _ in range(20):
            frame = av.AudioFrame.from_ndarray(np.zeros((1, 1152), np.int16), format="s16", layout="mono")
            frame.rate = 44100
            output.mux(stream.encode(frame))
        output.mux(stream.encode(None))
    return path


def cover(output: av.container.OutputContainer) -> list[av.Packet]:
    """Add a black JPEG as an attached picture; returns its packets."""
    stream = output.add_stream("mjpeg", rate=1)
    stream.height = 32
    stream.width = 32
    stream.pix_fmt = "yuvj420p"
    stream.disposition = av.stream.Disposition.attached_pic.value
    frame = av.VideoFrame.from_ndarray(np.zeros((32, 32, 3), np.uint8), format="rgb24")
    frame.pts = 0
    return [*stream.encode(frame), *stream.encode(None)]


def subtitles(output: av.container.OutputContainer) -> list[av.Packet]:
    """Add a stream of subtitles; returns its packets."""
    packet = av.Packet(b"words")
    packet.stream = output.add_mux_stream("subrip")
    packet.pts = 0
    packet.dts = 0
    packet.duration = 400
    packet.time_base = Fraction(1, 1000)
    return [packet]


def splice(path: Path, old: bytes, new: bytes, after: bytes = b"") -> Path:
    """Overwrite bytes in place, the first time that ``old`` follows ``after``."""
    assert len(old) == len(new)
    data = path.read_bytes()
    offset = data.index(old, data.index(after))
    path.write_bytes(data[:offset] + new + data[offset + len(old) :])
    return path


def turn(path: Path, a: int, b: int, c: int, d: int) -> Path:
    """Write a display matrix into the track header of an MP4 file."""
    identity = _MATRIX.pack(_ONE, 0, 0, 0, _ONE, 0, 0, 0, 1 << 30)
    matrix = _MATRIX.pack(a * _ONE, b * _ONE, 0, c * _ONE, d * _ONE, 0, 0, 0, 1 << 30)
    return splice(path, identity, matrix, after=b"tkhd")


def start_later(path: Path, frames: int) -> Path:
    """Let the edit list of an MP4 file (time scale 12800) begin after some frames."""
    data = path.read_bytes()
    offset = data.index(b"elst") + 4 + 4 + 4 + 4  # version, count, duration
    begin = int.from_bytes(data[offset : offset + 4]) + frames * 12800 // RATE
    path.write_bytes(data[:offset] + begin.to_bytes(4) + data[offset + 4 :])
    return path


def copy_from(source: Path, path: Path, keyframe: int, start: float) -> Path:
    """Copy the coded frames of an MP4 file from this keyframe on (0: the first), without decoding them.

    An edit list hides what is shown before ``start`` (s of the source).
    """
    with av.open(str(source)) as given, av.open(str(path), "w") as output:
        stream = given.streams.video[0]
        copied = output.add_stream_from_template(stream)
        begin = round(start / stream.time_base)
        keyframes = -1
        for packet in given.demux(stream):
            keyframes += packet.is_keyframe
            if packet.dts is not None and keyframes >= keyframe:
                packet.pts -= begin
                packet.dts -= begin
                packet.stream = copied
                output.mux(packet)
    return path


def cover_first(path: Path) -> Path:
    """Move the box with the cover of an MP4 file before its tracks, so that it becomes stream 0."""
    data = path.read_bytes()
    moov = data.index(b"moov") - 4
    track = data.index(b"trak", moov) - 4
    extra = data.index(b"udta", moov) - 4
    end = moov + int.from_bytes(data[moov : moov + 4])
    path.write_bytes(data[:track] + data[extra:end] + data[track:extra] + data[end:])
    return path


def twin(path: Path) -> Path:
    """Return the path at which :func:`damaged` keeps the undamaged file."""
    return path.with_name(f"whole{path.suffix}")


def damaged(path: Path, edit: Callable[[bytearray], object]) -> Path:
    """Change the bytes of a file; keeps the undamaged one as :func:`twin`."""
    data = path.read_bytes()
    twin(path).write_bytes(data)
    broken = bytearray(data)
    edit(broken)
    path.write_bytes(broken)
    return path


def keep(fraction: float) -> Callable[[bytearray], None]:
    """Return an edit for :func:`damaged` that keeps only this fraction of a file."""

    def edit(data: bytearray) -> None:
        del data[int(len(data) * fraction) :]

    return edit


def zero(begin: float, length: int) -> Callable[[bytearray], None]:
    """Return an edit that zeroes ``length`` bytes at the fraction ``begin``, like an unreadable sector."""

    def edit(data: bytearray) -> None:
        offset = int(len(data) * begin)
        data[offset : offset + length] = bytes(length)

    return edit


def remove(begin: float, length: int) -> Callable[[bytearray], None]:
    """Return an edit that deletes ``length`` bytes at the fraction ``begin``, like a lost packet."""

    def edit(data: bytearray) -> None:
        offset = int(len(data) * begin)
        del data[offset : offset + length]

    return edit


def huge_header(path: Path, width: int, height: int) -> Path:
    """Write an intact Motion-JPEG AVI whose headers claim frames of another size."""
    write(path, moving(3), "mjpeg", "yuvj420p")
    data = bytearray(path.read_bytes())
    header = data.index(b"strf") + 12
    data[header : header + 8] = struct.pack("<ii", width, height)
    main = data.index(b"avih") + 8 + 32
    data[main : main + 8] = struct.pack("<ii", width, height)
    offset = 0
    while (offset := data.find(b"\xff\xc0", offset)) >= 0:  # the frame header of each JPEG
        data[offset + 5 : offset + 9] = struct.pack(">HH", height, width)
        offset += 9
    path.write_bytes(data)
    return path
