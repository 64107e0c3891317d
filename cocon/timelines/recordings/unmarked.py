"""Which of the time that a table leaves unmarked is background, and which was not annotated."""

import math
from collections.abc import Iterable, Mapping, Sequence

from cocon.video import Span

#: the beginning or end of a recording may not be annotated if it is this long without an event, in seconds
#: and in longest pauses between its events
_LONG_SECONDS = 20.0
_LONG_PAUSES = 3
#: and if events at random times would so seldom leave it empty: in one recording, or in most of them together
_BY_CHANCE = 1e-3
_BY_CHANCE_TOGETHER = 1e-4
#: A gap of fewer seconds between two events is careless annotation.
_SHORTEST = 0.05


def gaps(spans: Iterable[Span], extent: Span, shortest: float = _SHORTEST) -> list[Span]:
    """Return the times that no span covers, in order.

    Args:
        spans: the covered times, in any order.
        extent: the time in which gaps are looked for.
        shortest: gaps of fewer seconds are left out.
    """
    uncovered = []
    covered = extent.start
    for start, end in [*sorted(spans), (extent.end, extent.end)]:
        if min(start, extent.end) - covered >= shortest:
            uncovered.append(Span(covered, min(start, extent.end)))
        covered = max(covered, end)
    return uncovered


def annotated_parts(events: Mapping[str, Sequence[Span]], extents: Mapping[str, Span]) -> dict[str, Span]:
    """Return each recording's annotated time: all, unless its events plainly stop early or begin late.

    A long pause between two events is always annotated: animals sleep, and rooms are empty.

    Args:
        events: one or more for each recording.
        extents: of the recordings.
    """
    parts = {name: extents[name] for name in events}
    for side in Span._fields:
        empty = {name: _empty_end(spans, extents[name], side) for name, spans in events.items()}
        chances = [chance for _, chance in empty.values() if chance < 1]
        is_habit = 2 * len(chances) > len(events) and math.prod(chances) < _BY_CHANCE_TOGETHER
        for name, (time, chance) in empty.items():
            if chance < (1 if is_habit else _BY_CHANCE):
                parts[name] = parts[name]._replace(**{side: time})
    return parts


def _empty_end(events: Sequence[Span], extent: Span, side: str) -> tuple[float, float]:
    """Return the time of the outermost event on one side, and the chance that the rest is empty.

    ``side`` is "start" or "end". The chance is that with events at random times, and 1 if the rest is short.
    """
    marked = Span(min(event.start for event in events), max(event.end for event in events))
    time: float = getattr(marked, side)
    rest = abs(getattr(extent, side) - time)
    pauses = [end - start for start, end in gaps(events, marked)]
    if len(events) < 2 or rest < max(_LONG_SECONDS, _LONG_PAUSES * max(pauses, default=0)):
        return time, 1.0
    # Events that follow each other at once, as falling and lying do, are little more than one.
    independent = 1 + len(pauses) + (len(events) - 1 - len(pauses)) / 4
    # The first of them may be anywhere: only where the others are says something.
    other = "end" if side == "start" else "start"
    room = abs(getattr(extent, side) - getattr(marked, other))
    at_border = abs(getattr(extent, other) - getattr(marked, other)) < rest / _LONG_PAUSES
    return time, (1 - rest / room) ** (independent - 1 + at_border)
