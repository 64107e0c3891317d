"""Reads CSV files, Excel workbooks, JSON and lists, whatever their encoding, separator and header line.

Errors name the file, the line and the cause. Most callers need only :func:`open_table`::

    with open_table(path, {"video": ["file"], "label": ["class"]}) as table:
        table.need("video", "label")
        rows = [cells for _, cells in table.rows()]
"""

import contextlib
import difflib
import logging
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain, dropwhile
from pathlib import Path

from cocon.errors import DatasetError
from cocon.text.decoding import encoding_of, first_bytes, from_latin_1, read_text
from cocon.text.dialects import SEPARATORS, CsvFile, Dialect, Rows
from cocon.text.headers import Header, Names, find_header, rate_by_names, rate_by_words, unquoted
from cocon.text.json_rows import JSON_SUFFIXES, json_rows
from cocon.text.lists import is_list, list_rows
from cocon.text.messages import log_once
from cocon.text.words import counted, look_alike
from cocon.text.workbooks import Uncalculated, read_sheets

log = logging.getLogger(__name__)

_Sheets = dict[str, list[tuple[int, list[str]]]]
"""The rows of each sheet of a workbook, by its name. A single sheet, or JSON, has the empty name."""

_ZIP = b"PK\3\4"
#: The name of the middle column of a list that has two videos in each line.
SECOND_VIDEO_COLUMN = "second video"
#: Matches errors such as ``#N/A`` and ``#DIV/0!`` in any language, and the ``####`` of a narrow column.
_SPREADSHEET_ERROR = re.compile(r"#([A-ZА-Я]/[A-ZА-Я]!?|NV|[¡¿]?[^\W\d_a-z]+(/0)?[!?]|###+)")


