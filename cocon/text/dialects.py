"""Finds the separator of a table of any kind, and reads the rows of a CSV file."""

import csv
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import NamedTuple, TextIO

from cocon.errors import DatasetError

Rows = Iterator[tuple[int, list[str]]]
"""The rows of a table, each as its line number and its cells."""

Rating = tuple[float, ...]
"""How well a separator fits a table. Higher is better."""

#: The first one wins where several fit. The comma is last, since it also occurs within numbers.
SEPARATORS = ("\t", ";", "|", ",")


class Dialect(NamedTuple):
    """How a CSV file is written.

    Attributes:
        encoding: its codec.
        separator: the character between two cells.
        skips_spaces: whether spaces after a separator are no part of the cell.
    """

    encoding: str = "utf-8"
    separator: str = ","
    skips_spaces: bool = False


def find_separator(rate: Callable[[str], Rating], separators: Sequence[str] = SEPARATORS) -> str:
    """Return the separator under which a table looks most like what its reader expects.

    Only the reader can rate that: ``1,5;2,5`` and ``a.mp4,walk;run`` are regular under both separators, and
    only the numbers or the names that are looked for tell which one is meant.
    """
    return max(separators, key=rate)


@dataclass(frozen=True)
class CsvFile:
    """An open file that can be read in any dialect."""

    path: Path
    handle: TextIO

    def find_dialect(self, rate: Callable[[Rows], Rating]) -> Dialect:
        """Return the dialect whose rows get the best rating. On a tie, it is plain CSV."""

        @cache
        def rating(dialect: Dialect) -> Rating:
            return *rate(self.rows(dialect)), dialect.separator == ","

        def best_with(separator: str) -> Dialect:
            plain = Dialect(self.handle.encoding, separator)
            return max(plain, plain._replace(skips_spaces=True), key=rating)

        return best_with(find_separator(lambda separator: rating(best_with(separator))))

    def rows(self, dialect: Dialect) -> Rows:
        """Yield the non-empty rows from the start of the file, each with the line on which it begins.

        Raises:
            DatasetError: a row is not valid in this dialect.
        """
        self.handle.seek(0)
        reader = csv.reader(
            self.handle, delimiter=dialect.separator, skipinitialspace=dialect.skips_spaces, strict=True
        )
        line = 1
        try:
            for row in reader:
                if row and (row[0].strip() or "".join(row).strip()):
                    yield line, row
                line = reader.line_num + 1
        except UnicodeDecodeError:
            raise DatasetError(
                f"{self.path}, line {line}: a character is cut off", "save it as CSV in UTF-8"
            ) from None
        except csv.Error as error:
            fault = str(error)
            hint = "correct the line"
            if "unexpected end" in fault:
                fault = "a quotation mark is never closed"
                hint = "close it, or write it twice if it is part of the text"
            elif "field limit" in fault:
                fault = f"a cell has more than {csv.field_size_limit():,} characters"
                hint = "a quotation mark that is not closed makes such a cell"
            raise DatasetError(f"{self.path}, line {line}: {fault}", hint) from None
