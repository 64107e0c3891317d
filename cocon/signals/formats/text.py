"""Reads a table of numbers from lines of text, as instruments and people save them."""

import re
from array import array
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import SpooledTemporaryFile

import numpy as np
from numpy.typing import NDArray

from cocon.errors import DatasetError
from cocon.signals.formats.cells import BLANKS, parse_number, parse_numbers, split_cells
from cocon.signals.formats.columns import Columns, words
from cocon.signals.formats.header import column_names
from cocon.signals.formats.layout import Layout, find_layout, find_rows
from cocon.signals.formats.limits import check_shape
from cocon.signals.formats.lines import Lines
from cocon.signals.formats.thousands import doubts_about_thousands
from cocon.signals.options import DEFAULT_OPTIONS, ReadOptions
from cocon.text.decoding import read_lines

#: So many cells are parsed at once, which keeps them in the processor's cache.
_CELLS_PER_BLOCK = 10_000
#: Larger numbers may be dates or counters, whose last digits single precision would lose.
_LARGEST_SINGLE = 1 << 24
#: A longer text waits in a temporary file.
_BYTES_IN_MEMORY = 1 << 25
#: Any of these sets of columns makes a table one of events. The last ones are those of BORIS.
_COLUMNS_OF_EVENTS = (
    {"start", "stop"},
    {"onset", "offset"},
    {"start time", "end time", "behavior"},
    {"observation id", "behavior"},
    {"media file path", "behavior"},
)
#: Matches a spreadsheet's row of sums, which looks like any other where the first column holds text.
_TOTAL = re.compile(r'"?(total|sum|mean|average)\b', re.IGNORECASE)
_HINT = "it needs a row of numbers per sample, under names such as time,nose_x,nose_y or time,acc_x"

_Block = tuple[NDArray[np.float64], dict[int, list[str]]]
"""The numbers of some rows, and the cells of their columns of text."""


def read_columns(path: Path, options: ReadOptions = DEFAULT_OPTIONS) -> Columns:
    """Return the table in a text file. Raises DatasetError as :func:`parse_columns` does."""
    return parse_columns(path, read_lines(path), options)


def parse_columns(path: Path, text: Iterable[str], options: ReadOptions) -> Columns:
    """Return the table among some lines, without the text above and below it.

    Args:
        path: the file, for messages.
        text: its lines.
        options: the roles that the user has given to columns.

    Raises:
        DatasetError: there is no table of samples, a cell among numbers is no number, or a row has too many
            cells.
    """
    with SpooledTemporaryFile(_BYTES_IN_MEMORY) as storage:
        lines = Lines(text, storage)
        if not lines:
            raise DatasetError(f"{path} is empty", _HINT)
        layout = find_layout(lines)
        rows = find_rows(lines, layout)
        if not rows:
            raise DatasetError(f"{path} has no table of numbers", _HINT)
        check_shape(path, len(rows), layout.width)
        header = [split_cells(line.lstrip("#%/ "), layout.separator) for line in lines.between(0, rows[0])]
        names, individuals = column_names(header, layout.width, layout.values)
        _refuse_events(path, names, options)
        if not any(names) and _numbers_the_columns(lines.between(rows[0], rows[0] + 2), layout):
            rows = rows[1:]
        if len(rows) > 1 and _TOTAL.match(lines[rows[-1]]):
            rows = rows[:-1]
        numbers_NC = np.empty((len(rows), layout.width), np.float32, order="F")
        columns = Columns(path, names, numbers_NC, individuals=individuals, options=options)
        columns.details.doubts += doubts_about_thousands(lines, rows, layout)
        return _fill(columns, lines, rows, layout)


def _refuse_events(path: Path, names: Sequence[str], options: ReadOptions) -> None:
    present = {words(name) for name in names if name not in dict(options.roles)}
    is_export = any(present >= needed for needed in _COLUMNS_OF_EVENTS)
    if is_export or present >= {"start", "end"}:
        raise DatasetError(f"{path} is a table of events, not of samples", "move it out of this folder")


def _numbers_the_columns(lines: Sequence[str], layout: Layout) -> bool:
    """Return whether the first of two lines is 0,1,2, as pandas writes above columns without names."""
    cells = list(filter(None, split_cells(lines[0], layout.separator)))
    return len(cells) > 1 and cells == list(map(str, range(len(cells)))) and "." in lines[-1]


