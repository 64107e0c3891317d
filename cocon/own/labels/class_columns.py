"""Gives a table the column ``label`` if its labels stand in several columns, as with one for each class."""

import contextlib
from collections.abc import Collection, Mapping, Sequence

from cocon.datasets.label_sets import SEPARATOR, cell_of, class_named
from cocon.datasets.manifest import TRAIN, role_of
from cocon.errors import DatasetError
from cocon.own.tables.columns import COLUMNS, EMPTY, split_number, to_type
from cocon.own.tables.time_columns import range_columns
from cocon.text.tables import Table
from cocon.text.words import listed, look_alike

#: The label of a row in which a class has neither yes nor no.
UNDECIDED = "?"
_YES = frozenset({"1", "1.0", "true", "yes", "x"})
_NO = frozenset({"0", "0.0", "false", "no"})
#: Columns with these marks are classes only if no others are, since they often hold remarks.
_RARER_YES = frozenset({"y", "t", "+1", "1.00", "1,0", "1e+00", "✓", "✔"})
_RARER_NO = frozenset({"n", "f", "-1", "-1.0", "0.00", "0,0", "0e+00", "-"})
_BLANK = frozenset({"", *map(str.lower, EMPTY)})
_USUAL_MARKS = _YES | _NO | _BLANK
_ALL_YES = _YES | _RARER_YES
_ALL_MARKS = _USUAL_MARKS | _RARER_YES | _RARER_NO
#: A column with a larger share of zeros and ones is meant as a class's, and any other cell is a mistake.
_MOSTLY = 0.8

_Rows = Collection[Mapping[str, str]]


def has_marks(rows: _Rows, column: str) -> bool:
    """Return whether all cells of a column say yes or no, or are empty."""
    cells = {row[column].lower() for row in rows}
    return cells <= _ALL_MARKS and not {"0", "-1"} <= cells  # beside 0, -1 stands for "uncertain"


def class_columns(table: Table, *, is_strict: bool = True) -> list[str]:
    """Return the columns that may each stand for a class, if there are at least two.

    Args:
        table: a table whose column of videos is named.
        is_strict: whether a stray value in such a column is an error. Otherwise that column is left out.

    Raises:
        DatasetError: one of them has a stray value.
    """
    rows_by_line = table.peek()
    rows = rows_by_line.values()
    candidates = [column for column in _other_columns(table, rows) if not tells_split_or_group(column)]
    marked = [column for column in candidates if _share_of_marks(rows, column, _USUAL_MARKS) > _MOSTLY]
    if len(marked) < 2:
        marked = [column for column in candidates if _share_of_marks(rows, column, _ALL_MARKS) > _MOSTLY]
    with_strays = [column for column in marked if not has_marks(rows, column)]
    if is_strict and len(marked) > 1 and with_strays:
        raise DatasetError(
            stray_cell(table, with_strays),
            "write 0 or 1; if it is no class, name the classes, each with --column label=NAME",
        )
    marked = [column for column in marked if column not in with_strays]
    classes = {*marked, *_class_of_trains(table, rows, marked)}
    return [column for column in table.columns if column in classes] if len(classes) > 1 else []


def refuse_unclear_train(table: Table, classes: Sequence[str]) -> None:
    """Raise DatasetError if a column ``train`` beside those of classes may be a class or the split."""
    flags = _lone_train(table, table.peek().values())
    if flags and flags[0] not in classes:
        raise DatasetError(
            f"{table.place}: the column '{flags[0]}' may mark a class, or the videos to train on",
            f"for a class, add {to_type('label', *flags, *classes)}; for the split, rename it to is_train",
        )


def columns_of_classes(table: Table, classes: Collection[str]) -> list[str]:
    """Return the columns that are named after a model's classes, and mostly say yes or no."""
    rows = table.peek().values()
    named = [column for column in _other_columns(table, rows) if class_named(column, classes)]
    return [
        column
        for column in named
        if has_marks(rows, column) or _share_of_marks(rows, column, _ALL_MARKS) >= 1 - _MOSTLY
    ]


def stray_cell(table: Table, columns: Collection[str]) -> str:
    """Return a clause on the first cell of some classes' columns that is neither yes nor no, or ""."""
    rows = table.peek()
    with_strays = [column for column in columns if not has_marks(rows.values(), column)]
    for line, row in rows.items():
        for column in with_strays:
            if row[column].lower() not in _ALL_MARKS - {"-1"}:
                return f"{table.place_of(line)}: the class '{column}' has '{row[column]}'"
    return ""


