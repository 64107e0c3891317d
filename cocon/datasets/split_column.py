"""Reads a table's column ``split``, alike for a training and for the commands of a finished model."""

from collections.abc import Iterable, Sequence

from cocon.datasets.columns import COLUMNS, EMPTY, Row, named
from cocon.datasets.manifest import TRAIN, UNUSED, Video, role_of
from cocon.errors import DatasetError
from cocon.text.tables import Table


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


def split_column(table: Table) -> str:
    """Return the column of an open table's first split, or "" if it has none.

    A title such as "phase" counts only if its cells are roles, since it may be a column of the user's own.
    """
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
