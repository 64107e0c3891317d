"""A range of time in a video."""

from typing import NamedTuple

#: The tolerance in seconds. Tables and Matroska both round times to milliseconds.
_ROUNDING = 0.0011


class Span(NamedTuple):
    """The frames of a video that are shown from ``start`` until before ``end``.

    Attributes:
        start: seconds, as a player shows them: from the beginning of the file, even if only sound is there.
        end: the exclusive end in seconds, or ``math.inf`` for the end of the file.
    """

    start: float
    end: float

    def place(self, time: float) -> int:
        """Return -1, 0 or 1 for a frame whose time is before, within or after the range.

        Ranges that touch have no frame in common and none between them.
        """
        if time + _ROUNDING >= self.end:
            return 1
        if time + _ROUNDING < self.start:
            return -1
        return 0
