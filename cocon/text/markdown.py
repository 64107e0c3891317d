"""Writes a table of results as Markdown, in GitHub's dialect."""

from collections.abc import Sequence

from cocon.text.result_table import ABSENT, Entry, Table
from cocon.text.terminal import escaped_markdown


def as_markdown(table: Table, notes: Sequence[str]) -> str:
    """Return a table below its caption, and then a list of ``notes``."""
    lines = [
        [escaped_markdown(heading) for heading in (*table.label_columns, *table.whole_headings)],
        [":--"] * len(table.label_columns) + ["--:"] * len(table.columns),
    ]
    for row in (*table.rows, *table.baselines):
        lines.append([*map(escaped_markdown, row.labels), *map(_figure, row.entries)])
    parts = [escaped_markdown(table.caption), "\n".join(f"| {' | '.join(cells)} |" for cells in lines)]
    if notes:
        parts.append("\n".join(f"- {escaped_markdown(note)}" for note in notes))
    return "\n\n".join(parts) + "\n"


def _figure(entry: Entry) -> str:
    text = "\N{EN DASH}" if entry == ABSENT else entry.value
    if entry.is_best:
        text = f"**{text}**"
    if entry.is_clear:
        text += r"\*"
    if entry.deviation:
        text += f" ± {entry.deviation}"
    if entry.interval:
        text += f" [{entry.interval[0]}, {entry.interval[1]}]"
    return text
