"""Finds out what the columns of a table of events are, and which of its rows are events."""

import contextlib
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from cocon.config.schema import Columns
from cocon.datasets.manifest import role_of
from cocon.errors import DatasetError
from cocon.own.tables.columns import (
    COLUMNS,
    OF_THE_PAGE,
    REMARKS,
    SAVE,
    Row,
    is_total,
    known_names,
    named,
    rows_of,
    split_number,
    to_type,
    usual_column,
)
from cocon.own.tables.group_column import USERS, column_like_group, column_of_persons
from cocon.own.tables.split_column import name_flagged_split
from cocon.own.tables.time_columns import (
    FRAMES,
    SECONDS,
    UNITS,
    RangeColumns,
    clock_unit,
    is_time,
    lone_column,
    range_columns,
    unit_of,
)
from cocon.text.tables import Sheet, Table
from cocon.text.times import parse_time
from cocon.text.words import listed
from cocon.timelines.annotations.annotation import Context, NoAnnotationsError
from cocon.timelines.annotations.observers import observer_column
from cocon.timelines.annotations.runs import SLACK, are_frames, frame_times_of

#: The columns of a timeline that ``cocon predict`` has written.
_TIMELINE_COLUMNS = {"video", "start", "end", "label", "score", "reason"}
#: Stands for the column of frames in a table that has none.
_LINE = "the line"
_ARENA = ("arena", "well", "cage", "tank", "chamber", "roi")
_SUBJECT = ("subject", "animal", "individual", "participant", "subject id", "animal id")
_UNIT = re.compile(
    r"\W*(in )?(m?s|m?secs?|(milli)?seconds?|min(ute)?s?|frames?|(hh?:)?mm?:ss[.\w]*)\W*", re.I
)


class NoTimesError(NoAnnotationsError):
    """A table gives labels to whole videos."""


@dataclass(frozen=True)
class Layout:
    """The names of the columns that are read. A name is empty if the table has no such column.

    Attributes:
        video: the column of recordings; empty if the table is about one.
        labels: the columns of labels, each of which gives an event.
        times: the columns that say when the event is.
        observer: the column that says who has marked it.
        subject: the column that says who shows it.
        roles: the columns of splits and groups.
        ours: whether the table is a timeline that we wrote.
        arena: the column that says in which region of a layout it is.
        user: the column of observers again, if its title may as well mean the subjects.
        unclear: the cells of times whose comma may stand between thousands.
    """

    video: str
    labels: Sequence[str]
    times: RangeColumns
    observer: str
    subject: str
    roles: Sequence[str]
    ours: bool
    arena: str = ""
    user: str = ""
    unclear: set[str] = field(default_factory=set)

    def times_of(self, row: Mapping[str, str]) -> tuple[str, str]:
        """Return a row's cells of start and end."""
        return row[self.times.start], row[self.times.end] if self.times.end else ""

    def described(self, table: Table) -> Iterator[str]:
        """Yield phrases that tell the user what is taken from which column."""
        if self.video != "video":
            yield f"'{self.video}' is read as video" if self.video else "its name gives the video"
        yield f"{listed(self.labels)} is read as label"
        yield str(self.times)
        if self.observer:
            yield f"'{self.observer}' gives the observer"
        read = self.video, self.observer, self.subject, self.arena
        if unread := [column for column in table.unread if column not in read]:
            yield f"not read: {listed(unread)}"


