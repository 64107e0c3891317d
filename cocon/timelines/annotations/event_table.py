"""Reads tables with a row per event, which are made by hand or by ``cocon predict``."""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from operator import attrgetter

from cocon.errors import ConfigError, DatasetError
from cocon.grouping import lists_by_key
from cocon.own.tables.columns import CARRIED, Row, answered_at, is_edited, known_names, named, to_type
from cocon.own.tables.frame_numbers import FrameNumbers
from cocon.own.tables.predictions import drop_predicted_rows
from cocon.own.tables.time_columns import FRAMES, is_time, value_of
from cocon.own.tables.typed_ranges import parse_range
from cocon.text.tables import Sheet, Table
from cocon.timelines.annotations.annotation import (
    NONE,
    ROUNDING,
    Annotation,
    Context,
    Export,
    NoAnnotationsError,
    as_meant,
)
from cocon.timelines.annotations.event_columns import Layout, layout_of
from cocon.timelines.annotations.rates import check_rate
from cocon.timelines.annotations.runs import Change, Steps, are_frames, frame_times_of, regular_step
from cocon.timelines.annotations.wall_clock import convert_clock_times
from cocon.timelines.recordings.unmarked import gaps
from cocon.video import Span

TABLE = "a table of events"
#: In the column of ends, this word stands for the end of the recording.
END = "end"
_SWITCH = re.compile(r"(state )?(stop|end|off|offset)", re.IGNORECASE)
#: In a table with a row per frame, these cells mean no behaviour.
_NOTHING = ("", "-", "none", "background")
#: Two observers mark one moment up to so many seconds apart.
_REACTION = 0.25
_RATE_COLUMNS = ("fps", "frame rate", "video fps")


def read_event_table(sheet: Sheet, context: Context) -> Export | None:
    """Return the events of a table, or None if it has no column of times.

    Raises:
        NoAnnotationsError: it has no times or no labels, or names no video.
        PredictionsError: it has only our predictions.
        DatasetError: several columns may be meant, or a row has a fault, with its line.
    """
    table = sheet.table(known_names(context.columns, events=True))
    if "start" in table.columns:
        drop_predicted_rows(table)
    if not (layout_and_rows := layout_of(sheet, table, context)):
        return None
    layout, recordings = _by_recording(sheet, table, *layout_and_rows, context)
    export = Export(TABLE, sheet.place, layout.ours, notes=[*layout.described(table), *table.notes])
    export.named |= named(table.columns, context.columns.names).keys()
    convert_clock_times(recordings, layout.times, context, export)
    for recording, rows in recordings.items():
        for column in named(table.columns, _RATE_COLUMNS).values() if rows else ():
            check_rate(export, context.names.folder / recording, rows[0][1][column])
        events = []
        for observer, observer_rows in _by_observer(rows, layout).items():
            marked = _frames(recording, observer_rows, layout, context, export)
            if marked is None:
                marked = _events(recording, observer_rows, layout, context)
            events += [event._replace(observer=observer, user=layout.user and observer) for event in marked]
        export.annotations += events
        if layout.ours:
            export.annotations += _not_predicted(rows, events)
        if not rows or any(event.label for event in events):
            export.watched[recording] = rows[0][0] if rows else sheet.place
    if layout.ours:
        export.classes |= {event.label for event in export.annotations}
    else:
        cells = {where: row for rows in recordings.values() for where, row in rows}
        export.doubts += _doubled(export.annotations, cells, table.unread)
    return export


def _by_observer(rows: Sequence[Row], layout: Layout) -> dict[str, list[Row]]:
    by_observer = lists_by_key(
        (layout.observer and row[layout.observer], (where, row)) for where, row in rows
    )
    return by_observer or {"": []}


