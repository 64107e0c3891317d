"""Groups and cuts the rows of one recording by their times. A stretch is uninterrupted annotated time."""

import math
from collections.abc import Iterable, Sequence
from typing import Protocol, Self, TypeVar

from cocon.video import Span

#: Tables have times in milliseconds, so a shorter gap or overlap is rounding, s.
ROUNDING = 0.002


class _Timed(Protocol):
    """A named tuple with times in seconds, which are equal for a point event."""

    @property
    def start(self) -> float: ...

    @property
    def end(self) -> float: ...

    def _replace(self, *, start: float, end: float) -> Self: ...


Row = TypeVar("Row", bound=_Timed)


def stretches_of(rows: Iterable[Row], gap: float = ROUNDING) -> list[list[Row]]:
    """Group rows that overlap or lie at most ``gap`` seconds apart, in the order of time."""
    stretches: list[list[Row]] = []
    end = -math.inf
    for row in sorted(rows, key=lambda row: row.start):
        if row.start > end + gap:
            stretches.append([])
        stretches[-1].append(row)
        end = max(end, row.end)
    return stretches


def span_of(rows: Sequence[Row]) -> Span:
    """Return the time from the first start to the last end."""
    return Span(min(row.start for row in rows), max(row.end for row in rows))


def clipped(rows: Iterable[Row], span: Span) -> list[Row]:
    """Return the parts of rows that lie in a span. A point at its end lies outside."""
    parts = []
    for row in rows:
        start = max(row.start, span.start)
        end = min(row.end, span.end)
        if start < end or span.start <= row.start < span.end:
            parts.append(row._replace(start=start, end=end))
    return parts
