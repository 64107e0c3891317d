"""Finds a table of numbers in a text file or a workbook, as instruments and people save them."""

import contextlib
import csv
import math
import re
import struct
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import compress, count
from pathlib import Path

import numpy as np
from numpy.typing import NDArray
from pydantic_core import from_json

from cocon.errors import DatasetError
from cocon.signals.formats.columns import Columns, role
from cocon.signals.formats.header import column_names
from cocon.signals.formats.limits import check_shape
from cocon.text.tables import read_lines

#: None stands for blanks; the first wins where several fit
_SEPARATORS = ("\t", ";", "|", ",", None)
_MISSING = re.compile(r"|n/?a|<na>|null|none|-+|\?|\.|#\S+", re.I)
_CLOCK = re.compile(r"[\d\s./T-]*(days? )?\d+:\d\d.*|[\d.]+ ?m?s")
_PLAIN = str.maketrans(",\u2212", ".-", "\xa0\u202f")
#: lines, spread over the file, that show its form
_SAMPLE = 30
_LONGEST_HEADER = 1000
#: parsed at once, so that they stay in the processor's cache
_CELLS = 10_000
_HINT = "it needs a row of numbers per sample, under names such as time,nose_x,nose_y or time,acc_x"


@dataclass(frozen=True)
class _Form:
    """How the rows are written: their number of cells, and the columns with values, and with any text."""

    separator: str | None
    width: int
    values: list[int]
    texts: list[int]
    share_of_values: float

    def is_row(self, line: str) -> bool:
        """Whether a line is a row of the table, though perhaps with a wrong cell."""
        cells = _cells(line, self.separator)
        if any(cells[self.width :]) or len(cells) <= self.values[-1]:
            return False
        kinds = self.kinds(line)
        return kinds["number"] + kinds["clock"] > kinds["text"]

    def is_header(self, line: str) -> bool:
        """Whether a line has different words wherever the values are."""
        return 1 < len(self.values) == self.kinds(line)["text"] <= len(set(_cells(line, self.separator)))

    def kinds(self, line: str) -> Counter[str]:
        """What a line has where the values are."""
        cells = _cells(line, self.separator)
        return Counter(_kind(cells[column]) for column in self.values if column < len(cells))


def read_columns(path: Path) -> Columns:
    """The table in a file, without the text above and below it.

    Raises:
        DatasetError: there is none, a cell among numbers is no number, or a row has too many cells.
    """
    filled = [line.strip(" \0\x1a") for line in read_lines(path)]
    lines, numbers = list(filter(None, filled)), list(compress(count(1), filled))
    if not lines:
        raise DatasetError(f"{path} is empty", _HINT)
    form = _form(lines)
    first, end = _extent(lines, form)
    if first >= end:
        raise DatasetError(f"{path} has no table of numbers", _HINT)
    check_shape(path, end - first, form.width)
    head = [_cells(line.lstrip("#%/ "), form.separator) for line in lines[:first]]
    names, individuals = column_names(head, form.width, form.values)
    if _numbers_the_columns(lines[first : first + 2], form) and not any(names):
        first += 1
    # Labels may be so rare that the sample has none.
    texts = {
        *form.texts,
        *(c for c, name in enumerate(names) if role(name) in ("individual", "part", "other")),
    }
    rows, numbers = lines[first:end], numbers[first:end]
    try:
        parsed = _parse_quickly(rows, form, texts)
    except ValueError:
        rows, numbers = _without_remarks(rows, numbers, lines[:first])
        parsed = _parse(path, rows, numbers, form, texts)
    return Columns(path, names, *parsed, individuals, numbers)


def _cells(line: str, separator: str | None) -> list[str]:
    cells = line.split(separator)
    if '"' in line:
        with contextlib.suppress(csv.Error):
            cells = next(csv.reader([line], delimiter=separator or " ", skipinitialspace=True))
    return [cell.strip().strip('"') for cell in cells]


