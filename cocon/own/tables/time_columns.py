"""Finds the columns of a table that hold times or frames, and reads their cells.

The name of a column tells its *side*, which is start, end or duration, and the unit of its bare numbers:
"Begin Time (ms)" is a start in milliseconds. A *clock*, such as "Time" or "frame", has a unit and no side.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import named, to_type
from cocon.text.tables import Table, check_text
from cocon.text.times import parse_time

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
_SIDES = (_START, _END, _DURATION)


def _unit_word(place: str) -> str:
    """Return the pattern of a unit. Its groups are named by unit and place, since a name may have two."""
    return f"""
        s|secs?|seconds?
        | (?P<milliseconds_{place}> ms|msec|millis|milliseconds)
        | (?P<minutes_{place}> mins?|minutes)
        | (?P<frames_{place}> f|frames?)
    """


#: Words that may stand around a side, and say nothing of it or of the unit.
_FILLER = """
    time|timestamp|stamp|t|ts|at|point|clip|segment|seg|event|action|video
    | number|num|no|nr|index|idx|id|in|hhmmss|hmmss|mmss|hhmmssms|ssmsec
"""
#: Matches the letters of a name with a side, such as ``begintimems``.
_NAME_OF_SIDE = re.compile(
    f"""
    (?: {_FILLER} | {_unit_word("before")} )*?
    (?: (?P<start> start|starting|begin|beginning|onset|from|first(?=frame)|in(?=point|$))
      | (?P<end> end|ending|stop|finish|offset|to|until|last(?=frame)|out)
      | (?P<duration> duration|dur|length) )
    (?: {_FILLER} | {_unit_word("after")} )*?
    """,
    re.VERBOSE,
)
#: Matches the letters of a clock's name, such as ``elapsedtimeinms`` or ``framenumber``.
_NAME_OF_CLOCK = re.compile(
    f"""
    (?: video|elapsed|relative|recording|trial|event )?
    (?: time|timestamp|t|secs?|seconds?
      | (?P<milliseconds> ms|msec|milliseconds)
      | (?P<minutes> minutes?)
      | (?P<frames> frames?) (?: number|num|index|idx|id|no|nr )? )
    (?: in )?
    (?: hh?mmss|mmss | {_unit_word("after")} )?
    """,
    re.VERBOSE,
)
#: Matches any text whose last word is a unit, such as ``latency [ms]``.
_ENDS_IN_UNIT = re.compile(f"(?: .*[^a-z] )? (?: {_unit_word('last')} ) [^a-z]*", re.VERBOSE)
#: A name of so many characters is a sentence, on which the patterns could take long.
_TOO_LONG = 40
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
        cells = {row[name] for row in rows for name in (self.start, self.end) if name} - {"", "0"}
        with_comma = {cell for cell in cells if "," in cell}
        # Beside 12,5 or among its like, 1,234 has a decimal comma; beside 987 it may have none.
        is_decimal = with_comma == cells or not all(map(_UNCLEAR.fullmatch, with_comma))
        return set() if is_decimal else with_comma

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
    second_side = _END if sides[_END] else _DURATION
    starts = sides[_START]
    ends = sides[second_side]
    if not starts or not ends:
        return None
    pairs = _best_pairs(starts, ends)
    if len(pairs) == 1:
        start, end = pairs[0]
        return RangeColumns(start, end, second_side == _DURATION, units=(starts[start], ends[end]))
    if pairs:
        start, end = pairs[0]
        options = f"{to_type(_START, start)} {to_type(second_side, end)}"
    else:
        options = f"{to_type('unit', 'frames')}, if both count frames"
    raise DatasetError(
        f"{table.place} has the columns {', '.join(map(repr, [*starts, *ends]))}, which are not one pair",
        "keep 'start' and 'end', or 'start_frame' and 'end_frame', and rename or delete the others; or "
        f"add {options}",
    )


def _best_pairs(starts: Mapping[str, str], ends: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return the pairs of times, or else those of frames. Among them, a plain "start" and "end" win."""
    pairs = [(start, end) for start in starts for end in ends]
    of_times = [(start, end) for start, end in pairs if FRAMES not in (starts[start], ends[end])]
    of_frames = [(start, end) for start, end in pairs if starts[start] == ends[end] == FRAMES]
    fitting = of_times or of_frames
    plain = [(start, end) for start, end in fitting if (start.lower(), end.lower()) == (_START, _END)]
    return plain or fitting


