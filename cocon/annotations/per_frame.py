"""Tables with a row per frame and a 0/1 column per behaviour, as DeepEthogram, SimBA and BORIS write them."""

import math
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import dropwhile, pairwise, zip_longest

from cocon.annotations.annotation import Context, Export, NoAnnotationsError
from cocon.annotations.columns import REMARKS, named, to_type
from cocon.annotations.rates import check_rate
from cocon.annotations.runs import SLACK, Steps, frame_times_of, regular_step
from cocon.annotations.time_columns import FRAMES, SECONDS_OF, UNITS, clock_unit, has_pair, is_time, unit_of
from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.text.tables import Rows, Sheet, cell_text
from cocon.text.times import parse_time
from cocon.text.words import listed

#: DeepEthogram writes -1 in frames that nobody has labelled
_STATES = {
    **dict.fromkeys(("0", "0.0", "0,0", "0.00", "false", "no", ""), 0),
    **dict.fromkeys(("1", "1.0", "1,0", "1.00", "true", "yes", "x"), 1),
    **dict.fromkeys(("-1", "-1.0", "-1,0", "-1.00"), -1),
}
_NUMBER = re.compile(r"[+-]?(\d+[.,]?\d*|[.,]\d+)(e[+-]?\d+)?|nan|inf|true|false|")
_COUNT = re.compile(r"\d\d?([.,]0)?")
_INDEX = re.compile(r"unnamed: 0|index")
#: columns of a table of videos or of events, whose names and labels may be numbers
_PLAIN = re.compile(r"(video|file|clip|path)s?([ _]?(name|path|file))?|labels?|class|start|end")
#: DeepEthogram's "no behaviour"; SimBA's last features, which are counts and often 0
_NO_BEHAVIOUR = re.compile(r"background|low_prob_detections.*")
#: SimBA's features of regions, which are 0 or 1 as well
_REGION = re.compile(r".+[ _](in[ _]zone|facing)|.+ in roi")
#: ends the names of features that SimBA adds later, before or behind the behaviours
_SUBSET = "_FEATURE_SUBSET"
#: DeepEthogram keeps what it has predicted beside the labels, in the same form
_PREDICTED = "_predictions.csv"
#: a column with more cells that are not 0 or 1 holds measurements; after so many rows it is passed over
_MISTAKES, _LOOK_AGAIN = 3, 50
#: a table with more columns has none of names
_FEW_COLUMNS = 30


@dataclass
class _Column:
    """Where the state of a column changes: row, new state and line. ``others``: line and cell of the rest."""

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
        """Whether its other values are too many for mistakes."""
        return len(self.others) > _MISTAKES

    @property
    def varies(self) -> bool:
        """Whether it is 0 in some rows only."""
        return self.has_zero and bool(self.changes or self.others)

    @property
    def counts(self) -> bool:
        """Whether it has 2 or 3 in some rows, as BORIS counts point events."""
        return all(_COUNT.fullmatch(cell) for _, cell in self.others)


def header_of(sheet: Sheet, top: Sequence[tuple[int, list[str]]], columns: Columns) -> int | None:
    """The line with the names of the columns, if the first rows of a table are those of frames."""
    for number, ((line, names), (_, cells)) in enumerate(pairwise(top)):
        words, values = ([cell_text(cell).lower() for cell in row] for row in (names, cells))
        if any(map(_PLAIN.fullmatch, words)) or (
            has_pair(words, columns) and not any(map(clock_unit, words))
        ):
            break
        row = list(zip_longest(words, values, fillvalue=""))
        asked = named(words, columns.label).values()
        values = [value for word, value in row if (word in asked if asked else not REMARKS.fullmatch(word))]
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
    """Whether the cells are names of behaviours; the first rows, of no behaviour, do not tell."""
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
    return any(not (_NUMBER.fullmatch(cell) or cell in _STATES) for cell in cells) and not any(
        _STATES.get(cell) == 1 for cell in cells
    )


