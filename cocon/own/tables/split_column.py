"""Reads a table's column ``split``, alike for a training and for the commands of a finished model."""

from collections.abc import Iterable, Mapping, Sequence

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video, role_of
from cocon.errors import DatasetError
from cocon.own.tables.columns import COLUMNS, EMPTY, Row, named, split_number
from cocon.text.tables import Table
from cocon.text.words import listed

#: The titles of columns that say with yes or no whether a row has a role.
_FLAGS = {
    role: tuple(f"{prefix}{word}" for prefix in ("is ", "") for word in words)
    for role, words in {TRAIN: ("train", "training"), TEST: ("test", "testing", "holdout")}.items()
}
_YES = frozenset({"1", "1.0", "true", "yes", "y", "x"})
_NO = frozenset({"0", "0.0", "false", "no", "n"})


def role_in_cell(cell: str, where: str) -> str:
    """Return the role that a filled cell names. Raise DatasetError, with its place, if it names none."""
    role = role_of(cell)
    if role is None:
        raise DatasetError(
            f"{where}: '{cell}' is not a split", "write one of: train, test, validation, none, or nothing"
        )
    return role


def role_of_empty_cells(cells: Iterable[str]) -> str:
    """Return what an empty cell means among all cells of its column."""
    return UNUSED if TRAIN in map(role_of, set(cells)) else TRAIN


def name_flagged_split(table: Table) -> None:
    """Give an open table without splits the column "split", if one such as ``is_train`` says yes or no."""
    titles = {role: named(table.free_columns, names) for role, names in _FLAGS.items()}
    if not any(titles.values()) or _named_split(table) or any(map(split_number, table.columns)):
        return
    rows = table.peek().values()
    flags: dict[str, str] = {}
    blanks = {"", *map(str.lower, EMPTY)}
    for role, columns in titles.items():
        for name, column in columns.items():
            cells = {row[column].lower() for row in rows}
            may_be_class = name == TRAIN and bool(table.sources)  # beside "bus" and "car"
            if cells & _YES and cells - _YES and cells <= _YES | _NO | blanks and not may_be_class:
                flags.setdefault(role, column)
    says_no = any(row[column].lower() in _NO for row in rows for column in flags.values())

    def role_in(row: Mapping[str, str]) -> str:
        cells = {role: row[column].lower() for role, column in flags.items()}
        if marked := [role for role, cell in cells.items() if cell in _YES]:
            return marked[-1]
        if len(cells) > 1 or (says_no and _NO.isdisjoint(cells.values())):
            return "none"
        return TEST if TRAIN in cells else TRAIN

    if flags:
        table.derive("split", role_in, list(flags.values()))
        table.notes.append(f"{listed(flags.values())} gives the split")


def split_column(table: Table) -> str:
    """Return the column of an open table's first split, or "" if it has none.

    A title such as "phase" counts only if its cells are roles, since it may be a column of the user's own.
    """
    name_flagged_split(table)
    return _named_split(table)


def _named_split(table: Table) -> str:
    rows = table.peek().values()
    for name, column in named(table.free_columns, ["split", "split_1", *COLUMNS["split"]]).items():
        cells = {row[column] for row in rows} - {"", *EMPTY}
        if name not in COLUMNS["split"] or None not in map(role_of, cells):
            return column
    return ""


def roles_in(rows: Sequence[Row], column: str) -> list[str]:
    """Return the role of each row by its cell in a column. Raise DatasetError if a cell names none."""
    of_empty = role_of_empty_cells(row[column] for _, row in rows)
    return [role_in_cell(row[column], where) if row[column] else of_empty for where, row in rows]


def dividing_roles(videos: Sequence[Video]) -> list[str]:
    """Return the role that each video has from its table, or [] if all have the same, which divides nothing.

    A video without any is trained on.
    """
    roles = [video.splits.get("1", TRAIN) for video in videos]
    return roles if TRAIN in roles and len(set(roles)) > 1 else []
