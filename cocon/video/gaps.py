"""Repeats frames where a camera wrote none because nothing changed, as a player would show them."""

import math
from collections.abc import Iterator
from typing import Any

from cocon.video.source import Frames

#: An interval of more than this many frame periods is a gap.
_GAP_PERIODS = 2.5
#: In seconds. Shorter intervals are jitter, and some files declare their clock's rate as the frame rate.
_MIN_INTERVAL = 1 / 30
#: An interval agrees with the declared one if it differs by at most this share.
_TOLERANCE = 0.25


class _Period:
    """Estimates the seconds between a camera's frames while it drops none.

    A file may declare only its mean rate, so the shortest interval is used. The declared interval is used
    instead while shorter ones are rarer than it, as after a hiccup of a slow camera.
    """

    def __init__(self, rate: float) -> None:
        self._declared = max(1 / rate, _MIN_INTERVAL) if rate else math.inf
        self._shortest = self._declared
        self.seconds = self._declared
        self._shorter_count = self._agreeing_count = 0

    def add(self, interval: float) -> None:
        interval = max(interval, _MIN_INTERVAL)
        self._shortest = min(self._shortest, interval)
        self._shorter_count += interval / self._declared < 1 - _TOLERANCE
        self._agreeing_count += abs(interval / self._declared - 1) <= _TOLERANCE
        self.seconds = self._declared if 0 < self._shorter_count <= self._agreeing_count else self._shortest


def with_gaps_filled(source: Frames, start: float) -> Iterator[tuple[Any, float, float]]:
    """Yield the frames of a video, repeated up to 30 times a second across gaps that are not damage.

    Args:
        source: the decoded frames.
        start: the time in seconds before which no repeats are needed.

    Yields:
        A frame, when it is shown, and the seconds since it was first shown.
    """
    frame_period = _Period(source.rate)
    lost = 0
    last: tuple[Any, float] | None = None

    def repeats(until: float) -> Iterator[tuple[Any, float, float]]:
        if last is None or source.lost != lost:
            return
        last_frame, last_time = last
        period = frame_period.seconds
        if until - last_time > _GAP_PERIODS * period:
            first = max(1, int((start - last_time) / period))
            stop = round((until - last_time) / period)
            for number in range(first, stop):
                yield last_frame, last_time + number * period, number * period

    for frame, time in source:
        if last:
            frame_period.add(time - last[1])
        yield from repeats(time)
        last = (frame, time)
        lost = source.lost
        yield frame, time, 0.0
    yield from repeats(source.end)
