"""Finds the separator of a table of numbers, and where the table lies among the lines of its file."""

import re
from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass

from cocon.signals.formats.cells import cell_kind, split_cells
from cocon.signals.formats.lines import Lines

#: None stands for blanks. The first one wins where several fit.
_SEPARATORS = ("\t", ";", "|", ",", None)
#: The dialect is told from so many lines, which are spread over the file.
_SAMPLE_LINES = 30
_LONGEST_HEADER = 1000
_DIGIT = re.compile(r"\d")


@dataclass(frozen=True)
class Dialect:
    """How the rows of a table are written.

    Attributes:
        separator: the character between the cells; None for blanks.
        width: the number of cells in a row.
        values: the columns that hold numbers or times.
        texts: the columns that hold text, including times such as ``10:00:00``.
    """

    separator: str | None
    width: int
    values: list[int]
    texts: list[int]

    @property
    def share_of_values(self) -> float:
        """The share of the filled columns that hold numbers or times."""
        return len(self.values) / max(1, len({*self.values, *self.texts}))

    def is_row(self, line: str) -> bool:
        """Return whether a line is a row of the table, though perhaps with a wrong cell."""
        cells = split_cells(line, self.separator)
        if any(cells[self.width :]) or len(cells) <= self.values[-1]:
            return False
        kinds = self.count_kinds(line)
        return kinds["number"] + kinds["clock"] > kinds["text"]

    def is_header(self, line: str) -> bool:
        """Return whether a line has different words wherever the rows have values."""
        different_cells = len(set(split_cells(line, self.separator)))
        return 1 < len(self.values) == self.count_kinds(line)["text"] <= different_cells

    def count_kinds(self, line: str) -> Counter[str]:
        """Count the kinds of cells that a line has in the columns of values."""
        cells = split_cells(line, self.separator)
        return Counter(cell_kind(cells[column]) for column in self.values if column < len(cells))


def find_dialect(lines: Lines) -> Dialect:
    """Return the dialect whose separator turns the most cells into values."""
    body = range(min(len(lines) // 2, _LONGEST_HEADER), len(lines))
    sample = [lines[index] for index in body[:: max(1, len(body) // _SAMPLE_LINES)]]
    if not _DIGIT.search("".join(sample)):  # The animal is rarely seen.
        sample = list(deque(filter(_DIGIT.search, lines), maxlen=_SAMPLE_LINES))
    dialects = [_dialect_with(separator, sample) for separator in _SEPARATORS]
    is_one_column_with_decimal_commas = (
        "," not in lines[0]
        and all(re.fullmatch(r"-?\d+(,\d+)?", line) for line in sample)
        and (len(lines) < 2 or cell_kind(lines[1]) == "number")
    )
    if is_one_column_with_decimal_commas:
        return dialects[0]
    return max(dialects, key=lambda dialect: (dialect.width > 1, dialect.share_of_values))


def find_rows(lines: Lines, dialect: Dialect) -> range:
    """Return the indices of the table's rows, without the text above and below them."""
    if not dialect.values:
        return range(0)
    # The file may end with a sum, a remark, or the row at which the battery ran out.
    end = len(lines)
    while end > max(0, len(lines) - _SAMPLE_LINES):
        kinds = dialect.count_kinds(lines[end - 1])
        if not kinds["text"] and kinds.total() == len(dialect.values):
            break
        end -= 1
    first = next((index for index in range(end) if dialect.is_row(lines[index])), end)
    # Facts about the recording may look like rows; the names of the columns stand below them.
    for index in range(first, min(first + 10, end - 1)):
        if dialect.is_header(lines[index]) and lines[index] not in lines.between(0, index):
            first = index + 1
    # A row with a wrong cell is no header, if there is one above it.
    has_header_above = 1 < first < end and dialect.is_header(lines[first - 2])
    if has_header_above and dialect.count_kinds(lines[first - 1])["number"]:
        first -= 1
    # Rows in which nothing was seen count as frames.
    while 0 < first < end and _is_empty_row(lines[first - 1], dialect):
        first -= 1
    return range(first, end)


def _is_empty_row(line: str, dialect: Dialect) -> bool:
    if line.startswith(("-", "#")):  # a rule, a row of absent units, or a comment
        return False
    return all(cell_kind(cell) == "missing" for cell in split_cells(line, dialect.separator))


def _dialect_with(separator: str | None, sample: Sequence[str]) -> Dialect:
    rows = [list(map(cell_kind, split_cells(line, separator))) for line in sample]
    rows = [row for row in rows if "number" in row]
    if 10 * len(rows) <= sum(bool(_DIGIT.search(line)) for line in sample):
        return Dialect(separator, 0, [], [])
    width, _ = Counter(map(len, rows)).most_common(1)[0]
    values = []
    texts = []
    for column in range(width):
        kinds = Counter(row[column] for row in rows if len(row) == width)
        if kinds["number"] + kinds["clock"] > kinds["text"]:
            values.append(column)
        if kinds["text"] + kinds["clock"] > kinds["number"]:
            texts.append(column)
    return Dialect(separator, width, values, texts)
