"""Opens the main video stream of a file, and nothing else."""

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
from cocon.video.sequence import numbered_pictures
from cocon.video.whole import MAX_PIXELS, WholeFrames, error_text, prepare

#: "videos" that are a picture, or text
_NO_VIDEO = ("_pipe", "image2", "tty")
#: only its name tells a raw stream of Motion JPEG from a photograph with previews
_MOTION_JPEG = (".mjpeg", ".mjpg")
#: there is no such file, or a link leads nowhere or to itself
_NOWHERE = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ENAMETOOLONG)

#: results that are remembered: the wells of a plate take turns
_REMEMBERED = 128

T = TypeVar("T")


class VideoError(CoConError):
    """A file of which not one frame can be decoded; the message has the reason, without the file's name."""


class VideoMissingError(VideoError):
    """There is no such file."""


def per_file(function: Callable[[Path], T]) -> Callable[[Path], T]:
    """Remember the results for the last few files until they change: many ranges come from one file."""
    cached = functools.lru_cache(maxsize=_REMEMBERED)(lambda path, *state: function(path))

    def remembered(path: Path) -> T:
        size, states = check_file(path), map(os.stat, Footage.of(path).files)
        return cached(Path(path).absolute(), size, *((state.st_mtime_ns, state.st_ino) for state in states))

    return remembered


def of_each_file(function: Callable[[Path], T], path: Path) -> Iterator[T]:
    """A result for each file of a recording; of several, a VideoError says which one it is about."""
    files = Footage.of(path).files
    for file in files:
        try:
            yield function(file)
        except VideoError as error:
            if len(files) == 1:
                raise
            raise VideoError(f"{file.name!a}: {error.message}") from error


def check_file(path: Path) -> int:
    """The size (bytes) of the files of a video, or of a folder's numbered pictures; none is opened.

    Raises:
        VideoMissingError: there is no such file.
        VideoError: opening or reading it would block or never end, or it is empty.
    """
    return sum(of_each_file(_size, path))


def _size(path: Path) -> int:
    try:
        state = os.stat(path)
        if stat.S_ISDIR(state.st_mode) and (pictures := numbered_pictures(path)):
            return sum(picture.stat().st_size for picture in pictures)
    except OSError as error:
        if error.errno in _NOWHERE:
            raise VideoMissingError("file is missing") from error
        raise _cannot_be_opened(error) from error
    if stat.S_ISDIR(state.st_mode):
        raise VideoError("is a directory, not a file, and does not consist of numbered pictures")
    if not stat.S_ISREG(state.st_mode):
        kinds = {stat.S_IFIFO: "fifo", stat.S_IFSOCK: "socket"}
        raise VideoError(f"is a {kinds.get(stat.S_IFMT(state.st_mode), 'device')}, not a file")
    if not state.st_size:
        raise VideoError("is empty")
    return state.st_size


@contextlib.contextmanager
def opened(path: Path, *, counted: bool, gap: range = range(0)) -> Iterator[WholeFrames]:
    """The main stream of a file; ``counted``: its frames are compared with the number that the index lists.

    The bytes of ``gap`` are passed over. FFmpeg gets an open file, never the name: a name such as ``a:b`` is
    not taken for a protocol, and playlists inside a file cannot reach other files or the network.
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
        prepare(stream.codec_context)
        yield WholeFrames(container, stream, declared)


def _main_stream(container: Any, head: bytes, counted: bool) -> tuple[Any, Declared]:
    """The stream that FFmpeg's tools show, but no single picture beside a video.

    They prefer the default one, then the largest picture, then the first.
    """
    videos = container.streams.video
    streams = [stream for stream in videos if not stream.disposition & av.stream.Disposition.attached_pic]
    if not streams:
        raise VideoError("has no video stream" + (" but a cover picture" if videos else ""))
    counted = counted or len(streams) > 1
    known = [
        (stream, Declared(container, stream, head, counted)) for stream in streams if stream.codec_context
    ]
    if not known:
        raise VideoError("is coded in a format that this build of FFmpeg does not support")

    def preference(candidate: tuple[Any, Declared]) -> tuple[bool, bool, int]:
        stream, declared = candidate
        is_default = bool(stream.disposition & av.stream.Disposition.default)
        return declared.frames != 1, is_default, stream.width * stream.height

    return max(known, key=preference)


def _cannot_be_opened(error: Exception) -> VideoError:
    return VideoError(f"cannot be opened as a video: {error_text(error)}")
