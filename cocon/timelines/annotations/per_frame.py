"""Reads tables with a row per frame and a 0/1 column per behaviour, as of DeepEthogram, SimBA and BORIS."""

import math
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import dropwhile, pairwise, zip_longest

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.tables.columns import REMARKS, named, to_type
from cocon.own.tables.time_columns import FRAMES, SECONDS_OF, UNITS, clock_unit, has_pair, is_time, unit_of
from cocon.text.dialects import Rows
from cocon.text.tables import Sheet, cell_text
from cocon.text.times import parse_time
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import Context, Export, NoAnnotationsError
from cocon.timelines.annotations.rates import check_rate
from cocon.timelines.annotations.runs import SLACK, Steps, frame_times_of, regular_step

#: The state that each cell stands for. DeepEthogram writes -1 in frames that nobody has labelled.
_STATES = {
    **dict.fromkeys(("0", "0.0", "0,0", "0.00", "false", "no", ""), 0),
    **dict.fromkeys(("1", "1.0", "1,0", "1.00", "true", "yes", "x"), 1),
    **dict.fromkeys(("-1", "-1.0", "-1,0", "-1.00"), -1),
}
_NUMBER = re.compile(r"[+-]?(\d+[.,]?\d*|[.,]\d+)(e[+-]?\d+)?|nan|inf|true|false|")
_COUNT = re.compile(r"\d\d?([.,]0)?")
_INDEX = re.compile(r"unnamed: 0|index")
#: These columns show a table of videos or of events, even if its names and labels are numbers.
_PLAIN = re.compile(r"(video|file|clip|path)s?([ _]?(name|path|file))?|labels?|class|start|end")
#: DeepEthogram's "no behaviour"; SimBA's last features, which are counts and often 0
_NO_BEHAVIOUR = re.compile(r"background|low_prob_detections.*")
#: SimBA's features of regions, which are 0 or 1 as well
_REGION = re.compile(r".+[ _](in[ _]zone|facing)|.+ in roi")
#: The ending of features that SimBA adds later, before or behind the behaviours.
_SUBSET = "_FEATURE_SUBSET"
#: DeepEthogram keeps what it has predicted beside the labels, in the same form
_PREDICTED = "_predictions.csv"
#: A column with more cells that are not 0 or 1 holds measurements.
_MOST_MISTAKES = 3
#: The columns of measurements are read only in this many rows at the top.
_PROBED_ROWS = 50
#: A table with more columns is not searched for names of behaviours in its cells.
_FEW_COLUMNS = 30


@dataclass
class _Column:
    """What has been read of one column so far.

    Attributes:
        name: its title.
        changes: the row, the new state and the line wherever its state changes.
        others: the line and the text of each cell that is no state.
        state: the state in the latest row.
        has_zero: whether any row has the state 0.
    """

    name: str
    changes: list[tuple[int, int, int]] = field(default_factory=list)
    others: list[tuple[int, str]] = field(default_factory=list)
    state: int = 0
    has_zero: bool = False

    def read(self, cell: str, row: int, line: int) -> bool:
        """Note the next cell; returns whether it is a state."""
        state = _STATES.get(cell_text(cell).lower())
        if state is None:
            self.others.append((line, cell_text(cell)))
        elif state != self.state:
            self.changes.append((row, state, line))
            self.state = state
        self.has_zero |= state == 0
        return state is not None

    @property
    def measures(self) -> bool:
        """Whether it holds measurements, since too many of its cells are no states."""
        return len(self.others) > _MOST_MISTAKES

    @property
    def varies(self) -> bool:
        """Whether it is 0 in some rows only."""
        return self.has_zero and bool(self.changes or self.others)

    @property
    def counts(self) -> bool:
        """Whether it has 2 or 3 in some rows, as BORIS counts point events."""
        return all(_COUNT.fullmatch(cell) for _, cell in self.others)


