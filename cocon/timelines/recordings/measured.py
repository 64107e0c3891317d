"""Gives annotated time and pretraining their roles, so that the timelines are measured on unseen time."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.grouping import lists_by_key
from cocon.shards.ranges import range_of
from cocon.text.terminal import duration, printable
from cocon.text.words import listed
from cocon.timelines.recordings.events import NONE, Event
from cocon.timelines.recordings.set_aside import MARGIN, SetAside
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

Times = Mapping[str, Sequence[Span]]
"""Some spans of each recording, by its id."""


def times_of(ids: Iterable[str]) -> dict[str, list[Span]]:
    """Return the time of some recordings and ranges."""
    return lists_by_key((recording, Span(start, end)) for recording, start, end in map(range_of, ids))


def with_roles(events: Sequence[Event], set_aside: SetAside, unsampled: Times) -> list[Event]:
    """Return the annotated time, with the roles that it has for the figures.

    Args:
        events: with the roles of the table.
        set_aside: tells what is tested if the table does not.
        unsampled: time that is stored only for its events. A test on it would miss false alarms.
    """
    events = _with_role(events, times_of(set_aside.tested), TRAIN, TEST)
    events = _with_role(events, times_of(set_aside.relatives), TRAIN, UNUSED)
    return _with_role(events, unsampled, TEST, UNUSED)


def _with_role(events: Iterable[Event], times: Times, former: str, role: str) -> list[Event]:
    """Change the role of the rows within some time; those that reach beyond it are cut."""
    changed = []
    for event in events:
        whole = Span(event.start, event.end)
        spans = [span for span in times.get(event.recording, ()) if _overlap(span, whole)]
        if event.split != former or not spans:
            changed.append(event)
        elif outside := gaps(spans, whole):
            parts = [(span, former) for span in outside] + [(span, role) for span in gaps(outside, whole)]
            changed += [
                event._replace(start=start, end=end, split=side) for (start, end), side in sorted(parts)
            ]
        else:
            changed.append(event._replace(split=role))
    return changed


def _overlap(span: Span, other: Span) -> bool:
    """Return whether two spans share time. The other may be a point."""
    return other.start < span.end and (span.start < other.end or span.start == other.start)


def ranges_with_roles(ranges: Iterable[Video], set_aside: SetAside) -> list[Video]:
    """Return the marked ranges with the roles of their time. One that is tested only in part has none."""
    tested = times_of(set_aside.tested)
    videos = []
    for video in ranges:
        recording, *ends = range_of(video.id)
        spans = [span for span in tested.get(recording, ()) if _overlap(span, Span(*ends))]
        role = TRAIN
        if spans or recording in set_aside.relatives:
            role = UNUSED if gaps(spans, Span(*ends)) else TEST
        splits = {split: role if former == TRAIN else former for split, former in video.splits.items()}
        videos.append(replace(video, splits=splits or {"1": role}))
    return videos


def unseen_times(
    set_aside: SetAside, events: Iterable[Event], rows: Iterable[Video], splits: Sequence[str]
) -> dict[str, Times]:
    """Return by split the time that its pretraining leaves out: what is set aside, and what the table tests.

    The ``events`` have the roles of the first split. Of the others, only the marked ``rows`` are tested.
    """
    times = {split: times_of(set_aside.ids) for split in splits}
    for event in events:
        if event.split == TEST:
            times[splits[0]].setdefault(event.recording, []).append(Span(event.start, event.end))
    for row in rows:
        for split in splits[1:]:
            if row.label and row.span and row.splits.get(split) == TEST:
                times[split].setdefault(row.id, []).append(row.span)
    return dict(times)


def is_near(span: Span, others: Iterable[Span]) -> bool:
    """Return whether a span comes within the margin of any other."""
    return any(other.start - MARGIN < span.end and span.start < other.end + MARGIN for other in others)


def why_unmeasured(events: Sequence[Event], table_events: Sequence[Event], set_aside: SetAside) -> str:
    """Return a sentence on why the timelines have no accuracy, or "" if they have one.

    Args:
        events: the result of :func:`with_roles`.
        table_events: its argument.
        set_aside: likewise.
    """
    if _has_test(events):
        return ""
    if set_aside.tested or _has_test(table_events):
        return "There is no accuracy, since the random sample of the test time has no event: raise max_hours."
    if set_aside.waiting:
        return (
            "There is no accuracy yet, since the encoders have seen all events: annotate what was kept from "
            f"them, {in_words(set_aside.waiting)}."
        )
    if any(event.split == TEST for event in table_events):
        return "There is no accuracy yet, since the test rows have no event: mark more of them."
    return "There is no accuracy yet, since the training can spare no event: annotate another recording."


def _has_test(events: Iterable[Event]) -> bool:
    return any(event.split == TEST and event.label != NONE for event in events)


def in_words(ids: Iterable[str]) -> str:
    """Name some recordings and ranges."""
    names = []
    for name in sorted(ids):
        recording, start, end = range_of(name)
        times = "" if name == recording else f" from {duration(start)} to {duration(end)}"
        names.append(f"'{recording}'{times}")
    return printable(listed(names, 3, quoted=False))
