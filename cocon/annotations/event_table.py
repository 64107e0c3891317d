"""Tables with a row per event: a label, and when. They are made by hand, or by ``cocon predict``."""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from itertools import pairwise
from operator import attrgetter

from cocon.annotations.annotation import NONE, Annotation, Context, Export, NoAnnotationsError, as_meant
from cocon.annotations.columns import Row, known_names, named, to_type
from cocon.annotations.event_columns import Layout, layout_of
from cocon.annotations.rates import check_rate
from cocon.annotations.runs import Change, Steps, are_frames, frame_times_of, regular_step
from cocon.annotations.time_columns import FRAMES, in_seconds, is_time, times_of_frames, value_of
from cocon.annotations.wall_clock import convert_clock_times
from cocon.errors import DatasetError
from cocon.text.tables import Sheet, Table

TABLE = "a table of events"
#: in the column of ends: the end of the recording
END = "end"
#: behind the name of a video of which only a range was predicted
_RANGE = re.compile(r"@f?[\d.]+-(f?[\d.]+|end)$")
_SWITCH = re.compile(r"(state )?(stop|end|off|offset)", re.IGNORECASE)
#: in a row per frame, no behaviour
_NOTHING = ("", "-", "none", "background")
#: s by which two observers differ on one moment
_REACTION = 0.25
_RATE_COLUMNS = ("fps", "frame rate", "video fps")


def read_event_table(sheet: Sheet, context: Context) -> Export | None:
    """The events of a table; None if it has no column of times.

    Raises:
        NoAnnotationsError: it has no times or no labels, or names no video.
        DatasetError: several columns may be meant, or a row has a fault, with its line.
    """
    table = sheet.table(known_names(context.columns, events=True))
    if not (found := layout_of(sheet, table, context)):
        return None
    layout, recordings = _by_recording(sheet, table, *found, context)
    export = Export(TABLE, sheet.place, layout.ours, notes=[*layout.described(table), *table.notes])
    export.named |= named(table.columns, context.columns.names).keys()
    convert_clock_times(recordings, layout.times, context, export)
    for recording, rows in recordings.items():
        for column in named(table.columns, _RATE_COLUMNS).values() if rows else ():
            check_rate(export, context.names.folder / recording, rows[0][1][column])
        events = []
        for observer, own in _by_observer(rows, layout).items():
            runs = _frames(recording, own, layout, context, export)
            read = _events(recording, own, layout, context) if runs is None else runs
            events += [each._replace(observer=observer) for each in read]
        export.annotations += [*events, *(_not_predicted(rows, events) if layout.ours else ())]
        if not rows or any(event.label for event in events):
            export.watched[recording] = rows[0][0] if rows else sheet.place
    export.classes |= {each.label for each in export.annotations if layout.ours}
    if not layout.ours:
        cells = {where: row for rows in recordings.values() for where, row in rows}
        export.doubts += _doubled(export.annotations, cells, table.unread)
    return export


def _by_observer(rows: Sequence[Row], layout: Layout) -> dict[str, list[Row]]:
    found: dict[str, list[Row]] = {}
    for where, row in rows:
        found.setdefault(layout.observer and row[layout.observer], []).append((where, row))
    return found or {"": []}


def _doubled(
    annotations: Sequence[Annotation], cells: Mapping[str, Mapping[str, str]], unread: Sequence[str]
) -> Iterator[str]:
    """A sentence on events that stand twice, if a column of an unknown name always tells the two apart."""
    kind = attrgetter("video", "observer", "subject", "label")
    events = [each for each in annotations if each.label not in ("", NONE) and each.origin in cells]
    twice = [
        (one.origin, other.origin)
        for one, other in pairwise(sorted(events, key=lambda each: (kind(each), each.start)))
        if kind(one) == kind(other) and other.start <= (one.start + one.end) / 2 + _REACTION
    ]
    values = {column: len({row[column] for row in cells.values()}) for column in unread}
    for column in sorted(unread, key=values.__getitem__) if twice else ():
        is_name = values[column] <= max(2, len(cells) ** 0.5)  # and no running number or remark
        if is_name and all(cells[one][column] != cells[other][column] for one, other in twice):
            yield (
                f"{twice[0][1]}: this event is marked twice ({len(twice):,} in all), in rows that differ in "
                f"'{column}'; if that is the observer, add {to_type('observer', column)}"
            )
            return


def _by_recording(
    sheet: Sheet, table: Table, layout: Layout, rows: Sequence[Row], context: Context
) -> tuple[Layout, dict[str, list[Row]]]:
    """Without a column of videos, sheet or file is named after one; or some column names videos."""
    names = context.names
    if not layout.video:
        video = names.of_sheet(sheet) or names.named_like(sheet.path, alone=False)
        naming = (column for column in table.unread if rows and all(_are_videos(rows, column, context)))
        if video or not (column := next(naming, "")):
            if not (video := video or names.named_like(sheet.path, alone=context.alone)):
                likely = (column for column in table.unread if any(_are_videos(rows, column, context)))
                raise NoAnnotationsError(
                    f"{sheet.place} has no column 'video', and is not named after a video of {names.folder}",
                    f"add {to_type('video', next(likely, 'NAME'))}, or give it the video's name",
                )
            return layout, {video: list(rows)}
        layout = replace(layout, video=column)
    recordings: dict[str, list[Row]] = {}
    for where, row in rows:
        name = row[layout.video]
        name = _RANGE.sub("", name) if layout.ours else name
        recordings.setdefault(names.match(name, where) or name, []).append((where, row))
    return layout, recordings


