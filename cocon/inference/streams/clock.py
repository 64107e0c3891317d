"""Gives the frames of a live source their times, and tells lost frames from late ones.

Timestamps are exact, but a camera's clock may be wrong. Arrivals follow the true time, but unevenly.
"""

import math
from typing import NamedTuple

from cocon.inference.streams.connection import GAP_INTERVALS, GAP_SECONDS, JUMP, Received

#: No more frames than these are kept of a second.
MAX_RATE = 120
#: The usual interval begins with this value, and is the mean over about so many seconds.
_FIRST_INTERVAL = 0.1
_MEMORY = 10.0
#: The frames of a connection's first seconds were buffered, so their arrivals show no rate.
_BUFFERED_SECONDS = 0.2
#: Late frames catch up if they come within this share of their intervals, with and without timestamps.
_CATCH_UP_SHARE = 0.8
_BURST_SHARE = 1 / 3
#: Seconds by which the network may delay any frame.
_JITTER = 0.5
#: After timestamps have jumped or stood still, they are not used for so many seconds.
_DOUBT_SECONDS = 5.0
#: A camera's clock is compared with ours after so many seconds, and may run slower or faster by this share.
_PERIOD = 1.5
_MAX_DRIFT = 0.1
#: A clock that has drifted is trusted again after so many periods in which it has not.
_STEADY_PERIODS = 4


class Timed(NamedTuple):
    """A frame, its time in seconds since the source's first one, and those of any gap before it."""

    received: Received
    time: float
    gap: float | None = None


class _Step(NamedTuple):
    """A frame, and the seconds since the one before: by arrival, and by timestamps if these can be used."""

    received: Received
    waited: float
    stamped: float | None


class _Drift:
    """Notices timestamps that run slow or fast, by the least delay of a frame in each period.

    Bursts do not change that delay, and a stall changes it only once.
    """

    def __init__(self) -> None:
        self.is_too_large = False
        self._delay = 0.0
        self._least_delay = 0.0
        self._elapsed = 0.0
        self._steady_periods = 0
        self._former_delay: float | None = None
        #: the changes of the least delay, since the last period in which it was steady
        self._changes: list[float] = []

    def add(self, waited: float, stamped: float) -> None:
        """Count the seconds between two frames, by our clock and by the camera's."""
        self._delay += waited - stamped
        self._least_delay = min(self._least_delay, self._delay)
        self._elapsed += waited
        if self._elapsed < _PERIOD:
            return
        if self._former_delay is not None:
            self._judge(self._least_delay - self._former_delay)
        self._former_delay = self._least_delay
        self._least_delay = math.inf
        self._elapsed = 0.0

    def _judge(self, change: float) -> None:
        if abs(change) <= _MAX_DRIFT * self._elapsed:
            self._changes = []
            self._steady_periods += 1
            if self._steady_periods >= _STEADY_PERIODS:
                self.is_too_large = False
            return
        self._steady_periods = 0
        if not self.is_too_large:
            self._changes.append(change)
            total = sum(self._changes)
            is_catching_up = change * total < 0
            self.is_too_large = len(self._changes) > 1 and abs(total) > GAP_SECONDS and not is_catching_up