def header_of(sheet: Sheet, top: Sequence[tuple[int, list[str]]], columns: Columns) -> int | None:
    """Return the line of the header if a table has a 0/1 row per frame, and otherwise None.

    Args:
        sheet: the table.
        top: its first rows, with their line numbers.
        columns: the columns that the user has named.
    """
    for number, ((line, names), (_, cells)) in enumerate(pairwise(top)):
        words = [cell_text(name).lower() for name in names]
        values = [cell_text(cell).lower() for cell in cells]
        has_ranges = has_pair(words, columns) and not any(map(clock_unit, words))
        if has_ranges or any(map(_PLAIN.fullmatch, words)):
            break
        row = list(zip_longest(words, values, fillvalue=""))
        asked = named(words, columns.label).values()
        if asked:
            values = [value for word, value in row if word in asked]
        else:
            values = [value for word, value in row if not REMARKS.fullmatch(word)]
        if all(_NUMBER.fullmatch(value) or value in _STATES or is_time(value) for value in values):
            is_named = not all(map(_NUMBER.fullmatch, words))
            if (
                number
                and len(top[number - 1][1]) == len(names)
                and {"0", "1"} & set(words)
                and not clock_unit(words[0])
            ):
                line = top[number - 1][0]  # this is a first row with a faulty cell
            has_state = any(value in _STATES for value in values)
            return line if is_named and has_state and not _has_names(sheet, line, words, columns) else None
    return None


def _has_names(sheet: Sheet, header: int, words: Sequence[str], columns: Columns) -> bool:
    """Return whether the cells name behaviours. All rows are read, since the first may show none."""
    if len(words) > _FEW_COLUMNS:
        return False
    asked = named(words, columns.label).values()
    others = [word for word in words if not (clock_unit(word) or _is_index(word) or REMARKS.fullmatch(word))]
    read = [word in (asked or others) for word in words]
    cells = {
        cell_text(cell).lower()
        for line, row in sheet.rows()
        for cell, is_read in zip(row, read, strict=False)
        if is_read and line > header
    }
    has_text = any(not _NUMBER.fullmatch(cell) and cell not in _STATES for cell in cells)
    has_ones = any(_STATES.get(cell) == 1 for cell in cells)
    return has_text and not has_ones


def read_per_frame(sheet: Sheet, header: int, context: Context) -> Export:
    """Return an event for each run of 1 in a table that is named after its video.

    Args:
        sheet: the table.
        header: the line with the names of its columns, see :func:`header_of`.
        context: the videos, and the columns that the user has named.

    Raises:
        NoAnnotationsError: the table holds measurements or predictions, or is named after no video.
        DatasetError: the video has fewer frames, a behaviour's cell is not 0 or 1, or it is in doubt which
            columns are behaviours or what a row stands for.
    """
    if context.in_folder and sheet.path.name.endswith(_PREDICTED):
        raise NoAnnotationsError(f"{sheet.place} holds predictions", "rename it if they are labels")
    export = Export("a 0/1 column per behaviour", sheet.place)
    video = context.names.of_sheet(sheet) or context.video_of(sheet.path)
    export.watched[video] = sheet.place
    rows: Rows = dropwhile(lambda row: row[0] < header, sheet.rows())
    titles = list(map(cell_text, next(rows)[1]))
    counter, unit = _counter(titles, context.columns)
    times = frame_times_of(context.names.folder / video, sheet.place)
    if counter is None:
        rows = _with_empty_rows(sheet, header, list(rows), len(times) - 1)
    columns, counter_cells = _scan(sheet.place, titles, counter, rows)
    behaviours = _behaviours(columns, context.columns, export)
    positions = _positions(counter_cells, unit, sheet.place)
    if unit == FRAMES:
        steps = Steps.of_frames(positions, times, video, f"{sheet.place}, line {counter_cells[-1][0]}")
    else:
        steps = Steps.of_seconds(positions, times)
        if len(positions) > 1 and abs(len(positions) - (len(times) - 1)) <= SLACK:  # a row for each sample
            frame_rate = (len(positions) - 1) / (positions[-1] - positions[0])
            check_rate(export, context.names.folder / video, f"{frame_rate:.3f}", f"{positions[-1]:.3f}")
    unit_is_known = context.columns.unit in UNITS or (counter is not None and not _is_index(titles[counter]))
    if steps.is_short and not unit_is_known:
        _check_rows_are_frames(sheet.place, columns[0], len(positions), times)
    tracks = []
    for column in behaviours:
        labels = {1: column.name, 0: None, -1: ""}
        tracks.append(
            [(row, labels[state], f"{sheet.place}, line {line}") for row, state, line in column.changes]
        )
    for event in steps.events(video, tracks, sheet.place):
        export.add(event)
    export.named |= named(titles, [context.columns.start, *context.columns.label]).keys()
    source = f"'{titles[counter]}' gives" if counter is not None and titles[counter] else "rows are"
    classes = listed(column.name for column in behaviours)
    export.notes[:0] = [f"the behaviours are {classes}", f"{source} {unit}"]
    if steps.is_short or steps.begins_late:
        export.notes.append("time without a row counts as not watched")
    return export


