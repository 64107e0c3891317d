"""Finds the column of times in a table, and converts it to seconds."""

import contextlib
import re
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.dates import DAY, FIRST_UNIX_TIME, HOUR, LAST_UNIX_TIME, UNIX_UNITS, Moment, with_colons
from cocon.signals.formats.columns import Columns, split_unit, words
from cocon.signals.formats.written_times import numeric_date, read_written_times
from cocon.signals.signal import TimeColumn

#: By the length of a unit in seconds: its name, and its spellings in a header.
_UNITS = {
    1e-3: ("milliseconds", "ms|msecs?|millis|milli ?sec(ond)?s?"),
    1e-6: ("microseconds", "[uµμ]s(ec)?|micros|micro ?sec(ond)?s?"),
    1e-9: ("nanoseconds", "ns(ec)?|nanos|nano ?sec(ond)?s?"),
    1.0: ("seconds", "s|sec(ond)?s?"),
    60.0: ("minutes", "min(ute)?s?"),
    3600.0: ("hours", "h|hours?"),
}
#: The numbers that Excel and MATLAB give to 1 January 1970.
_EXCEL_EPOCH = 25_569
_MATLAB_EPOCH = 719_529
_WRITTEN_TIME = re.compile(r"\d:\d\d(:\d\d(:\d{3})?)?(?![\d:])")


def counts_rows(numbers_N: NDArray[np.float64]) -> bool:
    """Return whether a column numbers the rows, perhaps with gaps."""
    numbers_N = numbers_N[np.isfinite(numbers_N)]
    if len(numbers_N) < 2 or numbers_N[0] >= FIRST_UNIX_TIME:
        return False
    return bool(np.mean(np.diff(numbers_N) == 1) > 0.7) and not (numbers_N % 1).any()


def time_column(columns: Columns) -> int | None:
    """Return the index of the column of times, or None if the table has none.

    It is found by its name or by cells such as ``10:00:00``. A first column without a name is one if it runs
    like a clock.
    """
    written = _written_columns(columns)
    named = [c for c in columns.of_role("time") if c in written or _varies(columns.numbers(c))]
    for column in named:
        if columns.declared(column):
            return column
    if any(map(columns.declared, columns.of_role("frame"))):
        return None
    if len({*named, *written}) > 1:
        dates = [column for column in {*named, *written} if _has_only_dates(columns, column)]
        named = [column for column in named if column not in dates]
        written = [column for column in written if column not in dates]
    if named:
        rising = [column for column in named if not (np.diff(columns.numbers(column)) < 0).any()]
        return min(rising or named, key=lambda column: _stated_unit(columns.names[column]) is None)
    if written:
        return min(written)
    for column in columns.of_role("time"):
        if _numbers_as_dates(columns, column):  # With a row per minute, the column of seconds is constant.
            return column
    for column, name in enumerate(columns.names[:-1]):
        if column in columns.texts or counts_rows(columns.numbers(column)):
            continue
        is_unnamed = not name and not columns.declared(column)
        return column if is_unnamed and _runs_like_a_clock(columns.numbers(column)) else None
    return None


def seconds(columns: Columns, column: int) -> NDArray[np.float64]:
    """Return the seconds since the start of each row, NaN where it has no time.

    How the column was read is noted in ``columns.details``.

    Raises:
        DatasetError: a cell is no time.
    """
    times_N, description = _read_times(columns, column)
    if not description.origin:
        description = replace(description, origin=_origin_from_other_column(columns, column, times_N))
    columns.details.time_column = description
    return times_N


def spread(times_N: NDArray[np.float64]) -> NDArray[np.float64]:
    """Give each sample a time of its own, where the clock ticks more slowly than the samples come."""
    if np.diff(times_N).all():
        return times_N
    ticks, first_rows, counts = np.unique(times_N, return_index=True, return_counts=True)
    if len(ticks) < 2 or np.median(counts) < 2:
        return times_N
    tick_lengths = np.minimum(np.diff(ticks, append=np.inf), np.median(np.diff(ticks)))
    steps = tick_lengths / np.maximum(counts, np.median(counts))
    rank_in_tick_N = np.arange(len(times_N)) - first_rows.repeat(counts)
    return np.asarray(times_N + rank_in_tick_N * steps.repeat(counts))


def _written_columns(columns: Columns) -> list[int]:
    """Return the columns whose first cell is a time as text."""
    written = []
    for column, cells in columns.texts.items():
        if columns.declared(column) == "ignore":
            continue
        first = next(filter(None, cells), "")
        is_named = columns.role(column) == "time"
        if is_named:
            first = " ".join(map(with_colons, [first, *cells[1:2]]))  # Midnight may be only a date.
        if _WRITTEN_TIME.search(first) or (is_named and re.fullmatch(r"[\d.]+ ?m?s", cells[0])):
            written.append(column)
    return written


def _has_only_dates(columns: Columns, column: int) -> bool:
    """Return whether a column changes at most once a day, as 20240516 or ``2024-05-16 00:00:00`` do."""
    if column in columns.texts:
        return all(cell.endswith("00:00:00") for cell in columns.texts[column])
    return words(columns.names[column]) == "date" and bool(numeric_date(columns.numbers(column)[0]))