def _number(cell: str) -> float:
    """Raises ValueError for text."""
    if "_" in cell or cell.endswith(","):  # Python would read them
        raise ValueError(cell)
    try:
        return float(cell)
    except ValueError:
        if _MISSING.fullmatch(cell):
            return math.nan
        if "." in cell and re.fullmatch(r"-?\d{1,3}((,\d{3})+\.|(\.\d{3})+,)\d+", cell):
            cell = cell.replace(min(",.", key=cell.index), "")  # separates thousands
        if cell.endswith((")", "-")):  # negative, in a spreadsheet's format for accounts
            cell = f"-{cell[:-1].removeprefix('(')}"
        return float(cell.strip("';").translate(_PLAIN))


def _kind(cell: str) -> str:
    try:
        return "missing" if math.isnan(_number(cell)) else "number"
    except ValueError:
        return "clock" if _CLOCK.fullmatch(cell) else "text"


def _form(lines: Sequence[str]) -> _Form:
    """That of the separator which makes the most cells values."""
    body = lines[min(len(lines) // 2, _LONGEST_HEADER) :]
    sample = body[:: max(1, len(body) // _SAMPLE)]
    if not re.search(r"\d", "".join(sample)):  # the animal is rarely seen
        sample = [line for line in lines if re.search(r"\d", line)][-_SAMPLE:]
    forms = [_form_with(separator, sample) for separator in _SEPARATORS]
    if (
        "," not in lines[0]
        and all(re.fullmatch(r"-?\d+(,\d+)?", line) for line in sample)
        and (len(lines) < 2 or _kind(lines[1]) == "number")
    ):
        return forms[0]  # one column with decimal commas
    return max(forms, key=lambda form: (form.width > 1, form.share_of_values))


def _form_with(separator: str | None, sample: Sequence[str]) -> _Form:
    rows = [list(map(_kind, _cells(line, separator))) for line in sample]
    rows = [row for row in rows if "number" in row]
    if 10 * len(rows) <= sum(bool(re.search(r"\d", line)) for line in sample):
        return _Form(separator, 0, [], [], 0.0)
    width = Counter(map(len, rows)).most_common(1)[0][0]
    columns = [Counter(kinds) for kinds in zip(*(row for row in rows if len(row) == width), strict=True)]
    values = [c for c, kinds in enumerate(columns) if kinds["number"] + kinds["clock"] > kinds["text"]]
    texts = [c for c, kinds in enumerate(columns) if kinds["text"] + kinds["clock"] > kinds["number"]]
    return _Form(separator, width, values, texts, len(values) / max(1, len({*values, *texts})))


def _extent(lines: Sequence[str], form: _Form) -> tuple[int, int]:
    """The first row of the table, and the line behind its last."""
    if not form.values:
        return 0, 0
    end = len(lines)
    # A sum, a remark, or the row at which the battery ran out.
    while end > max(0, len(lines) - _SAMPLE) and (
        (kinds := form.kinds(lines[end - 1]))["text"] or kinds.total() < len(form.values)
    ):
        end -= 1
    first = next((n for n in range(end) if form.is_row(lines[n])), end)
    # Facts about the recording may look like rows; the names of the columns stand below them.
    for n in range(first, min(first + 10, end - 1)):
        if form.is_header(lines[n]) and lines[n] not in lines[:n]:
            first = n + 1
    # A row with a wrong cell is no header, if there is one above it.
    if 1 < first < end and form.is_header(lines[first - 2]) and form.kinds(lines[first - 1])["number"]:
        first -= 1
    # Rows in which nothing was seen count as frames.
    while 0 < first < end and all(
        _kind(cell) == "missing" for cell in _cells(lines[first - 1], form.separator)
    ):
        if lines[first - 1].startswith(("-", "#")):  # a rule, no units, a comment
            break
        first -= 1
    return first, end


def _numbers_the_columns(lines: Sequence[str], form: _Form) -> bool:
    """Whether the first of two lines is 0,1,2, as pandas writes above columns without names."""
    cells = list(filter(None, _cells(lines[0], form.separator)))
    return len(cells) > 1 and cells == list(map(str, range(len(cells)))) and "." in lines[-1]


def _without_remarks(rows: list[str], numbers: list[int], head: list[str]) -> tuple[list[str], list[int]]:
    """Loggers write comments among the rows, and their header again."""
    kept = [n for n, row in enumerate(rows) if not row.startswith(("# ", "//")) and row not in head]
    return [rows[n] for n in kept], [numbers[n] for n in kept]


def _parse_quickly(
    rows: Sequence[str], form: _Form, text_columns: set[int]
) -> tuple[NDArray[np.float64], dict[int, list[str]]]:
    """As :func:`_parse` for a regular table, many times as fast; raises ValueError for any other."""
    numbers_NC = np.empty((len(rows), form.width))
    texts: dict[int, list[str]] = {column: [] for column in text_columns}
    mark = form.separator or " "
    for first in range(0, len(rows), at_once := 1 + _CELLS // form.width):
        block = rows[first : first + at_once]
        block = block if form.separator else [mark.join(row.split()) for row in block]
        if {row.count(mark) for row in block} != {form.width - 1}:
            raise ValueError("rows of different lengths")
        text = mark.join(block)
        if texts:
            cells = text.split(mark)
            for column, own in texts.items():
                own += [cell.strip().strip('"') for cell in cells[column :: form.width]]
                cells[column :: form.width] = [""] * len(block)
            text = mark.join(cells)
        text = text if mark == "," else text.replace(",", ".").replace(mark, ",")
        numbers_NC[first : first + at_once] = _numbers(text).reshape(len(block), form.width)
    return numbers_NC, texts


def _numbers(text: str) -> NDArray[np.float64]:
    """Those between commas, NaN where there is none. As JSON, they are read faster than by ``np.loadtxt``."""
    text = text.replace("nan", "") if "n" in text else text
    letters = np.frombuffer(f",{text},".encode(), np.uint8)
    commas = letters == ord(",")
    kept = ~(commas[:-1] & commas[1:])
    filled = kept[np.flatnonzero(commas[:-1])]
    found = from_json(b"[%b]" % letters[:-1][kept][1:].tobytes())
    numbers = np.full(len(filled), np.nan)
    try:
        numbers[filled] = np.frombuffer(struct.pack(f"{len(found)}d", *found))
    except struct.error as error:
        raise ValueError(error) from None
    return numbers


def _parse(
    path: Path, rows: Sequence[str], lines: Sequence[int], form: _Form, text_columns: set[int]
) -> tuple[NDArray[np.float64], dict[int, list[str]]]:
    """The numbers of the rows, and the cells of the columns of text."""
    numbers_NC = np.full((len(rows), form.width), np.nan)
    texts = {column: [""] * len(rows) for column in text_columns}
    words: dict[int, tuple[int, str]] = {}
    for row, line in enumerate(lines):
        cells = _cells(rows[row], form.separator)
        if any(cells[form.width :]) or (form.separator is None and len(cells) < form.width):
            raise DatasetError(
                f"{path}, line {line}: {len(cells)} cells, but the table has {form.width} columns",
                "correct the line",
            )
        for column, cell in enumerate(cells[: form.width]):
            if column in texts:
                texts[column][row] = cell
                continue
            try:
                numbers_NC[row, column] = _number(cell)
            except ValueError:
                words.setdefault(column, (line, cell))
    for column, (line, cell) in words.items():
        if not np.isnan(numbers_NC[:, column]).all():
            raise DatasetError(
                f"{path}, line {line}: '{cell[:40]}' in column {column + 1} is no number",
                "correct the cell, or empty it",
            )
        texts[column] = [""] * len(rows)  # rare remarks
    return numbers_NC, texts
