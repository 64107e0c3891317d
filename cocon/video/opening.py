"""Checks a video's file and opens its main video stream."""

from __future__ import annotations

import contextlib
import errno
import functools
import os
import stat
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

import av

from cocon.errors import CoConError
from cocon.video.declared import HEAD_BYTES, Declared
from cocon.video.footage import Footage
from cocon.video.matroska import Without
from cocon.video.pictures import is_deep_grey
from cocon.video.reading import Reading, current_reading
from cocon.video.series import numbered_pictures
from cocon.video.whole import MAX_PIXELS, WholeFrames, error_text, prepare

#: The endings of FFmpeg's format names for still images and text.
_NO_VIDEO = ("_pipe", "image2", "tty")
#: Only the suffix distinguishes a raw Motion JPEG stream from a photograph with thumbnails.
_MOTION_JPEG = (".mjpeg", ".mjpg")
#: These errors mean that there is no such file, or that a link leads nowhere or to itself.
_MISSING_ERRNOS = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ENAMETOOLONG)

#: Large enough for the regions of one video, such as the wells of a plate, which are read in turn.
_CACHE_SIZE = 128

T = TypeVar("T")


class VideoError(CoConError):
    """A file of which not one frame can be decoded; the message has the reason, without the file's name."""


class VideoMissingError(VideoError):
    """There is no such file."""


def per_file(function: Callable[[Path], T]) -> Callable[[Path], T]:
    """Cache a function's result for each video until its files change. Many ranges share one file."""
    cached = functools.lru_cache(maxsize=_CACHE_SIZE)(lambda path, *state: function(path))

    def remembered(path: Path) -> T:
        size = check_file(path)
        states = [os.stat(file) for file in Footage.of(path).files]
        identities = [(state.st_mtime_ns, state.st_ctime_ns, state.st_ino) for state in states]
        return cached(Path(path).absolute(), size, current_reading(), *identities)

    return remembered


def of_each_file(function: Callable[[Path], T], path: Path) -> Iterator[T]:
    """Yield a function's result for each file of a recording. If it has several, errors name the file."""
    files = Footage.of(path).files
    for file in files:
        try:
            yield function(file)
        except VideoError as error:
            if len(files) == 1:
                raise
            raise VideoError(f"{file.name!a}: {error.message}") from error


def check_file(path: Path) -> int:
    """Check a video's files without opening them, and return their total size in bytes.

    Raises:
        VideoMissingError: there is no such file.
        VideoError: opening or reading it would block or never end, or it is empty.
    """
    return sum(of_each_file(_checked_size, path))


def _checked_size(path: Path) -> int:
    try:
        state = os.stat(path)
        if stat.S_ISDIR(state.st_mode) and (pictures := numbered_pictures(path)):
            return sum(picture.stat().st_size for picture in pictures)
    except OSError as error:
        if error.errno in _MISSING_ERRNOS:
            raise VideoMissingError("file is missing") from error
        raise _cannot_be_opened(error) from error
    if stat.S_ISDIR(state.st_mode):
        raise VideoError("is a directory, not a file, and does not consist of numbered images")
    if not stat.S_ISREG(state.st_mode):
        kinds = {stat.S_IFIFO: "fifo", stat.S_IFSOCK: "socket"}
        raise VideoError(f"is a {kinds.get(stat.S_IFMT(state.st_mode), 'device')}, not a file")
    if not state.st_size:
        raise VideoError("is empty")
    return state.st_size


