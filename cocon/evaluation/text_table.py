"""Writes a table of results for the terminal."""

from collections.abc import Sequence

from cocon.evaluation.accuracy_table import grouped, in_blocks, terminal_width, wrapped
from cocon.text.result_table import ABSENT, Entry, Table
from cocon.text.terminal import aligned


def as_text(table: Table) -> str:
    """Format a table below its title. The columns below each shared heading stand apart, to fit the width."""
    width = terminal_width()
    title = wrapped([table.title, table.legend], width)
    by_heading = grouped(
        range(len(table.columns)), lambda column: ", ".join(line[column] for line in table.groups)
    )
    if not table.groups:
        return f"{title}\n{_columns(table, by_heading[''], width)}"
    parts = [f"{heading}\n{_columns(table, columns, width)}" for heading, columns in by_heading.items()]
    return "\n\n".join([title, *parts])


def _columns(table: Table, numbers: Sequence[int], width: int) -> str:
    """Format some columns of a table, without the rows that have nothing in them."""
    rows = [
        row
        for row in (*table.rows, *table.baselines)
        if any(row.entries[number] not in (ABSENT, Entry()) for number in numbers)
    ]
    labels = [["  " * row.is_minor + row.labels[0], *row.labels[1:]] for row in rows]
    columns = [aligned([table.label_columns, *labels], left=len(table.label_columns)).split("\n")]
    for number in numbers:
        entries = [row.entries[number] for row in rows]
        longest = max(len(behind(entry)) for entry in entries)  # so that the values stand below each other
        columns.append(
            [table.columns[number], *(entry.value + behind(entry).ljust(longest) for entry in entries)]
        )
    return in_blocks(list(map(list, zip(*columns, strict=True))), width)


def behind(entry: Entry) -> str:
    """Return what follows a value."""
    star = "*" * entry.is_clear
    if entry.interval:
        return f" [{entry.interval[0]}, {entry.interval[1]}]{star}"
    return f" ±{entry.deviation}" if entry.deviation else star
