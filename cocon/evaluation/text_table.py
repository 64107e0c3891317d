"""Writes tables of results for the terminal: any :class:`Table`, and the accuracies of a summary."""

from collections.abc import Callable, Iterator, Sequence

from cocon.evaluation.accuracy_table import (
    COLUMNS,
    Accuracy,
    AccuracyTable,
    column_title,
    heading,
    in_blocks,
    listed_splits,
    position,
    span,
    terminal_width,
    what_is_tested,
    wrapped,
)
from cocon.evaluation.metrics import Result
from cocon.grouping import grouped
from cocon.text.result_table import ABSENT, Entry, Row, Table
from cocon.text.terminal import aligned
from cocon.text.words import per_cent


def as_text(table: Table, width: int | None = None) -> str:
    """Format a table below its title. The columns below each shared heading stand apart, to fit the width."""
    width = width or terminal_width()
    title = wrapped([table.title, table.legend], width)
    by_heading = grouped(
        range(len(table.columns)), lambda column: ", ".join(line[column] for line in table.groups)
    )
    if not table.groups:
        return f"{title}\n{_columns(table, by_heading[''], width)}"
    parts = [f"{heading}\n{_columns(table, columns, width)}" for heading, columns in by_heading.items()]
    return "\n\n".join([title, *parts])


def _columns(table: Table, numbers: Sequence[int], width: int) -> str:
    """Format some columns of a table, without the rows that have nothing in them.

    A row without entries is a heading within the table.
    """
    rows = [
        row
        for row in (*table.rows, *table.baselines)
        if not row.entries or any(row.entries[number] not in (ABSENT, Entry()) for number in numbers)
    ]
    figures = [row for row in rows if row.entries]
    labels = [["  " * row.is_minor + row.labels[0], *row.labels[1:]] for row in figures]
    columns = [aligned([table.label_columns, *labels], left=len(table.label_columns)).split("\n")]
    for number in numbers:
        entries = [row.entries[number] for row in figures]
        longest = max(len(behind(entry)) for entry in entries)  # so that the values stand below each other
        columns.append(
            [table.columns[number], *(entry.value + behind(entry).ljust(longest) for entry in entries)]
        )
    lines = map(list, zip(*columns, strict=True))
    return in_blocks([next(lines), *(next(lines) if row.entries else [*row.labels] for row in rows)], width)


def behind(entry: Entry) -> str:
    """Return what follows a value."""
    star = "*" * entry.is_clear
    if entry.interval:
        return f" [{entry.interval[0]}, {entry.interval[1]}]{star}"
    return f" ±{entry.deviation}" if entry.deviation else star


def format_tables(results: Sequence[Result], width: int = COLUMNS) -> str:
    """Format a table per data set and protocol, with a row per view and a column per pretraining."""
    groups = grouped(sorted(results, key=position), lambda row: (row.task.dataset, row.task.protocol))
    tables = (_format_table(dataset, AccuracyTable(rows), width) for (dataset, _), rows in groups.items())
    return "\n\n".join(tables)


def _format_table(dataset: str, table: AccuracyTable, width: int) -> str:
    """Format one table in per cent. Spreads that do not fit beside their accuracies stand below them."""
    tested = f"{span(table.tested)} {what_is_tested(table.protocol)}"
    about = f"split {table.splits[0]}; {tested}; 95 % intervals"
    if len(table.splits) > 1:
        about = f"mean of splits {listed_splits(table.splits)}; {tested}; ± standard deviation"
    title = f"{dataset}: {heading(table.protocol)}, % ({about})"
    columns = list(map(column_title, table.pretrainings))
    chance = Row([table.baseline], [Entry(per_cent(table.chance))] * len(columns))
    class_means = [Row(["mean per class:"], ()), *_rows(table, _class_mean)] if table.unequal else []
    beside = Table(title, ["view"], columns, [*_rows(table, _with_spread), chance, *class_means])
    text = as_text(beside, width)
    if text.count("\nview ") > 1:
        values = _rows(table, lambda cell: Entry(_with_spread(cell).value))
        spreads = _rows(table, lambda cell: Entry(behind(_with_spread(cell)).strip()))
        rows = [*values, chance, Row(["spread:"], ()), *spreads, *class_means]
        text = as_text(Table(title, ["view"], table.pretrainings, rows), width)
    by_weights = grouped(table.pretrainings, lambda name: tuple(table.weights(name).items()))
    notes = [
        f"weights in {', '.join(names)}: " + ", ".join(f"{view} {weight:.2f}" for view, weight in weights)
        for weights, names in by_weights.items()
        if weights
    ]
    if min(table.coverage) < 100:
        notes.append(f"{span(table.coverage)} % of the listed test videos could be evaluated.")
    return f"{text}\n{wrapped(notes, width)}".rstrip()


def _rows(table: AccuracyTable, entry_of: Callable[[Accuracy], Entry]) -> Iterator[Row]:
    """Yield a row for each view, below a heading for each origin."""
    for origin, views in table.groups.items():
        if origin:
            yield Row([origin], ())
        for view in views:
            cells = table.cells[view]
            entries = [entry_of(cells[name]) if name in cells else ABSENT for name in table.pretrainings]
            yield Row([view], entries, is_minor=bool(origin))


def _with_spread(cell: Accuracy) -> Entry:
    value = per_cent(cell.value)
    if cell.sd is None:
        return Entry(value, interval=(f"{100 * cell.low:.0f}", f"{100 * cell.high:.0f}"))
    return Entry(value, per_cent(cell.sd))


def _class_mean(cell: Accuracy) -> Entry:
    return Entry(per_cent(cell.value if cell.mean_class is None else cell.mean_class))
