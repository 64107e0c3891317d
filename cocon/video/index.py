"""Finds the times of a file's frames and keyframes from their timestamps, without decoding them."""

from __future__ import annotations

import contextlib
import itertools
import math
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import av
import numpy as np

from cocon.video.declared import Declared
from cocon.video.h264 import is_idr
from cocon.video.opening import VideoError, check_file, opened, per_file
from cocon.video.whole import USUAL_FPS, WholeFrames

#: Usual streams store a frame at most this many frames away from its place in time.
_REORDERED = 8
#: A file of up to this many bytes is read completely to see whether its timestamps restart.
SMALL = 8 << 20
#: A larger file is probed at this many evenly spaced offsets.
_PROBES = 32
#: It is also probed at offsets that shrink by this ratio, down to the minimum.
_PROBE_RATIO = 0.75
_MIN_PROBE_OFFSET = 1 << 15


@dataclass
class Clock:
    """Turns the timestamps of frames, in order of presentation, into the seconds that a player shows.

    Attributes:
        step: the seconds between frames that have no timestamps.
        origin: the timestamp in seconds that is shown as 0, or None to take the first one.
        restarts: whether timestamps may begin anew, as in recordings that were joined.
    """

    step: float
    origin: float | None
    restarts: bool
    _now: float = -math.inf
    _shortest: float = 0.0

    @classmethod
    def of(cls, declared: Declared) -> Clock:
        """Return the clock for a stream that is read from its beginning."""
        return cls(1 / (declared.rate or USUAL_FPS), declared.origin, declared.restarts)

    def resume(self, time: float, stamp: float | None) -> None:
        """Continue after a seek, given the time and the timestamp of the next frame."""
        self._now = time - self.step
        self.origin = None if stamp is None else stamp - time

    def at(self, stamp: float | None) -> float:
        """Return the time of the next frame from its timestamp. It is never negative or decreasing."""
        time = max(0.0, self._now + (self._shortest or self.step))
        if stamp is not None:
            if self.origin is None or (self.restarts and stamp - self.origin < time - _REORDERED * self.step):
                self.origin = stamp - time
            time = stamp - self.origin
            # The last frames of an AVI file have no timestamps, and its slots may be shorter than frames.
            if self._now >= 0:
                self._shortest = max(self.step, min(self._shortest or math.inf, time - self._now))
        self._now = max(self._now, time, 0.0)
        return self._now


class Keyframe(NamedTuple):
    """A frame at which decoding can start: its time and timestamp in seconds, and its file offset."""

    time: float
    stamp: float | None
    position: int


class Index(NamedTuple):
    """The timing of a video file.

    Attributes:
        times: when each frame begins and the last one ends, in seconds.
        keyframes: the frames at which decoding can start.
        in_order: whether the timestamps never restart.
    """

    times: np.ndarray
    keyframes: list[Keyframe]
    in_order: bool


@per_file
def index_of(path: Path) -> Index:
    """Read the timestamps of all frames.

    Raises:
        VideoError: the file cannot be read, is not a video, or has no picture.
    """
    # The timestamp and offset (-1 unless it is a keyframe) of each frame. A restart begins a new run.
    runs: list[list[tuple[Any, int]]] = [[]]
    last_dts = -math.inf
    with opened(path, counted=False) as whole, contextlib.suppress(av.FFmpegError, OSError):
        declared = whole.declared
        if (regular := _regular_times(whole)) is not None:
            return Index(regular, [], in_order=True)
        for packet in whole.container.demux(whole.stream):
            if packet.size and not packet.is_discard:
                if declared.restarts and packet.dts is not None:
                    if packet.dts < last_dts:
                        runs.append([])
                    last_dts = packet.dts
                # Without timestamps, only the time of an IDR frame is known.
                is_seekable = packet.is_keyframe and (
                    declared.has_times or (whole.is_h264 and is_idr(packet))
                )
                position = packet.pos if is_seekable and packet.pos is not None else -1
                runs[-1].append((declared.stamp(packet), position))
    clock = Clock.of(declared)
    frames = []
    for run in runs:
        lacks_stamps = any(stamp is None for stamp, _ in run)
        frames += run if lacks_stamps else sorted(run)
    if not frames:
        raise VideoError("no frame can be decoded: none is coded")
    times = [clock.at(stamp) for stamp, _ in frames]
    keyframes = [
        Keyframe(time, stamp, position)
        for time, (stamp, position) in zip(times, frames, strict=True)
        if position >= 0
    ]
    return Index(np.array([*times, times[-1] + clock.step]), keyframes, len(runs) == 1)


def _regular_times(whole: WholeFrames) -> np.ndarray | None:
    """Return the frame times of an intact MP4 or AVI file of constant rate from its index, or None."""
    declared = whole.declared
    stream = whole.stream
    if not whole.container.format.name.startswith(("mov", "avi")) or declared.is_cut:
        return None
    entries = stream.index_entries
    stamps = [entry.timestamp for entry in entries if entry.size and not entry.is_discard]
    steps = np.unique(np.diff(stamps))
    if len(steps) != 1 or not len(stamps) == len(entries) == stream.frames:
        return None
    last = entries[len(entries) - 1]
    if stream.duration != len(stamps) * steps[0] or last.pos + last.size > declared.size:
        return None
    return np.asarray(declared.delay + np.arange(len(stamps) + 1) * int(steps[0]) * declared.tick)


@per_file
def never_restarts(path: Path) -> bool:
    """Return whether the timestamps of a transport or program stream only increase.

    A large file is sampled. Concatenated recordings each count from zero, so the timestamp drops at a joint.
    Two samples reveal that if they are closer together than the recording before the joint is long.
    """
    size = check_file(path)
    if size <= SMALL:
        return index_of(path).in_order
    positions = {*range(0, size, size // _PROBES), size - _MIN_PROBE_OFFSET}
    for power in itertools.count(1):
        offset = size * _PROBE_RATIO**power
        if offset <= _MIN_PROBE_OFFSET:
            break
        positions.add(int(offset))
    stamps: list[int] = []
    with opened(path, counted=False) as whole:
        try:
            for position in sorted(positions):
                whole.container.seek(position, unsupported_byte_offset=True)
                packets = whole.container.demux(whole.stream)
                stamps += itertools.islice((packet.dts for packet in packets if packet.dts is not None), 1)
        except (av.FFmpegError, OSError):
            return index_of(path).in_order
    return stamps == sorted(stamps)