class Table:
    """A table whose columns have names. Its rows can be read once.

    Attributes:
        path: the file.
        place: the file and, if relevant, the sheet, for messages.
        columns: the names in the header. Known columns have their canonical names.
        titles: those names as they are written; empty if the table has no header.
        names: the known columns, by which the header was found.
        dialect: how the file was read; None for a workbook, JSON or a list.
        is_list: whether it is a list such as ``clip.mp4 0``.
        has_quoted_cells: whether quotation marks are stripped from each cell, besides those of CSV.
        first_line: the number of the line after the header.
        unread: the columns that the caller ignores, see :meth:`read_only`.
        sources: the columns that others were computed from, see :meth:`derive`. They mean nothing else.
        notes: remarks on how the table was interpreted, which :meth:`say` logs.
    """

    def __init__(
        self, path: Path, names: Names, line: int, columns: list[str], rows: Rows, form: str = ""
    ) -> None:
        header = list(map(unquoted, columns))
        self.path = path
        self.place = str(path)
        self.titles = header
        self.dialect: Dialect | None = None
        self.is_list = False
        self.columns = [name.lower() if name.lower() in names else name for name in header]
        # Some programs save quotation marks as part of each cell. If the header has them, strip them from all
        # rows.
        self.has_quoted_cells = any(
            name != column.strip() for name, column in zip(header, columns, strict=True)
        )
        self.names = names
        self._header_line = line
        self.first_line = line + 1
        self._rows = rows
        self._format_note = f", {form}" if form else ""
        self.notes: list[str] = []
        self.unread: list[str] = []
        self.sources: list[str] = []
        self._row_count: int | None = None
        for name in names:
            if (count := self.columns.count(name)) > 1:
                raise DatasetError(
                    f"{path} has {count} columns '{name}'", "rename or delete all but one of them"
                )

    @property
    def free_columns(self) -> list[str]:
        """The columns that no other was computed from."""
        return [column for column in self.columns if column not in self.sources]

    def place_of(self, line: int) -> str:
        """Return the file and the line of a row, for messages. JSON has entries in the place of lines."""
        unit = "entry" if self.path.suffix.lower() in JSON_SUFFIXES else "line"
        return f"{self.place}, {unit} {line}"

    def need(self, *names: str, hint: str = "") -> None:
        """Require some columns. A column that is named by a synonym gets its canonical name.

        Args:
            names: the canonical names of the columns.
            hint: the hint to give if one is missing. By default it lists ``names``.

        Raises:
            DatasetError: a column is missing, or several may be meant.
        """
        hint = hint or f"it needs {','.join(names)}"
        if not self.columns:
            raise DatasetError(f"{self.path} is empty", hint)
        missing = [name for name in names if not self.find(name)]
        if not missing:
            return
        similar = difflib.get_close_matches(missing[0], self.columns, n=2)
        if len(missing) == len(similar) == 1:
            details = f"'{missing[0]}'; rename the column '{similar[0]}'"
        else:
            header = ",".join(self.titles or self.columns)[:100]
            heading = f"line {self._header_line} is" if self._header_line and self.titles else "it has"
            details = f"{' or '.join(map(repr, missing))}; {heading}: {header}"
        raise DatasetError(f"{self.path} has no column {details}", hint)

    def find(self, name: str) -> bool:
        """Return whether the table has a known column. If it is named by a synonym, rename it.

        Raises:
            DatasetError: several columns match.
        """
        if name in self.columns:
            return True
        spellings = {look_alike(synonym) for synonym in (name, *self.names[name])}
        matches = [column for column in self.free_columns if look_alike(column) in spellings]
        if len(matches) > 1:
            raise DatasetError(
                f"{self.path} has no column '{name}'; {' or '.join(map(repr, matches))} may be meant",
                f"rename one of them to '{name}'",
            )
        for column in matches:
            self.rename(column, name)
        return bool(matches)

    def rename(self, column: str, name: str) -> None:
        """Rename a column. If another column has the new name already, that one is capitalised."""
        if column != name:
            new_names = {column: name, name: name.title()}
            self.columns = [new_names.get(old_name, old_name) for old_name in self.columns]
            self.notes.append(f"'{column}' is read as {name}")

    def name_columns(self, names: Sequence[str]) -> None:
        """Name the columns of a table without a header. The supposed header becomes the first row."""
        self._rows = chain([(self._header_line, self.columns)], self._rows)
        self.first_line = self._header_line
        self.columns = list(names)
        self.titles = []
        self.notes.append(f"there are no column names, so the columns are read as {','.join(names)}")

    def reshape(self, columns: Sequence[str], row_of: Callable[[list[str]], list[str]]) -> None:
        """Replace all columns. A function computes the new cells of each row from its former ones."""
        self._rows = iter([(line, row_of(row)) for line, row in self._rows])
        self.columns = list(columns)

    def drop(self, columns: Collection[str]) -> None:
        """Remove some columns."""
        width = len(self.columns)
        dropped = {index for index in range(width) if self.columns[index] in columns}

        def kept(cells: list[str]) -> list[str]:
            return [cell for index, cell in enumerate(cells) if index not in dropped]

        self.reshape(kept(self.columns), kept)

    def drop_rows(self, column: str, cells: Collection[str]) -> None:
        """Remove the rows that have one of some cells in a column."""
        self._rows = iter([row for row in self._rows if self._by_column(row[1])[column] not in cells])

    def peek_cells(self) -> list[list[str]]:
        """Return the cells of each row, however many it has. :meth:`rows` can still read them."""
        rows = list(self._rows)
        self._rows = iter(rows)
        return [list(map(cell_text, row)) for _, row in rows]

    def peek(self) -> dict[int, dict[str, str]]:
        """Return the cells of all rows, by line and column. :meth:`rows` can still read them."""
        rows = list(self._rows)
        self._rows = iter(rows)
        return {line: self._by_column(row) for line, row in rows}

    def derive(self, name: str, cell_of: Callable[[Mapping[str, str]], str], sources: Sequence[str]) -> None:
        """Add a first column, which a function computes from each row's cells in the ``sources``."""
        rows = [(line, [cell_of(self._by_column(row)), *row]) for line, row in self._rows if row != ["```"]]
        self._rows = iter(rows)
        self.columns = [name, *(column.title() if column == name else column for column in self.columns)]
        self.sources += [column.title() if column == name else column for column in sources]

    def _by_column(self, row: Sequence[str]) -> dict[str, str]:
        cells = map(cell_text, map(unquoted, row) if self.has_quoted_cells else row)
        return dict.fromkeys(self.columns, "") | dict(zip(self.columns, cells, strict=False))

    def read_only(self, columns: Collection[str]) -> None:
        """Mark all other columns as :attr:`unread`, so that uncalculated formulas in them are no error."""
        read = {*columns, *self.sources}
        self.unread = [column for column in self.columns if column and column not in read]

    def tell_unread_apart(self) -> None:
        """Number the unread columns whose title is empty or repeated, so that rows by name keep all cells."""
        for index, title in enumerate(self.columns):
            if title and title not in self.unread:
                continue
            number = 1
            while self.columns[index] in self.columns[:index]:
                number += 1
                self.columns[index] = f"{title} (repeated, {number})"
            if self.columns[index] not in self.unread:
                self.unread.append(self.columns[index])

    def rows(self, *, whole: bool = False) -> Rows:
        """Yield the non-empty rows, each with exactly one cell per column.

        Args:
            whole: a row with fewer cells than columns is an error; otherwise it gets empty cells.

        Raises:
            DatasetError: a row has more cells than columns, a quotation mark is not closed, or a formula has
                no value.
        """
        width = len(self.columns)
        count = 0
        for line, row in self._rows:
            if Uncalculated in map(type, row):
                row = self._without_formulas(row)
            if len(row) < width:
                if row == ["```"]:  # the end of a Markdown code block that the table was copied from
                    continue
                if whole:
                    raise DatasetError(
                        f"{self.path}, line {line}: fewer cells than columns", "correct the line"
                    )
                row += [""] * (width - len(row))
            elif len(row) > width:
                if any(cell.strip() for cell in row[width:]):
                    raise DatasetError(
                        f"{self.path}, line {line}: {len(row)} cells, but the table has {width} columns",
                        'put a cell that has a separator between quotation marks: "a, b.mp4"',
                    )
                del row[width:]
            count += 1
            yield line, list(map(unquoted, row)) if self.has_quoted_cells else row
        self._row_count = count

    def say(self) -> None:
        """Log how the table was interpreted, if that is unusual and all rows have been read."""
        where = f" from line {self.first_line}" if self.first_line != 2 else ""
        if self.path.suffix.lower() in JSON_SUFFIXES:
            where = ""
        if self._row_count is not None and (where or self._format_note or self.notes):
            rows = f"{self.path.name}: {counted(self._row_count, 'row')}{where}{self._format_note}"
            log_once(log, logging.INFO, self.path.absolute(), "; ".join([rows, *self.notes]))

    def _without_formulas(self, row: list[str]) -> list[str]:
        """Return the row with uncalculated formulas blanked. In a column that is read, they are an error."""
        for column, cell in zip(self.columns, row, strict=False):
            if isinstance(cell, Uncalculated) and column and column not in self.unread:
                raise DatasetError(
                    f"{self.path}, cell {cell}: the workbook holds a formula, but not its value",
                    "open it in Excel or LibreOffice, have it calculated and save it, or write values",
                )
        return ["" if isinstance(cell, Uncalculated) else cell for cell in row]


