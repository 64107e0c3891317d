"""Reads and writes text, JSON and CSV as UTF-8."""

import contextlib
import csv
import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from numbers import Number
from pathlib import Path
from typing import Any

from cocon.files.atomic import atomic_path, atomic_text
from cocon.files.spreadsheets import add_byte_order_mark, spreadsheet_cell

RowWriter = Callable[[Mapping[str, Any]], object]
#: What reading a JSON file raises if it is missing, damaged, or not of the expected shape.
UNREADABLE_JSON = (OSError, ValueError, TypeError, KeyError, AttributeError)


def write_text(path: Path, text: str) -> None:
    """Write ``text`` atomically."""
    with atomic_text(path) as handle:
        handle.write(text)


def write_json(path: Path, value: Any) -> None:
    """Write ``value`` as indented JSON, atomically. NaN is refused: it is not valid JSON."""
    write_text(path, json.dumps(value, indent=2, ensure_ascii=False, allow_nan=False) + "\n")


def read_json(path: Path) -> Any:
    """Read a JSON file."""
    return json.loads(Path(path).read_text(encoding="utf-8", errors="surrogateescape"))


def write_csv(
    path: Path, rows: Iterable[Mapping[str, Any]], columns: list[str], *, byte_order_mark: bool = True
) -> None:
    """Write CSV atomically, so that spreadsheets show its text as it is, and run none as a formula.

    Args:
        path: the file.
        rows: their values by column. Missing ones stay empty, and those of other columns are left out.
        columns: the header.
        byte_order_mark: whether to mark the file as UTF-8, if it has characters outside ASCII.
    """
    with csv_writer(path, columns, byte_order_mark=byte_order_mark) as write:
        for row in rows:
            write(row)


@contextlib.contextmanager
def csv_writer(path: Path, columns: Sequence[str], *, byte_order_mark: bool = True) -> Iterator[RowWriter]:
    """Provide a function that adds a row to a file of :func:`write_csv`, which is there after the block."""
    with atomic_path(path) as temporary:
        with temporary.open("w", newline="", encoding="utf-8", errors="surrogateescape") as handle:
            writer = csv.writer(handle)
            writer.writerow(map(_cell, columns))
            yield lambda row: writer.writerow(_cell(row.get(column)) for column in columns)
        if byte_order_mark:
            add_byte_order_mark(temporary)


def _cell(value: Any) -> Any:
    """Escape all but numbers, of which one such as -1e-05 looks like a formula."""
    if value is None or isinstance(value, Number):
        return value
    return spreadsheet_cell(str(value))
