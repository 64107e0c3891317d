"""Some cameras write no frames while nothing changes. A player goes on showing the last one."""

import math
from collections.abc import Iterator
from typing import Any

from cocon.video.source import Frames

#: frames that are further apart than so many times the closest ones have dropped frames between them
_DROPPED = 2.5
#: s; closer timestamps are jitter, and some files declare the ticks of their clock as their rate
_CLOSEST = 1 / 30
#: share by which an interval may differ from the declared one, and agree with it
_AGREES = 0.25


class _Period:
    """The seconds between the frames of a camera while it drops none.

    A file may declare its mean rate, so the closest frames count; but not while they are rarer than frames at
    the declared rate, as after a hiccup of a slow camera.
    """

    def __init__(self, rate: float) -> None:
        self.seconds = self._closest = self._declared = max(1 / rate, _CLOSEST) if rate else math.inf
        self._closer = self._agreeing = 0

    def add(self, interval: float) -> None:
        interval = max(interval, _CLOSEST)
        self._closest = min(self._closest, interval)
        self._closer += interval / self._declared < 1 - _AGREES
        self._agreeing += abs(interval / self._declared - 1) <= _AGREES
        self.seconds = self._declared if 0 < self._closer <= self._agreeing else self._closest


def with_gaps_filled(source: Frames, start: float) -> Iterator[tuple[Any, float, float]]:
    """The frames of a video, each repeated up to 30 times a second until the next one. Damage stays a gap.

    Args:
        source: of the frames.
        start: s; earlier repeats are not needed.

    Yields:
        A frame, when it is shown, and the seconds since it was first shown.
    """
    usual, lost = _Period(source.rate), 0
    last: tuple[Any, float] | None = None

    def repeats(until: float) -> Iterator[tuple[Any, float, float]]:
        period = usual.seconds
        if last and source.lost == lost and until - last[1] > _DROPPED * period:
            for number in range(max(1, int((start - last[1]) / period)), round((until - last[1]) / period)):
                yield last[0], last[1] + number * period, number * period

    for frame, time in source:
        if last:
            usual.add(time - last[1])
        yield from repeats(time)
        last, lost = (frame, time), source.lost
        yield frame, time, 0.0
    yield from repeats(source.end)
