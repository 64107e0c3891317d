"""Converts events with dates, times of day or Unix times into seconds of a sensor's recording."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cocon.errors import DatasetError
from cocon.own.tables.columns import Row, named, to_type
from cocon.own.tables.time_columns import FRAMES, SECONDS_OF, UNITS, RangeColumns, is_time
from cocon.signals.clock import SignalFile
from cocon.signals.dates import DAY, FIRST_UNIX_TIME, LAST_UNIX_TIME, UNIX_UNITS, Moment, parse_moment
from cocon.signals.recordings import signal_at
from cocon.text.times import parse_time
from cocon.timelines.annotations.annotation import Context, Export

_DATE_COLUMNS = ("date", "start date", "day", "datum")
#: An elapsed time may pass the end of its recording by so many seconds.
_ROUNDING = 0.5


@dataclass
class _DatedRow:
    """A row whose times can be read on the wall clock of its recording.

    Attributes:
        where: the file and the line.
        cells: the row, by column.
        file: the recording.
        start: the moment in the row's column of starts.
        spans: each start and end, in seconds of the recording, at which the event may lie. A time of day has
            one for each day, and an event outside the recording has none.
        fits_as_elapsed: whether its times lie within the recording if they count from its beginning.
    """

    where: str
    cells: dict[str, str]
    file: SignalFile
    start: Moment
    spans: list[tuple[float, float]]
    fits_as_elapsed: bool


def convert_clock_times(
    recordings: Mapping[str, Sequence[Row]], times: RangeColumns, context: Context, export: Export
) -> None:
    """Replace, in the rows, the times that refer to a sensor's clock by seconds of its recording.

    ``10:03:00`` may be a time of day or an elapsed time. The reading that fits all rows is taken.

    Args:
        recordings: the rows of a table of events, by the path of their recording below its folder.
        times: the columns that say when an event is.
        context: has that folder, and the unit that the user has given.
        export: gets a note on how the times are read, and a warning if that is a guess.

    Raises:
        DatasetError: an event lies outside its recording, or on any of several days.
    """
    if FRAMES in times.units:
        return
    dated: list[_DatedRow] = []
    has_stopwatch_times = False
    for recording, rows in recordings.items():
        if file := signal_at(context.names.folder / recording):
            _subtract_counter(rows, times, file, export)
            has_stopwatch_times |= any(_is_stopwatch_time(cells[times.start]) for _, cells in rows)
            dated += filter(None, (_dated_row(where, cells, times, file) for where, cells in rows))
    if has_stopwatch_times:
        dated = [row for row in dated if not is_time(row.cells[times.start])]
    if not dated or not _are_clock_times(dated, times, context, export):
        return

    export.notes.append("times are placed by the dates and times of day in the recordings")
    for row in dated:
        if len(row.spans) != 1:
            raise _unplaced(row, times)
        start, end = row.spans[0]
        if end < start:
            raise times.not_after(row.cells[times.start], row.cells[times.end], row.where)
        row.cells[times.start] = f"{start:.4f} s"
        if times.is_duration and is_time(row.cells[times.end]):
            row.cells[times.end] = f"{end - start:.4f} s"
        elif times.end and _moment(row.cells[times.end]):
            row.cells[times.end] = f"{end:.4f} s"
    if any(row.file.origin and row.start.may_differ_in_zone(row.file.origin) for row in dated):
        export.doubts.append(
            f"{export.place}: of its times and those of the recordings, only one kind is known to be in UTC, "
            "and the other is assumed to be so too; if it is local time, add its zone, as in 10:03:00+02:00"
        )


def _are_clock_times(dated: list[_DatedRow], times: RangeColumns, context: Context, export: Export) -> bool:
    """Decide between times of day and elapsed times, and warn if both are possible."""
    if not all(is_time(row.cells[times.start]) and ":" in row.cells[times.start] for row in dated):
        return True
    if context.columns.unit in UNITS:
        return False
    if not all(row.fits_as_elapsed for row in dated):
        return sum(bool(row.spans) for row in dated) >= sum(row.fits_as_elapsed for row in dated)
    example = f"{dated[0].where}: '{dated[0].cells[times.start]}'"
    if all(len(row.spans) == 1 for row in dated):
        if any(abs(row.spans[0][0] - parse_time(row.cells[times.start])) > 1e-3 for row in dated):
            export.doubts.append(
                f"{example} is read as a time of day; if it counts from the beginning of the recording, add "
                + to_type("unit", "s")
            )
        return True
    if 2 * sum(bool(row.spans) for row in dated) >= len(dated):
        export.doubts.append(
            f"{example} is counted from the beginning of the recording; if it is a time of day, write its "
            f"date in front of it, and otherwise add {to_type('unit', 's')}"
        )
    return False


def _dated_row(where: str, cells: dict[str, str], times: RangeColumns, file: SignalFile) -> _DatedRow | None:
    """Return the places of a row in its recording, or None if the row or the recording has no wall clock."""
    start = _moment(cells[times.start])
    if not start:
        return None
    if not (origin := file.origin):
        if start.days:
            raise DatasetError(
                f"{where}: '{cells[times.start]}' is a date, but {file.path} has no dates or times of day",
                "write seconds from its beginning (62.5), or export it with its dates",
            )
        return None
    start = _with_date(start, cells, _DATE_COLUMNS)
    duration = _duration(cells, times, start)
    length = file.extent.end
    starts = [start.seconds_since(origin)]
    if not (start.days and origin.days):
        starts = [starts[0] + DAY * day for day in range(-1, math.ceil(length / DAY) + 1)]
    overlapping = [time for time in starts if time < length and (time >= 0 or time + duration > 0)]
    within = [time for time in overlapping if time >= 0]
    spans = [(max(time, 0.0), min(time + duration, length)) for time in within or overlapping]
    elapsed = [parse_time(cell) for cell in (cells[times.start], cells.get(times.end, "")) if is_time(cell)]
    elapsed = elapsed[:1] if times.is_duration else elapsed
    return _DatedRow(where, cells, file, start, spans, max(elapsed, default=math.inf) <= length + _ROUNDING)


def _duration(cells: Mapping[str, str], times: RangeColumns, start: Moment) -> float:
    """Return the seconds that an event lasts. An end without a date may lie after midnight."""
    cell = cells[times.end] if times.end else ""
    if times.is_duration:
        return parse_time(cell, SECONDS_OF[times.units[1]]) if is_time(cell) else 0.0
    if not (end := _moment(cell)):
        return 0.0
    end = _with_date(end, cells, ["end date"])
    duration = end.seconds_since(start)
    # An end that lies only a few hours before its start is a slip, and not on the next day.
    is_slip = 0 < start.seconds - end.seconds < DAY / 4
    if not (start.days and end.days) and not is_slip:
        duration %= DAY
    return duration


def _with_date(moment: Moment, cells: Mapping[str, str], names: Sequence[str]) -> Moment:
    """Give a time of day the date in one of the named columns, if the row has one."""
    for column in () if moment.days else named(cells, names).values():
        if date := parse_moment(cells[column]):
            return moment._replace(days=date.days)
    return moment


def _moment(cell: str) -> Moment | None:
    """Return the date, the time of day or the Unix time in a cell, if it has one."""
    if ":" in cell or not is_time(cell):
        return parse_moment(cell)
    for unit in UNIX_UNITS:
        if FIRST_UNIX_TIME < parse_time(cell, unit) < LAST_UNIX_TIME:
            return Moment.from_unix(parse_time(cell, unit))
    return None


def _is_stopwatch_time(cell: str) -> bool:
    """Return whether a cell such as ``45:10`` can only be an elapsed time."""
    return ":" in cell and is_time(cell) and not parse_moment(cell)


def _subtract_counter(rows: Sequence[Row], times: RangeColumns, file: SignalFile, export: Export) -> None:
    """Convert times that were copied from the sensor's own counter, if they fit only in that way."""
    column = file.outline.details.time_column
    if not (column and column.counter):
        return
    names = [times.start] if times.is_duration or not times.end else [times.start, times.end]
    places = [(cells, name) for _, cells in rows for name in names if is_time(cells[name])]
    table_unit = SECONDS_OF[times.units[0]]
    latest = file.extent.end + _ROUNDING
    if all(parse_time(cells[name], table_unit) <= latest for cells, name in places):
        return
    zero, tick = column.counter
    for unit in (table_unit, tick):
        seconds = [parse_time(cells[name], unit) - zero + file.shift for cells, name in places]
        if min(seconds) >= -_ROUNDING and max(seconds) <= latest:
            for (cells, name), time in zip(places, seconds, strict=True):
                cells[name] = f"{max(time, 0.0):.4f} s"
            export.notes.append(f"times are those of the recordings' column '{column.name}'")
            return


def _unplaced(row: _DatedRow, times: RangeColumns) -> DatasetError:
    event = f"{row.where}: '{row.cells[times.start]}'"
    if row.spans:
        return DatasetError(
            f"{event} occurs on {len(row.spans)} days of {row.file.path}", "add a column date"
        )
    origin = row.file.origin
    assert origin
    end = origin.plus(row.file.extent.end)
    return DatasetError(
        f"{event} is outside {row.file.path}, which runs from {origin} to {end}",
        "correct or delete the line; if the time zones differ, add them, as in 10:03:00+02:00",
    )