@contextlib.contextmanager
def opened(path: Path, *, counted: bool, gap: range = range(0)) -> Iterator[WholeFrames]:
    """Open the main video stream of a file.

    FFmpeg gets an open file, never the name. So a name such as ``a:b`` is not taken for a protocol, and a
    playlist inside a file cannot reach other files or the network.

    Args:
        path: the file.
        counted: whether to compare the number of frames with that in the file's index.
        gap: a range of bytes to hide from FFmpeg.
    """
    with contextlib.ExitStack() as stack:
        try:
            handle = stack.enter_context(Path(path).open("rb"))
            head = handle.read(HEAD_BYTES).ljust(HEAD_BYTES, b"\0")
            handle.seek(0)
            options = {"protocol_whitelist": "none", "max_pixels": str(MAX_PIXELS)}
            file = Without(handle, gap) if gap else handle
            container = stack.enter_context(av.open(file, "r", metadata_errors="ignore", options=options))
        except (av.FFmpegError, OSError) as error:
            raise _cannot_be_opened(error) from error
        is_motion_jpeg = container.format.name == "jpeg_pipe" and Path(path).suffix.lower() in _MOTION_JPEG
        if container.format.name.endswith(_NO_VIDEO) and not is_motion_jpeg:
            raise VideoError(f"is a still image or a text, not a video ({container.format.name})")
        stream, declared = _main_stream(container, head, counted)
        _check_size(path, stream)
        prepare(stream.codec_context)
        yield WholeFrames(container, stream, declared)


def _check_size(path: Path, stream: Any) -> None:
    """Raise VideoError if the frames of a stream are too large. Its decoder would call each one damaged."""
    width = stream.codec_context.width
    height = stream.codec_context.height
    if not width:  # some decoders erase a size that they refuse, so the header is read again without any
        options = {"protocol_whitelist": "none", "codec_whitelist": "none"}
        with (
            contextlib.suppress(av.FFmpegError, OSError, IndexError, AttributeError),
            Path(path).open("rb") as handle,
            av.open(handle, "r", metadata_errors="ignore", options=options) as container,
        ):
            header: Any = container.streams[stream.index].codec_context
            width = header.width
            height = header.height
    if width * height > MAX_PIXELS:
        raise VideoError(
            f"is too large: its frames have {width}x{height} px, and the limit is {MAX_PIXELS:,} px in all",
            "scale it down, for instance with `ffmpeg -i VIDEO -vf scale=1920:-2 SMALLER.mp4`",
        )


def _main_stream(container: Any, head: bytes, counted: bool) -> tuple[Any, Declared]:
    """Choose the stream that FFmpeg's tools would play, but prefer any video to a single picture.

    Those tools prefer the default stream, then the largest picture, then the first stream. A depth camera's
    file also has tracks of deep grey. These come after colour, unless the reading has their title as its
    series, or has a scale for such grey.
    """
    videos = container.streams.video
    streams = [stream for stream in videos if not stream.disposition & av.stream.Disposition.attached_pic]
    if not streams:
        raise VideoError("has no video stream" + (", only a cover image" if videos else ""))
    counted = counted or len(streams) > 1
    candidates = [
        (stream, Declared(container, stream, head, counted)) for stream in streams if stream.codec_context
    ]
    if not candidates:
        raise VideoError("is coded in a format that this build of FFmpeg does not support")

    reading = current_reading()
    expects_deep_grey = bool(reading.levels)

    def preference(candidate: tuple[Any, Declared]) -> tuple[int, ...]:
        stream, declared = candidate
        is_named = _has_title(stream, reading.series)
        is_expected = expects_deep_grey or not (stream.format and is_deep_grey(stream.format))
        is_default = bool(stream.disposition & av.stream.Disposition.default)
        return is_named, declared.frames != 1, is_expected, is_default, stream.width * stream.height

    return max(candidates, key=preference)


def _has_title(stream: Any, title: str | None) -> bool:
    return bool(title and stream.metadata.get("title", "").lower() == title.lower())


def track_of(path: Path, reading: Reading) -> int | None:
    """Return the number of the stream that a reading takes from a file, or None if it cannot be opened."""
    with contextlib.suppress(VideoError), reading.applied():
        check_file(path)
        with opened(path, counted=False) as whole:
            return int(whole.stream.index)
    return None


def has_second_track(path: Path, title: str) -> bool:
    """Return whether a Matroska file has a further track of this title, as Azure Kinect's has ``DEPTH``."""
    return path.suffix.lower() == ".mkv" and track_of(path, Reading(series=title)) != track_of(
        path, Reading()
    )


def _cannot_be_opened(error: Exception) -> VideoError:
    return VideoError(f"cannot be opened as a video: {error_text(error)}")
