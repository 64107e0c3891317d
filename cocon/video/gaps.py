"""Some cameras write no frames while nothing changes. A player goes on showing the last one."""

import math
from collections.abc import Iterator
from typing import Any

from cocon.video.source import Frames

#: frames that are further apart than so many times the closest ones have dropped frames between them
_DROPPED = 2.5
#: s; closer timestamps are jitter, and some files declare the ticks of their clock as their rate
_CLOSEST = 1 / 30


def with_gaps_filled(source: Frames, start: float) -> Iterator[tuple[Any, float, float]]:
    """The frames of a video, each repeated up to 30 times a second until the next one. Damage stays a gap.

    Args:
        source: of the frames.
        start: s; earlier repeats are not needed.

    Yields:
        A frame, when it is shown, and the seconds since it was first shown.
    """
    period, lost = max(1 / source.rate, _CLOSEST) if source.rate else math.inf, 0
    last: tuple[Any, float] | None = None

    def repeats(until: float) -> Iterator[tuple[Any, float, float]]:
        if last and source.lost == lost and until - last[1] > _DROPPED * period:
            for number in range(max(1, int((start - last[1]) / period)), round((until - last[1]) / period)):
                yield last[0], last[1] + number * period, number * period

    for frame, time in source:
        if last:  # the rate that such a file declares may be its mean
            period = min(period, max(time - last[1], _CLOSEST))
        yield from repeats(time)
        last, lost = (frame, time), source.lost
        yield frame, time, 0.0
    yield from repeats(source.end)
