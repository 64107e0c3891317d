"""A CSV file to which rows are appended as they come, and which is whole whenever its writer is killed."""

import codecs
import csv
import io
import os
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from cocon.errors import OutputError
from cocon.files import spreadsheet_cell

#: No line is longer than so many bytes.
_LONGEST_LINE = 1 << 16


class GrowingTable:
    """Appends to a table, or begins it with the first rows. It may be moved away at any time.

    Args:
        path: the file.
        columns: its header.
        is_ascii: whether all cells will be. Otherwise a new file is marked as UTF-8, for Excel.

    Raises:
        OutputError: the file exists, and has other columns.
    """

    def __init__(self, path: Path, columns: Sequence[str], is_ascii: bool = True) -> None:
        self._path = path
        self._columns = list(columns)
        self._header = (b"" if is_ascii else codecs.BOM_UTF8) + _encoded([columns])
        if path.is_file() and path.stat().st_size:
            self._resume()

    def append(self, rows: Iterable[Mapping[str, str]]) -> None:
        """Write rows in one system call. If the disk is full, none of them stays."""
        lines = _encoded([row[column] for column in self._columns] for row in rows)
        with self._path.open("ab", buffering=0) as file:
            size = file.tell()
            unwritten = lines if size else self._header + lines
            try:
                while unwritten:  # after a short write, the next one raises the reason
                    unwritten = unwritten[file.write(unwritten) :]
            except OSError as error:
                file.truncate(size)
                error.filename = str(self._path)
                raise

    def _resume(self) -> None:
        """Check the header, and mend a last line that an editor or a power failure has left open."""
        with self._path.open("r+b") as file:
            if _cells(file.readline(_LONGEST_LINE)) != self._columns:
                raise OutputError(
                    f"{self._path} has other columns than {', '.join(self._columns)}, so it gets no rows",
                    "give the output another name, or move this file away",
                )
            size = file.seek(0, os.SEEK_END)
            file.seek(max(0, size - _LONGEST_LINE))
            open_line = file.read().rpartition(b"\n")[2]
            if len(_cells(open_line)) >= len(self._columns):
                file.write(b"\r\n")
            elif open_line:
                file.truncate(size - len(open_line))


def _encoded(rows: Iterable[Sequence[str]]) -> bytes:
    text = io.StringIO()
    csv.writer(text).writerows(map(spreadsheet_cell, row) for row in rows)
    return text.getvalue().encode("utf-8", "surrogateescape")


def _cells(line: bytes) -> list[str]:
    """Return the cells of a line; none if it is not valid CSV."""
    try:
        return next(csv.reader([line.decode("utf-8-sig", "replace")], strict=True))
    except csv.Error:
        return []