@dataclass(frozen=True)
class Sheet:
    """A sheet of a workbook, or a CSV file, whose columns are not known yet.

    Attributes:
        path: the file.
        name: the sheet's name, or empty unless the file has several sheets.
        rows: a function that reads all non-empty rows.
        csv_file: the open file, if it is CSV.
    """

    path: Path
    name: str
    rows: Callable[[], Rows]
    csv_file: CsvFile | None = None

    @property
    def place(self) -> str:
        """The file and the sheet, for messages."""
        return f"{self.path} {_in_sheet(self.name)}".rstrip()

    def table(self, names: Names) -> Table:
        """Find the table in this sheet, as :func:`open_table` does in a file."""
        if self.csv_file:
            return _csv_table(self.csv_file, names)
        table = _sheet_table(self.path, {self.name: list(self.rows())}, names)
        table.place = self.place
        return table

    def lines(self) -> int:
        """Return the number of lines of a CSV file, including empty ones. For a workbook, return 0."""
        with contextlib.suppress(DatasetError):
            return len(read_text(self.path).splitlines()) if self.csv_file else 0
        return 0


@contextlib.contextmanager
def open_table(path: Path, names: Names) -> Iterator[Table]:
    """Open the table in a CSV file, a workbook or JSON. Anything unusual about it is logged on closing.

    CSV may be in UTF-8, UTF-16 or UTF-32 and separated by commas, semicolons, tabs or ``|``. The header is
    the row with the most known column names. Invalid UTF-8 is preserved (surrogateescape), because file
    names may contain it. If ``video`` and ``label`` are known, it may also be a list such as ``clip.mp4 0``.

    Args:
        path: the file.
        names: the known columns.

    Raises:
        DatasetError: the file is no table, openpyxl is missing, several sheets may be meant, or a known
            column is there twice.
    """
    with _opened(path) as file:
        table = _csv_table(file, names) if isinstance(file, CsvFile) else _sheet_table(path, file, names)
        yield table
        table.say()


