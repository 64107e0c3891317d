"""The columns of a table that hold times or frames, and the values of their cells."""

from __future__ import annotations

import contextlib
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from cocon.annotations.columns import named, to_type
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.tables import Table, check_text
from cocon.text.times import parse_time

if TYPE_CHECKING:
    import numpy as np

SECONDS, MILLISECONDS, MINUTES, FRAMES = "seconds", "milliseconds", "minutes", "frames"
SECONDS_OF = {SECONDS: 1.0, MILLISECONDS: 0.001, MINUTES: 60.0}
#: as the key ``unit`` has them
UNITS = {"s": SECONDS, "ms": MILLISECONDS, "min": MINUTES, "frames": FRAMES}
_START, _END, _DURATION = "start", "end", "duration"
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
#: a decimal comma, or one between thousands
_UNCLEAR = re.compile(r"[1-9]\d{0,2},\d{3}")


@dataclass(frozen=True)
class RangeColumns:
    """The two columns of a table that give ranges.

    Attributes:
        start: name of the first.
        end: name of the second; empty: there is none, and rows are moments.
        is_duration: the second is the length of the range.
        units: what a bare number counts in each of them.
    """

    start: str
    end: str
    is_duration: bool
    units: tuple[str, str]

    def __str__(self) -> str:
        unit = {SECONDS: "", FRAMES: " in frames, counted from 0" + " and without the end" * bool(self.end)}
        counted = unit.get(self.units[0], f" in {self.units[0]}")
        if self.end:
            return f"'{self.start}' and '{self.end}' give ranges{counted}"
        return f"'{self.start}' gives times{counted}"

    def unclear(self, rows: Iterable[Mapping[str, str]]) -> set[str]:
        """The cells whose comma may stand between thousands."""
        written = {row[name] for row in rows for name in (self.start, self.end) if name} - {"", "0"}
        commas = {cell for cell in written if "," in cell}
        # Beside 12,5 or among its like, 1,234 has a decimal comma; beside 987 it may have none.
        return commas if commas != written and all(map(_UNCLEAR.fullmatch, commas)) else set()

    def not_after(self, first: str, second: str, where: str) -> DatasetError:
        """The error of a row whose cells give no range."""
        fault = "leaves nothing" if self.is_duration else f"is not after '{self.start}' ({first or 0})"
        return DatasetError(f"{where}: '{self.end}' ({second}) {fault}", "correct the line")


def range_columns(table: Table, columns: Columns | None = None) -> RangeColumns | None:
    """The columns with start and end, or start and duration; of times and frames, the times. None: no pair.

    Args:
        table: with its columns.
        columns: what the user has said about them.

    Raises:
        DatasetError: several columns may be meant.
    """
    found = by_side(table.columns, columns or Columns())
    starts, ends = found[_START], found[_END] or found[_DURATION]
    pairs = [(a, b) for a in starts for b in ends if (starts[a] == FRAMES) == (ends[b] == FRAMES)]
    pairs = [(a, b) for a, b in pairs if starts[a] != FRAMES] or pairs
    pairs = [(a, b) for a, b in pairs if (a.lower(), b.lower()) == (_START, _END)] or pairs
    if len(pairs) > 1 or (starts and ends and not pairs):
        side = _END if found[_END] else _DURATION
        options = [f"{to_type(_START, start)} {to_type(side, end)}" for start, end in pairs]
        options.append(f"{to_type('unit', 'frames')}, if both count frames")
        raise DatasetError(
            f"{table.place} has the columns {', '.join(map(repr, [*starts, *ends]))}, which are not one pair",
            "keep 'start' and 'end', or 'start_frame' and 'end_frame', and rename or delete the others; or "
            f"add {options[0]}",
        )
    for start, end in pairs:
        return RangeColumns(start, end, not found[_END], (starts[start], ends[end]))
    return None


def has_pair(available: Sequence[str], columns: Columns) -> bool:
    """Whether some of these names are those of a start, and of an end or a duration."""
    found = by_side(available, columns)
    return bool(found[_START] and (found[_END] or found[_DURATION]))


