"""Finds the columns of videos and labels: those that the user names, or else those with a usual name."""

import re
import shlex
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.files import from_spreadsheet_cell
from cocon.files.addresses import SCHEME, without_secrets
from cocon.text.headers import Names
from cocon.text.tables import Table, cell_text, open_table
from cocon.text.words import look_alike

#: The known columns, each with the other names that people give it.
COLUMNS = {
    "video": (
        *("videos", "video file", "video name", "video path", "path", "clip", "clip name", "clip path"),
        *("file", "files", "file name", "file path"),
    ),
    "label": ("labels", "label name", "class", "class name", "category", "action", "activity"),
    "split": ("splits", "subset", "set", "partition", "role", "phase"),
    "group": (),
}
BEHAVIOUR = tuple(
    f"{word}{more}" for word in ("behavior", "behaviour") for more in ("", "s", " name", " code", " label")
)
#: If a table has none of the names in :data:`COLUMNS`, the first of these counts.
_RARER = {
    "video": ("video file name", "video id", "recording", "recording name", "movie", "media file", "media"),
    "label": (*BEHAVIOUR, "event", "event name", "annotation", "gesture", "state", "code", "event type"),
}
#: The column of a saved table that says when a row was answered on a page.
ACCEPTED_AT = "accepted_at"
#: The label with which a page has saved a row. If the row has another one, it has been edited by hand.
ACCEPTED_LABEL = "accepted_label"
#: This cell is filled in the rows of events that a page has copied from earlier rounds.
CARRIED = "carried_over"
#: The column by which a table of ``cocon suggest`` or of its pages names its project.
PROJECT = "cocon_project"
#: When the page was made, when it was saved, and when the row was answered, with slashes between them.
#: Spreadsheets rewrite a date, such as that of :data:`ACCEPTED_AT`, but leave this text alone.
SAVE = "cocon_save"
#: All columns that a page adds to a table.
OF_THE_PAGE = (PROJECT, ACCEPTED_AT, ACCEPTED_LABEL, SAVE, CARRIED)
#: What pandas and NumPy write for an empty cell.
EMPTY = frozenset({"nan", "NaN", "<NA>"})
#: Matches the columns and tiers that hold no behaviours.
REMARKS = re.compile(r"(note|comment|remark)s?", re.IGNORECASE)
#: What spreadsheets call a last row of sums.
_TOTALS = ("total", "totals", "grand total", "sum")
_NUMBERED = re.compile(r"split (\d+)")

Row = tuple[str, dict[str, str]]
"""The file and line of a row, and its cells by column."""


def known_names(columns: Columns, *, events: bool = False) -> Names:
    """Return the names by which a table's header is found; with ``events``, also those of times."""
    names = dict.fromkeys(columns.names, ()) | COLUMNS | {"behaviour": BEHAVIOUR}
    times = {"start": ("start time", "begin", "onset", "time", "frame"), "end": ("end time", "stop")}
    return times | {"recording": _RARER["video"]} | names if events else names


def named(available: Iterable[str], names: Iterable[str]) -> dict[str, str]:
    """Map each of the ``names`` to the available column or tier that it means, if there is one.

    An exact match wins over the first one that differs only in capitals, blanks or punctuation.
    """
    columns = list(available)
    by_spelling = {look_alike(column): column for column in reversed(columns)}
    meant = {}
    for name in filter(None, names):
        if name in columns:
            meant[name] = name
        elif look_alike(name) in by_spelling:
            meant[name] = by_spelling[look_alike(name)]
    return meant


def to_type(key: str, *names: str) -> str:
    """Return the ``--column`` options that name these columns or tiers, for use in hints."""
    return " ".join(f"--column {key}={shlex.quote(name)}" for name in names)


def usual_column(table: Table, key: str, *, events: bool = False, but: Collection[str] = ()) -> str:
    """Return the column that is called ``key`` or has a usual name for it, or "" if there is none.

    Args:
        table: the table to look in.
        key: "video" or "label".
        events: whether it lists events. Then ``behaviour`` is a usual name, and wins over ``category``.
        but: columns that mean something else.

    Raises:
        DatasetError: several may be meant.
    """
    if key in table.columns:
        return key
    usual = {key, *COLUMNS[key]}
    if events and key == "label" and named(table.columns, BEHAVIOUR):
        usual = usual - {"category"} | set(BEHAVIOUR)
    elif events and key == "label" and named(table.columns, ["category"]):
        usual |= {"event", "event name", "gesture"}
    meant = set(map(look_alike, usual))
    available = [column for column in table.free_columns if column not in but]
    candidates = [column for column in available if look_alike(column) in meant]
    if len(candidates) > 1:
        raise DatasetError(
            f"{table.place} has no column '{key}'; {' or '.join(map(repr, candidates))} may be meant",
            f"rename one of them to '{key}', or add {' or '.join(to_type(key, name) for name in candidates)}",
        )
    return next(iter(candidates or named(available, _RARER[key]).values()), "")