def has_pair(available: Sequence[str], columns: Columns) -> bool:
    """Return whether some of these names are those of a start, and of an end or a duration."""
    sides = by_side(available, columns)
    return bool(sides[_START] and (sides[_END] or sides[_DURATION]))


def lone_column(table: Table, columns: Columns) -> RangeColumns | None:
    """Return the start or else the clock of a table without a pair, with an end or a duration that fits."""
    sides = by_side(table.columns, columns)
    clocks = {name: UNITS.get(columns.unit, unit) for name in table.columns if (unit := clock_unit(name))}
    starts = sides[_START] or clocks
    if not starts:
        return None
    in_time = [name for name in starts if starts[name] != FRAMES]
    start = next(iter(in_time or starts))
    unit = starts[start]
    for end, unit_of_end in (sides[_END] or sides[_DURATION]).items():
        if (unit_of_end == FRAMES) == (unit == FRAMES):
            return RangeColumns(start, end, is_duration=not sides[_END], units=(unit, unit_of_end))
    return RangeColumns(start, "", is_duration=False, units=(unit, unit))


def by_side(available: Sequence[str], columns: Columns) -> dict[str, dict[str, str]]:
    """Return, for "start", "end" and "duration", the columns that may hold it, each with its unit.

    A column or a unit that the user has named in ``columns`` wins over what the names suggest.
    """
    chosen = {side: name for side in _SIDES for name in named(available, [getattr(columns, side)]).values()}
    sides = _suggested_by_names(name for name in available if name not in chosen.values())
    offsets = {name: unit for name, unit in sides[_END].items() if "offset" in name.lower()}
    has_start = _START in chosen or sides[_START]
    if offsets and sides[_DURATION] and not has_start:  # then an offset is the start, and not the end
        sides[_START] = offsets
        sides[_END] = {}
    if _DURATION in chosen:
        sides[_END] = {}
    for side, name in chosen.items():
        sides[side] = {name: unit_of(name)}
    if unit := UNITS.get(columns.unit):
        return {side: dict.fromkeys(names, unit) for side, names in sides.items()}
    return sides


def _suggested_by_names(names: Iterable[str]) -> dict[str, dict[str, str]]:
    sides: dict[str, dict[str, str]] = {side: {} for side in _SIDES}
    for name in names:
        if match := _NAME_OF_SIDE.fullmatch(_letters(name)):
            side = next(side for side in _SIDES if match[side])
            sides[side][name] = _unit_in(match)
    return sides


def clock_unit(column: str) -> str:
    """Return the unit of a column such as ``Time (ms)`` or ``frame``, or "" if it has another name."""
    if re.search(r"\d", column):  # as t1 or frame2
        return ""
    match = _NAME_OF_CLOCK.fullmatch(_letters(column))
    return _unit_in(match) if match else ""


def unit_of(text: str) -> str:
    """Return the unit that a column's name or a cell of units states, and seconds if it states none."""
    match = (
        _NAME_OF_SIDE.fullmatch(_letters(text))
        or _NAME_OF_CLOCK.fullmatch(_letters(text))
        or _ENDS_IN_UNIT.fullmatch(text.lower())
    )
    return _unit_in(match) if match else SECONDS


def _letters(name: str) -> str:
    return re.sub("[^a-z]", "", name.lower()) if len(name) < _TOO_LONG else ""


def _unit_in(match: re.Match[str]) -> str:
    """Return the unit after which the first matched group is named, see :func:`_unit_word`, or seconds."""
    matched = [group.partition("_")[0] for group, text in match.groupdict().items() if text]
    return next((name for name in matched if name in UNITS.values()), SECONDS)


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
