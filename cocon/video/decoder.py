"""Decodes a video frame by frame, so that frame i is the same instant for every reader."""

from __future__ import annotations

import contextlib
import errno
import itertools
import os
import stat
import struct
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import av
import numpy as np
from av.video.reformatter import VideoReformatter

from cocon.errors import CoConError
from cocon.video.whole import HEAD_BYTES, Declared, WholeFrames, error_text

#: irregular intervals per regular one that a stream of constant rate may have
_IRREGULAR = 0.05
#: s; Matroska keeps milliseconds
_ROUNDING = 0.002
#: frames per second of a video that does not say
USUAL_FPS = 25.0

#: grey levels below which a frame is dark, and up to which it is amplified
_DARK_MEAN, _DARK_HIGHLIGHTS, _MOST_GAIN = 56, 128, 16
#: pixels along the shorter side that tell how bright a frame is
_SAMPLES = 45
#: px; a header can declare any size, and memory for one frame of it is allocated at once
MAX_PIXELS = 8192 * 4352
#: what a decoder checks (``err_detect``), where it is not the usual: MPEG-1 and 2 take the zeros behind a
#: picture for damage, and Motion JPEG marks no frame
_REPORTS = {"mjpeg": "crccheck+explode", "mpeg1video": "crccheck", "mpeg2video": "crccheck"}
#: "videos" that are a picture, or text
_NO_VIDEO = ("_pipe", "image2", "tty")
#: there is no such file, or a link leads nowhere or to itself
_NOWHERE = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ENAMETOOLONG)


def period_of(seconds: float, fps: float) -> int:
    """The number of the period of ``1 / fps`` s that a time lies in; its first frame stands for a period."""
    return int(seconds * fps + 1e-6)


def share_kept(rate: float, fps: float) -> float:
    """The share of the frames of a video with ``rate`` frames/s that ``fps`` frames/s keep; 0 keeps all."""
    return min(1.0, fps / (rate or USUAL_FPS)) if fps else 1.0


@dataclass
class Times:
    """Checks whether the times of a stream's frames are regular.

    Attributes:
        rate: frames per second that the file declares.
        elapsed: seconds from the first frame to the last one. An interval counts as declared unless it is
            clearly another one, and times are in order: containers round them, and AVI has those of decoding.
    """

    rate: float
    elapsed: float = 0.0
    _frames: int = 0
    _first: float | None = None
    _last: float = 0.0
    _ordered: bool = True
    _regular: int = 0
    _irregular: int = 0

    def add(self, time: float | None) -> None:
        """The next frame is shown at this time (s), if the file says so."""
        declared = 1 / (self.rate or USUAL_FPS)
        self.elapsed += declared if self._frames else 0.0
        self._frames += 1
        if time is None:
            return
        if self._first is None:
            self._first = self._last = time
            return
        interval, self._last = time - self._last, time
        self._ordered &= interval > 0
        if self._ordered and abs(interval - declared) > _ROUNDING:
            self.elapsed += interval - declared
        if abs(interval * self.rate - 1) < 0.5:
            self._regular += 1
        else:
            self._irregular += 1

    @property
    def average(self) -> float:
        """Frames per second of times that are irregular but in order; else 0."""
        is_regular = self._irregular <= _IRREGULAR * self._regular
        if is_regular or not self._ordered or self._first is None:
            return 0.0
        return (self._regular + self._irregular) / (self._last - self._first)


class VideoError(CoConError):
    """A file of which not one frame can be decoded; the message has the reason, without the file's name."""


class VideoMissingError(VideoError):
    """There is no such file."""