def join_label_columns(table: Table, columns: Sequence[str], *, are_classes: bool = False) -> None:
    """Add the column ``label``. A column of zeros and ones gives its name, and any other its cells.

    If the columns are known to be classes, a row with a stray value gets the label :data:`UNDECIDED`.
    """
    rows = table.peek().values()
    classes = [column for column in columns if has_marks(rows, column)]
    others = [column for column in columns if column not in classes]

    def joined(row: Mapping[str, str]) -> str:
        if not are_classes:
            texts = [row[column] for column in others if row[column] not in EMPTY]
            return SEPARATOR.join(filter(None, [_marked(row, classes), *texts]))
        has_stray = any(row[column].lower() not in _ALL_MARKS - {"-1"} for column in others)
        return UNDECIDED if has_stray else _marked(row, columns)

    table.derive("label", joined, columns)
    for column in {"split", "group"}.intersection(columns):  # a class of this name tells neither
        table.columns[table.columns.index(column)] = column.title()
        table.sources.append(column.title())
    meaning = "each mark a class" if are_classes or not others else "hold the labels"
    table.notes.append(f"the columns {listed(columns)} {meaning} (--column label=NAME, repeated, chooses)")


def note_on_further_classes(table: Table) -> str:
    """Return a sentence on columns of 0 and 1 that may be classes, but are not read as such, or ""."""
    rows = table.peek().values()
    further = [column for column in (*table.unread, "group") if column in table.columns]
    further = [column for column in further if _is_marked(rows, column)]
    if table.sources:
        classes = [
            title for title in table.titles if title in table.sources or title.lower() in table.sources
        ]
    else:
        classes = [title for title in table.titles if title.lower() not in map(str.lower, table.columns)]
        classes = classes if len(classes) == 1 and _is_marked(rows, "label") else []
    if not (classes and further):
        return ""
    return (
        f"{listed(further)} of {table.path} says yes or no, but is not read as a class; to learn it too, add "
        f"{to_type('label', *classes, *further)}"
    )


def _is_marked(rows: _Rows, column: str) -> bool:
    return has_marks(rows, column) and any(row[column].lower() in _ALL_YES for row in rows)


def _marked(row: Mapping[str, str], classes: Sequence[str]) -> str:
    """Return the classes that a row marks, as the cell of a manifest. It is empty if all their cells are."""
    if all(row[name].lower() in _BLANK for name in classes):
        return ""
    return cell_of(name for name in classes if row[name].lower() in _ALL_YES)


def _share_of_marks(rows: _Rows, column: str, marks: Collection[str]) -> float:
    cells = [row[column].lower() for row in rows if row[column].lower() not in _BLANK]
    return sum(cell in marks for cell in cells) / max(1, len(cells))


def _other_columns(table: Table, rows: _Rows) -> list[str]:
    """Return the columns but for those of videos and of ranges, whose times may all be 0 or 1."""
    taken = ["", "video", "label"]
    with contextlib.suppress(DatasetError):  # reported when the ranges are read
        if times := range_columns(table):
            pair = [times.start, times.end]
            are_classes = _is_marked(rows, times.start) and has_marks(rows, times.end)
            taken += [] if are_classes else pair
    return [column for column in table.columns if column not in taken]


def _lone_train(table: Table, rows: _Rows) -> list[str]:
    """Return a column ``train`` of yes and no, unless one such as ``test`` shows that it is the split."""
    flags = [column for column in table.columns if role_of(column) and _is_marked(rows, column)]
    return flags if list(map(look_alike, flags)) == [TRAIN] else []


def _class_of_trains(table: Table, rows: _Rows, classes: Sequence[str]) -> list[str]:
    """Return a column ``train`` if it marks no row of another class, and so cannot be the split."""
    labelled = [row for row in rows if any(row[name].lower() in _ALL_YES for name in classes)]
    return [column for column in _lone_train(table, rows) if labelled and not _is_marked(labelled, column)]


def tells_split_or_group(column: str) -> bool:
    """Return whether a column of 0 and 1 more likely tells a split or a group, as ``is_test`` does."""
    return bool(column in COLUMNS or split_number(column) or role_of(column.removeprefix("is_")))