def _are_videos(rows: Sequence[Row], column: str, context: Context) -> Iterator[bool]:
    for where, row in rows:
        try:
            yield not is_time(row[column]) and bool(context.names.match(row[column], where))
        except DatasetError:
            yield False


def _events(recording: str, rows: Sequence[Row], layout: Layout, context: Context) -> list[Annotation]:
    """A row without times is the whole recording. Without an end it is a moment or, unlabelled, the rest."""
    times, path = layout.times, context.names.folder / recording
    if not times.end:
        _check_moments(rows, layout)
    frames, found = cache(times_of_frames), []
    for where, row in rows:
        labels = [as_meant(row[column]) for column in layout.labels if row[column]] or [""]
        start, end = _span(row, where, layout, is_event=any(labels) or not times.end)
        if FRAMES in times.units and (start, end) != (0, math.inf):
            start, end = in_seconds(start, end, frames(path), path, where)
        ids = (cell for column, cell in row.items() if column.lower() == "id" and cell in context.names.ids)
        subject = row[layout.subject] if layout.subject else next(ids, "")
        event = Annotation(recording, start, end, "", where, subject=subject, cells=_roles(row, layout))
        found += [event._replace(label=label) for label in labels]
    return found


def _roles(row: Mapping[str, str], layout: Layout) -> dict[str, str]:
    return {column: row[column] for column in layout.roles}


def _span(row: Mapping[str, str], where: str, layout: Layout, *, is_event: bool) -> tuple[float, float]:
    """Start and end in seconds, or in frames."""
    times = layout.times
    first, second = layout.times_of(row)
    if not first and (second or not times.end):
        raise DatasetError(
            f"{where}: '{times.start}' is empty", "fill it in; 0 is the beginning of the video"
        )
    if not first:
        return 0.0, math.inf
    start = value_of(first, times.start, times.units[0], where, layout.unclear)
    if second.lower() == END or not (second or is_event):
        end = math.inf
    elif second:
        end = value_of(second, times.end, times.units[1], where, layout.unclear) + start * times.is_duration
    else:
        end = start
    if round(end, 3) < round(start, 3):
        raise times.not_after(first, second, where)
    return round(start, 3), round(end, 3)


def _check_moments(rows: Sequence[Row], layout: Layout) -> None:
    """A log with one row for a start and one for its stop has no moments."""
    for where, row in rows:
        for column in row.keys() - set(layout.labels):
            if _SWITCH.fullmatch(row[column]):
                raise DatasetError(
                    f"{where}: '{row[column]}' in the column '{column}' seems to end an event of another row",
                    "write a row per event, with the columns start and end",
                )


def _frames(
    recording: str, rows: Sequence[Row], layout: Layout, context: Context, export: Export
) -> list[Annotation] | None:
    """The runs of equal labels, if there is a row for every frame or step of time."""
    times = layout.times
    if times.end or not all(row[times.start] for _, row in rows):
        return None
    shown: dict[float, tuple[str, set[str]]] = {}
    for where, row in rows:
        position = value_of(row[times.start], times.start, times.units[0], where, layout.unclear)
        labels = (as_meant(row[column]) for column in layout.labels if row[column].lower() not in _NOTHING)
        shown.setdefault(position, (where, set()))[1].update(labels)
    positions = sorted(shown)
    has_idle = not all(labels for _, labels in shown.values())
    if not (are_frames(positions) or (has_idle and FRAMES not in times.units and regular_step(positions))):
        export.notes.append("without an end, rows are point events")
        return None
    frames = frame_times_of(context.names.folder / recording, export.place)
    if FRAMES in times.units:
        steps = Steps.of_frames(positions, frames, recording, shown[positions[-1]][0])
    else:
        steps = Steps.of_seconds(positions, frames)
    in_order = [shown[position] for position in positions]
    tracks = [_changes(label, in_order) for label in sorted(set().union(*(labels for _, labels in in_order)))]
    export.notes.append("a row lasts until the next")
    export.watched[recording] = rows[0][0]
    cells = _roles(rows[0][1], layout)
    events = steps.events(recording, tracks, export.place)
    return [each._replace(start=round(each.start, 3), end=round(each.end, 3), cells=cells) for each in events]


def _changes(label: str, rows: Sequence[tuple[str, set[str]]]) -> list[Change]:
    """Where a label begins and ends, of the place and the labels of each row."""
    return [
        (number, label if label in labels else None, where)
        for number, (where, labels) in enumerate(rows)
        if (label in labels) != (number > 0 and label in rows[number - 1][1])
    ]


def _not_predicted(rows: Sequence[Row], events: Sequence[Annotation]) -> Iterator[Annotation]:
    """The time of a recording that lies outside the ranges of a timeline of ours, or could not be read."""
    if not any(_RANGE.search(row["video"]) or row["reason"] for _, row in rows):
        return
    seen = 0.0
    for start, end in [*sorted(event[1:3] for event in events), (math.inf, math.inf)]:
        if start > seen:
            yield events[0]._replace(start=seen, end=start, label="")
        seen = max(seen, end)
