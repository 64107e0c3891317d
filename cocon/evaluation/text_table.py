"""Writes a table of results for the terminal."""

from cocon.evaluation.accuracy_table import in_blocks, terminal_width, wrapped
from cocon.text.result_table import Entry, Table


def as_text(table: Table) -> str:
    """Format a table below its title, within the width of the terminal."""
    rows = [*table.rows, *table.baselines]
    columns = [[" ".join(filter(None, row.labels)) for row in rows]]
    for entries in zip(*(row.entries for row in rows), strict=True):
        longest = max(len(behind(entry)) for entry in entries)  # so that the values stand below each other
        columns.append([entry.value + behind(entry).ljust(longest) for entry in entries])
    headings = [", ".join(filter(None, table.label_columns)), *table.whole_headings]
    lines = [headings, *map(list, zip(*columns, strict=True))]
    width = terminal_width()
    return f"{wrapped([table.title, table.legend], width)}\n{in_blocks(lines, width)}"


def behind(entry: Entry) -> str:
    """Return what follows a value."""
    star = "*" * entry.is_clear
    if entry.interval:
        return f" [{entry.interval[0]}, {entry.interval[1]}]{star}"
    return f" ±{entry.deviation}" if entry.deviation else star