def lone_column(table: Table, columns: Columns) -> RangeColumns | None:
    """Of a table without a pair: the column that says when, with the end or duration beside it, if any."""
    found = by_side(table.columns, columns)
    clocks = {column: unit for column in table.columns if (unit := clock_unit(column))}
    starts = found[_START] or {column: UNITS.get(columns.unit, unit) for column, unit in clocks.items()}
    for start in sorted(starts, key=lambda column: starts[column] == FRAMES):
        for end, unit in (found[_END] or found[_DURATION]).items():
            if (unit == FRAMES) == (starts[start] == FRAMES):
                return RangeColumns(start, end, not found[_END], (starts[start], unit))
        return RangeColumns(start, "", False, (starts[start],) * 2)
    return None


def by_side(available: Sequence[str], columns: Columns) -> dict[str, dict[str, str]]:
    """The columns that may be start, end and duration, each with its unit."""
    found: dict[str, dict[str, str]] = {_START: {}, _END: {}, _DURATION: {}}
    chosen = {side: c for side in found for c in named(available, [getattr(columns, side)]).values()}
    for column in available:
        if column not in chosen.values() and (match := _COLUMN.fullmatch(_letters(column))):
            found[next(side for side in found if match[side])][column] = _unit(match)
    if not found[_START] and _START not in chosen and found[_DURATION]:  # offset and duration
        found[_START] = {column: unit for column, unit in found[_END].items() if "offset" in column.lower()}
        found[_END] = {column: unit for column, unit in found[_END].items() if not found[_START]}
    if _DURATION in chosen:
        found[_END] = {}
    found |= {side: {column: unit_of(column)} for side, column in chosen.items()}
    return {side: {c: UNITS.get(columns.unit, unit) for c, unit in of.items()} for side, of in found.items()}


def clock_unit(column: str) -> str:
    """The unit of a column such as ``Time (ms)`` or ``frame``; empty if it has another name."""
    match = _CLOCK.fullmatch(_letters(column)) if not re.search(r"\d", column) else None
    return _unit(match) if match else ""


def unit_of(text: str) -> str:
    """The unit that the name of any column says, or a cell below it; seconds if it says none."""
    letters = _letters(text)
    match = _COLUMN.fullmatch(letters) or _CLOCK.fullmatch(letters) or _LAST_WORD.fullmatch(text.lower())
    return _unit(match) if match else SECONDS


def _letters(column: str) -> str:
    return re.sub("[^a-z]", "", column.lower()) if len(column) < 40 else ""


def _unit(match: re.Match[str]) -> str:
    parts = (name.rstrip("12") for name, text in match.groupdict().items() if text)
    return next((part for part in parts if part in UNITS.values()), SECONDS)


def is_time(cell: str) -> bool:
    """Whether a cell is a number or a time."""
    try:
        parse_time(cell)
    except ValueError:
        return False
    return True


def value_of(cell: str, column: str, unit: str, where: str, unclear: set[str]) -> float:
    """The seconds of a cell, or the number of its frame; raises DatasetError if it is neither."""
    check_text(cell, f"'{column}'", where)
    if unit == FRAMES:
        if not (whole := re.fullmatch(r"(\d{1,12})(?:[.,]00?)?", cell, re.ASCII)):
            raise DatasetError(
                f"{where}: '{cell}' in the column '{column}' is not the number of a frame",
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
    """When each frame begins and the last one ends, s; None if the file cannot be read."""
    from cocon.signals.recordings import frame_times
    from cocon.video import VideoError  # PyAV takes time to load

    with contextlib.suppress(VideoError):  # reported with the other missing and damaged files
        return frame_times(video)
    return None


def in_seconds(
    start: float, end: float, times: np.ndarray | None, video: Path, where: str
) -> tuple[float, float]:
    """The times of two frames; of a file that cannot be read, at the usual rate.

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