def _fill(columns: Columns, lines: Lines, rows: range, layout: Layout) -> Columns:
    """Parse the rows, block by block, into a table that so far has only its names."""
    # Labels may be so rare that the layout's sample has none, so the names count as well.
    named_texts = columns.of_role("individual") + columns.of_role("part") + columns.of_role("other")
    texts: dict[int, list[str]] = {column: [] for column in sorted({*layout.texts, *named_texts})}
    unnamed = [c for c, name in enumerate(columns.names) if words(name) in ("", "index") and c not in texts]
    clocks = columns.of_role("time") + columns.of_role("frame") + unnamed[:3]
    exact = {column: np.empty(len(rows)) for column in clocks if column not in texts}
    header = set(lines.between(0, rows.start))
    line_numbers = array("i")
    stray_words: dict[int, dict[int, str]] = {}

    rows_per_block = 1 + _CELLS_PER_BLOCK // layout.width
    for start in rows[::rows_per_block]:
        block = lines.between(start, min(start + rows_per_block, rows.stop))
        numbered = dict(zip(lines.numbers[start : start + len(block)], block, strict=True))
        try:
            numbers_BC, block_texts = _parse_regular_rows(block, layout, texts)
        except ValueError:
            # Loggers write comments among the rows, and their header again.
            numbered = {
                n: row for n, row in numbered.items() if row[:2] not in ("# ", "//") and row not in header
            }
            numbers_BC, block_texts = _parse_any_rows(columns.path, numbered, layout, texts, stray_words)
        if not line_numbers:
            too_large = np.flatnonzero((np.abs(numbers_BC) > _LARGEST_SINGLE).any(0)).tolist()
            exact |= {column: np.empty(len(rows)) for column in too_large}
        filled = slice(len(line_numbers), len(line_numbers) + len(numbered))
        line_numbers.extend(numbered)
        with np.errstate(over="ignore"):  # Some programs write the largest number for a missing one.
            columns.numbers_NC[filled] = numbers_BC
        for column, exact_N in exact.items():
            exact_N[filled] = numbers_BC[:, column]
        for column, cells in block_texts.items():
            shared = {cell: cell for cell in cells}  # Equal labels share their memory.
            texts[column] += map(shared.__getitem__, cells)

    numbers_NC = columns.numbers_NC[: len(line_numbers)]
    for column, cell_by_line in stray_words.items():
        if not np.isnan(numbers_NC[:, column]).all():
            line, cell = min(cell_by_line.items())
            raise DatasetError(
                f"{columns.path}, line {line}: '{cell[:40]}' in column {column + 1} is not a number",
                "correct the cell, or empty it",
            )
        texts[column] = [cell_by_line.get(line, "") for line in line_numbers]  # rare remarks or labels
    exact = {column: exact_N[: len(line_numbers)] for column, exact_N in exact.items()}
    return replace(columns, numbers_NC=numbers_NC, texts=texts, lines=line_numbers, exact=exact)


def _parse_regular_rows(rows: Sequence[str], layout: Layout, text_columns: Collection[int]) -> _Block:
    """Parse rows of equal length with plain numbers quickly. Raises ValueError for any others."""
    separator = layout.separator
    if separator == BLANKS:
        rows = [separator.join(row.split()) for row in rows]
    if {row.count(separator) for row in rows} != {layout.width - 1}:
        raise ValueError("rows of different lengths")
    text = separator.join(rows)
    texts = {}
    if text_columns:
        cells = text.split(separator)
        for column in text_columns:
            texts[column] = [cell.strip().strip('"') for cell in cells[column :: layout.width]]
            cells[column :: layout.width] = [""] * len(rows)
        text = separator.join(cells)
    if separator != ",":
        text = text.replace(",", ".").replace(separator, ",")
    return parse_numbers(text).reshape(len(rows), layout.width), texts


def _parse_any_rows(
    path: Path,
    rows: dict[int, str],
    layout: Layout,
    text_columns: Collection[int],
    stray_words: dict[int, dict[int, str]],
) -> _Block:
    """Parse rows, given by their line, cell by cell.

    Text in a column of numbers is added to ``stray_words``, by its column and its line.
    """
    numbers_BC = np.full((len(rows), layout.width), np.nan)
    texts = {column: [""] * len(rows) for column in text_columns}
    for row, (line, text) in enumerate(rows.items()):
        cells = split_cells(text, layout.separator)
        if any(cells[layout.width :]) or (layout.separator == BLANKS and len(cells) < layout.width):
            raise DatasetError(
                f"{path}, line {line}: {len(cells)} cells, but the table has {layout.width} columns",
                "correct the line",
            )
        for column, cell in enumerate(cells[: layout.width]):
            if column in texts:
                texts[column][row] = cell
                continue
            try:
                numbers_BC[row, column] = parse_number(cell)
            except ValueError:
                stray_words.setdefault(column, {})[line] = cell
    return numbers_BC, texts