def read_per_frame(sheet: Sheet, header: int, context: Context) -> Export:
    """The runs of 1 in a table that is named after its video, and whose columns are named in line ``header``.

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
    columns, counted = _scan(sheet.place, titles, counter, rows)
    behaviours = _behaviours(columns, context.columns, export)
    positions = _positions(counted, unit, sheet.place)
    if unit == FRAMES:
        steps = Steps.of_frames(positions, times, video, f"{sheet.place}, line {counted[-1][0]}")
    else:
        steps = Steps.of_seconds(positions, times)
        if len(positions) > 1 and abs(len(positions) - (len(times) - 1)) <= SLACK:  # a row for each sample
            frame_rate = (len(positions) - 1) / (positions[-1] - positions[0])
            check_rate(export, context.names.folder / video, f"{frame_rate:.3f}", f"{positions[-1]:.3f}")
    is_said = context.columns.unit in UNITS or (counter is not None and not _is_index(titles[counter]))
    if steps.is_short and not is_said:
        _check_rows_are_frames(sheet.place, columns[0], len(positions), times)
    tracks = (
        [
            (row, {1: each.name, -1: ""}.get(state), f"{sheet.place}, line {line}")
            for row, state, line in each.changes
        ]
        for each in behaviours
    )
    for event in steps.events(video, tracks, sheet.place):
        export.add(event)
    export.named |= named(titles, [context.columns.start, *context.columns.label]).keys()
    said = f"'{titles[counter]}' gives" if counter is not None and titles[counter] else "rows are"
    export.notes[:0] = [f"the behaviours are {listed(each.name for each in behaviours)}", f"{said} {unit}"]
    if steps.is_short or steps.begins_late:
        export.notes.append("time without a row counts as not watched")
    return export


def _is_index(title: str) -> bool:
    return not title or bool(_INDEX.fullmatch(title.lower()))


def _counter(titles: Sequence[str], columns: Columns) -> tuple[int | None, str]:
    """The column that says when each row is, if there is one, and its unit; without one, that of rows."""
    for title in named(titles, [columns.start]).values():
        return titles.index(title), UNITS.get(columns.unit) or unit_of(title)
    clocks = sorted(filter(clock_unit, titles), key=lambda title: clock_unit(title) != FRAMES)
    indexes = [title for number, title in enumerate(titles) if _is_index(title) and (title or not number)]
    for title in [*clocks, *indexes]:
        return titles.index(title), UNITS.get(columns.unit) or clock_unit(title) or FRAMES
    return None, UNITS.get(columns.unit, FRAMES)


def _with_empty_rows(sheet: Sheet, header: int, rows: list[tuple[int, list[str]]], frames: int) -> Rows:
    """Empty rows are frames as well if 0 is never written, or if only with them the rows fit the video."""
    filled: list[tuple[int, list[str]]] = []
    following = header + 1
    for line, cells in rows:
        filled += [*((empty, []) for empty in range(following, line)), (line, cells)]
        following = line + 1 + sum(cell.count("\n") for cell in cells)
    texts = {cell_text(cell).lower() for _, cells in rows for cell in cells}
    if any(text and _STATES.get(text) == 0 for text in texts):
        return iter(filled if abs(len(filled) - frames) <= SLACK < abs(len(rows) - frames) else rows)
    more = range(following, sheet.lines() + 1)[: max(frames - len(filled), 0)]
    return iter([*filled, *((empty, []) for empty in more)])


def _scan(
    place: str, titles: Sequence[str], counter: int | None, rows: Rows
) -> tuple[list[_Column], list[tuple[int, str]]]:
    """The columns but those that count; and each row's line, with its cell of the counter or its number."""
    columns = {
        number: _Column(title)
        for number, title in enumerate(titles)
        if number != counter and not _is_index(title) and not clock_unit(title)
    }
    watched, counted, before = dict(columns), list[tuple[int, str]](), None
    for row, (line, cells) in enumerate(rows):
        if len(cells) != len(titles):
            if any(map(cell_text, cells[len(titles) :])):
                raise DatasetError(f"{place}, line {line}: more cells than columns", "correct the line")
            cells = [*cells, *[""] * (len(titles) - len(cells))]
        counted.append((line, str(row) if counter is None else cells[counter]))
        if (values := [cells[number] for number in watched]) != before:  # most rows are like the last
            are_states = [column.read(cells[number], row, line) for number, column in watched.items()]
            before = values if all(are_states) else None
        if row == _LOOK_AGAIN:  # SimBA has hundreds of measurements
            watched = {number: column for number, column in watched.items() if not column.measures}
    return list(columns.values()), counted


