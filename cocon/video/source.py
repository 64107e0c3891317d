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
from cocon.video.sequence import PictureFrames, picture_times
from cocon.video.series import numbered_pictures
from cocon.video.whole import MAX_PIXELS, WholeFrames


class FileFrames:
    """The intact frames of a file. Iterate once to get each with its time, as a player counts seconds.

    Attributes:
        rate: the frames per second that the file declares.
        delay: when the picture begins according to the header, in seconds.
        seconds: when it ends according to the header, or 0 if unknown.
        expected: the declared number of frames, or 0 if unknown.
        aspect: the width of a pixel over its height.
        size: the width and height of the file's first frame, or None if reading starts at that frame.
        end: when the last frame so far ends, in seconds.
    """

    def __init__(self, whole: WholeFrames) -> None:
        declared = whole.declared
        self.whole = whole
        self.clock = Clock.of(declared)
        self.rate = declared.rate
        self.expected = declared.frames
        self.delay = declared.delay
        self.seconds = declared.delay + declared.seconds if declared.seconds else 0.0
        self.aspect = float(whole.stream.sample_aspect_ratio or 1)
        self.size: tuple[int, int] | None = None
        self.end = 0.0
        self._ahead: list[tuple[Any, float]] = []
        self._frames = self._timed_frames()
        if not whole.stream.codec_context.width:
            whole.first_fault = f"no size in the header, or more than {MAX_PIXELS} px"

    def __iter__(self) -> Iterator[tuple[Any, float]]:
        return itertools.chain(self._ahead, self._frames)

    @property
    def lost(self) -> int:
        """The number of frames that were left out so far."""
        return self.whole.lost

    @property
    def read_until(self) -> float:
        """When the last frame read so far ends, in seconds, whether it is intact or not."""
        coded = self.whole.read.end - (self.clock.origin or 0.0)
        return max(self.end, coded if self.lost else 0.0)

    def pts(self, frame: Any) -> float | None:
        """Return FFmpeg's timestamp of a frame in seconds, or None if it has none."""
        return None if frame.pts is None else frame.pts * self.whole.declared.tick

    def faults(self, given: int) -> list[str]:
        """Describe the damage in a file that was read to its end, and has yielded ``given`` frames."""
        lost = self.whole.left_out(given)
        cause = self.whole.first_fault
        damage = f"{lost} frames left out, damaged or predicted from these ({cause})" if lost else ""
        return [damage, self.whole.declared.shortfall(self.whole.read)]

    def seek(self, target: float | Keyframe | None, origin: float | None) -> float:
        """Seek, and return the time of the next frame, or infinity if the seek failed.

        Args:
            target: a keyframe, a time in seconds, or None for the next keyframe.
            origin: the timestamp that a player shows as 0 s.
        """
        container = self.whole.container
        self.whole.has_sought = True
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
        missed_target = isinstance(target, Keyframe) and (
            self.lost or self.whole.declared.stamp(first) != target.stamp
        )
        return math.inf if missed_target else time

    def _timed_frames(self) -> Iterator[tuple[Any, float]]:
        declared = self.whole.declared
        # After a seek, times are unknown until the first frame with a timestamp.
        time_is_known = not (self.whole.has_sought and declared.has_times)
        for frame in self.whole:
            stamp = declared.stamp(frame)
            time_is_known = time_is_known or stamp is not None
            if time_is_known:
                time = self.clock.at(stamp)
                frame_duration = 0 if stamp is None else (frame.duration or 0) * declared.tick
                self.end = time + (frame_duration or self.clock.step)
                yield frame, time


Frames = FileFrames | PictureFrames | JoinedFrames