def _is_index(title: str) -> bool:
    return not title or bool(_INDEX.fullmatch(title.lower()))


def _counter(titles: Sequence[str], columns: Columns) -> tuple[int | None, str]:
    """Return the index of the column that says when each row is, or None, and the unit that rows count."""
    for title in named(titles, [columns.start]).values():
        return titles.index(title), UNITS.get(columns.unit) or unit_of(title)
    clocks = sorted(filter(clock_unit, titles), key=lambda title: clock_unit(title) != FRAMES)
    indexes = [title for number, title in enumerate(titles) if _is_index(title) and (title or not number)]
    for title in [*clocks, *indexes]:
        return titles.index(title), UNITS.get(columns.unit) or clock_unit(title) or FRAMES
    return None, UNITS.get(columns.unit, FRAMES)


def _with_empty_rows(sheet: Sheet, header: int, rows: list[tuple[int, list[str]]], frames: int) -> Rows:
    """Return the rows with the empty ones, if 0 is never written or only then they fit the video."""
    all_rows: list[tuple[int, list[str]]] = []
    next_line = header + 1
    for line, cells in rows:
        all_rows += [*((empty, []) for empty in range(next_line, line)), (line, cells)]
        next_line = line + 1 + sum(cell.count("\n") for cell in cells)
    texts = {cell_text(cell).lower() for _, cells in rows for cell in cells}
    if any(text and _STATES.get(text) == 0 for text in texts):
        return iter(all_rows if abs(len(all_rows) - frames) <= SLACK < abs(len(rows) - frames) else rows)
    trailing = range(next_line, sheet.lines() + 1)[: max(frames - len(all_rows), 0)]
    return iter([*all_rows, *((empty, []) for empty in trailing)])


def _scan(
    place: str, titles: Sequence[str], counter: int | None, rows: Rows
) -> tuple[list[_Column], list[tuple[int, str]]]:
    """Read all rows. Return the columns that are no counters, and each row's line and counter cell.

    Without a ``counter`` column, the number of the row stands for that cell.
    """
    columns = {
        number: _Column(title)
        for number, title in enumerate(titles)
        if number != counter and not _is_index(title) and not clock_unit(title)
    }
    active = dict(columns)
    counter_cells: list[tuple[int, str]] = []
    previous = None
    for row, (line, cells) in enumerate(rows):
        if len(cells) != len(titles):
            if any(map(cell_text, cells[len(titles) :])):
                raise DatasetError(f"{place}, line {line}: more cells than columns", "correct the line")
            cells = [*cells, *[""] * (len(titles) - len(cells))]
        counter_cells.append((line, str(row) if counter is None else cells[counter]))
        if (values := [cells[number] for number in active]) != previous:  # most rows are like the last
            are_states = [column.read(cells[number], row, line) for number, column in active.items()]
            previous = values if all(are_states) else None
        if row == _PROBED_ROWS:  # SimBA has hundreds of measurements
            active = {number: column for number, column in active.items() if not column.measures}
    return list(columns.values()), counter_cells


