"""Writes videos that are in memory to temporary files, so that they take the same way as any other video.

Only the student is so quick that a file would take longer than its network, so its frames stay in memory.
"""

import contextlib
import math
import mmap
import os
import shutil
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from pathlib import Path
from typing import IO, Any, NamedTuple

import av
import cv2
import numpy as np

from cocon.datasets.manifest import Video
from cocon.errors import ConfigError
from cocon.files import full_disk_named
from cocon.inference.views.given_frames import GivenFrames
from cocon.own.labels.reader import LabelReader
from cocon.own.partners.given_views import Rates
from cocon.own.tables.inputs import PathLike, listed_videos

InMemory = bytes | bytearray | memoryview | mmap.mmap | IO[bytes] | np.ndarray
"""The content of a video file, an open file, or RGB frames: ``uint8`` (T, H, W, 3)."""
AnyVideos = PathLike | InMemory | Iterable[PathLike | InMemory]

_BYTES = (bytes, bytearray, memoryview, mmap.mmap)
_JPEG_START = b"\xff\xd8\xff"
#: A photograph may hold so many JPEG pictures: itself, thumbnails, and maps of depth and of brightness.
_PICTURES_IN_PHOTOGRAPH = 5
#: Among the rates by name, that of the videos themselves.
_VIDEO = "video"
#: The id of a video in memory begins with this.
IN_MEMORY = "<video "


class Listed(NamedTuple):
    """Videos that all have files, and the rates that remain after frames in memory have taken theirs."""

    videos: list[Video]
    rate: Rates | None


@contextlib.contextmanager
def as_files(
    videos: Any,
    rate: Rates | None = None,
    signals: bool = False,
    *,
    keep_frames: bool = False,
    labels: LabelReader | None = None,
) -> Iterator[Listed]:
    """List any videos. Those in memory have files within the block, and ids such as ``<video 1>``.

    Args:
        videos: one or several of :data:`AnyVideos`, or a ``DataFrame``.
        rate: the frames per second of arrays: a number, or the entry ``video``.
        signals: whether paths are those of tracks or channels.
        keep_frames: if all videos are arrays, list them as :class:`GivenFrames`, without files.
        labels: the reader of the labels in tables, if these matter.

    Raises:
        CoConError: there is no video or something else, or frames have no rate or another shape.
    """
    if isinstance(videos, int | cv2.VideoCapture):
        raise ConfigError(
            f"a video cannot be given as {type(videos).__name__}",
            "use watch(0) for a camera, or give its frames in RGB with their rate, as in rate=25",
        )
    given = _one_by_one(videos)
    if given is None or not any(map(is_in_memory, given)):
        yield Listed(listed_videos(videos if given is None else given, signals, labels), rate)
        return
    if signals:
        raise ConfigError("the model reads tracks or channels, and these are given by their paths")
    fps = rate.get(_VIDEO) if isinstance(rate, Mapping) else rate
    listed: list[Video] = []
    if keep_frames and all(map(_is_frames, given)):
        for number, video in enumerate(given, 1):
            name = f"{IN_MEMORY}{number}>"
            pictures, fps = _checked(video, fps)
            listed.append(GivenFrames(name, name, "", "", {}, pictures=pictures, fps=fps))
        yield Listed(listed, _without_frame_rate(rate))
        return
    with tempfile.TemporaryDirectory(prefix="cocon-given-") as folder:
        for number, video in enumerate(given, 1):
            if is_in_memory(video):
                path = Path(folder, f"{number}.mov")  # the decoder tells the format by the content
                with full_disk_named(path):
                    _write(path, video, fps)
                if _is_motion_jpeg(path):  # except for this one
                    path = path.rename(path.with_suffix(".mjpeg"))
                listed.append(Video(f"{IN_MEMORY}{number}>", path, "", "", {}))
            else:
                listed += listed_videos([video], labels=labels)
        if any(map(_is_frames, given)) and not any(video.path.is_dir() for video in listed):
            rate = _without_frame_rate(rate)
        yield Listed(listed, rate)


def is_in_memory(video: Any) -> bool:
    """Return whether something is one video, and no path."""
    return isinstance(video, _BYTES) or _is_open_file(video) or _is_frames(video)


def write_losslessly(path: Path, frames_THWC: np.ndarray, fps: float) -> None:
    """Write RGB frames to a ``.mov`` file. Raises ConfigError for another type or shape, or a wrong rate."""
    _check_frames(frames_THWC.dtype, frames_THWC.shape, fps)
    with av.open(str(path), "w") as container:
        stream = container.add_stream("qtrle", rate=Fraction(float(fps)).limit_denominator(1001))
        stream.height, stream.width = frames_THWC.shape[1:3]
        stream.pix_fmt = "rgb24"
        for frame_HWC in frames_THWC:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(frame_HWC), "rgb24")))
        container.mux(stream.encode())


