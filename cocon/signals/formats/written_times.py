"""Reads a column whose times are text: dates, times of day, or elapsed times such as ``0:01:02.5``."""

import contextlib
import re
from collections.abc import Sequence
from functools import lru_cache
from itertools import repeat
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.dates import DAY, HOUR, Moment, parse_date, split_date, with_colons
from cocon.signals.formats.columns import Columns, words
from cocon.signals.signal import TimeColumn
from cocon.text.times import parse_time

_SECONDS = re.compile(r"(:\d\d:)(\d\d(?:[.,]\d+|:\d{3})?)(?![\d:])")
_HOURS_AND_MINUTES = re.compile(r"([01]?\d|2[0-3]):[0-5]\d")
_NO_TIME = ("", "na", "nan", "nat", "null")


class _Minutes(NamedTuple):
    """The cells of a column, split into their minute and their seconds. Each minute is parsed only once.

    Attributes:
        texts: the M different cells, after their seconds are set to zero.
        rows_K: the K rows that have a time.
        index_K: which of the texts each of these rows has.
        seconds_K: the seconds to add to it.
    """

    texts: list[str]
    rows_K: NDArray[np.intp]
    index_K: NDArray[np.intp]
    seconds_K: NDArray[np.float64]


def read_written_times(
    columns: Columns, column: int, cells: Sequence[str]
) -> tuple[NDArray[np.float64], TimeColumn]:
    """Return the seconds of each row, NaN where it has no time, and how they were read.

    Dates and times of day count from the first row.

    Args:
        columns: the table, which may have the dates in a column of their own.
        column: the index of the column of times.
        cells: the cells of that column.

    Raises:
        DatasetError: a cell is no time.
    """
    name = columns.title(column)
    first = next(cell for cell in cells if cell.lower() not in _NO_TIME)
    dates = None if split_date(first)[0] else _date_cells(columns, column)
    alternative = ""
    if not _is_elapsed(first):
        is_wall_clock = True
    elif _HOURS_AND_MINUTES.fullmatch(first):
        is_wall_clock, alternative = _has_hours(columns, column, cells, has_dates=bool(dates))
    else:
        is_wall_clock = bool(dates) and first.count(":") == 2

    minutes = _split_seconds(cells, dates if is_wall_clock else None)
    origin: Moment | None
    if is_wall_clock:
        times_K, origin = _wall_clock_times(columns, minutes)
    else:
        times_K, origin = _elapsed_times(columns, minutes)
    unit = "elapsed times"
    if origin:
        unit = "dates and times" if origin.days else "times of day"
    if first.count(":") == 1:
        unit += " in hours and minutes" if is_wall_clock else " in minutes and seconds"
    times_N = np.full(len(cells), np.nan)
    times_N[minutes.rows_K] = times_K
    return times_N, TimeColumn(name, unit, origin, alternative=alternative)


def date_column(columns: Columns, time_column: int) -> int | None:
    """Return the index of the column that has the dates for a column of times of day, if there is one."""
    for column, name in enumerate(columns.names):
        if column == time_column or columns.declared(column) or re.search("birth|dob", words(name)):
            continue
        is_named = re.search(r"\b(date|day|datum|fecha)\b|日", words(name))
        if column in columns.texts:
            first = next(filter(None, columns.texts[column]), "")
            date, time = split_date(first)
            may_be_date = is_named or abs(column - time_column) == 1
            if may_be_date and not (time and time.seconds) and parse_date(date):
                return column
        elif is_named and parse_date(numeric_date(columns.numbers(column)[0])):
            return column
    return None


@lru_cache(maxsize=16)
def numeric_date(number: float) -> str:
    """Return the date that a whole number such as 20240516 or Excel's 45428 stands for, or ""."""
    if 36_000 < number < 73_000 and number % 1 == 0:
        return str(np.datetime64("1899-12-30") + int(number))
    return f"{number:.0f}" if 2e7 < number < 2.1e7 else ""


def _date_cells(columns: Columns, time_column: int) -> list[str] | None:
    """Return the date of each row from a column of dates, in which an empty cell repeats the one above."""
    column = date_column(columns, time_column)
    if column is None:
        return None
    cells = columns.texts.get(column) or list(map(numeric_date, columns.numbers(column)))
    date_in = {cell: split_date(cell)[0] for cell in set(cells) if cell.lower() not in _NO_TIME}
    date = next(date_in[cell] for cell in cells if cell in date_in)
    dates = []
    for cell in cells:
        date = date_in.get(cell, date)
        dates.append(date)
    return dates


def _is_elapsed(cell: str) -> bool:
    with contextlib.suppress(ValueError):
        parse_time(_SECONDS.sub(r"\g<1>00", with_colons(cell)))
        return True
    return False


