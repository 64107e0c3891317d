"""Finds the columns of a table of numbers, and where the table lies among the lines of its file."""

import re
from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass

from cocon.signals.formats.cells import BLANKS, cell_kind, split_cells
from cocon.signals.formats.lines import Lines
from cocon.text.dialects import SEPARATORS, Rating, find_separator

#: The layout is detected from about this many lines, which are spread over the file.
_SAMPLE_LINES = 30
#: The longest text above and below a table that is expected, in lines.
_MAX_HEADER_LINES = 1000
_MAX_FOOTER_LINES = 30
#: The column names are looked for in this many lines, from the first line that looks like a row.
_MAX_METADATA_LINES = 10
_DIGIT = re.compile(r"\d")


@dataclass(frozen=True)
class Layout:
    """How the rows of a table are written.

    Attributes:
        separator: the character between the cells, or :data:`~cocon.signals.formats.cells.BLANKS`.
        width: the number of cells in a row.
        values: the columns that hold numbers or times.
        texts: the columns that hold text, including times such as ``10:00:00``.
    """

    separator: str
    width: int
    values: list[int]
    texts: list[int]

    @property
    def rating(self) -> Rating:
        """Whether there are several columns, and the share of the filled ones that hold numbers or times."""
        return self.width > 1, len(self.values) / max(1, len({*self.values, *self.texts}))

    def is_row(self, line: str) -> bool:
        """Return whether a line is a row of the table, though perhaps with a wrong cell."""
        cells = split_cells(line, self.separator)
        if any(cells[self.width :]) or len(cells) <= self.values[-1]:
            return False
        kinds = self.count_kinds(line)
        return kinds["number"] + kinds["clock"] > kinds["text"]

    def is_header(self, line: str) -> bool:
        """Return whether a line names the columns: it has distinct words where the rows have values."""
        column_count = len(self.values)
        if column_count < 2 or self.count_kinds(line)["text"] != column_count:
            return False
        return len(set(split_cells(line, self.separator))) >= column_count

    def count_kinds(self, line: str) -> Counter[str]:
        """Count the kinds of cells that a line has in the columns of values."""
        cells = split_cells(line, self.separator)
        return Counter(cell_kind(cells[column]) for column in self.values if column < len(cells))


def find_layout(lines: Lines) -> Layout:
    """Return the layout whose separator turns the most cells into values."""
    sample = _sample_lines(lines)
    if _is_one_column_with_decimal_commas(lines, sample):
        return _layout_with("\t", sample)  # These lines have no tab, so each stays one cell.
    layouts = {separator: _layout_with(separator, sample) for separator in (*SEPARATORS, BLANKS)}
    return layouts[find_separator(lambda separator: layouts[separator].rating, list(layouts))]


def find_rows(lines: Lines, layout: Layout) -> range:
    """Return the indices of the table's data rows.

    A file has these parts, of which all but the data are optional::

        rate,50,1        metadata, which may look like data
        time,x,y         the column names
        ,,               empty rows, before the tracker has found anything; they count as data
        0.02,3.1,4.5     data
        0.04,3.          a footer: totals, a remark, or a row that was cut off
    """
    if not layout.values:
        return range(0)
    end = _footer_start(lines, layout)
    start = _first_filled_row(lines, layout, end)
    while 0 < start < end and _is_empty_row(lines[start - 1], layout):
        start -= 1
    return range(start, end)


def _sample_lines(lines: Lines) -> list[str]:
    """Return some lines that are likely to be data rows."""
    body = range(min(len(lines) // 2, _MAX_HEADER_LINES), len(lines))
    step = max(1, len(body) // _SAMPLE_LINES)
    sample = [lines[index] for index in body[::step]]
    if any(map(_DIGIT.search, sample)):
        return sample
    # A tracker writes empty cells or NaN while it detects nothing, so an even sample can miss all numbers.
    # Of the lines with a digit, the last ones are the least likely to belong to the header.
    return list(deque(filter(_DIGIT.search, lines), maxlen=_SAMPLE_LINES))


def _is_one_column_with_decimal_commas(lines: Lines, sample: Sequence[str]) -> bool:
    """Return whether a line such as ``3,5`` is one number, because the header names a single column."""
    return (
        "," not in lines[0]
        and all(re.fullmatch(r"-?\d+(,\d+)?", line) for line in sample)
        and (len(lines) < 2 or cell_kind(lines[1]) == "number")
    )


def _footer_start(lines: Lines, layout: Layout) -> int:
    """Return the index after the last row that has all columns of values, and no text in them."""
    earliest = max(0, len(lines) - _MAX_FOOTER_LINES)
    for index in reversed(range(earliest, len(lines))):
        kinds = layout.count_kinds(lines[index])
        if not kinds["text"] and kinds.total() == len(layout.values):
            return index + 1
    return earliest


def _first_filled_row(lines: Lines, layout: Layout, end: int) -> int:
    """Return the index at which the data begin, or ``end`` if there are none. Empty rows may lie above."""
    start = _skip_metadata(lines, layout, end)
    # A line with a number between the column names and the data is a damaged row, and no second header.
    has_line_between = 1 < start < end and layout.is_header(lines[start - 2])
    if has_line_between and layout.count_kinds(lines[start - 1])["number"]:
        return start - 1
    return start


def _skip_metadata(lines: Lines, layout: Layout, end: int) -> int:
    """Return the index of the first line that looks like data, or the one after column names below it."""
    first_numeric = next((index for index in range(end) if layout.is_row(lines[index])), end)
    nearby = range(first_numeric, min(first_numeric + _MAX_METADATA_LINES, end - 1))
    for index in reversed(nearby):
        # Column names that only repeat earlier ones lie within the data.
        if layout.is_header(lines[index]) and lines[index] not in lines.between(0, index):
            return index + 1
    return first_numeric


def _is_empty_row(line: str, layout: Layout) -> bool:
    if line.startswith(("-", "#")):  # a rule, a row of absent units, or a comment
        return False
    return all(cell_kind(cell) == "missing" for cell in split_cells(line, layout.separator))


def _layout_with(separator: str, sample: Sequence[str]) -> Layout:
    """Return the columns that a separator gives; none if it hardly ever isolates a number."""
    rows = [list(map(cell_kind, split_cells(line, separator))) for line in sample]
    rows = [row for row in rows if "number" in row]
    lines_with_digits = sum(bool(_DIGIT.search(line)) for line in sample)
    if len(rows) <= lines_with_digits / 10:
        return Layout(separator, 0, [], [])
    width, _ = Counter(map(len, rows)).most_common(1)[0]
    values = []
    texts = []
    for column in range(width):
        kinds = Counter(row[column] for row in rows if len(row) == width)
        if kinds["number"] + kinds["clock"] > kinds["text"]:
            values.append(column)
        if kinds["text"] + kinds["clock"] > kinds["number"]:
            texts.append(column)
    return Layout(separator, width, values, texts)