def _read_times(columns: Columns, column: int) -> tuple[NDArray[np.float64], TimeColumn]:
    if column in columns.texts:
        return read_written_times(columns, column, columns.texts[column])
    if cells := _numbers_as_dates(columns, column):
        return read_written_times(columns, column, cells)
    return _read_numeric_times(columns, column)


def _numbers_as_dates(columns: Columns, column: int) -> list[str]:
    """Return dates that are numbers as text: 20240516100000, or a column for each of hour, minute, second."""
    numbers_N = columns.numbers(column)
    if 2e13 < numbers_N[0] < 2.1e13 and not columns.declared(column):
        cells = [f"{number:.2f}" for number in numbers_N]
        return cells if all(":" in with_colons(cell) for cell in cells) else []
    parts = {words(columns.names[index]): cells for index, cells in columns.texts.items()}
    if not {"hour", "minute"} <= parts.keys() or not words(columns.names[column]).startswith("sec"):
        return []
    if np.nanmax(numbers_N) > 60:
        return []
    cells = list(map("{}:{:0>2}:{:09.6f}".format, parts["hour"], parts["minute"], numbers_N))
    if {"year", "month", "day"} <= parts.keys():
        cells = list(map("{}-{}-{} {}".format, parts["year"], parts["month"], parts["day"], cells))
    return cells


def _read_numeric_times(columns: Columns, column: int) -> tuple[NDArray[np.float64], TimeColumn]:
    name = columns.title(column)
    numbers_N = columns.numbers(column)
    known_K = numbers_N[np.isfinite(numbers_N)]
    stated_unit = _stated_unit(columns.declared(column) or columns.names[column])
    unit = stated_unit or _likely_unit(known_K)
    first = float(known_K.min())
    since_first_N = (numbers_N - first) * unit
    if unit == DAY:
        epoch = _MATLAB_EPOCH if first > _MATLAB_EPOCH else _EXCEL_EPOCH
        origin = Moment((int(first) - epoch,), first % 1 * DAY)
        return since_first_N, TimeColumn(name, "dates in days", origin)
    unit_name, _ = _UNITS[unit]
    if FIRST_UNIX_TIME < first * unit < LAST_UNIX_TIME:
        return since_first_N, TimeColumn(name, f"Unix times in {unit_name}", Moment.from_unix(first * unit))

    alternative = "" if stated_unit else {1e-3: "s", 1e-6: "ms"}.get(unit, "")
    # No recording waits an hour for its first sample, and microseconds count a device's uptime.
    if first * unit >= (HOUR if unit >= 1e-3 else 10):
        unit_name += " from the first row"
        return since_first_N, TimeColumn(name, unit_name, None, (first * unit, unit), alternative)
    return numbers_N * unit, TimeColumn(name, unit_name, alternative=alternative)


def _origin_from_other_column(columns: Columns, column: int, times_N: NDArray[np.float64]) -> Moment | None:
    """Return the moment of second 0, if the table has dates beside its column of elapsed times."""
    numeric = [other for other in columns.of_role("time") if _varies(columns.numbers(other))]
    for other in sorted({*_written_columns(columns), *numeric} - {column}):
        with contextlib.suppress(DatasetError):
            other_times_N, description = _read_times(columns, other)
            ahead_N = other_times_N - times_N
            if description.origin and np.isfinite(ahead_N).any() and _varies(other_times_N):
                # A coarse clock is right at the moment when it ticks, and behind until it ticks again.
                return description.origin.plus(float(ahead_N[np.isfinite(ahead_N)][:1000].max()))
    return None


def _varies(numbers_N: NDArray[np.float64]) -> bool:
    """Return whether the column varies; a constant date is not a clock."""
    known_K = numbers_N[np.isfinite(numbers_N)]
    return len(known_K) == 1 or bool(np.diff(known_K).any())


def _runs_like_a_clock(numbers_N: NDArray[np.float64]) -> bool:
    known_K = numbers_N[np.isfinite(numbers_N)]
    steps = np.diff(known_K)
    if len(steps) < 2 or not steps.any() or np.mean(steps < 0) > 0.02:
        return False
    if known_K[0] > FIRST_UNIX_TIME or (len(steps) > 100 and np.mean(steps > 0) > 0.8):
        return True
    usual_step = np.median(steps)
    return bool(np.mean(abs(steps - usual_step) < 0.4 * usual_step) > 0.9)


def _stated_unit(name: str) -> float | None:
    """Return the seconds of the unit that a name such as ``time_ms`` states, if it states one."""
    text = f"{words(name)} {split_unit(name)[1].lower()}"
    for unit, (_, spellings) in _UNITS.items():
        if re.search(rf"\b({spellings})\b", text):
            return unit
    return None


def _likely_unit(times_N: NDArray[np.float64]) -> float:
    """Return the unit that makes the times dates, or else the largest that gives at least 1 Hz."""
    steps = np.diff(np.unique(times_N))
    step = np.median(steps) if len(steps) else 0.0
    if 36_000 < times_N[0] < 800_000 and step * DAY < 1.5:  # Excel and MATLAB count days.
        return DAY
    for unit in UNIX_UNITS:
        if FIRST_UNIX_TIME < times_N[0] * unit < LAST_UNIX_TIME and step * unit <= 600:
            return unit
    return next((unit for unit in UNIX_UNITS if step * unit < 1.5), UNIX_UNITS[-1])