@contextlib.contextmanager
def open_sheets(path: Path) -> Iterator[list[Sheet]]:
    """Open all sheets of a file, without looking for known columns.

    CSV is one sheet without a name. Its separator is the one that gives the most words in one row.

    Raises:
        DatasetError: the file is no table, or openpyxl is missing.
    """
    with _opened(path) as file:
        if isinstance(file, CsvFile):
            yield [Sheet(path, "", partial(file.rows, file.find_dialect(rate_by_words)), file)]
        else:
            yield [Sheet(path, name, partial(iter, rows)) for name, rows in file.items()]


@contextlib.contextmanager
def _opened(path: Path) -> Iterator[CsvFile | _Sheets]:
    start = first_bytes(path)
    if start.startswith(_ZIP):
        sheets = {name: rows for name, rows in read_sheets(path).items() if rows}
        yield sheets if len(sheets) > 1 else {"": next(iter(sheets.values()), [])}
    elif path.suffix.lower() in JSON_SUFFIXES:
        yield {"": json_rows(path, read_text(path))}
    else:
        with path.open(newline="", encoding=encoding_of(path, start), errors="surrogateescape") as handle:
            yield CsvFile(path, handle)


def _csv_table(file: CsvFile, names: Names) -> Table:
    """Return the table in the dialect that has the most known columns."""
    dialect = file.find_dialect(partial(rate_by_names, names=names))
    headers = {
        _separated_by(separator): find_header(file.rows(dialect._replace(separator=separator)), names)
        for separator in SEPARATORS
    }
    form = _separated_by(dialect.separator)
    if not headers[form].known_names and {"video", "label"} <= names.keys() and is_list(file.path):
        return _list_table(file.path, names)
    if not headers[form].is_regular:
        _refuse_equal_tables(file.path, headers, form)
    note = "" if dialect.separator == "," else form
    table = _table_below(file.path, names, headers[form], file.rows(dialect), note)
    table.dialect = dialect
    return table


def _sheet_table(path: Path, sheets: _Sheets, names: Names) -> Table:
    """Return the table in the sheet that has the most known columns."""
    rows = {_in_sheet(name): sheet for name, sheet in sheets.items()}
    headers = {form: find_header(iter(rows[form]), names) for form in rows}
    best = max(headers, key=lambda form: headers[form].score)
    _refuse_equal_tables(path, headers, best)
    table = _table_below(path, names, headers[best], iter(rows[best]), best)
    for form, header in headers.items():
        if form != best and header.known_names > 1:
            table.notes.append(f"the table {form} is not read")
    return table


def _refuse_equal_tables(path: Path, headers: Mapping[str, Header], chosen: str) -> None:
    """Raise a DatasetError if another sheet or separator has as good a header as the chosen one."""
    equal = [form for form, header in headers.items() if header.score == headers[chosen].score]
    if len(equal) > 1 and headers[chosen].known_names > 1:
        raise DatasetError(f"{path} has several tables: {' and '.join(equal)}", "delete all but one of them")


def _table_below(path: Path, names: Names, header: Header, rows: Rows, form: str) -> Table:
    below = dropwhile(lambda row: row[0] <= header.line, rows)
    return Table(path, names, header.line, header.columns, below, form)


def _list_table(path: Path, names: Names) -> Table:
    _, first_row = next(list_rows(path))
    columns = ["video", "label"]
    description = "each a video and its label"
    if len(first_row) > 2:
        columns.insert(1, SECOND_VIDEO_COLUMN)
        description = "each a video, a second video (for --view NAME=FOLDER) and their label"
    table = Table(path, names, 0, columns, list_rows(path), description)
    table.is_list = True
    return table


def _separated_by(separator: str) -> str:
    return "separated by tabs" if separator == "\t" else f"separated by '{separator}'"


def _in_sheet(name: str) -> str:
    return f"in the sheet '{name}'" if name else ""


def cell_text(cell: str) -> str:
    """Return the text of a cell without the spaces or zero bytes that pad fixed-width columns."""
    return cell.replace("\0", "").strip()


def check_text(text: str, column: str, where: str) -> None:
    """Check that a cell holds real text.

    Args:
        text: the content of the cell.
        column: the name of its column, for the message.
        where: its file and line, for the message.

    Raises:
        DatasetError: the cell is not UTF-8, or is a spreadsheet's error such as ``#N/A``.
    """
    if _SPREADSHEET_ERROR.fullmatch(text):
        raise DatasetError(
            f"{where}: the {column} '{text}' is a spreadsheet error, not text",
            "correct the cell, or empty it",
        )
    if (decoded := from_latin_1(text)) != text:
        raise DatasetError(
            f"{where}: the {column} '{decoded}' is not written in UTF-8",
            "save the table in UTF-8; Excel calls it 'CSV UTF-8'",
        )
