"""Opens a video at its beginning or at a time, and tells when its frames are shown."""

from __future__ import annotations

import bisect
import contextlib
import itertools
import math
import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import av
import numpy as np

from cocon.video.footage import Footage
from cocon.video.index import SMALL, Clock, Keyframe, index_of, never_restarts
from cocon.video.joined import JoinedFrames
from cocon.video.matroska import part_before
from cocon.video.opening import VideoError, check_file, of_each_file, opened
from cocon.video.opening import per_file as per_file
from cocon.video.sequence import PictureFrames, numbered_pictures
from cocon.video.whole import MAX_PIXELS, WholeFrames


class FileFrames:
    """Iterate once to get the whole frames of a file, each with its time (s, as a player shows them).

    Attributes:
        rate: frames per second that the file declares.
        delay: when the picture begins by its header, s.
        seconds: when it ends by its header; 0: that does not say.
        expected: the number of frames that it declares; 0: none.
        aspect: width of a pixel over its height.
        size: width and height of the file's first frame, px; None: it is the first one that comes.
        end: when the last frame so far ends, s.
    """

    def __init__(self, whole: WholeFrames) -> None:
        declared = whole.declared
        self.whole, self.clock = whole, Clock.of(declared)
        self.rate, self.expected, self.delay = declared.rate, declared.frames, declared.delay
        self.seconds = declared.seconds and declared.delay + declared.seconds
        self.aspect = float(whole.stream.sample_aspect_ratio or 1)
        self.size: tuple[int, int] | None = None
        self.end = 0.0
        self._ahead: list[tuple[Any, float]] = []
        self._frames = self._timed()
        if not whole.stream.codec_context.width:
            whole.first_fault = f"no size in the header, or more than {MAX_PIXELS} px"

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        return itertools.chain(self._ahead, self._frames)

    @property
    def lost(self) -> int:
        """Frames that were left out so far."""
        return self.whole.lost

    @property
    def read_until(self) -> float:
        """When the last coded frame so far ends, s, whether it is whole or not."""
        coded = self.whole.read.end - (self.clock.origin or 0.0)
        return max(self.end, coded if self.lost else 0.0)

    def pts(self, frame: Any) -> float | None:
        """The time that FFmpeg gives a frame, s."""
        return None if frame.pts is None else frame.pts * self.whole.declared.tick

    def faults(self, given: int) -> list[str]:
        """What is missing after the last frame of the file, of which so many were given."""
        lost, cause = self.whole.left_out(given), self.whole.first_fault
        damage = f"{lost} frames left out, damaged or predicted from these ({cause})" if lost else ""
        return [damage, self.whole.declared.shortfall(self.whole.read)]

    def seek(self, target: float | Keyframe | None, origin: float | None) -> float:
        """Go to a keyframe, to one near a time (s), or to the next; returns its time, or infinity."""
        container, self.whole.has_sought = self.whole.container, True
        self.clock.origin = origin
        try:
            if isinstance(target, Keyframe):
                self.clock.resume(target.time, target.stamp)
                container.seek(target.position, unsupported_byte_offset=True)
            elif target is not None:
                stamp = (origin or 0.0) + target
                container.seek(int(stamp / self.whole.declared.tick), stream=self.whole.stream)
        except (av.FFmpegError, OSError, OverflowError):
            return math.inf
        self._ahead = list(itertools.islice(self._frames, 1))
        if not self._ahead:
            return math.inf
        first, time = self._ahead[0]
        # Where timestamps restart or are missing, only the frame that was meant has a known time.
        is_other = isinstance(target, Keyframe) and (
            self.lost or self.whole.declared.stamp(first) != target.stamp
        )
        return math.inf if is_other else time

    def _timed(self) -> Iterator[tuple[Any, float]]:
        declared = self.whole.declared
        known = not (self.whole.has_sought and declared.has_times)
        for frame in self.whole:
            stamp = declared.stamp(frame)
            if known := known or stamp is not None:
                time = self.clock.at(stamp)
                shown = 0 if stamp is None else (frame.duration or 0) * declared.tick
                self.end = time + (shown or self.clock.step)
                yield frame, time


Frames = FileFrames | PictureFrames | JoinedFrames


