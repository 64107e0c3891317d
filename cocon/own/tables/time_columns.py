"""The columns of a table that hold times or frames, and the values of their cells."""

from __future__ import annotations

import contextlib
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import named, to_type
from cocon.text.tables import Table, check_text
from cocon.text.times import parse_time

if TYPE_CHECKING:
    import numpy as np

SECONDS = "seconds"
MILLISECONDS = "milliseconds"
MINUTES = "minutes"
FRAMES = "frames"
SECONDS_OF = {SECONDS: 1.0, MILLISECONDS: 0.001, MINUTES: 60.0}
#: The unit that each value of ``--column unit=`` stands for.
UNITS = {"s": SECONDS, "ms": MILLISECONDS, "min": MINUTES, "frames": FRAMES}
_START = "start"
_END = "end"
_DURATION = "duration"
#: A pattern may hold this twice, so its groups get a number through ``format``.
_UNIT = (
    "s|secs?|seconds?|(?P<milliseconds{0}>ms|msec|millis|milliseconds)|(?P<minutes{0}>mins?|minutes)|"
    "(?P<frames{0}>f|frames?)"
)
#: Names of columns are compared by their letters: "Begin Time (s)" is begin + time + s.
_BESIDE = (
    "(?:time|timestamp|stamp|t|ts|at|point|clip|segment|seg|event|action|video|number|num|no|nr|index|idx|id|"
    f"in|hhmmss|hmmss|mmss|hhmmssms|ssmsec|{_UNIT})*?"
)
_COLUMN = re.compile(
    _BESIDE.format(1)
    + "(?:(?P<start>start|starting|begin|beginning|onset|from|first(?=frame)|in(?=point|$))|"
    "(?P<end>end|ending|stop|finish|offset|to|until|last(?=frame)|out)|(?P<duration>duration|dur|length))"
    + _BESIDE.format(2)
)
_CLOCK = re.compile(
    "(?:video|elapsed|relative|recording|trial|event)?"
    "(?:time(?:stamp)?|t|sec(?:ond)?s?|(?P<milliseconds1>ms|msec|milliseconds)|(?P<minutes1>minutes?)|"
    f"(?P<frames1>frames?)(?:number|num|index|idx|id|no|nr)?)(?:in)?(?:hh?mmss|mmss|{_UNIT.format(2)})?"
)
_LAST_WORD = re.compile(rf"(?:.*[^a-z])?(?:{_UNIT.format(1)})[^a-z]*")
#: Matches a number whose comma may be a decimal comma, or stand between thousands.
_UNCLEAR = re.compile(r"[1-9]\d{0,2},\d{3}")


@dataclass(frozen=True)
class RangeColumns:
    """The two columns of a table that give ranges.

    Attributes:
        start: the name of the column of starts.
        end: the name of the column of ends; "" if there is none, and the rows are point events.
        is_duration: whether ``end`` holds the length of the range.
        units: what a bare number counts in each of them.
    """

    start: str
    end: str
    is_duration: bool
    units: tuple[str, str]

    def __str__(self) -> str:
        unit = self.units[0]
        counted = "" if unit == SECONDS else f" in {unit}"
        if unit == FRAMES:
            counted += ", counted from 0 and without the end" if self.end else ", counted from 0"
        if self.end:
            return f"'{self.start}' and '{self.end}' give ranges{counted}"
        return f"'{self.start}' gives times{counted}"

    def unclear(self, rows: Iterable[Mapping[str, str]]) -> set[str]:
        """Return the cells whose comma may stand between thousands."""
        written = {row[name] for row in rows for name in (self.start, self.end) if name} - {"", "0"}
        commas = {cell for cell in written if "," in cell}
        # Beside 12,5 or among its like, 1,234 has a decimal comma; beside 987 it may have none.
        return commas if commas != written and all(map(_UNCLEAR.fullmatch, commas)) else set()

    def not_after(self, first: str, second: str, where: str) -> DatasetError:
        """Return the error for a row that ends before it starts.

        Args:
            first: its cell of the start.
            second: its cell of the end or the duration.
            where: its file and line.
        """
        fault = "leaves nothing" if self.is_duration else f"is not after '{self.start}' ({first or 0})"
        return DatasetError(f"{where}: '{self.end}' ({second}) {fault}", "correct the line")