def layout_of(sheet: Sheet, table: Table, context: Context) -> tuple[Layout, list[Row]] | None:
    """Return the columns of a table and its rows of events, or None if it has no column of times.

    Args:
        sheet: the sheet or CSV file.
        table: the table in it, whose rows are consumed.
        context: the videos, and the columns that the user has named.

    Raises:
        NoTimesError: it has videos and labels, but no times.
        NoAnnotationsError: it has no column of labels.
        DatasetError: several columns may be meant.
    """
    ours = set(table.columns) >= _TIMELINE_COLUMNS
    columns = Columns() if ours else context.columns
    pair = range_columns(table, columns)
    times = pair or lone_column(table, columns)
    with _errors_as_refusals(context.in_folder and not times):
        video = named(table.columns, [columns.video]).get(columns.video) or usual_column(table, "video")
        may_be_clips = video and context.maybe_clips and not (pair or named(table.columns, [columns.start]))
        if not (times or video):
            return _by_line(sheet, table, context)
        if may_be_clips or not times:
            if not (labels := _labels(table, columns, events=False)):
                return None
            if not _has_times(sheet, context, video, labels[0], times) or not times:
                raise NoTimesError(f"{sheet.place} has no times", "add the columns start and end")
    layout = _layout(table, video, times, columns, ours, has_layout=bool(context.names.ids))
    with _errors_as_refusals(context.in_folder and not layout.labels):
        rows = rows_of(table, literal=context.literal or ours)
    # Tables that were pasted together may repeat their header.
    rows = [(where, row) for where, row in rows if row[times.start].lower() != times.start.lower()]
    layout, rows = _without_units_and_sums(layout, rows, context, table)
    if video and not context.in_folder and not any(any(layout.times_of(row)) for _, row in rows):
        raise NoTimesError(f"{sheet.place} has no times", "fill in start and end")
    labels = list(layout.labels) or _columns_of_names(table, layout, rows)
    # We write no separator of thousands, so a spreadsheet's comma is a decimal one.
    unclear = set() if ours or SAVE in table.columns else times.unclear(row for _, row in rows)
    return replace(layout, labels=labels, unclear=unclear), rows


def _by_line(sheet: Sheet, table: Table, context: Context) -> tuple[Layout, list[Row]] | None:
    """Read a table without times that is named after a video, and has a label for each of its frames."""
    names = context.names
    labels = _labels(table, context.columns, events=True)
    if not labels or not (video := names.of_sheet(sheet) or names.named_like(sheet.path, alone=False)):
        return None
    table.read_only(labels)
    rows_by_line = {
        int(where.rpartition(" ")[2]): row for where, row in rows_of(table, literal=context.literal)
    }
    lines = range(table.first_line, max([sheet.lines(), *rows_by_line]) + 1)
    frames = len(frame_times_of(names.folder / video, sheet.place)) - 1
    if abs(len(lines) - frames) > SLACK:
        raise NoAnnotationsError(
            f"{sheet.place} has no times, and {len(lines):,} rows for the {frames:,} frames of {video}",
            f"add a column frame or time, or start and end; or name one: {to_type('start', 'NAME')}",
        )
    empty = dict.fromkeys(table.columns, "")
    rows = [
        (f"{sheet.place}, line {line}", rows_by_line.get(line, empty) | {_LINE: str(line - lines[0])})
        for line in lines
    ]
    return Layout("", labels, RangeColumns(_LINE, "", False, (FRAMES, FRAMES)), "", "", [], ours=False), rows


@contextlib.contextmanager
def _errors_as_refusals(is_other: bool) -> Iterator[None]:
    """Turn errors into NoAnnotationsError, which stops no run, if the table seems to be something else."""
    try:
        yield
    except NoAnnotationsError:
        raise
    except DatasetError as error:
        if is_other:
            raise NoAnnotationsError(error.message, error.hint) from None
        raise


def _labels(table: Table, columns: Columns, *, events: bool) -> list[str]:
    """Return the columns of labels that the user has named, or else the usual one."""
    asked = list(named(table.columns, columns.label).values())
    return asked or list(filter(None, [usual_column(table, "label", events=events)]))


def _has_times(sheet: Sheet, context: Context, video: str, label: str, times: RangeColumns | None) -> bool:
    """Return whether a table that may list clips lists events, since a video has labels at several times.

    Raises:
        DatasetError: it is, and the names of the columns do not say where the times are.
    """
    table = sheet.table(known_names(context.columns, events=True))
    # The likeliest classes of a video, as we write them, have a row and a score each.
    others = [column for column in table.columns if column not in ("", video, label, "group", "score", "id")]
    if not others or (context.columns.separator and not times):
        return False
    table.read_only([video, label])
    first_rows: dict[str, dict[str, str]] = {}
    for _, row in rows_of(table, literal=context.literal):
        first_row = first_rows.setdefault(row[video], row) if row[label] else row
        if differing := [
            c for c in others if row[c] != first_row[c] and is_time(row[c]) and is_time(first_row[c])
        ]:
            if times:
                return True
            options = " ".join(map(to_type, ("start", "end"), differing))
            raise DatasetError(
                f"{sheet.place} has several rows of {row[video]}, and no column 'start'",
                f"if {listed(differing[:2])} says when, add {options}; "
                "if they are the labels of one clip, add --column 'separator=;'",
            )
    return False