class Instant(NamedTuple):
    """A frame of a video that may be one of a few.

    Attributes:
        frame: RGB ``uint8`` (height, width, 3).
        pair: on request, the frame and the next one of the video; at the end, the last two.
    """

    frame: np.ndarray
    pair: tuple[np.ndarray, ...] = ()

    def brightened(self) -> Instant:
        """The same, amplified if the frame is dark: as a whole, and in its brightest twentieth.

        The pair has the frame's gain: flow needs constant light.
        """
        step = max(1, min(self.frame.shape[:2]) // _SAMPLES)
        values = np.sort(self.frame[::step, ::step], axis=None, kind="stable")
        light = max(values.mean() / _DARK_MEAN, values[-len(values) // 20 :].mean() / _DARK_HIGHLIGHTS)
        gain = 1 / max(light, 1 / _MOST_GAIN)
        if gain <= 1:
            return self
        levels = np.rint(np.arange(256) * gain).clip(0, 255).astype(np.uint8)
        return Instant(levels[self.frame], tuple(levels[frame] for frame in self.pair))


class VideoReader:
    """An open video: iterate over it once to get its frames.

    Frames are RGB ``uint8`` of shape ``(height, width, 3)``, in order of presentation, upright (the quarter
    turns and mirrorings that cameras write are applied), all of the size of the first one, decoded one at a
    time: memory does not grow with the length. A frame that is damaged, or predicted from a damaged one, is
    left out and nothing is put in its place; after the last frame, ``reason`` then lists what is missing.

    Attributes:
        path: the file.
        rate: frames per second that the file declares.
        frames: decoded so far.
        height: px, known from the first frame on.
        width: px, known from the first frame on.
    """

    def __init__(self, path: Path, whole: WholeFrames) -> None:
        self.path = path
        self.rate = whole.declared.rate
        self.frames = self.height = self.width = 0
        self._whole = whole
        self._resized = ""
        self._times = Times(self.rate)
        self._reformatter = VideoReformatter()
        if not whole.stream.codec_context.width:
            whole.first_fault = f"no size in the header, or more than {MAX_PIXELS} px"

    def __iter__(self) -> Iterator[np.ndarray]:
        return itertools.starmap(self._picture, self._counted_frames())

    def instants(self, fps: float = 0.0, *, pairs: bool = False) -> Iterator[Instant]:
        """The first frame of every ``1 / fps`` s; the others are decoded, but not made into pictures.

        Args:
            fps: frames per second, at most: no frame is repeated. 0: all frames.
            pairs: whether each comes with the pair of neighbours that shows its motion.
        """
        period, waiting = -1, None
        last_two: deque[tuple[Any, tuple[int, int]]] = deque(maxlen=2)
        for coded in self._counted_frames():
            last_two.append(coded)
            before, period = period, period_of(self._times.elapsed, fps) if fps else self.frames
            if period == before and waiting is None:
                continue
            picture = self._picture(*coded)
            if waiting is not None:
                yield Instant(waiting, (waiting, picture))
            if not pairs:
                yield Instant(picture)
            waiting = picture if pairs and period != before else None
        if waiting is not None:
            yield Instant(waiting, (self._picture(*last_two[0]), waiting))

    def _picture(self, frame: Any, size: tuple[int, int]) -> np.ndarray:
        rgb = self._reformatter.reformat(frame, width=size[0], height=size[1], format="rgb24", threads=1)
        picture = _upright(rgb.to_ndarray(), frame)
        self.height, self.width = picture.shape[:2]
        return picture

    def skim(self) -> None:
        """Decode all frames without making pictures; all attributes but the size are known afterwards.

        Raises:
            VideoError: not one frame can be decoded.
        """
        for _ in self._counted_frames():
            pass

    @property
    def fps(self) -> float:
        """Average frames per second; of irregular times, of what was decoded so far."""
        return self.rate if self._whole.lost else self._times.average or self.rate

    @property
    def expected_frames(self) -> int:
        """The estimated number of frames before they are decoded; 0 if the file declares nothing."""
        return self._whole.declared.frames

    @property
    def reason(self) -> str:
        """What was wrong with the file; empty if nothing was. Final after the last frame."""
        faults = [self._resized]
        if lost := self._whole.left_out(self.frames):
            cause = self._whole.first_fault
            faults.append(f"{lost} frames left out, damaged or predicted from these ({cause})")
        faults.append(self._whole.declared.shortfall(self._whole.read))
        return "; ".join(filter(None, faults))

    def _counted_frames(self) -> Iterator[tuple[Any, tuple[int, int]]]:
        """Whole frames, and the size (width, height) that all of them get."""
        size = None
        for frame in self._whole:
            size = size or (frame.width, frame.height)
            if size != (frame.width, frame.height) and not self._resized:
                change = f"{size[0]}x{size[1]} to {frame.width}x{frame.height} px"
                self._resized = f"size changes from {change} at frame {self.frames}: scaled to the first"
            self.frames += 1
            self._times.add(None if frame.pts is None else frame.pts * self._whole.declared.tick)
            yield frame, size
        if not self.frames:
            raise VideoError(f"no frame can be decoded: {self.reason or 'none is coded'}")


@contextlib.contextmanager
def open_video(path: Path) -> Iterator[VideoReader]:
    """Open the video of ``path``; of several, the one that FFmpeg shows.

    FFmpeg gets an open file, never the name: a name such as ``a:b`` is not taken for a protocol, and
    playlists inside a file cannot reach other files or the network. It decodes in one thread, since with
    several the frames around damage depend on their timing.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    check_file(path)
    with contextlib.ExitStack() as stack:
        try:
            handle = stack.enter_context(Path(path).open("rb"))
            head = handle.read(HEAD_BYTES).ljust(HEAD_BYTES, b"\0")
            handle.seek(0)
            options = {"protocol_whitelist": "none", "max_pixels": str(MAX_PIXELS)}
            container = stack.enter_context(av.open(handle, metadata_errors="ignore", options=options))
        except (av.FFmpegError, OSError) as error:
            raise _cannot_be_opened(error) from error
        if container.format.name.endswith(_NO_VIDEO):
            raise VideoError(f"is a still image or a text, not a video ({container.format.name})")
        stream, declared = _main_stream(container, head)
        _prepare(stream.codec_context)
        yield VideoReader(Path(path), WholeFrames(container, stream, declared))


def decode(path: Path) -> Iterator[np.ndarray]:
    """The RGB frames of ``path``, see :class:`VideoReader`."""
    with open_video(path) as video:
        yield from video


def check_file(path: Path) -> int:
    """The size (bytes) of a file that may be a video; it is not opened.

    Raises:
        VideoMissingError: there is no such file.
        VideoError: opening or reading it would block or never end, or it is empty.
    """
    try:
        state = os.stat(path)
    except OSError as error:
        if error.errno in _NOWHERE:
            raise VideoMissingError("file is missing") from error
        raise _cannot_be_opened(error) from error
    if not stat.S_ISREG(state.st_mode):
        kinds = {stat.S_IFDIR: "directory", stat.S_IFIFO: "fifo", stat.S_IFSOCK: "socket"}
        raise VideoError(f"is a {kinds.get(stat.S_IFMT(state.st_mode), 'device')}, not a file")
    if not state.st_size:
        raise VideoError("is empty")
    return state.st_size


def _prepare(codec: Any) -> None:
    """One thread, for the same frames around damage every time, and reports of what would be concealed."""
    errors = _REPORTS.get(codec.name, "crccheck+bitstream")
    codec.options = {"err_detect": errors, "max_pixels": str(MAX_PIXELS)}
    codec.flags |= av.codec.context.Flags.copy_opaque
    codec.thread_count, codec.thread_type = 1, "NONE"


def _main_stream(container: Any, head: bytes) -> tuple[Any, Declared]:
    """The stream that FFmpeg's tools show, but no single picture beside a video.

    They prefer the default one, then the largest picture, then the first.
    """
    videos = container.streams.video
    streams = [stream for stream in videos if not stream.disposition & av.stream.Disposition.attached_pic]
    if not streams:
        raise VideoError("has no video stream" + (" but a cover picture" if videos else ""))
    known = [(stream, Declared(container, stream, head)) for stream in streams if stream.codec_context]
    if not known:
        raise VideoError("is coded in a format that this build of FFmpeg does not support")

    def preference(candidate: tuple[Any, Declared]) -> tuple[bool, bool, int]:
        stream, declared = candidate
        is_default = bool(stream.disposition & av.stream.Disposition.default)
        return declared.frames != 1, is_default, stream.width * stream.height

    return max(known, key=preference)


def _upright(picture: np.ndarray, frame: Any) -> np.ndarray:
    """Apply the quarter turns and mirrorings of the frame's display matrix."""
    # An unknown kind of side data among others is a ValueError in PyAV before version 19.
    with contextlib.suppress(ValueError, KeyError):
        if frame.side_data:  # most have none, and an exception costs more than a small picture
            # A pixel at (x, y) is shown at (a x + c y, b x + d y).
            a, b, _, c, d = struct.unpack_from("=5i", bytes(frame.side_data["DISPLAYMATRIX"]))
            if abs(a) + abs(d) < abs(b) + abs(c):
                picture, a, d = picture.swapaxes(0, 1), c, b
            picture = picture[:: -1 if d < 0 else 1, :: -1 if a < 0 else 1]
    return np.ascontiguousarray(picture)


def _cannot_be_opened(error: Exception) -> VideoError:
    return VideoError(f"cannot be opened as a video: {error_text(error)}")
