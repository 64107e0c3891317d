"""Completes the rows of recordings with their background, and says what was taken for it."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import itemgetter

import numpy as np

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import TEST, TRAIN
from cocon.grouping import lists_by_key
from cocon.text.terminal import duration
from cocon.text.words import counted
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.recording import Recording, length
from cocon.timelines.recordings.unmarked import annotated_parts, gaps
from cocon.video import Span


def watched_parts(settings: FolderDataset, recordings: Mapping[str, Recording]) -> dict[str, Span | None]:
    """Return for each labelled recording the part whose unmarked time is background, or None."""
    parts: dict[str, Span | None] = {}
    doubtful: dict[str, list[Span]] = {}
    for name, recording in recordings.items():
        whole_file_labels = {row.label for row in recording.rows if not row.span}
        if not recording.extent or not any(row.label for row in recording.rows):
            continue
        if NONE not in whole_file_labels and ("" in whole_file_labels or settings.unmarked == "unknown"):
            parts[name] = None
        else:
            parts[name] = recording.extent
            if NONE not in whole_file_labels and settings.unmarked == "auto":
                doubtful[name] = [recording.span_of(row) for row in recording.rows if row.label]
    return parts | annotated_parts(doubtful, {name: parts[name] or Span(0, 0) for name in doubtful})


def events_of(recording: Recording, part: Span | None, missing: Sequence[Span], split: str) -> list[Event]:
    """Return the marked rows and the background of a recording, as far as they are stored and used.

    Args:
        recording: the recording with its rows.
        part: the time in which whatever is unmarked is background; None if there is none.
        missing: the times that are not stored.
        split: the split whose roles count. Background takes the role of the nearest row.
    """
    timed = [row for row in recording.rows if row.span or row.label not in ("", NONE)]
    marked = [recording.span_of(row) for row in recording.marked]
    labelled_spans = [(recording.span_of(row), row) for row in recording.marked]
    free = gaps(marked, recording.span_of(recording.video))
    for row in (row for row in timed if row.label == NONE):
        start, end = recording.span_of(row)
        near = free[bisect_right(free, start, key=itemgetter(1)) : bisect_left(free, end, key=itemgetter(0))]
        labelled_spans += [(Span(max(start, gap.start), min(end, gap.end)), row) for gap in near]
    rows = sorted(timed or recording.rows, key=recording.span_of)
    starts = [recording.span_of(row).start for row in rows]
    for span in gaps(map(recording.span_of, timed), part) if part else ():
        after = int(np.searchsorted(starts, span.end - 1e-3))
        before = rows[max(after - 1, 0)]
        following = rows[min(after, len(rows) - 1)]
        middle = round(sum(span) / 2, 3) if before.splits != following.splits else span.end
        labelled_spans.append((Span(span.start, middle), replace(before, label=NONE)))
        if middle < span.end:
            labelled_spans.append((Span(middle, span.end), replace(following, label=NONE)))
    group = next((row.group for row in rows if row.group != row.id), recording.video.id)
    events = []
    for span, row in labelled_spans:
        if role := row.splits.get(split, TRAIN):
            side = TEST if role == TEST else TRAIN
            events += [
                Event(recording.video.id, *kept, row.label, side, group) for kept in _stored(span, missing)
            ]
    return sorted(set(events))  # identical rows count once


def _stored(span: Span, missing: Sequence[Span]) -> list[Span]:
    """Return the parts of a span that lie outside the missing times."""
    lacking = [gap for gap in missing if gap.start <= span.end and span.start < gap.end]
    return gaps(lacking, span) if lacking else [span]


def describe(
    settings: FolderDataset,
    recordings: Mapping[str, Recording],
    parts: Mapping[str, Span | None],
    events: Sequence[Event],
    stored: float,
) -> str:
    """Return one line on how much time was taken for events, for background and for unknown.

    Args:
        settings: the settings of the data set.
        recordings: all recordings by id.
        parts: the result of :func:`watched_parts`.
        events: all annotated time.
        stored: the seconds of all stored chunks.
    """
    classes = Counter(event.label for event in events if event.label != NONE)
    spans = lists_by_key((event.recording, Span(event.start, event.end)) for event in events)
    known = 0.0
    for name, annotated in spans.items():
        if extent := recordings[name].extent:
            known += length(extent) - sum(map(length, gaps(annotated, extent)))
    background = sum(event.end - event.start for event in events if event.label == NONE)
    partly = [name for name, part in parts.items() if part != recordings[name].extent]
    reasons = []
    if len(parts) < len(recordings):
        reasons.append(f"{counted(len(recordings) - len(parts), 'recording')} without labels")
    if partly:
        example = partly[0]
        if part := parts[example]:
            example += f", from {part.start:.0f} to {part.end:.0f} s"
        reasons.append(f"{counted(len(partly), 'recording')} annotated in part, as {example}")
    line = (
        f"{counted(classes.total(), 'event')} of {counted(len(classes), 'behaviour')} in "
        f"{counted(len(parts), 'recording')}; {duration(background)} of unmarked time is background"
    )
    if stored - known >= 1:
        line += f"; {duration(stored - known)} is unknown, and no classifier learns from it"
        if reasons:
            line += f" ({'; '.join(reasons)})"
    if settings.unmarked == "auto" and parts:
        line += "; --unmarked changes this"
    return line