def range_columns(table: Table, columns: Columns | None = None) -> RangeColumns | None:
    """Return the columns with start and end, or with start and duration; None if there is no such pair.

    Times are preferred to frames.

    Args:
        table: the table to look in.
        columns: the columns and the unit that the user has named.

    Raises:
        DatasetError: several columns may be meant.
    """
    sides = by_side(table.free_columns, columns or Columns())
    starts = sides[_START]
    ends = sides[_END] or sides[_DURATION]
    pairs = [
        (start, end) for start in starts for end in ends if (starts[start] == FRAMES) == (ends[end] == FRAMES)
    ]
    pairs = [(start, end) for start, end in pairs if starts[start] != FRAMES] or pairs
    pairs = [(start, end) for start, end in pairs if (start.lower(), end.lower()) == (_START, _END)] or pairs
    if len(pairs) > 1 or (starts and ends and not pairs):
        side = _END if sides[_END] else _DURATION
        options = [f"{to_type(_START, start)} {to_type(side, end)}" for start, end in pairs]
        options.append(f"{to_type('unit', 'frames')}, if both count frames")
        raise DatasetError(
            f"{table.place} has the columns {', '.join(map(repr, [*starts, *ends]))}, which are not one pair",
            "keep 'start' and 'end', or 'start_frame' and 'end_frame', and rename or delete the others; or "
            f"add {options[0]}",
        )
    if not pairs:
        return None
    start, end = pairs[0]
    return RangeColumns(start, end, is_duration=not sides[_END], units=(starts[start], ends[end]))


def has_pair(available: Sequence[str], columns: Columns) -> bool:
    """Return whether some of these names are those of a start, and of an end or a duration."""
    sides = by_side(available, columns)
    return bool(sides[_START] and (sides[_END] or sides[_DURATION]))


def lone_column(table: Table, columns: Columns) -> RangeColumns | None:
    """Return the column of times in a table without a pair, with an end or a duration if there is one."""
    sides = by_side(table.columns, columns)
    clocks = {column: unit for column in table.columns if (unit := clock_unit(column))}
    starts = sides[_START] or {column: UNITS.get(columns.unit, unit) for column, unit in clocks.items()}
    if not starts:
        return None
    start = min(starts, key=lambda column: starts[column] == FRAMES)  # Times are preferred to frames.
    for end, unit in (sides[_END] or sides[_DURATION]).items():
        if (unit == FRAMES) == (starts[start] == FRAMES):
            return RangeColumns(start, end, is_duration=not sides[_END], units=(starts[start], unit))
    return RangeColumns(start, "", is_duration=False, units=(starts[start], starts[start]))


def by_side(available: Sequence[str], columns: Columns) -> dict[str, dict[str, str]]:
    """Return, for "start", "end" and "duration", the columns that may hold it, each with its unit."""
    sides: dict[str, dict[str, str]] = {_START: {}, _END: {}, _DURATION: {}}
    chosen = {side: name for side in sides for name in named(available, [getattr(columns, side)]).values()}
    for column in available:
        if column not in chosen.values() and (match := _COLUMN.fullmatch(_letters(column))):
            side = next(side for side in sides if match[side])
            sides[side][column] = _unit(match)
    # Beside a duration and without a start, an offset is the start and not the end.
    if not sides[_START] and _START not in chosen and sides[_DURATION]:
        sides[_START] = {column: unit for column, unit in sides[_END].items() if "offset" in column.lower()}
        if sides[_START]:
            sides[_END] = {}
    if _DURATION in chosen:
        sides[_END] = {}
    for side, column in chosen.items():
        sides[side] = {column: unit_of(column)}
    if columns.unit in UNITS:
        return {side: dict.fromkeys(names, UNITS[columns.unit]) for side, names in sides.items()}
    return sides


