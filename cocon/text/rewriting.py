"""Changes the rows of a table that a person has saved, and keeps all else as it is."""

import csv
import io
import re
import tempfile
from collections.abc import Sequence
from itertools import chain, pairwise
from pathlib import Path

from cocon.errors import DatasetError, OutputError
from cocon.text.decoding import from_windows_1252, has_no_decoded_letters
from cocon.text.dialects import Dialect
from cocon.text.tables import Table, open_sheets

_LINE_END = re.compile(r"\r\n|\r|\n")


class SavedTable:
    """The text of a table, row by row. A workbook or a list has none, and becomes plain CSV.

    Args:
        table: the open table, whose rows have not been read.

    Attributes:
        rows: the cells of each row.
    """

    def __init__(self, table: Table) -> None:
        self._table = table
        self._dialect = table.dialect or Dialect()
        content = table.path.read_bytes() if table.dialect else b""
        self._text = content.decode(self._dialect.encoding, "surrogateescape")
        cells_by_line = dict(table.rows())
        self.rows = list(cells_by_line.values())

        lines = io.StringIO(self._text, newline="").readlines()
        starts = [*(line - 1 for line in cells_by_line), len(lines)]
        self._heading = "".join(lines[: starts[0]])
        self._line_end: str = ["\r\n", *_LINE_END.findall(self._heading)][-1]
        self._texts = {
            tuple(cells): "".join(lines[start:end])
            for cells, (start, end) in zip(self.rows, pairwise(starts), strict=True)
        }
        self._titles = table.titles or table.columns
        if not (table.dialect and table.titles):
            self._heading = self._formatted(self._titles)

    def with_rows(self, rows: Sequence[Sequence[str]], paths: int) -> bytes:
        """Return the content of the file with other rows. Those that it has already keep their text.

        Args:
            rows: the cells of each row.
            paths: the index of the column of file names, whose bytes are never decoded.

        Raises:
            OutputError: the new content would not be read as these rows.
        """
        heading = self._heading
        titles = self._titles
        # Bytes of an unknown encoding stay, unless letters have to be written beside them.
        has_letters = not has_no_decoded_letters("".join([heading, *chain.from_iterable(rows)]))
        if has_letters:
            heading = from_windows_1252(heading)
            titles = [from_windows_1252(title) for title in titles]
            rows = [_decoded(row, but=paths) for row in rows]
        text = heading + "".join(map(self._text_of, rows))

        encoding = self._dialect.encoding
        # Excel takes UTF-8 without a byte order mark for another encoding.
        if encoding == "utf-8" and has_letters and has_no_decoded_letters(self._text):
            encoding = "utf-8-sig"
        try:
            content = text.encode(encoding, "surrogateescape")
        except UnicodeEncodeError:  # UTF-16 cannot hold a file name that is not Unicode
            content = text.encode("utf-8-sig", "surrogateescape")
        if self._read_back(content) != [[title.strip() for title in titles], *map(list, rows)]:
            raise OutputError(
                f"{self._table.path} is left as it is, since updating it would change other cells",
                "save it as CSV in UTF-8, with the names of the columns in its first line",
            )
        return content

    def _text_of(self, cells: Sequence[str]) -> str:
        text = self._texts.get(tuple(cells)) or self._formatted(cells)
        return text if text.endswith(("\r", "\n")) else text + self._line_end

    def _formatted(self, cells: Sequence[str]) -> str:
        if self._table.has_quoted_cells:
            cells = [f'"{cell}"' for cell in cells]
        loses_spaces = self._dialect.skips_spaces and any(cell.startswith(" ") for cell in cells)
        line = io.StringIO()
        # The writer quotes the characters of its own line end only, so that has to have both.
        writer = csv.writer(
            line,
            delimiter=self._dialect.separator,
            quoting=csv.QUOTE_ALL if loses_spaces else csv.QUOTE_MINIMAL,
        )
        writer.writerow(cells)
        return line.getvalue().removesuffix("\r\n") + self._line_end

    def _read_back(self, content: bytes) -> list[list[str]]:
        """Return the titles and the rows that a later run would find in a content; [] if it would fail."""
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, self._table.path.name)
            path.write_bytes(content)
            try:
                with open_sheets(path) as (sheet,):
                    table = sheet.table(self._table.names)
                    return [[title.strip() for title in table.titles], *(cells for _, cells in table.rows())]
            except DatasetError:
                return []


def _decoded(cells: Sequence[str], but: int) -> list[str]:
    return [cell if index == but else from_windows_1252(cell) for index, cell in enumerate(cells)]