def _doubled(
    annotations: Sequence[Annotation], cells: Mapping[str, Mapping[str, str]], unread: Sequence[str]
) -> Iterator[str]:
    """Yield a warning if events stand twice, and an unread column always tells the two apart."""
    kind = attrgetter("video", "observer", "subject", "arena", "label")
    events = [event for event in annotations if event.label not in ("", NONE) and event.origin in cells]
    twice = [
        (one.origin, other.origin)
        for one, other in pairwise(sorted(events, key=lambda event: (kind(event), event.start)))
        if kind(one) == kind(other) and other.start <= (one.start + one.end) / 2 + _REACTION
    ]
    if not twice:
        return
    distinct_values = {column: len({row[column] for row in cells.values()}) for column in unread}
    for column in sorted(unread, key=distinct_values.__getitem__):
        is_name = distinct_values[column] <= max(2, len(cells) ** 0.5)  # and no running number or remark
        if is_name and all(cells[one][column] != cells[other][column] for one, other in twice):
            yield (
                f"{twice[0][1]}: this event is marked twice ({len(twice):,} in all), in rows that differ in "
                f"'{column}'; if that is the observer, add {to_type('observer', column)}"
            )
            return


def _by_recording(
    sheet: Sheet, table: Table, layout: Layout, rows: Sequence[Row], context: Context
) -> tuple[Layout, dict[str, list[Row]]]:
    """Group the rows by their recording, and return the layout with the column that names it.

    Without a column ``video``, the sheet or the file is named after a video, or another column lists videos.
    """
    names = context.names
    if not layout.video:
        if video := names.of_sheet(sheet) or names.named_like(sheet.path, alone=False):
            return layout, {video: list(rows)}
        naming = (column for column in table.unread if rows and all(_are_videos(rows, column, context)))
        layout = replace(layout, video=next(naming, ""))
    if not layout.video:
        if video := names.named_like(sheet.path, alone=context.alone):
            return layout, {video: list(rows)}
        likely = (column for column in table.unread if any(_are_videos(rows, column, context)))
        raise NoAnnotationsError(
            f"{sheet.place} has no column 'video', and is not named after a video of {names.folder}",
            f"add {to_type('video', next(likely, 'NAME'))}, or give it the video's name",
        )
    recordings: dict[str, list[Row]] = {}
    for where, row in rows:
        name = _without_range(row[layout.video]) if layout.ours else row[layout.video]
        recordings.setdefault(names.match(name, where) or name, []).append((where, row))
    return layout, recordings


def _without_range(name: str) -> str:
    """Return the name of a video without the range that was predicted, in seconds or as ``@f30-f90``."""
    video, _, times = name.rpartition("@")
    try:
        parse_range(times.replace("f", ""), video)
    except ConfigError:
        return name
    return video or name


def _are_videos(rows: Sequence[Row], column: str, context: Context) -> Iterator[bool]:
    for where, row in rows:
        try:
            yield not is_time(row[column]) and bool(context.names.match(row[column], where))
        except DatasetError:
            yield False


def _events(recording: str, rows: Sequence[Row], layout: Layout, context: Context) -> list[Annotation]:
    """Return an event for each label of each row.

    A row without times is the whole recording. One without an end is a point event or, if it has no label,
    the rest of the recording.
    """
    times = layout.times
    path = context.names.folder / recording
    if not times.end:
        _check_moments(rows, layout)
    frames = FrameNumbers(path)
    events = []
    for where, row in rows:
        labels = [as_meant(row[column]) for column in layout.labels if row[column]] or [""]
        start, end = _span(row, where, layout, is_event=any(labels) or not times.end)
        if FRAMES in times.units and (start, end) != (0, math.inf):
            start, end = frames.in_seconds(start, end, where)
        ids = (cell for column, cell in row.items() if column.lower() == "id" and cell in context.names.ids)
        subject = row[layout.subject] if layout.subject else next(ids, "")
        arena = layout.arena and row[layout.arena]
        event = Annotation(
            recording, start, end, "", where, subject=subject, arena=arena, cells=_roles(row, layout)
        )
        event = event._replace(
            accepted_at=answered_at(row), is_edited=is_edited(row), is_carried=bool(row.get(CARRIED))
        )
        events += [event._replace(label=label) for label in labels]
    return events


