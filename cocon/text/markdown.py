"""Writes tables of results as Markdown, in GitHub's dialect."""

from collections.abc import Sequence

from cocon.text.result_table import ABSENT, Entry, Table
from cocon.text.terminal import escaped_markdown


def as_markdown(tables: Sequence[Table], setting: str, notes: Sequence[str]) -> str:
    """Return each table below its caption, which includes the ``setting``, and then a list of ``notes``."""
    parts = []
    for table in tables:
        parts += [escaped_markdown(table.caption(setting)), _table(table)]
    if notes:
        parts.append("\n".join(f"- {escaped_markdown(note)}" for note in notes))
    return "\n\n".join(parts) + "\n"


def _table(table: Table) -> str:
    lines = [
        [escaped_markdown(heading) for heading in (*table.label_columns, *table.columns)],
        [":--"] * len(table.label_columns) + ["--:"] * len(table.columns),
    ]
    for row in (*table.rows, *table.baselines):
        lines.append([*map(escaped_markdown, row.labels), *map(_figure, row.entries)])
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def _figure(entry: Entry) -> str:
    text = "\N{EN DASH}" if entry == ABSENT else entry.value
    if entry.is_clear:
        text += r"\*"
    if entry.deviation:
        text += f" ± {entry.deviation}"
    if entry.interval:
        text += f" [{entry.interval[0]}, {entry.interval[1]}]"
    return text
