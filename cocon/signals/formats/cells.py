"""Splits the lines of a table into cells, and converts cells to numbers."""

import contextlib
import csv
import math
import re
import struct

import numpy as np
from numpy.typing import NDArray
from pydantic_core import from_json

#: The separator that stands for any run of whitespace.
BLANKS = " "
_MISSING = re.compile(r"|n/?a|<na>|null|none|-+|\?|\.|#\S+", re.I)
_CLOCK = re.compile(r"[\d\s./T-]*(days? )?\d+:\d\d.*|[\d.]+ ?m?s")
_WITH_THOUSANDS = re.compile(r"-?\d{1,3}((,\d{3})+\.|(\.\d{3})+,)\d+")
#: Replaces decimal commas and typographic minus signs, and removes non-breaking spaces.
_PLAIN_DIGITS = str.maketrans(",\u2212", ".-", "\xa0\u202f")


def split_cells(line: str, separator: str) -> list[str]:
    """Return the cells of a line without their quotation marks."""
    cells = line.split(None if separator == BLANKS else separator)
    if '"' in line:
        with contextlib.suppress(csv.Error):
            cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True))
    return [cell.strip().strip('"') for cell in cells]


def parse_number(cell: str) -> float:
    """Return the number in a cell, or NaN if the cell stands for a missing value.

    Raises:
        ValueError: the cell is text.
    """
    if "_" in cell or cell.endswith(","):  # These would pass for numbers below.
        raise ValueError(cell)
    try:
        return float(cell)
    except ValueError:
        if _MISSING.fullmatch(cell):
            return math.nan
        if "." in cell and _WITH_THOUSANDS.fullmatch(cell):
            thousands_separator = min(",.", key=cell.index)
            cell = cell.replace(thousands_separator, "")
        if cell.endswith((")", "-")):  # A spreadsheet's format for accounts writes -2 as (2) or 2-.
            cell = f"-{cell[:-1].removeprefix('(')}"
        return float(cell.strip("';").translate(_PLAIN_DIGITS))


def cell_kind(cell: str) -> str:
    """Return what a cell holds: "number", "missing", "clock" or "text"."""
    try:
        return "missing" if math.isnan(parse_number(cell)) else "number"
    except ValueError:
        return "clock" if _CLOCK.fullmatch(cell) else "text"


def parse_numbers(text: str) -> NDArray[np.float64]:
    """Return the numbers between the commas of a text, NaN for empty cells.

    They are parsed as JSON, which is faster than ``np.loadtxt``.

    Raises:
        ValueError: a cell is no plain number.
    """
    if "n" in text:
        text = text.replace("nan", "")
    letters = np.frombuffer(f",{text},".encode(), np.uint8)
    is_comma = letters == ord(",")
    # JSON has no empty cells, so a comma that another one follows is dropped.
    is_kept = ~(is_comma[:-1] & is_comma[1:])
    is_filled = is_kept[np.flatnonzero(is_comma[:-1])]
    parsed = from_json(b"[%b]" % letters[:-1][is_kept][1:].tobytes())
    numbers = np.full(len(is_filled), np.nan)
    try:
        numbers[is_filled] = np.frombuffer(struct.pack(f"{len(parsed)}d", *parsed))
    except struct.error as error:
        raise ValueError(error) from None
    return numbers