def split_number(column: str) -> str:
    """Return the number in a column's name such as ``split_2``, or "" for other columns."""
    match = _NUMBERED.fullmatch(look_alike(column))
    return match[1] if match else ""


def is_total(cell: str) -> bool:
    """Return whether a cell begins a row of sums."""
    return cell.lower().rstrip(": ") in _TOTALS


def read_rows(table: Table, *, literal: bool = False) -> list[Row]:
    """Return the place and the cells of each row. Unless ``literal``, pandas' ``nan`` is an empty cell.

    Raises:
        DatasetError: there is no row.
    """
    if rows := rows_of(table, literal=literal):
        return rows
    raise DatasetError(f"{table.path} has no rows", "add one line per video: 'walk/a.mp4,walk,train'")


def rows_of(table: Table, *, literal: bool) -> list[Row]:
    """Return the rows as :func:`read_rows` does, but accept a table without any."""
    rows = []
    for line, cells in table.rows():
        texts = [from_spreadsheet_cell(cell_text(cell)) for cell in cells]
        row = dict(zip(table.columns, texts, strict=True))
        if not literal and not EMPTY.isdisjoint(texts):
            _clear_placeholders(row, table)
        # An address counts as a missing file, whose name many outputs repeat. Its line keeps it apart.
        if SCHEME.match(name := row.get("video", "")) and (hidden := without_secrets(name)) != name:
            row["video"] = f"{hidden}#{line}"
        rows.append((table.place_of(line), row))
    return rows


def _clear_placeholders(row: dict[str, str], table: Table) -> None:
    for column in row.keys() - table.unread:
        if row[column] in EMPTY:
            note = f"'{row[column]}' is read as an empty cell"
            if note not in table.notes:
                table.notes.append(note)
            row[column] = ""


def check_found(source: Path, columns: Columns, found: Collection[str]) -> None:
    """Raise DatasetError if the user has named a column or tier that does not exist.

    Args:
        source: the file or folder of annotations, for the message.
        columns: the names that the user has given.
        found: those of them that were found.
    """
    for name, key in columns.names.items():
        if name not in found:
            raise DatasetError(
                f"{source} has no column or tier '{name}' that can be read as {key}",
                f"correct it with --column {key}=NAME; --column {key}= takes the usual names",
            )


def saved_rows(path: Path, needed: Collection[str], *plain: Collection[str]) -> list[dict[str, str]]:
    """Return the rows of a table that a page or ``cocon suggest`` has written, and none for other files.

    It has the ``needed`` columns in any order. Without one of the page, the rest is a set of ``plain``.
    """
    names = dict.fromkeys(chain(needed, *plain, OF_THE_PAGE), ())
    with suppress(DatasetError, OSError), open_table(path, names) as table:
        for name, column in named(table.columns, names).items():
            table.rename(column, name)
        titles = set(table.columns)
        is_ours = titles & {PROJECT, ACCEPTED_AT, SAVE} or titles in [{*needed, *rest} for rest in plain]
        if is_ours and titles.issuperset(needed):
            table.read_only(names)
            return [row for _, row in rows_of(table, literal=False) if row["video"] != "video"]
    return []


def is_edited(row: Mapping[str, str]) -> bool:
    """Return whether a row that a page has saved has been given another label, or none, by hand."""
    return ACCEPTED_LABEL in row and row[ACCEPTED_LABEL] != row.get("label", row[ACCEPTED_LABEL])


def has_lost_time(row: Mapping[str, str]) -> bool:
    """Return whether a spreadsheet has rewritten a row's time, of which its :data:`SAVE` has no copy."""
    cell = row.get(ACCEPTED_AT, "")
    return bool(cell) and row.get(SAVE, "").count("/") < 2 and not seconds_of(cell)


def answered_at(row: Mapping[str, str]) -> str:
    """Return when a row was answered on a page, as :func:`time_cell` does; if that is lost, at the latest."""
    made, saved, *answered = row.get(SAVE, "").split("/") if "/" in row.get(SAVE, "") else ("", "")
    if has_lost_time(row):
        return made if row.get(CARRIED) else saved
    return answered[0] if answered else row.get(ACCEPTED_AT, "")


def seconds_of(cell: str) -> float:
    """Return the time in a cell that a page has written, in seconds since 1970; 0 if it has none."""
    try:
        time = datetime.fromisoformat(cell)
    except ValueError:
        return 0.0
    return time.timestamp() if time.tzinfo else 0.0


def with_safe_times(row: Mapping[str, str]) -> dict[str, str]:
    """Return a row whose times have a fourth decimal, since a German spreadsheet reads 1.500 as 1500."""
    times = (column for column in row if column.startswith(("start", "end")))
    return {**row, **{column: re.sub(r"\.\d{3}$", r"\g<0>0", row[column]) for column in times}}


def time_cell(seconds: float) -> str:
    """Return a time in seconds since 1970 as a page writes it; "" for 0."""
    cell = datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")
    return cell.replace("+00:00", "Z") if seconds else ""
