"""Finds when each row of a table was recorded: its time, or its frame."""

import contextlib
import math
import re
from datetime import UTC, datetime

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats.columns import Columns, split_unit, words
from cocon.text.times import parse_time

_HOUR, _DAY = 3600, 86_400
_UNITS = {
    "ms|msecs?|millis|milli ?sec(ond)?s?": 1e-3,
    "[uµμ]s(ec)?|micros|micro ?sec(ond)?s?": 1e-6,
    "ns(ec)?|nanos|nano ?sec(ond)?s?": 1e-9,
    "s|sec(ond)?s?": 1.0,
    "min(ute)?s?": 60.0,
    "h|hours?": 3600.0,
}
#: Unix times of the years 2000 to 2100
_UNIX = (9.4e8, 4.1e9)
#: GENEActiv writes a colon before the milliseconds
_TIME_OF_DAY = re.compile(r"(\d+:\d\d(?::\d\d)?)(?:[.,](\d+)|:(\d{3}))?(?![\d:])( ?[ap]m)?", re.I)


def counts_rows(numbers_N: NDArray[np.float64]) -> bool:
    """Whether a column numbers the rows, perhaps with gaps."""
    numbers_N = numbers_N[np.isfinite(numbers_N)]
    steps = np.diff(numbers_N)
    return (
        len(steps) > 0 and np.mean(steps == 1) > 0.7 and not (numbers_N % 1).any() and numbers_N[0] < _UNIX[0]
    )


def time_column(columns: Columns) -> int | None:
    """The column of times: by its name, or the first one if it has no name and runs like a clock."""
    clocks = [c for c, cells in columns.texts.items() if _TIME_OF_DAY.search(next(filter(None, cells), ""))]
    clocks += [
        c
        for c in columns.of_role("time")
        if c in columns.texts and re.fullmatch(r"[\d.]+ ?m?s", columns.texts[c][0])
    ]
    named = [c for c in columns.of_role("time") if c in clocks or _changes(columns.numbers_NC[:, c])]
    if named:
        rising = [c for c in named if not (np.diff(columns.numbers_NC[:, c]) < 0).any()]
        return min(rising or named, key=lambda column: _stated_unit(columns.names[column]) is None)
    if clocks:
        return min(clocks)
    for column, name in enumerate(columns.names[:-1]):
        if column not in columns.texts and not counts_rows(numbers_N := columns.numbers_NC[:, column]):
            return column if not name and _runs_like_a_clock(numbers_N) else None
    return None


def seconds(columns: Columns, column: int) -> NDArray[np.float64]:
    """The seconds since the start of each row; NaN where it has no time.

    Raises:
        DatasetError: a cell is no time.
    """
    if column in columns.texts:
        times_N, unit = _written_times(columns, column), 1.0
    else:
        times_N = columns.numbers_NC[:, column]
        unit = _stated_unit(columns.names[column]) or _likely_unit(times_N[np.isfinite(times_N)])
    first = times_N[np.isfinite(times_N)].min()
    # No recording waits an hour for its first sample: this is the date. Microseconds count a device's uptime.
    is_clock = first * unit >= (_HOUR if unit >= 1e-3 else 10)
    return np.asarray((times_N - first if is_clock else times_N) * unit)


def spread(times_N: NDArray[np.float64]) -> NDArray[np.float64]:
    """Times of their own for the samples of a clock that ticks more slowly than they come."""
    ticks, rows, counts = np.unique(times_N, return_index=True, return_counts=True)
    if len(ticks) < 2 or np.median(counts) < 2:
        return times_N
    usual = np.median(np.diff(ticks))
    lengths = np.minimum(np.diff(ticks, append=np.inf), usual)
    steps = lengths / np.maximum(counts, np.median(counts))
    return np.asarray(times_N + (np.arange(len(times_N)) - rows.repeat(counts)) * steps.repeat(counts))


def _changes(numbers_N: NDArray[np.float64]) -> bool:
    """The day of the recording has a name like a time, too."""
    known = numbers_N[np.isfinite(numbers_N)]
    return len(known) == 1 or bool(np.diff(known).any())


def _runs_like_a_clock(numbers_N: NDArray[np.float64]) -> bool:
    steps = np.diff(known := numbers_N[np.isfinite(numbers_N)])
    if len(steps) < 2 or not steps.any() or np.mean(steps < 0) > 0.02:
        return False
    if known[0] > _UNIX[0] or (len(steps) > 100 and np.mean(steps > 0) > 0.8):
        return True
    usual = np.median(steps)
    return bool(np.mean(abs(steps - usual) < 0.4 * usual) > 0.9)


def _stated_unit(name: str) -> float | None:
    text = f"{words(name)} {split_unit(name)[1].lower()}"
    return next((unit for pattern, unit in _UNITS.items() if re.search(rf"\b({pattern})\b", text)), None)


def _likely_unit(times_N: NDArray[np.float64]) -> float:
    """That in which the times are dates; otherwise the largest that gives a sample a second or more."""
    steps = np.diff(np.unique(times_N))
    step = np.median(steps) if len(steps) else 0.0
    if 36_000 < times_N[0] < 800_000 and step * _DAY < 1.5:  # Excel and MATLAB count days
        return _DAY
    units = (1.0, 1e-3, 1e-6, 1e-9)
    dates = [unit for unit in units if _UNIX[0] < times_N[0] * unit < _UNIX[1] and step * unit <= 600]
    return [*dates, *(unit for unit in units if step * unit < 1.5), units[-1]][0]


def _written_times(columns: Columns, column: int) -> NDArray[np.float64]:
    times_N = np.full(len(columns.numbers_NC), np.nan)
    for row, cell in enumerate(columns.texts[column]):
        try:
            times_N[row] = _written_time(cell) if cell else math.nan
        except ValueError:
            raise DatasetError(
                f"{columns.place(row)}: '{cell[:40]}' is no time", "write seconds, or 2024-05-31 14:03:20.25"
            ) from None
    known = np.flatnonzero(np.isfinite(times_N))
    first = columns.texts[column][known[0]]
    has_date = re.search(r"\d[-/.]\w+[-/.]\d", first)
    # A time of day begins anew at midnight; Excel saves only its minutes and seconds.
    period = _DAY if has_date or first.count(":") > 1 else _HOUR
    turns = np.cumsum((np.diff(times_N[known]) < -0.95 * period) & (times_N[known[:-1]] < period))
    times_N[known[1:]] += period * turns
    if has_date or turns.any():
        times_N -= times_N[known[0]]
    return times_N


def _written_time(cell: str) -> float:
    with contextlib.suppress(ValueError):
        moment = datetime.fromisoformat(cell)
        return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
    with contextlib.suppress(ValueError):
        return parse_time(cell)
    # Whether 01/02 is in January does not matter to the time of day.
    if not (found := _TIME_OF_DAY.search(cell)):
        raise ValueError(cell)
    clock = found[1] if found[1].count(":") == 2 else f"{found[1]}:00"
    return parse_time(f"{clock}.{(found[2] or found[3] or '0')}{found[4] or ''}")