def _has_hours(columns: Columns, column: int, cells: Sequence[str], *, has_dates: bool) -> tuple[bool, str]:
    """Return whether ``10:03`` is hours and minutes and, if that is a guess, the role that overrules it."""
    if declared := columns.declared(column):
        return declared in ("h", "min"), ""
    name = columns.names[column].lower()
    times = [cell for cell in cells if cell.lower() not in _NO_TIME]
    if "m:ss" in name or not all(map(_HOURS_AND_MINUTES.fullmatch, times)):
        return False, ""
    if has_dates or "h:mm" in name or "23:59" in times:
        return True, ""
    if parse_time(times[0]) < 60:  # A stopwatch begins near zero.
        return False, "min"
    return True, "s"


def _split_seconds(cells: Sequence[str], dates: Sequence[str] | None) -> _Minutes:
    indices: dict[str, int] = {}
    index_N = np.full(len(cells), -1)
    seconds_N = np.zeros(len(cells))
    for row, (cell, date) in enumerate(zip(cells, dates or repeat(""), strict=False)):
        if match := _SECONDS.search(cell) or _SECONDS.search(cell := with_colons(cell)):
            seconds_N[row] = float(match[2].replace(",", ".").replace(":", "."))
            cell = f"{cell[: match.end(1)]}00{cell[match.end() :]}"
        elif cell.lower() in _NO_TIME:
            continue
        index_N[row] = indices.setdefault(f"{date} {cell}", len(indices))
    rows_K = np.flatnonzero(index_N >= 0)
    return _Minutes([text.strip() for text in indices], rows_K, index_N[rows_K], seconds_N[rows_K])


def _wall_clock_times(columns: Columns, minutes: _Minutes) -> tuple[NDArray[np.float64], Moment]:
    """Return the seconds since the earliest row, and the moment of that row."""
    moments: list[Moment] = []
    for index, text in enumerate(minutes.texts):
        date, time = split_date(text)
        days = parse_date(date)
        if not (time or days):
            raise _no_time(columns, minutes, index)
        if date and not days:
            columns.doubt("its dates are not understood, so only the times of day count; write 2024-05-31")
        moments.append((time or Moment((), 0.0))._replace(days=days))

    first = moments[0]
    seconds_M = np.array([moment.seconds - (moment.utc_offset or 0) for moment in moments])
    days_M = np.zeros(len(moments))
    first_days: tuple[int, ...] = ()
    if all(moment.days for moment in moments):
        # In the wrong order of day and month, midnight is a leap of about a month.
        days_M3 = np.array([moment.days for moment in moments])
        leaps_3 = np.abs(np.diff(days_M3, axis=0)).sum(0)
        days_M = (days_M3 - days_M3[0])[:, leaps_3.argmin()]
        first_days = tuple(days_M3[0, leaps_3 == leaps_3.min()].tolist())
    times_K = (seconds_M - seconds_M[0] + DAY * days_M)[minutes.index_K] + minutes.seconds_K
    if not days_M.any():
        times_K = _unwrapped(times_K, DAY, least_drop=DAY / 2)
    earliest = float(times_K.min())
    return times_K - earliest, first._replace(days=first_days).plus(earliest)


def _elapsed_times(columns: Columns, minutes: _Minutes) -> tuple[NDArray[np.float64], Moment | None]:
    """Return the seconds of cells without a date and, if they seem to be times of day, that of second 0."""
    seconds_M = np.zeros(len(minutes.texts))
    for index, text in enumerate(minutes.texts):
        try:
            seconds_M[index] = parse_time(text)
        except ValueError:
            raise _no_time(columns, minutes, index) from None
    written_K = seconds_M[minutes.index_K] + minutes.seconds_K
    may_be_time_of_day = minutes.texts[0].count(":") > 1 and written_K.max() <= DAY
    times_K = written_K
    if may_be_time_of_day:
        times_K = _unwrapped(written_K, DAY, least_drop=DAY / 2)
    elif written_K.max() < HOUR:  # Excel saves only the minutes and seconds of a time.
        times_K = _unwrapped(written_K, HOUR, least_drop=0.95 * HOUR)

    earliest = float(times_K.min())
    has_wrapped = (times_K != written_K).any()
    zero = earliest if earliest >= HOUR or has_wrapped else 0.0
    is_time_of_day = may_be_time_of_day and (earliest >= 60 or has_wrapped)
    return times_K - zero, Moment((), zero) if is_time_of_day else None


def _unwrapped(times_K: NDArray[np.float64], period: float, least_drop: float) -> NDArray[np.float64]:
    """Add a period wherever the times drop by more than ``least_drop``, as they do at midnight."""
    steps_K = np.diff(times_K, prepend=times_K[0])
    late_rows_K = np.cumsum(steps_K > period - 2)  # from just before midnight, but written after it
    return np.asarray(times_K + period * (np.cumsum(steps_K < -least_drop) - late_rows_K))


def _no_time(columns: Columns, minutes: _Minutes, index: int) -> DatasetError:
    row = minutes.rows_K[np.argmax(minutes.index_K == index)]
    return DatasetError(
        f"{columns.place(row)}: '{minutes.texts[index][:40]}' is no time",
        "write seconds, or 2024-05-31 14:03:20.25",
    )
