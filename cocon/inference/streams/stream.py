"""Keeps the last seconds of a live source, which a thread reads and joins again when it is lost."""

import logging
import math
import os
import threading
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.errors import ConfigError, DatasetError
from cocon.files.addresses import Address
from cocon.files.videos import is_camera, is_stream, refuse_url
from cocon.inference.streams.cameras import Connect, Received, camera_frames, network_frames, played_frames
from cocon.text.terminal import duration
from cocon.video.decoder import Instant, period_of
from cocon.video.opening import VideoError
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: A pause between frames is a gap if it exceeds both these seconds and so many of the usual intervals.
_GAP_SECONDS = 1.0
_GAP_INTERVALS = 3
#: The weight of the latest interval in the moving average of the intervals.
_SMOOTHING = 0.1
#: A stream whose frames come this many seconds late is joined again, which drops the backlog.
_MAX_LAG = 3.0
#: A camera's clock may be slower than ours by this share.
_CLOCK_DRIFT = 0.01
#: No more frames than these are kept of a second.
_MAX_RATE = 120
#: Seconds before the first attempt to join again; they double up to the second value.
_FIRST_RETRY = 0.5
_LONGEST_RETRY = 5.0
#: No single wait lasts more seconds, so that Ctrl-C is prompt, also on Windows.
_LONGEST_WAIT = 1.0


class Source(NamedTuple):
    """A live source: its name without any secrets, how it is opened, and whether its end is final."""

    name: str
    connect: Connect
    is_file: bool = False

    @classmethod
    def of(cls, source: int | str | os.PathLike[str]) -> Self:
        """Return the source of a camera's number, an address or a path. Nothing is opened yet."""
        if isinstance(source, int):
            return cls(f"camera {source}", partial(camera_frames, source))
        if not isinstance(source, str | os.PathLike):
            raise ConfigError(
                f"a source cannot be given as {type(source).__name__}",
                "give one address, or the number of a camera",
            )
        if isinstance(source, str) and is_camera(source):
            return cls(
                f"camera {source}", partial(camera_frames, int(source) if source.isdecimal() else source)
            )
        if isinstance(source, str) and is_stream(source):
            address = Address(source)
            return cls(str(address), partial(network_frames, address))
        refuse_url(os.fspath(source))
        return cls(os.fspath(source), partial(played_frames, Path(source)), is_file=True)


class WindowSettings(NamedTuple):
    """A window's length in seconds, its largest shorter side in px (0: any), and its most frames a second."""

    seconds: float
    short_side: int = 0
    max_rate: float = math.inf


class Window(NamedTuple):
    """The last seconds of a source, without any gap.

    Attributes:
        frames: RGB ``uint8`` (H, W, 3) of one size, evenly spaced in time. Windows share these arrays.
        rate: their number per second.
        start: the time of the first, in seconds since the source's first frame.
        end: that of the last.
        time: when the last one was received, in the local time zone.
        source_size: the width and height of the frames in px, before they were scaled down.
        unbroken_since: the time of the first frame after the last gap or change of size.
    """

    frames: list[np.ndarray]
    rate: float
    start: float
    end: float
    time: datetime
    source_size: tuple[int, int]
    unbroken_since: float = 0.0


class FrameClock:
    """Gives frames their times: by their stamps, and by their arrival where those are missing or jump.

    Attributes:
        time: that of the latest frame, in seconds since the first. It never decreases, and includes gaps.
        lag: by how many seconds the frames have come later than their stamps say, since the last gap.
    """

    def __init__(self) -> None:
        self.time = 0.0
        self.lag = 0.0
        self._first_arrival = 0.0
        self._previous: Received | None = None
        self._usual_interval = 0.0

    def advance(self, received: Received, is_new_connection: bool = False) -> float | None:
        """Move on to the next frame. Return the seconds of the gap before it, or None if there is none."""
        previous = self._previous
        self._previous = received
        if previous is None:
            self._first_arrival = received.arrival
            return None
        waited = received.arrival - previous.arrival
        longest_interval = max(_GAP_SECONDS, _GAP_INTERVALS * self._usual_interval)
        interval = waited
        has_jumped = False
        if received.stamp is not None and previous.stamp is not None:
            stamped = received.stamp - previous.stamp
            has_jumped = abs(stamped) > longest_interval
            if stamped > 0 and not has_jumped:
                interval = stamped
        self._usual_interval += _SMOOTHING * (min(interval, longest_interval) - self._usual_interval)
        if is_new_connection or has_jumped or waited > longest_interval:
            self.time = max(self.time + 1 / _MAX_RATE, received.arrival - self._first_arrival)
            self.lag = 0.0
            return waited
        self.time += interval
        self.lag = max(0.0, self.lag + (1 - _CLOCK_DRIFT) * waited - interval)
        return None


