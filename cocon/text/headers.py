"""Finds the row of a table that names its columns."""

import contextlib
import re
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from cocon.errors import DatasetError
from cocon.text.dialects import Rating, Rows
from cocon.text.words import look_alike

Names = Mapping[str, Sequence[str]]
"""The columns that a caller knows, each with its synonyms."""

#: The header is looked for in this many rows, since an export may have titles above it.
_FIRST_ROWS = 20
#: Matches the usual suffixes of videos, which occur in data and not in titles.
_VIDEO_SUFFIX = re.compile(r"\w\.(mp4|avi|mov|mkv|webm|m4v|mpe?g|wmv|mts)\b", re.IGNORECASE)


class Header(NamedTuple):
    """A row that may hold the names of the columns.

    Attributes:
        score: higher for a likelier header. It consists of the number of known names, the number of filled
            cells if no name is known, and minus the number of cells that begin with a space.
        line: the row's line number.
        columns: its cells.
        is_regular: whether all the first rows have as many cells, and more than one.
    """

    score: tuple[int, int, int]
    line: int
    columns: list[str]
    is_regular: bool = False

    @property
    def known_names(self) -> int:
        """The number of known names in the row."""
        return self.score[0]


def find_header(rows: Rows, names: Names) -> Header:
    """Return the likeliest header among the first rows."""
    canonical_names = {
        look_alike(spelling): name for name, synonyms in names.items() for spelling in (name, *synonyms)
    }
    first_rows = []
    is_valid = False
    with contextlib.suppress(DatasetError):  # raised again when all rows are read
        for line_and_row in islice(rows, _FIRST_ROWS):
            first_rows.append(line_and_row)
        is_valid = True
    best = Header(score=(0, 0, 0), line=1, columns=[])
    for line, row in first_rows:
        known_count = len({canonical_names.get(look_alike(unquoted(cell))) for cell in row} - {None})
        if _begins_with_video(row):
            known_count = 0  # labels may be called like columns
        if not known_count and _begins_with_video(best.columns):
            continue  # the rows of data have begun
        # One title may be empty, as that of pandas' index is.
        filled_cells = 0 if known_count else sum(map(bool, row[1:])) + 1
        indented_cells = sum(cell[:1].isspace() for cell in row)
        score = (known_count, filled_cells, -indented_cells)
        if score > best.score:
            best = Header(score, line, row)
    widths = {len(row) for _, row in first_rows}
    return best._replace(is_regular=is_valid and len(widths) == 1 and widths != {1})


def rate_by_names(rows: Rows, names: Names) -> Rating:
    """Rate a dialect by the header that it gives."""
    header = find_header(rows, names)
    # Split at the lists in its cells, a row may look like a header, so regular rows count for more.
    return header.is_regular, *header.score


def rate_by_words(rows: Rows) -> Rating:
    """Rate a dialect by the most words that it gives in one row, where no names are known."""
    best = 0, 0
    with contextlib.suppress(DatasetError):  # raised again when all rows are read
        for _, row in islice(rows, _FIRST_ROWS):
            if any(cell.strip().count("\t") > 1 for cell in row):
                continue  # the real separator is the tab
            word_count = sum(cell.lower() != cell.upper() for cell in row)
            best = max(best, (word_count, len(row)))
    return best


def unquoted(cell: str) -> str:
    """Strip the whitespace and one pair of quotation marks around a cell."""
    text = cell.strip()
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] == '"' else text


def _begins_with_video(row: Sequence[str]) -> bool:
    return bool(row and _VIDEO_SUFFIX.search(row[0]))
