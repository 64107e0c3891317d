"""Gives a table the column ``label`` if its labels stand in several columns, or as in Charades."""

from collections.abc import Collection, Mapping, Sequence

from cocon.datasets.columns import COLUMNS, EMPTY, split_number
from cocon.datasets.label_sets import SEPARATOR, cell_of
from cocon.datasets.manifest import role_of
from cocon.errors import DatasetError
from cocon.text.tables import Table
from cocon.text.words import listed

_YES = frozenset({"1", "1.0", "true", "yes", "x"})
_NO = frozenset({"0", "0.0", "false", "no"})
_BLANK = frozenset({"", *map(str.lower, EMPTY)})
_OF_CHARADES = frozenset({"id", "subject", "scene", "actions"})
#: A column with a larger share of zeros and ones is meant as a class's, and any other cell is a mistake.
_MOSTLY = 0.8


def is_indicator(cell: str) -> bool:
    """Return whether a cell says yes or no, or is empty."""
    return cell.lower() in _YES | _NO | _BLANK


def marked_labels(cells: Mapping[str, str]) -> str:
    """Return a manifest's cell, given one for each class. It is empty if all of these are."""
    if all(cell.lower() in _BLANK for cell in cells.values()):
        return ""
    return cell_of(name for name, cell in cells.items() if cell.lower() in _YES)


def indicator_columns(table: Table) -> list[str]:
    """Return the columns that may each stand for a class, if there are at least two.

    Raises:
        DatasetError: one of them has a stray value.
    """
    rows = table.peek()
    found = []
    for column in table.columns:
        if not column or column in COLUMNS or split_number(column) or role_of(column.removeprefix("is_")):
            continue
        cells = [row[column] for row in rows.values() if row[column].lower() not in _BLANK]
        if sum(map(is_indicator, cells)) > _MOSTLY * len(cells):
            found.append(column)
    if len(found) < 2:
        return []
    for line, row in rows.items():
        for column in found:
            if not is_indicator(row[column]):
                raise DatasetError(
                    f"{table.place}, line {line}: the class '{column}' has '{row[column]}'",
                    "write 0 or 1, or name the columns of the classes, each with --column label=NAME",
                )
    return found


def join_label_columns(table: Table, columns: Sequence[str]) -> None:
    """Add the column ``label``. A column of zeros and ones gives its name, and any other its cells."""
    rows = table.peek().values()
    indicators = [column for column in columns if all(is_indicator(row[column]) for row in rows)]

    def joined(row: Mapping[str, str]) -> str:
        texts = [row[column] for column in columns if column not in indicators and row[column] not in EMPTY]
        marked = marked_labels({column: row[column] for column in indicators})
        return SEPARATOR.join(filter(None, [marked, *texts]))

    table.derive("label", joined, columns)
    meaning = "each mark a class" if indicators == list(columns) else "hold the labels"
    table.notes.append(f"the columns {listed(columns)} {meaning} (--column label=NAME, repeated, chooses)")


def is_of_charades(columns: Collection[str]) -> bool:
    """Return whether a table has the columns of the lists of Charades (Sigurdsson et al. 2016)."""
    return _OF_CHARADES.issubset(columns)


def read_as_charades(table: Table) -> None:
    """Add the columns video, label and group. An action such as ``c092 11.90 21.20`` loses its times."""

    def actions(row: Mapping[str, str]) -> str:
        return cell_of(action.split()[0] for action in row["actions"].split(";") if action.strip())

    table.derive("video", lambda row: row["id"], ["id"])
    table.derive("label", actions, ["actions"])
    if "group" not in table.columns:
        table.derive("group", lambda row: row["subject"], ["subject"])
    table.notes.append("as in Charades, 'actions' labels whole videos, and 'subject' is their group")