def _positions(counter_cells: Iterable[tuple[int, str]], unit: str, place: str) -> list[float]:
    """Return the frame of each row, or its seconds."""
    positions: list[float] = []
    scale = SECONDS_OF.get(unit, 1.0)
    for line, cell in counter_cells:
        try:
            position = float(cell) * scale if cell.isdecimal() else parse_time(cell, scale)
        except ValueError:
            position = math.nan
        previous = positions[-1] if positions else -1
        if not previous < position < math.inf:
            raise DatasetError(
                f"{place}, line {line}: '{cell}' is not a frame or time after that of the row above",
                "correct the line",
            )
        positions.append(position)
    return positions


def _behaviours(columns: Sequence[_Column], chosen: Columns, export: Export) -> list[_Column]:
    """Return the columns that the user has named, or else those behind the last one with measurements."""
    if asked := named((column.name for column in columns), chosen.label).values():
        behaviours = [column for column in columns if column.name in asked]
    else:
        candidates = [column for column in columns if not _NO_BEHAVIOUR.fullmatch(column.name.lower())]
        candidates = [column for column in candidates if not REMARKS.fullmatch(column.name)]
        behaviours = _last_columns(candidates, export)
    for column in behaviours:
        if column.others:
            raise DatasetError(_no_state(export.place, column), _to_choose(behaviours, "correct the cell"))
    return behaviours


def _last_columns(columns: Sequence[_Column], export: Export) -> list[_Column]:
    """Return the columns behind the last one with measurements, without SimBA's own features."""
    order_hint = "behaviours are the last columns, with 0 or 1 for each frame"
    subsets = [column.name for column in columns if column.name.upper().endswith(_SUBSET)]
    if subsets:
        export.notes.append(f"SimBA's features are not read: {listed(subsets)}")
    if not (columns := [column for column in columns if column.name not in subsets]):
        raise NoAnnotationsError(f"{export.place} has no column of a behaviour", order_hint)
    if not (measured := [number for number, column in enumerate(columns) if column.measures]):
        return list(columns)
    first = columns[measured[0]]
    last = columns[measured[-1]]
    trailing = columns[measured[-1] + 1 :]
    # Where a table begins with behaviours or counts, its order does not tell them from measurements.
    begins_with_behaviours = any(column.varies for column in columns[: measured[0]])
    begins_with_counts = first.counts and first.varies and trailing and len(measured) == 1
    if begins_with_behaviours or begins_with_counts:
        advice = "if it counts events, write 1" if first.counts else order_hint
        raise DatasetError(_no_state(export.place, first), _to_choose(columns, advice))
    regions = [column.name for column in trailing if _REGION.fullmatch(column.name.lower())]
    if len(regions) == len(trailing):
        raise NoAnnotationsError(_no_state(export.place, last), _to_choose(columns, order_hint))
    export.notes.append(f"the columns up to '{last.name}' are treated as measurements")
    if regions:
        export.notes.append(f"so are SimBA's regions, {listed(regions)}")
    return [column for column in trailing if column.name not in regions]


def _no_state(place: str, column: _Column) -> str:
    line, cell = column.others[0]
    return f"{place}, line {line}: '{cell}' in the column '{column.name}' is not 0 or 1"


def _to_choose(columns: Iterable[_Column], advice: str) -> str:
    """Return a hint that adds to some advice how to name the columns of behaviours."""
    clean = [column.name for column in columns if not column.others]
    return f"{advice}; or name the behaviours: {to_type('label', *clean[-8:])}" if clean else advice


def _check_rows_are_frames(place: str, first: _Column, rows: int, times: Sequence[float]) -> None:
    """Raise DatasetError if a table with fewer rows than frames seems to count something else."""
    values = [parse_time(cell) for _, cell in first.others if is_time(cell)]
    if first.measures and regular_step(values) and not first.name.lower().endswith("x"):
        what = f"the column '{first.name}' may hold times"
        option = to_type("start", first.name)
    elif abs(rows - times[-1]) <= 1:
        what = "there is one for each second"
        option = "--column unit=s"
    else:
        return
    raise DatasetError(
        f"{place} has {rows:,} rows for {len(times) - 1:,} frames, and {what}",
        f"if so, add {option}; if the rows are the first frames, --column unit=frames",
    )