@contextlib.contextmanager
def frames_from(path: Path, start: float | None = None) -> Iterator[Frames]:
    """The uncropped frames of a video: all of them, or from ``start`` s or some earlier time on.

    A seek counts only if a whole frame comes no later than ``start``. Otherwise an earlier place is tried,
    and at last the beginning.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    check_file(path)
    files = Footage.of(path).files
    known = _beginning(files[0]) if start else _Beginning()
    if files[1:]:
        with contextlib.closing(JoinedFrames(files, file_starts(path), start, frames_from)) as joined:
            joined.size = known.size
            yield joined
        return
    path = files[0]
    if os.path.isdir(path):
        pictures = PictureFrames(path, start or 0.0)
        pictures.size = known.size
        yield pictures
        return
    for target in _targets(start or 0.0, known):
        gap = range(0)
        if known.tick and not isinstance(target, Keyframe):
            gap = part_before(path, ((known.origin or 0.0) + target) / known.tick)
        with opened(path, counted=False, gap=gap) as whole:
            frames = FileFrames(whole)
            frames.size, frames.delay, frames.seconds = known.size, known.delay, known.seconds
            if frames.seek(None if gap else target, known.origin) <= (start or 0.0):
                yield frames
                return
    with opened(path, counted=start is None) as whole:
        yield FileFrames(whole)


class _Beginning(NamedTuple):
    """What :class:`FileFrames` learns at the beginning of a file, and how to seek in it.

    Attributes:
        origin: of the clock, where seeking goes by timestamps.
        keyframes: where it goes by bytes instead.
        tick: unit of the timestamps (s) of a large Matroska file, which may lack an index; 0: it is none.
    """

    size: tuple[int, int] | None = None
    delay: float = 0.0
    seconds: float = 0.0
    origin: float | None = None
    keyframes: Sequence[Keyframe] = ()
    tick: float = 0.0


@per_file
def _beginning(path: Path) -> _Beginning:
    with frames_from(path, 0.0) as frames:
        first = next((frame for frame, _ in frames), None)
        known = _Beginning(first and (first.width, first.height), frames.delay, frames.seconds)
        if first is None or not isinstance(frames, FileFrames):
            return known
        whole = frames.whole
        if not whole.declared.has_times:
            # A raw stream counts its frames: each must be one packet, from the first packet on.
            keyframes = index_of(path).keyframes if whole.is_h264 and not first.interlaced_frame else []
            return known._replace(keyframes=keyframes) if keyframes and not keyframes[0].time else known
        if frames.clock.restarts and not never_restarts(path):
            return known._replace(keyframes=index_of(path).keyframes)
        is_matroska = whole.container.format.name.startswith("matroska") and whole.declared.size > SMALL
        return known._replace(origin=frames.clock.origin, tick=whole.declared.tick * is_matroska)


def _targets(start: float, known: _Beginning) -> Iterator[float | Keyframe]:
    """The time itself, then 1, 5, 21, ... s earlier; or the keyframes before these."""
    earlier = (start - (4**attempt - 1) / 3 for attempt in itertools.count())
    for time in itertools.takewhile(lambda time: time > 0, earlier):
        if known.origin is not None:
            yield time
        elif (after := bisect.bisect_right(known.keyframes, time, key=lambda keyframe: keyframe.time)) > 1:
            yield known.keyframes[after - 1]


def frame_times(path: Path) -> np.ndarray:
    """When each frame of a video is shown, and when the last one ends; nothing is decoded.

    Returns:
        ``float64`` (frames + 1,), s: ``Span(times[a], times[b])`` has the frames ``a`` to ``b - 1``.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    if not (footage := Footage.of(path)).is_file:
        *starts, _ = file_starts(path)
        times = [start + frame_times(file) for file, start in zip(footage.files, starts, strict=True)]
        return np.concatenate([*(each[:-1] for each in times), times[-1][-1:]])
    if pictures := numbered_pictures(path):
        return np.arange(len(pictures) + 1) / PictureFrames.rate
    return index_of(path).times.copy()


def duration(path: Path) -> float:
    """When the picture ends, s: by the header, or by :func:`frame_times` where that does not say for sure.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    if not Footage.of(path).is_file:
        return file_starts(path)[-1]
    with frames_from(path, 0.0) as frames:
        is_sure = not isinstance(frames, FileFrames) or frames.whole.declared.has_times
        if isinstance(frames, FileFrames) and frames.clock.restarts:
            is_sure = is_sure and check_file(path) > SMALL and never_restarts(path)
        return frames.seconds if is_sure and frames.seconds else float(frame_times(path)[-1])


@per_file
def file_starts(path: Path) -> tuple[float, ...]:
    """When each file of a recording begins on its clock, and when the last one ends, s.

    Raises:
        VideoError: one of them cannot be read, so that the times of those after it are unknown.
    """
    return (0.0, *itertools.accumulate(of_each_file(duration, path)))


def picture_start(path: Path) -> float:
    """When the first whole frame is shown, s: mostly 0, later where the sound or damage comes before it.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, 0.0) as frames:
        return next((time for _, time in frames), 0.0)


def picture_delay(path: Path) -> float:
    """The s by which the header puts the picture behind the sound; ``from_picture`` counts from there.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, 0.0) as frames:
        return frames.delay


def browser_offset(path: Path) -> float:
    """The s that a web page must add to times: browsers count on the file's own clock, which may begin late.

    It is 0 for a file that cannot be read.
    """
    with contextlib.suppress(VideoError), frames_from(path, 0.0) as frames:
        if isinstance(frames, FileFrames):
            return max(0.0, frames.clock.origin or 0.0)
    return 0.0


def for_browser(path: Path, seconds: float) -> tuple[Path, float]:
    """The file that shows a time of a recording, and the s that a web page must add to the recording's."""
    files, number, start = Footage.of(path).files, 0, 0.0
    with contextlib.suppress(VideoError):
        starts = file_starts(path)[:-1] if files[1:] else (0.0,)
        start = starts[number := bisect.bisect_right(starts, seconds, 1) - 1]
    return files[number], browser_offset(files[number]) - start


def is_video(path: Path) -> bool:
    """Whether a file, whatever its name, has at least two frames that can be decoded."""
    try:
        with frames_from(path, 0.0) as frames:
            return len(list(itertools.islice(frames, 2))) == 2
    except VideoError:
        return False
