"""Notices numbers such as ``1,000``, whose mark is read as a decimal one but may separate thousands."""

import re
from collections.abc import Iterator
from itertools import islice

from cocon.signals.formats.cells import cell_kind, parse_number, split_cells
from cocon.signals.formats.layout import Layout
from cocon.signals.formats.lines import Lines

_AMBIGUOUS = re.compile(r"[-+\u2212]?[1-9]\d{0,2}[.,]\d{3}")


def doubts_about_thousands(lines: Lines, rows: range, layout: Layout) -> Iterator[str]:
    """Yield a sentence if a comma or a point only ever stands where it could separate thousands.

    Nothing is said if all numbers of its columns have it, since they then have three decimals.

    Args:
        lines: the lines of the file.
        rows: the indices of the table's rows among them.
        layout: how these are written.
    """
    for mark in ",.":
        examples = _ambiguous_cells(lines, rows, layout, mark)
        if not examples:
            continue
        for _, column, cell in _numbers(lines, rows, layout):
            if column in examples and not (mark in cell and _AMBIGUOUS.fullmatch(cell)):
                line, example = examples[column]
                number = parse_number(example)
                yield (
                    f"'{example}' in line {line} is read as {number:g}: if it means {1000 * number:g}, "
                    "save the file without separators of thousands"
                )
                break


def _ambiguous_cells(lines: Lines, rows: range, layout: Layout, mark: str) -> dict[int, tuple[int, str]]:
    """Return the line and the first such cell by column; nothing if the mark is a decimal one anywhere."""
    examples: dict[int, tuple[int, str]] = {}
    is_last_mark = re.compile(rf"\d[{mark}]\d[^.,]*$").search
    # Splitting every row would double the time of reading, so most are passed over.
    needed = re.compile(r'"[^",]*\d,\d' if mark == layout.separator else re.escape(mark))
    for line, column, cell in _numbers(lines, rows, layout, needed):
        if not is_last_mark(cell):
            continue
        if not _AMBIGUOUS.fullmatch(cell):
            return {}
        examples.setdefault(column, (line, cell))
    return examples


def _numbers(
    lines: Lines, rows: range, layout: Layout, needed: re.Pattern[str] | None = None
) -> Iterator[tuple[int, int, str]]:
    """Yield the line, the column and the text of each number in the rows that contain ``needed``."""
    for line, row in islice(zip(lines.numbers, lines, strict=True), rows.start, rows.stop):
        if needed is None or needed.search(row):
            for column, cell in enumerate(split_cells(row, layout.separator)):
                if cell_kind(cell) == "number":
                    yield line, column, cell
