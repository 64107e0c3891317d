"""Which columns hold video and label: those that the user names, else those with a usual name."""

import re
import shlex
from collections.abc import Collection, Iterable
from pathlib import Path

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.files import from_spreadsheet_cell
from cocon.text.tables import Names, Table, cell_text
from cocon.text.words import look_alike

#: with what else people call them; a column that a table may lack has no other name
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
#: names that count only if there is none of :data:`COLUMNS`, and the first of them
_RARER = {
    "video": ("video file name", "video id", "recording", "recording name", "movie", "media file", "media"),
    "label": (*BEHAVIOUR, "event", "event name", "annotation", "gesture", "state", "code", "event type"),
}
#: what pandas and NumPy write for an empty cell
EMPTY = frozenset({"nan", "NaN", "<NA>"})
#: columns and tiers that hold no behaviours
REMARKS = re.compile(r"(note|comment|remark)s?", re.IGNORECASE)
#: what spreadsheets call a last row of sums
_TOTALS = ("total", "totals", "grand total", "sum")
_NUMBERED = re.compile(r"split (\d+)")

Row = tuple[str, dict[str, str]]
"""Where it stands, and its cells by column."""


def known_names(columns: Columns, *, events: bool = False) -> Names:
    """By which the row with the names of the columns is found."""
    names = dict.fromkeys(columns.names, ()) | COLUMNS | {"behaviour": BEHAVIOUR}
    times = {"start": ("start time", "begin", "onset", "time", "frame"), "end": ("end time", "stop")}
    return times | {"recording": _RARER["video"]} | names if events else names


def named(available: Iterable[str], names: Iterable[str]) -> dict[str, str]:
    """The columns or tiers that the user means, by the names that were typed; those that exist."""
    there = list(available)
    alike = {look_alike(each): each for each in reversed(there)}
    return {n: n if n in there else alike[look_alike(n)] for n in names if n and look_alike(n) in alike}


def to_type(key: str, *names: str) -> str:
    """The options that name these columns or tiers."""
    return " ".join(f"--column {key}={shlex.quote(name)}" for name in names)


def usual_column(table: Table, key: str, *, events: bool = False) -> str:
    """The column ``video`` or ``label``, or the one with a usual name for it; empty if there is none.

    Of events, ``behaviour`` is as usual as any name, and a ``category`` beside it is only its kind.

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
    found = [column for column in table.columns if look_alike(column) in meant]
    if len(found) > 1:
        raise DatasetError(
            f"{table.place} has no column '{key}'; {' or '.join(map(repr, found))} may be meant",
            f"rename one of them to '{key}', or add {' or '.join(to_type(key, each) for each in found)}",
        )
    return next(iter(found or named(table.columns, _RARER[key]).values()), "")


def split_number(column: str) -> str:
    """The number of a column such as ``split_2``; empty for others."""
    match = _NUMBERED.fullmatch(look_alike(column))
    return match[1] if match else ""


def is_total(cell: str) -> bool:
    """Whether a cell begins a row of sums."""
    return cell.lower().rstrip(": ") in _TOTALS


def read_rows(table: Table, *, literal: bool = False) -> list[Row]:
    """Where each row stands, and its cells by column; pandas' ``nan`` is an empty cell, unless ``literal``.

    Raises:
        DatasetError: there is no row.
    """
    if rows := rows_of(table, literal=literal):
        return rows
    raise DatasetError(f"{table.path} has no rows", "add one line per video: 'walk/a.mp4,walk,train'")


def rows_of(table: Table, *, literal: bool) -> list[Row]:
    """As :func:`read_rows`; there may be none."""
    rows = []
    for line, cells in table.rows():
        texts = [from_spreadsheet_cell(cell_text(cell)) for cell in cells]
        row = dict(zip(table.columns, texts, strict=True))
        for column in () if literal or EMPTY.isdisjoint(texts) else row.keys() - table.unread:
            if row[column] in EMPTY:
                if (note := f"'{row[column]}' is read as an empty cell") not in table.notes:
                    table.notes.append(note)
                row[column] = ""
        rows.append((f"{table.place}, line {line}", row))
    return rows


def check_found(source: Path, columns: Columns, found: Collection[str]) -> None:
    """Raise DatasetError if a name of the user's is not among those that were found."""
    for name, key in columns.names.items():
        if name not in found:
            raise DatasetError(
                f"{source} has no column or tier '{name}' that can be read as {key}",
                f"correct it with --column {key}=NAME; --column {key}= takes the usual names",
            )