def _roles(row: Mapping[str, str], layout: Layout) -> dict[str, str]:
    return {column: row[column] for column in layout.roles}


def _span(row: Mapping[str, str], where: str, layout: Layout, *, is_event: bool) -> tuple[float, float]:
    """Return the start and the end of a row, in seconds or in frames."""
    times = layout.times
    start_cell, end_cell = layout.times_of(row)
    if not start_cell and (end_cell or not times.end):
        raise DatasetError(
            f"{where}: '{times.start}' is empty", "fill it in; 0 is the beginning of the video"
        )
    if not start_cell:
        return 0.0, math.inf
    start = value_of(start_cell, times.start, times.units[0], where, layout.unclear)
    if end_cell.lower() == END or not (end_cell or is_event):
        end = math.inf
    elif end_cell:
        end = value_of(end_cell, times.end, times.units[1], where, layout.unclear)
        if times.is_duration:
            end += start
    else:
        end = start
    if round(end, 3) < round(start, 3):
        raise times.not_after(start_cell, end_cell, where)
    return round(start, 3), round(end, 3)


def _check_moments(rows: Sequence[Row], layout: Layout) -> None:
    """Raise DatasetError for a log of starts and stops, whose rows would be taken for point events."""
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
    """Return the runs of equal labels if there is a row for every frame or time step, and otherwise None."""
    times = layout.times
    if times.end or not all(row[times.start] for _, row in rows):
        return None
    by_position: dict[float, tuple[str, set[str]]] = {}
    for where, row in rows:
        position = value_of(row[times.start], times.start, times.units[0], where, layout.unclear)
        labels = (as_meant(row[column]) for column in layout.labels if row[column].lower() not in _NOTHING)
        by_position.setdefault(position, (where, set()))[1].update(labels)
    positions = sorted(by_position)
    has_unlabelled_rows = not all(labels for _, labels in by_position.values())
    if not (
        are_frames(positions)
        or (has_unlabelled_rows and FRAMES not in times.units and regular_step(positions))
    ):
        export.notes.append("without an end, rows are point events")
        return None
    frames = frame_times_of(context.names.folder / recording, export.place)
    if FRAMES in times.units:
        steps = Steps.of_frames(positions, frames, recording, by_position[positions[-1]][0])
    else:
        steps = Steps.of_seconds(positions, frames)
    in_order = [by_position[position] for position in positions]
    classes = {label for _, labels in in_order for label in labels}
    tracks = [_changes(label, in_order) for label in sorted(classes)]
    export.notes.append("a row lasts until the next")
    export.watched[recording] = rows[0][0]
    cells = _roles(rows[0][1], layout)
    events = steps.events(recording, tracks, export.place)
    subjects = {row[layout.subject] for _, row in rows if layout.subject} - {""}
    subject = subjects.pop() if len(subjects) == 1 else ""
    return [
        run._replace(start=round(run.start, 3), end=round(run.end, 3), cells=cells, subject=subject)
        for run in events
    ]


def _changes(label: str, rows: Sequence[tuple[str, set[str]]]) -> list[Change]:
    """Return the rows at which a label begins or ends, given the place and the labels of each row."""
    return [
        (number, label if label in labels else None, where)
        for number, (where, labels) in enumerate(rows)
        if (label in labels) != (number > 0 and label in rows[number - 1][1])
    ]


def _not_predicted(rows: Sequence[Row], events: Sequence[Annotation]) -> list[Annotation]:
    """Return, as not watched, the time that a timeline of ours has left out or could not read."""
    if not any(_without_range(row["video"]) != row["video"] or row["reason"] for _, row in rows):
        return []
    unwatched = gaps((Span(event.start, event.end) for event in events), Span(0.0, math.inf), ROUNDING)
    return [events[0]._replace(start=start, end=end, label="") for start, end in unwatched]