def _one_by_one(videos: Any) -> list[Any] | None:
    """Return the entries of what was given; None for a single path and for a table or column of paths."""
    if is_in_memory(videos):
        return [videos]
    if (
        isinstance(videos, str | os.PathLike)
        or not isinstance(videos, Iterable)
        or hasattr(videos, "columns")
    ):
        return None
    entries = list(videos)
    return [entries] if _is_frames(entries) else entries  # an iterator shows only now what it holds


def _is_open_file(video: Any) -> bool:
    return callable(getattr(video, "read", None)) and not isinstance(video, os.PathLike)


def _is_frames(video: Any) -> bool:
    """Return whether something is an array of frames, or a sequence of them. Five axes are a batch."""
    if isinstance(video, Sequence) and not isinstance(video, memoryview):
        first = next((frame for frame in video if frame is not None), None)
        return _is_frame(first)
    return getattr(video, "ndim", 0) == 4 or _is_frame(video)


def _is_frame(frame: Any) -> bool:
    """Return whether something is meant as a frame, even a grey one: an array, or an image of PIL."""
    if _is_pil_image(frame):
        return True
    axes = getattr(frame, "ndim", 0)
    if axes == 2 and hasattr(frame, "dtype"):  # unless it is a column of paths; torch's types have no kind
        return getattr(frame.dtype, "kind", "f") in "buif"
    return axes == 3


def _is_pil_image(frame: Any) -> bool:
    return hasattr(frame, "getbands")


def _write(path: Path, video: Any, fps: float | None) -> None:
    if isinstance(video, _BYTES):
        path.write_bytes(video)
    elif _is_open_file(video):
        _copy(video, path)
    else:
        pictures, fps = _checked(video, fps)
        write_losslessly(path, np.asarray(pictures), fps)


def _checked(video: Any, fps: float | None) -> tuple[list[np.ndarray], float]:
    """Return the frames of a video, without copying them, and its rate. Raise ConfigError for wrong ones."""
    if fps is None:
        raise ConfigError("frames need their rate", "give the frames per second, as in rate=25")
    if isinstance(fps, str):
        raise ConfigError(f"the rate must be a number, and it is the text {fps!r}")
    if _is_pil_image(video):
        raise ConfigError("a single image is no video", "give a list of frames")
    if not len(video):
        raise ConfigError("the video has no frames")
    if any(picture is None for picture in video):
        raise ConfigError("one of the frames is None", "leave out the frames that could not be read")
    for picture in filter(_is_pil_image, video):
        if picture.mode != "RGB":  # HSV has the same shape
            raise ConfigError(f"frames must be RGB, and these are {picture.mode}", 'use .convert("RGB")')
    pictures = list(map(np.asarray, video))
    if len({picture.shape for picture in pictures}) > 1:
        raise ConfigError("the frames of a video must all have one size")
    for picture in pictures:
        _check_frames(picture.dtype, (len(pictures), *picture.shape), fps)
    return pictures, fps


def _check_frames(dtype: np.dtype, shape: tuple[int, ...], fps: float) -> None:
    if dtype != np.uint8 or shape[3:] != (3,) or 0 in shape:
        raise ConfigError(f"frames must be RGB as uint8 (T, H, W, 3), and these are {dtype} {shape}")
    if not 0 < fps < math.inf:
        raise ConfigError(f"fps must be more than 0, and it is {fps}")


def _copy(file: IO[Any], path: Path) -> None:
    """Copy a whole file, and leave its position as it was; of a stream, copy what is left."""
    if not isinstance(file.read(0), bytes):
        raise ConfigError("a video file must be open in binary mode", 'open it with "rb"')
    with path.open("wb") as copy:
        if _is_seekable(file):
            position = file.tell()
            file.seek(0)
            shutil.copyfileobj(file, copy)
            file.seek(position)
        else:
            shutil.copyfileobj(file, copy)


def _is_seekable(file: IO[Any]) -> bool:
    try:
        return file.seekable()
    except AttributeError:  # a member of a tar stream has the method, but asks an object that lacks it
        return False


def _is_motion_jpeg(path: Path) -> bool:
    """Return whether a file is a series of JPEG pictures without a container, as cameras send them."""
    with path.open("rb") as file:
        if file.read(len(_JPEG_START)) != _JPEG_START:
            return False
    return path.read_bytes().count(_JPEG_START) > _PICTURES_IN_PHOTOGRAPH


def _without_frame_rate(rate: Rates | None) -> Rates | None:
    if isinstance(rate, Mapping):
        return {name: hertz for name, hertz in rate.items() if name != _VIDEO}
    return None
