"""Keeps the last seconds of a live source, which a thread reads and joins again when it is lost."""

import logging
import math
import os
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import NamedTuple, Self

import numpy as np

from cocon.errors import ConfigError, DatasetError
from cocon.files.addresses import Address
from cocon.files.videos import is_camera, is_stream, refuse_url
from cocon.inference.streams.cameras import LocalCamera, played_frames
from cocon.inference.streams.clock import MAX_RATE, FrameClock, Timed
from cocon.inference.streams.connection import BACKLOG, Connect, NoStreamError
from cocon.inference.streams.network import network_frames
from cocon.text.terminal import duration
from cocon.video.decoder import Instant, period_of
from cocon.video.opening import VideoError
from cocon.video.whole import USUAL_FPS

log = logging.getLogger(__name__)

#: A stream whose frames wait so many seconds for our decoder is joined again, which drops the backlog.
#: Until the connection has filled a window, the second value applies.
_MAX_BACKLOG = 3.0
_MAX_FIRST_BACKLOG = 30.0
#: After so many seconds without a window, the reason is logged.
PATIENCE = 30.0
_LESS_DATA = "choose a lower resolution or frame rate in the camera, such as its substream"
_NO_FRAMES = VideoError(
    "it sends no frames that can be decoded", "shorten the camera's interval of keyframes"
)
#: Seconds before the first attempt to join again; they double up to the second value.
_FIRST_RETRY = 0.5
_LONGEST_RETRY = 5.0
#: No single wait lasts more seconds, so that Ctrl-C is prompt, also on Windows.
_LONGEST_WAIT = 1.0


class Source(NamedTuple):
    """A live source.

    Attributes:
        name: without any secrets.
        connect: opens it, in the thread that reads it.
        is_file: whether its end is final.
        prepare: what the caller's thread has to do before the first connection.
    """

    name: str
    connect: Connect
    is_file: bool = False
    prepare: Callable[[], None] | None = None

    @classmethod
    def of(cls, source: int | str | os.PathLike[str]) -> Self:
        """Return the source of a camera's number, an address or a path. Nothing is opened yet."""
        if not isinstance(source, int | str | os.PathLike):
            raise ConfigError(
                f"a source cannot be given as {type(source).__name__}",
                "give one address, or the number of a camera",
            )
        if isinstance(source, int) or (isinstance(source, str) and is_camera(source)):
            camera = LocalCamera(int(source) if str(source).isdecimal() else source)
            return cls(f"camera {source}", camera.frames, prepare=camera.open)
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


class Stream:
    """Reads a source within a ``with`` block. Iterating gives the newest window whenever there is a new one.

    The windows that pass while the caller is busy are dropped. Only a file ends. If none comes for half a
    minute, the reason is logged.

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
        self._offer_count = 0
        self._has_reported_drift = False
        self._reported_obstacles: set[str] = set()
        self._stop = threading.Event()
        self._reader = threading.Thread(target=self._read, name="cocon-stream", daemon=True)
        # Both threads use what follows.
        self._changed = threading.Condition()
        self._newest: tuple[list[Instant], datetime, tuple[int, int], float] | None = None
        self._error: Exception | None = None
        self._has_ended = False
        self._offered_at = time.monotonic()
        #: what has last kept a window from filling
        self._obstacle = _NO_FRAMES

    def __enter__(self) -> Self:
        if self._source.prepare:
            self._source.prepare()
        self._offered_at = time.monotonic()
        self._reader.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._stop.set()
        self._reader.join(_LONGEST_WAIT)  # on a silent connection, it ends with the timeout

    def __iter__(self) -> Iterator[Window]:
        while True:
            with self._changed:
                while not (self._newest or self._has_ended):
                    self._report_obstacle()
                    self._changed.wait(_LONGEST_WAIT)
                newest = self._newest
                self._newest = None
            if newest is None:
                break
            yield _resampled(*newest, self._settings)
        if self._error:
            raise self._error

    def _report_obstacle(self) -> None:
        """Say why no window has come for long: once in such a time, and never twice for one reason."""
        if time.monotonic() - self._offered_at < PATIENCE:
            return
        self._offered_at = math.inf
        obstacle = self._obstacle
        if obstacle.message not in self._reported_obstacles:
            self._reported_obstacles.add(obstacle.message)
            needed = f"each needs {self._settings.seconds:.1f} s without a gap"
            log.warning("no answer for %s in %.0f s (%s): %s", self._source.name, PATIENCE, needed, obstacle)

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
                if not self._offer_count:  # it is shorter than a window
                    self._offer()
                return
            is_no_stream = count_before == 0 and isinstance(failure, NoStreamError)
            if self._source.is_file or self._frame_count < 2 or is_no_stream:
                failure = failure or VideoError(
                    "it sends a single image at most, and no video",
                    "give the address of the camera's stream, by RTSP or as Motion JPEG, not of a snapshot",
                )
                raise DatasetError(f"{name} cannot be watched: {failure.message}", failure.hint)
            self._obstacle = failure or VideoError("it ends the connection", "close its other viewers")
            reason = self._obstacle.message
            if self._frame_count > count_before:
                log.warning("%s is lost at %.1f s (%s); connecting again", name, self._clock.time, reason)
                pause = _FIRST_RETRY
            else:
                log.debug("%s is still lost: %s", name, reason)
                pause = min(2 * pause, _LONGEST_RETRY)

    def _read_connection(self) -> VideoError | None:
        """Read until a connection ends, and return its failure if it had one."""
        offers_before = self._offer_count
        try:
            with closing(self._source.connect(self._settings.short_side, self._stop)) as frames:
                for number, received in enumerate(frames):
                    self._frame_count += 1
                    timed_frames = self._clock.advance(received, is_new_connection=number == 0)
                    self._report_drift()
                    for timed in timed_frames:
                        self._add(timed, is_new_connection=number == 0)
                    has_offered = self._offer_count > offers_before
                    if received.backlog > (_MAX_BACKLOG if has_offered else _MAX_FIRST_BACKLOG):
                        return VideoError(BACKLOG, _LESS_DATA)
        except VideoError as error:
            return error
        return None

    def _report_drift(self) -> None:
        """Say once that the source's timestamps are not used, and forget the frames that they have timed."""
        if self._clock.has_drift and not self._has_reported_drift:
            self._has_reported_drift = True
            self._recent.clear()
            log.warning(
                "the timestamps of %s disagree with this computer's clock, so frames are timed by their "
                "arrival; if answers come later and later, the network is too slow for it",
                self._source.name,
            )

    def _add(self, timed: Timed, is_new_connection: bool) -> None:
        """Keep a frame, forget those that are too old, and offer the window if it is full."""
        received, now, gap = timed
        recent = self._recent
        if gap is not None:
            cause = f" ({received.left_out})" if received.left_out else ""
            name = self._source.name
            log.warning("%s goes on at %.1f s, after a gap of %s%s", name, now, duration(gap), cause)
            if not is_new_connection:
                reason = received.left_out or "the camera or the network leaves out frames"
                self._obstacle = VideoError(reason, _LESS_DATA)
            recent.clear()
        elif recent and recent[-1].frame.shape != received.frame.shape:
            log.info("%s changes its frame size at %.1f s", self._source.name, now)
            self._obstacle = VideoError("its frame size keeps changing", "set the camera to one resolution")
            recent.clear()
        elif recent and period_of(recent[-1].time, MAX_RATE) == period_of(now, MAX_RATE):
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
        self._offer_count += 1
        with self._changed:
            self._offered_at = time.monotonic()
            self._obstacle = _NO_FRAMES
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