@contextlib.contextmanager
def frames_from(path: Path, start: float | None = None) -> Iterator[Frames]:
    """Open the uncropped frames of a video, from its beginning or from ``start`` s or somewhat earlier.

    A seek succeeds only if an intact frame comes no later than ``start``. Otherwise earlier positions are
    tried, and finally the beginning.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    check_file(path)
    files, _, offset = Footage.of(path)
    info = _seek_info(files[0]) if start else _SeekInfo()
    if len(files) > 1 or offset:
        with contextlib.closing(JoinedFrames(files, file_starts(path), start, frames_from)) as joined:
            joined.size = info.size
            yield joined
        return
    path = files[0]
    if os.path.isdir(path):
        pictures = PictureFrames(path, start or 0.0)
        pictures.size = info.size
        yield pictures
        return
    for target in _seek_targets(start or 0.0, info):
        gap = range(0)
        if info.tick and not isinstance(target, Keyframe):
            gap = part_before(path, ((info.origin or 0.0) + target) / info.tick)
        with opened(path, counted=False, gap=gap) as whole:
            frames = FileFrames(whole)
            frames.size = info.size
            frames.delay = info.delay
            frames.seconds = info.seconds
            if frames.seek(None if gap else target, info.origin) <= (start or 0.0):
                yield frames
                return
    with opened(path, counted=start is None) as whole:
        yield FileFrames(whole)


class _SeekInfo(NamedTuple):
    """What a reader that seeks needs to know from the beginning of a file.

    ``size``, ``delay`` and ``seconds`` are those of :class:`FileFrames`.

    Attributes:
        origin: the origin of the clock, if seeking goes by timestamps.
        keyframes: the keyframes, if seeking goes by file offsets.
        tick: the unit of timestamps in seconds for a large Matroska file, which may lack an index. It is 0
            for other files.
    """

    size: tuple[int, int] | None = None
    delay: float = 0.0
    seconds: float = 0.0
    origin: float | None = None
    keyframes: Sequence[Keyframe] = ()
    tick: float = 0.0


@per_file
def _seek_info(path: Path) -> _SeekInfo:
    with frames_from(path, 0.0) as frames:
        first = next((frame for frame, _ in frames), None)
        size = None if first is None else (first.width, first.height)
        info = _SeekInfo(size, frames.delay, frames.seconds)
        if first is None or not isinstance(frames, FileFrames):
            return info
        whole = frames.whole
        if not whole.declared.has_times:
            # A raw stream counts its frames: each must be one packet, from the first packet on.
            keyframes = index_of(path).keyframes if whole.is_h264 and not first.interlaced_frame else []
            return info._replace(keyframes=keyframes) if keyframes and not keyframes[0].time else info
        if frames.clock.restarts and not never_restarts(path):
            return info._replace(keyframes=index_of(path).keyframes)
        is_matroska = whole.container.format.name.startswith("matroska") and whole.declared.size > SMALL
        tick = whole.declared.tick if is_matroska else 0.0
        return info._replace(origin=frames.clock.origin, tick=tick)


def _seek_targets(start: float, info: _SeekInfo) -> Iterator[float | Keyframe]:
    """Yield the seek targets to try: ``start``, then 1, 5, 21, ... s earlier, or their keyframes."""
    earlier = (start - (4**attempt - 1) / 3 for attempt in itertools.count())
    for time in itertools.takewhile(lambda time: time > 0, earlier):
        if info.origin is not None:
            yield time
        else:
            keyframes_before = bisect.bisect_right(info.keyframes, time, key=lambda keyframe: keyframe.time)
            if keyframes_before > 1:
                yield info.keyframes[keyframes_before - 1]


def frame_times(path: Path) -> np.ndarray:
    """Return when each frame of a video begins and when the last one ends, without decoding.

    Returns:
        ``float64`` (frames + 1,), s: ``Span(times[a], times[b])`` has the frames ``a`` to ``b - 1``.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    if not (footage := Footage.of(path)).is_file:
        *starts, _ = file_starts(path)
        times = [start + frame_times(file) for file, start in zip(footage.files, starts, strict=True)]
        frame_starts = [file_times[:-1] for file_times in times]
        last_end = times[-1][-1:]
        return np.concatenate([*frame_starts, last_end])
    if pictures := numbered_pictures(path):
        return picture_times(pictures)[0]
    return index_of(path).times.copy()


def duration(path: Path) -> float:
    """Return a video's length in seconds, from its header if reliable and else from its timestamps.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    if not Footage.of(path).is_file:
        return file_starts(path)[-1]
    with frames_from(path, 0.0) as frames:
        is_reliable = not isinstance(frames, FileFrames) or frames.whole.declared.has_times
        if isinstance(frames, FileFrames) and frames.clock.restarts:
            is_reliable = is_reliable and check_file(path) > SMALL and never_restarts(path)
        return frames.seconds if is_reliable and frames.seconds else float(frame_times(path)[-1])


@per_file
def file_starts(path: Path) -> tuple[float, ...]:
    """Return when each file of a recording begins and when the last one ends, in seconds.

    Raises:
        VideoError: one of them cannot be read, so that the times of those after it are unknown.
    """
    return tuple(itertools.accumulate(of_each_file(duration, path), initial=Footage.of(path).offset))


def picture_start(path: Path) -> float:
    """Return the time of the first intact frame in seconds. It is 0 unless sound or damage comes first.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, 0.0) as frames:
        return next((time for _, time in frames), 0.0)


def picture_delay(path: Path) -> float:
    """Return the seconds by which the picture starts after the sound, according to the header.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    with frames_from(path, 0.0) as frames:
        return frames.delay


def browser_offset(path: Path) -> float:
    """Return the seconds that a web page must add to our times, or 0 if the file cannot be read.

    Browsers use the file's own clock, which may not start at zero.
    """
    with contextlib.suppress(VideoError), frames_from(path, 0.0) as frames:
        if isinstance(frames, FileFrames):
            return max(0.0, frames.clock.origin or 0.0)
    return 0.0


def for_browser(path: Path, seconds: float) -> tuple[Path, float]:
    """Return the file that contains a time of a recording, and the offset of a browser's time in it."""
    files = Footage.of(path).files
    number = 0
    start = 0.0
    with contextlib.suppress(VideoError):
        starts = file_starts(path)[:-1] if len(files) > 1 else (0.0,)
        number = bisect.bisect_right(starts, seconds, 1) - 1
        start = starts[number]
    return files[number], browser_offset(files[number]) - start


def is_video(path: Path) -> bool:
    """Return whether at least two frames of a file can be decoded, whatever its name."""
    try:
        with frames_from(path, 0.0) as frames:
            return len(list(itertools.islice(frames, 2))) == 2
    except VideoError:
        return False