def _positions(counted: Iterable[tuple[int, str]], unit: str, place: str) -> list[float]:
    """The frame of each row, or its seconds."""
    positions, scale = list[float](), SECONDS_OF.get(unit, 1.0)
    for line, cell in counted:
        try:
            position = float(cell) * scale if cell.isdecimal() else parse_time(cell, scale)
        except ValueError:
            position = math.nan
        if not (positions[-1] if positions else -1) < position < math.inf:
            raise DatasetError(
                f"{place}, line {line}: '{cell}' is not a frame or time behind that of the row above",
                "correct the line",
            )
        positions.append(position)
    return positions


def _behaviours(columns: Sequence[_Column], chosen: Columns, export: Export) -> list[_Column]:
    """Those that are named; else the columns behind the last one with measurements."""
    if asked := named((column.name for column in columns), chosen.label).values():
        found = [column for column in columns if column.name in asked]
    else:
        found = _last_columns(
            [
                c
                for c in columns
                if not (_NO_BEHAVIOUR.fullmatch(c.name.lower()) or REMARKS.fullmatch(c.name))
            ],
            export,
        )
    for column in found:
        if column.others:
            raise DatasetError(_no_state(export.place, column), _to_choose(found, "correct the cell"))
    return found


def _last_columns(columns: Sequence[_Column], export: Export) -> list[_Column]:
    order = "behaviours are the last columns, with 0 or 1 for each frame"
    subsets = [column.name for column in columns if column.name.upper().endswith(_SUBSET)]
    export.notes += [f"SimBA's features are not read: {listed(subsets)}"] * bool(subsets)
    if not (columns := [column for column in columns if column.name not in subsets]):
        raise NoAnnotationsError(f"{export.place} has no column of a behaviour", order)
    if not (measured := [number for number, column in enumerate(columns) if column.measures]):
        return list(columns)
    first, last, found = columns[measured[0]], columns[measured[-1]], columns[measured[-1] + 1 :]
    # Where a table begins with behaviours or counts, its order does not tell them from measurements.
    if any(column.varies for column in columns[: measured[0]]) or (
        first.counts and first.varies and found and len(measured) == 1
    ):
        advice = "if it counts events, write 1" if first.counts else order
        raise DatasetError(_no_state(export.place, first), _to_choose(columns, advice))
    regions = [column.name for column in found if _REGION.fullmatch(column.name.lower())]
    if len(regions) == len(found):
        raise NoAnnotationsError(_no_state(export.place, last), _to_choose(columns, order))
    export.notes.append(f"the columns up to '{last.name}' are taken for measurements")
    export.notes += [f"so are SimBA's regions, {listed(regions)}"] * bool(regions)
    return [column for column in found if column.name not in regions]


def _no_state(place: str, column: _Column) -> str:
    line, cell = column.others[0]
    return f"{place}, line {line}: '{cell}' in the column '{column.name}' is not 0 or 1"


def _to_choose(columns: Iterable[_Column], advice: str) -> str:
    clean = [column.name for column in columns if not column.others]
    return f"{advice}; or name the behaviours: {to_type('label', *clean[-8:])}" if clean else advice


def _check_rows_are_frames(place: str, first: _Column, rows: int, times: Sequence[float]) -> None:
    """Of a table that has fewer rows than frames, and does not say what they are."""
    values = [parse_time(cell) for _, cell in first.others if is_time(cell)]
    if first.measures and regular_step(values) and not first.name.lower().endswith("x"):
        what, option = f"the column '{first.name}' may hold times", to_type("start", first.name)
    elif abs(rows - times[-1]) <= 1:
        what, option = "there is one for each second", "--column unit=s"
    else:
        return
    raise DatasetError(
        f"{place} has {rows:,} rows for {len(times) - 1:,} frames, and {what}",
        f"if so, add {option}; if the rows are the first frames, --column unit=frames",
    )