def clock_unit(column: str) -> str:
    """Return the unit of a column such as ``Time (ms)`` or ``frame``, or "" if it has another name."""
    match = _CLOCK.fullmatch(_letters(column)) if not re.search(r"\d", column) else None
    return _unit(match) if match else ""


def unit_of(text: str) -> str:
    """Return the unit that a column's name or a cell of units states, and seconds if it states none."""
    letters = _letters(text)
    match = _COLUMN.fullmatch(letters) or _CLOCK.fullmatch(letters) or _LAST_WORD.fullmatch(text.lower())
    return _unit(match) if match else SECONDS


def _letters(column: str) -> str:
    return re.sub("[^a-z]", "", column.lower()) if len(column) < 40 else ""


def _unit(match: re.Match[str]) -> str:
    parts = (name.rstrip("12") for name, text in match.groupdict().items() if text)
    return next((part for part in parts if part in UNITS.values()), SECONDS)


def is_time(cell: str) -> bool:
    """Return whether a cell is a number or a time."""
    try:
        parse_time(cell)
    except ValueError:
        return False
    return True


def value_of(cell: str, column: str, unit: str, where: str, unclear: set[str]) -> float:
    """Return the seconds in a cell, or the number of its frame.

    Args:
        cell: its text.
        column: the name of its column, for errors.
        unit: what a bare number counts.
        where: its file and line, for errors.
        unclear: the cells that are refused because their comma is ambiguous.

    Raises:
        DatasetError: the cell is neither.
    """
    check_text(cell, f"'{column}'", where)
    if unit == FRAMES:
        if not (whole := re.fullmatch(r"(\d{1,12})(?:[.,]00?)?", cell, re.ASCII)):
            raise DatasetError(
                f"{where}: '{cell}' in the column '{column}' is not a valid frame number",
                "write a whole number without separators, counted from 0",
            )
        return float(whole[1])
    if cell in unclear:
        raise DatasetError(
            f"{where}: '{cell}' in the column '{column}' may be {cell.replace(',', '.')} or "
            f"{cell.replace(',', '')}",
            "write the one that is meant",
        )
    try:
        return parse_time(cell, SECONDS_OF[unit])
    except ValueError:
        raise DatasetError(
            f"{where}: '{cell}' in the column '{column}' is not a time in the recording",
            "write seconds from its beginning (62.5) or h:mm:ss (0:01:02.5); if the column means something "
            "else, rename it",
        ) from None


def times_of_frames(video: Path) -> np.ndarray | None:
    """Return the seconds at which each frame begins and the last one ends; None for an unreadable file."""
    from cocon.signals.recordings import frame_times
    from cocon.video import VideoError  # PyAV takes time to load

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return frame_times(video)
    return None


def in_seconds(
    start: float, end: float, times: np.ndarray | None, video: Path, where: str
) -> tuple[float, float]:
    """Convert a range of frames to seconds.

    Args:
        start: the first frame.
        end: the frame after the last one, or ``math.inf`` for the end of the video.
        times: the result of :func:`times_of_frames`. For None, the usual frame rate is assumed.
        video: the video, for errors.
        where: the file and line of the range, for errors.

    Raises:
        DatasetError: the video has no such frame.
    """
    from cocon.video.decoder import USUAL_FPS

    if times is None:
        return start / USUAL_FPS, end / USUAL_FPS
    if start >= len(times) - 1 or len(times) <= end < math.inf:
        raise DatasetError(
            f"{where}: frame {start if end == math.inf else end:.0f} is beyond the end of "
            f"{video}, which has {len(times) - 1:,} frames",
            "correct the line",
        )
    return float(times[int(start)]), end if end == math.inf else float(times[int(end)])