class Stream:
    """Reads a source within a ``with`` block. Iterating gives the newest window whenever there is a new one.

    The windows that pass while the caller is busy are dropped. Only a file ends.

    Raises:
        DatasetError: while iterating, if the first connection fails.
    """

    def __init__(self, source: Source, settings: WindowSettings) -> None:
        self._source = source
        self._settings = settings
        self._clock = FrameClock()
        self._recent: deque[Instant] = deque()
        self._frame_count = 0
        self._source_size = (0, 0)
        self._unbroken_since = 0.0
        self._has_offered = False
        self._stop = threading.Event()
        self._reader = threading.Thread(target=self._read, name="cocon-stream", daemon=True)
        # Both threads use what follows.
        self._changed = threading.Condition()
        self._newest: tuple[list[Instant], datetime, tuple[int, int], float] | None = None
        self._error: Exception | None = None
        self._has_ended = False

    def __enter__(self) -> Self:
        self._reader.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._stop.set()
        self._reader.join(_LONGEST_WAIT)  # on a silent connection, it ends with the timeout

    def __iter__(self) -> Iterator[Window]:
        while True:
            with self._changed:
                while not (self._newest or self._has_ended):
                    self._changed.wait(_LONGEST_WAIT)
                newest = self._newest
                self._newest = None
            if newest is None:
                break
            yield _resampled(*newest, self._settings)
        if self._error:
            raise self._error

    def _read(self) -> None:
        try:
            self._read_connections()
        except Exception as error:  # the caller's thread raises it
            self._error = error
        finally:
            with self._changed:
                self._has_ended = True
                self._changed.notify()

    def _read_connections(self) -> None:
        name = self._source.name
        pause = 0.0
        while not self._stop.wait(pause):
            count_before = self._frame_count
            failure = self._read_connection()
            if self._stop.is_set():
                return
            if self._source.is_file and not failure:
                if not self._has_offered:  # it is shorter than a window
                    self._offer()
                return
            if self._source.is_file or self._frame_count < 2:
                failure = failure or VideoError("it sends a single image at most, and no video")
                raise DatasetError(f"{name} cannot be watched: {failure.message}", failure.hint)
            reason = failure.message if failure else "it sends no more frames"
            if self._frame_count > count_before:
                log.warning("%s is lost at %.1f s (%s); connecting again", name, self._clock.time, reason)
                pause = _FIRST_RETRY
            else:
                log.debug("%s is still lost: %s", name, reason)
                pause = min(2 * pause, _LONGEST_RETRY)

    def _read_connection(self) -> VideoError | None:
        """Read until a connection ends, and return its failure if it had one."""
        try:
            with closing(self._source.connect(self._settings.short_side, self._stop)) as frames:
                for number, received in enumerate(frames):
                    self._add(received, is_new_connection=number == 0)
                    if self._clock.lag > _MAX_LAG:
                        return VideoError("the network or the decoding is too slow for it")
        except VideoError as error:
            return error
        return None

    def _add(self, received: Received, is_new_connection: bool) -> None:
        """Keep a frame, forget those that are too old, and offer the window if it is full."""
        self._frame_count += 1
        recent = self._recent
        gap = self._clock.advance(received, is_new_connection)
        now = self._clock.time
        if gap is not None:
            log.warning("%s goes on at %.1f s, after a gap of %s", self._source.name, now, duration(gap))
            recent.clear()
        elif recent and recent[-1].frame.shape != received.frame.shape:
            log.info("%s changes its frame size at %.1f s", self._source.name, now)
            recent.clear()
        elif recent and period_of(recent[-1].time, _MAX_RATE) == period_of(now, _MAX_RATE):
            return
        if not recent:
            self._unbroken_since = now
        height, width = received.frame.shape[:2]
        self._source_size = received.source_size or (width, height)
        recent.append(Instant(received.frame, time=now))
        start = now - self._settings.seconds
        while len(recent) > 1 and recent[1].time <= start:
            recent.popleft()
        if recent[0].time <= start:
            self._offer()

    def _offer(self) -> None:
        self._has_offered = True
        with self._changed:
            self._newest = (list(self._recent), datetime.now(UTC), self._source_size, self._unbroken_since)
            self._changed.notify()


def _resampled(
    instants: Sequence[Instant],
    received_at: datetime,
    source_size: tuple[int, int],
    unbroken_since: float,
    settings: WindowSettings,
) -> Window:
    """Return the frames that are nearest to even steps in time, which end at the last frame."""
    times_N = np.array([instant.time for instant in instants])
    span = float(times_N[-1] - times_N[0])
    measured_rate = (len(instants) - 1) / span if span else USUAL_FPS
    # Rounding keeps the jitter of arrivals from changing which frames a model samples.
    rate = min(float(f"{measured_rate:.2g}"), settings.max_rate)
    seconds = min(settings.seconds, span + 1 / measured_rate)
    count = max(2, round(seconds * rate))
    steps_T = times_N[-1] - np.arange(count)[::-1] / rate
    nearest_T = np.searchsorted((times_N[:-1] + times_N[1:]) / 2, steps_T)
    frames = [instants[number].frame for number in nearest_T]
    start = instants[nearest_T[0]].time
    end = instants[-1].time
    return Window(frames, rate, start, end, received_at.astimezone(), source_size, unbroken_since)