def _layout(
    table: Table, video: str, times: RangeColumns, columns: Columns, ours: bool, *, has_layout: bool
) -> Layout:
    labels = _labels(table, columns, events=True)
    if not any(map(split_number, table.columns)) and not named(labels, COLUMNS["split"]):
        if labels and not any(map(role_of, labels)):  # a class may be called "train"
            name_flagged_split(table)
        table.find("split")
    free = [column for column in table.columns if column not in (video, *labels)]
    observer = named(free, [columns.observer]).get(columns.observer) or observer_column(free)
    others = [column for column in free if column != observer]
    # Without a column of labels, "patient" may hold the patient's behaviours.
    person = column_of_persons(others) if labels else ""
    if not person and "group" not in table.columns and (groups := column_like_group(others)):
        table.rename(groups, "group")
    roles = [column for column in table.columns if column in ("split", "group") or split_number(column)]
    # The individual is a better group than its arena.
    subject = next(iter(named(others, (*_SUBJECT, person, *_ARENA)).values()), "")
    arena = next(iter(named(others, _ARENA).values()), "") if has_layout else ""
    table.read_only([video, *(labels or table.columns), times.start, times.end, *roles, *OF_THE_PAGE])
    user = observer if named([observer], USERS) and not columns.observer else ""
    return Layout(video, labels, times, observer, subject, roles, ours, arena, user)


def _without_units_and_sums(
    layout: Layout, rows: list[Row], context: Context, table: Table
) -> tuple[Layout, list[Row]]:
    """Remove a first row of units, which then count for the times, and a last row of sums."""
    if rows and _are_units(rows[0][1], layout):
        cells = layout.times_of(rows[0][1])
        units = unit_of(cells[0]), unit_of(cells[1] or cells[0])
        if context.columns.unit not in UNITS and layout.times.units == (SECONDS, SECONDS):
            layout = replace(layout, times=replace(layout.times, units=units))
        table.notes.append("the first row gives units")
        rows = rows[1:]
    if rows:
        where, row = rows[-1]
        word = next(filter(None, row.values()), "")
        if layout.video:
            is_event = bool(context.names.match(row[layout.video], where))
        else:
            is_event = is_time(row[layout.times.start])
        if is_total(word) and not is_event:
            table.notes.append(f"the last row, '{word}', is left out")
            rows = rows[:-1]
    return layout, rows


def _are_units(row: Mapping[str, str], layout: Layout) -> bool:
    has_only_dashes = not any(re.search(r"\w", cell) for cell in row.values())
    return has_only_dashes or bool(_UNIT.fullmatch(row[layout.times.start]))


def _columns_of_names(table: Table, layout: Layout, rows: Sequence[Row]) -> list[str]:
    """Return the columns of labels in a table where none has a usual name.

    With a row per frame, as Solomon Coder writes it, these are all remaining columns if they hold words.

    Raises:
        NoAnnotationsError: it is another table.
    """
    times = layout.times
    taken = {"", layout.video, times.start, times.end, *layout.roles}
    taken |= {layout.observer, layout.subject, layout.arena}
    others = [c for c in table.columns if c not in taken and not clock_unit(c) and not REMARKS.fullmatch(c)]
    text_columns = [
        column for column in others if not any(is_time(row[column].lstrip("-")) for _, row in rows)
    ]
    starts = [row[times.start] for _, row in rows]
    if (
        text_columns
        and text_columns == others
        and not times.end
        and all(map(is_time, starts))
        and are_frames(list(map(parse_time, starts)))
    ):
        return text_columns
    raise NoAnnotationsError(
        f"{table.place} has no column 'label'; it has {listed(filter(None, table.columns))}",
        f"add {' or '.join(to_type('label', column) for column in (text_columns or others or ['NAME'])[:3])}",
    )
