"""Completes the rows of recordings with their background, and says what was taken for it."""

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import itemgetter

import numpy as np

from cocon.annotations import NONE
from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN
from cocon.datasets.own.untrimmed.events import Event
from cocon.datasets.own.untrimmed.recording import Recording, length
from cocon.datasets.own.untrimmed.unmarked import annotated_parts, gaps
from cocon.text.terminal import duration
from cocon.text.words import counted
from cocon.video import Span


def watched_parts(settings: FolderDataset, recordings: Mapping[str, Recording]) -> dict[str, Span | None]:
    """For each recording with a label, the part whose unmarked time is background; None: no part."""
    parts: dict[str, Span | None] = {}
    doubtful: dict[str, list[Span]] = {}
    for name, each in recordings.items():
        whole = {row.label for row in each.rows if not row.span}
        if not each.extent or not any(row.label for row in each.rows):
            continue
        if NONE not in whole and ("" in whole or settings.unmarked == "unknown"):
            parts[name] = None
        else:
            parts[name] = each.extent
            if NONE not in whole and settings.unmarked == "auto":
                doubtful[name] = [each.span_of(row) for row in each.rows if row.label]
    return parts | annotated_parts(doubtful, {name: parts[name] or Span(0, 0) for name in doubtful})


def events_of(recording: Recording, part: Span | None, missing: Sequence[Span], split: str) -> list[Event]:
    """The marked rows and the background of a recording, as far as they are stored and have a role."""
    timed = [row for row in recording.rows if row.span or row.label not in ("", NONE)]
    marked = [recording.span_of(row) for row in recording.marked]
    found = [(recording.span_of(row), row) for row in recording.marked]
    free = gaps(marked, recording.span_of(recording.video))
    for row in (row for row in timed if row.label == NONE):
        start, end = recording.span_of(row)
        near = free[bisect_right(free, start, key=itemgetter(1)) : bisect_left(free, end, key=itemgetter(0))]
        found += [(Span(max(start, gap.start), min(end, gap.end)), row) for gap in near]
    rows = sorted(timed or recording.rows, key=recording.span_of)
    starts = [recording.span_of(row).start for row in rows]
    for span in gaps(map(recording.span_of, timed), part) if part else ():
        after = int(np.searchsorted(starts, span.end - 1e-3))
        before, following = rows[max(after - 1, 0)], rows[min(after, len(rows) - 1)]
        middle = round(sum(span) / 2, 3) if before.splits != following.splits else span.end
        found += [(Span(span.start, middle), replace(before, label=NONE))]
        found += [(Span(middle, span.end), replace(following, label=NONE))] * (middle < span.end)
    group = next((row.group for row in rows if row.group != row.id), recording.video.id)
    return sorted(
        Event(recording.video.id, *kept, row.label, TEST if role == TEST else TRAIN, group)
        for span, row in found
        if (role := row.splits.get(split, TRAIN))
        for kept in _stored(span, missing)
    )


def _stored(span: Span, missing: Sequence[Span]) -> list[Span]:
    lacking = [gap for gap in missing if gap.start <= span.end and span.start < gap.end]
    return gaps(lacking, span) if lacking else [span]


def describe(
    settings: FolderDataset,
    recordings: Mapping[str, Recording],
    parts: Mapping[str, Span | None],
    events: Sequence[Event],
    stored: float,
) -> str:
    """One line on what the time was taken for; ``stored`` is the seconds of all chunks."""
    classes = Counter(event.label for event in events if event.label != NONE)
    spans: dict[str, list[Span]] = defaultdict(list)
    for event in events:
        spans[event.recording].append(Span(event.start, event.end))
    known = sum(length(e) - sum(map(length, gaps(spans[n], e))) for n in spans if (e := recordings[n].extent))
    background = sum(event.end - event.start for event in events if event.label == NONE)
    partly = [name for name, part in parts.items() if part != recordings[name].extent]
    reasons = [f"{counted(len(recordings) - len(parts), 'recording')} without labels"] * (
        len(parts) < len(recordings)
    )
    if partly:
        part = parts[partly[0]]
        example = f"{partly[0]}{f', from {part.start:.0f} to {part.end:.0f} s' if part else ''}"
        reasons.append(f"{counted(len(partly), 'recording')} annotated in part, as {example}")
    line = (
        f"{counted(classes.total(), 'event')} of {counted(len(classes), 'behaviour')} in "
        f"{counted(len(parts), 'recording')}; {duration(background)} of unmarked time is background"
    )
    if stored - known >= 1:
        line += f"; {duration(stored - known)} is unknown and only pretrained on"
        line += f" ({'; '.join(reasons)})" * bool(reasons)
    return line + "; --unmarked changes this" * (settings.unmarked == "auto" and bool(parts))