class FrameClock:
    """Times frames by their timestamps, and by their arrival while those are missing or wrong.

    Frames that come after a pause are held back until it is known whether they make up for it.

    Attributes:
        time: that of the latest frame, in seconds since the first. It never decreases, and includes gaps.
    """

    def __init__(self) -> None:
        self.time = 0.0
        self._first_arrival = 0.0
        self._connected_at = 0.0
        self._previous: Received | None = None
        self._held: list[_Step] = []
        self._drift = _Drift()
        self._doubted_until = -math.inf
        # Both fade with time, and their ratio is the usual interval.
        self._recent_seconds = _FIRST_INTERVAL
        self._recent_frames = 1.0

    @property
    def has_drift(self) -> bool:
        """Whether the timestamps run so slow or fast that they are not used."""
        return self._drift.is_too_large

    def advance(self, received: Received, is_new_connection: bool = False) -> list[Timed]:
        """Take the next frame, and return those whose times have become known."""
        previous = self._previous
        self._previous = received
        if previous is None:
            self._first_arrival = self._connected_at = received.arrival
            return [Timed(received, 0.0)]
        waited = max(0.0, received.arrival - previous.arrival)
        if is_new_connection or received.left_out == JUMP:
            self._connected_at = received.arrival
            self._held = []
            self._drift = _Drift()
            return [self._after_gap(received, waited)]
        step = _Step(received, waited, self._stamped_seconds(previous, received, waited))
        timed = self._release() if self._held and not self._catches_up(step) else []
        self._held.append(step)
        tolerance = self._usual_interval / 2 if step.stamped is None else self._longest_interval
        if self._lateness <= tolerance:
            timed += self._release()
        return timed

    @property
    def _usual_interval(self) -> float:
        return self._recent_seconds / self._recent_frames

    @property
    def _longest_interval(self) -> float:
        return max(GAP_SECONDS, GAP_INTERVALS * self._usual_interval)

    @property
    def _lateness(self) -> float:
        """The seconds of waiting that the held frames do not make up for."""
        return sum(step.waited - self._interval(step) for step in self._held)

    def _interval(self, step: _Step) -> float:
        return self._usual_interval if step.stamped is None else step.stamped

    def _stamped_seconds(self, previous: Received, received: Received, waited: float) -> float | None:
        """Return the seconds between two frames by their timestamps, or None if these cannot be used."""
        if received.stamp is None or previous.stamp is None:
            return None
        stamped = received.stamp - previous.stamp
        # Frames can only have been lost in a time in which none came.
        has_jumped = stamped > max(self._longest_interval, self._lateness + waited + _JITTER)
        if stamped <= 0 or has_jumped:
            self._doubted_until = received.arrival + _DOUBT_SECONDS
        self._drift.add(waited, stamped)
        return None if self.has_drift or received.arrival < self._doubted_until else stamped

    def _catches_up(self, step: _Step) -> bool:
        """Return whether the frames since a pause, with this one, come faster than they were filmed."""
        steps = [*self._held[1:], step]
        waited = sum(step.waited for step in steps)
        filmed = sum(map(self._interval, steps))
        share = _BURST_SHARE if step.stamped is None else _CATCH_UP_SHARE
        jitter = min(_JITTER, max(step.waited for step in steps))  # a burst may falter once
        return waited < share * filmed + jitter

    def _release(self) -> list[Timed]:
        """Time the held frames. What they have not made up for is a gap, if it is long enough."""
        steps = self._held
        waited = sum(step.waited for step in steps)
        longest_interval = self._longest_interval
        intervals = [self._interval(step) for step in steps]
        pause = intervals[0] + self._lateness
        has_stamps = all(step.stamped is not None for step in steps)
        if (self._lateness if has_stamps else pause) > longest_interval:
            intervals[0] = pause
        elif not has_stamps:
            intervals = [waited / len(steps)] * len(steps)
        timed = []
        for step, interval in zip(steps, intervals, strict=True):
            if interval > longest_interval:
                timed.append(self._after_gap(step.received, interval, steps[-1] is step))
            else:
                self.time += interval
                timed.append(Timed(step.received, self.time))
        if steps[-1].received.arrival - self._connected_at > _BUFFERED_SECONDS:
            weight = math.exp(-waited / _MEMORY)
            self._recent_seconds = weight * self._recent_seconds + waited
            self._recent_frames = weight * self._recent_frames + len(steps)
        self._held = []
        return timed

    def _after_gap(self, received: Received, gap: float, is_on_time: bool = True) -> Timed:
        """Move on by a gap. A frame that is on time also makes up for any drift so far."""
        self.time += max(gap, 1 / MAX_RATE)
        if is_on_time:
            self.time = max(self.time, received.arrival - self._first_arrival)
        return Timed(received, self.time, gap)
