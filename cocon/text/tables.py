"""Reads CSV files, Excel workbooks, JSON and lists, whatever their encoding, separator and header line.

Errors name the file, the line and the cause. Most callers need only :func:`open_table`::

    with open_table(path, {"video": ["file"], "label": ["class"]}) as table:
        table.need("video", "label")
        rows = [cells for _, cells in table.rows()]
"""

import codecs
import contextlib
import csv
import difflib
import logging
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain, dropwhile, islice
from pathlib import Path
from string import digits, whitespace
from typing import Any, NamedTuple, TextIO

from cocon.errors import CoConError, DatasetError
from cocon.text.json_rows import JSON_SUFFIXES, json_rows
from cocon.text.messages import log_once
from cocon.text.words import counted, from_latin_1, look_alike
from cocon.text.workbooks import Uncalculated, read_sheets

log = logging.getLogger(__name__)

Rows = Iterator[tuple[int, list[str]]]
"""The rows of a table, each as its line number and its cells."""

Names = Mapping[str, Sequence[str]]
"""The columns that a caller knows, each with its synonyms."""

_Readers = Sequence[tuple[str, Callable[[], Rows]]]
"""The ways to read a file (CSV dialects or sheets), each as a description and a function that reads rows."""

_BYTE_ORDER_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",  # before UTF-16, whose mark it begins with
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
_ZIP = b"PK\3\4"
_OLD_EXCEL = b"\xd0\xcf\x11\xe0"
_SEPARATORS = {",": "", ";": "separated by ';'", "\t": "separated by tabs", "|": "separated by '|'"}
#: The description of each dialect, by separator and whether spaces after it are skipped. On a tie, the first
#: dialect wins.
_CSV_DIALECTS = {
    (separator, blanks): how for separator, how in _SEPARATORS.items() for blanks in (False, True)
}
_SNIFFED_BYTES = 4096
#: The header is looked for in this many rows, since an export may have titles above it.
_FIRST_ROWS = 20
#: Split lists are separated by spaces, but a spreadsheet saves them with other separators and quotes.
_LIST_DELIMITERS = whitespace + ',;"'
#: Lines of lists without a header: ``clip.mp4 0``, or a folder of frames, perhaps their number, and a class.
_FILE_AND_LABEL = re.compile(r"(.+?\.[A-Za-z]\w{1,3}) +([^\s,;|.][^\t,;|.]*)")
_FILE_AND_LABELS = re.compile(r"([^\t,;|]+?\.[A-Za-z]\w{1,3}) +([^\s,;|.][^\t.]*)")
#: IsoGD's lists have a colour video, a depth video and a class.
_TWO_FILES_AND_LABEL = re.compile(r"([^\s,;|]+\.[A-Za-z]\w{1,3}) +([^\s,;|]+\.[A-Za-z]\w{1,3}) +(\w+)")
#: The name of the middle column of such a list.
SECOND_VIDEO_COLUMN = "second video"
_FOLDER_AND_LABEL = re.compile(r"([^\s,;|]+)(?: +\d+)? +(\d+(?: +\d+)*)")
#: Matches the usual suffixes of videos, which occur in data and not in titles.
_VIDEO_SUFFIX = re.compile(r"\w\.(mp4|avi|mov|mkv|webm|m4v|mpe?g|wmv|mts)\b", re.IGNORECASE)
#: Matches errors such as ``#N/A`` and ``#DIV/0!`` in any language, and the ``####`` of a narrow column.
_SPREADSHEET_ERROR = re.compile(r"#([A-ZА-Я]/[A-ZА-Я]!?|NV|[¡¿]?[^\W\d_a-z]+(/0)?[!?]|###+)")


def read_text(path: Path, error: type[CoConError] = DatasetError) -> str:
    """Read a text file in UTF-8, UTF-16 or UTF-32, without its byte order mark.

    Raises:
        CoConError: the file has another encoding, or is not text. ``error`` is the class that is raised.
    """
    content = path.read_bytes()
    encoding = _detect_encoding(path, content[:_SNIFFED_BYTES], error)
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as fault:
        line = content.count(b"\n", 0, fault.start) + 1
        raise error(f"{path}, line {line}: a character is not in UTF-8", "save it as UTF-8") from None


def read_lines(path: Path) -> Iterator[str]:
    """Yield the lines of a text file, which may also be in Latin-1, without their line breaks.

    Raises:
        DatasetError: the file is no text.
    """
    with path.open("rb") as raw:
        encoding = _detect_encoding(path, raw.read(_SNIFFED_BYTES), DatasetError)
    errors = "surrogateescape" if encoding == "utf-8-sig" else "replace"
    with path.open(encoding=encoding, errors=errors) as file:
        for line in file:
            yield from_latin_1(line.removesuffix("\n"))


def read_list(path: Path) -> Iterator[tuple[int, str, str]]:
    """Yield each entry of an official split list: line number, video name, and trailing digits if any.

    Raises:
        DatasetError: the file is in another encoding, or no text.
    """
    for line, text in enumerate(read_text(path).splitlines(), start=1):
        entry = text.strip(_LIST_DELIMITERS)
        name = entry.rstrip(digits)
        if not name.endswith(tuple(_LIST_DELIMITERS)):  # the digits belong to the name
            name = entry
        if entry:
            yield line, name.rstrip(_LIST_DELIMITERS).replace("\\", "/"), entry[len(name) :]


class Dialect(NamedTuple):
    """How a CSV file is written.

    Attributes:
        encoding: its codec; ``utf-8-sig`` also without a byte order mark.
        separator: the character between two cells.
        skips_spaces: whether spaces after a separator are no part of the cell.
    """

    encoding: str = "utf-8-sig"
    separator: str = ","
    skips_spaces: bool = False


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
        header = list(map(_unquoted, columns))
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
        cells = map(cell_text, map(_unquoted, row) if self.has_quoted_cells else row)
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
            yield line, list(map(_unquoted, row)) if self.has_quoted_cells else row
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
        forms: the ways to read it: one for a workbook's sheet, and one per dialect for CSV.
    """

    path: Path
    name: str
    rows: Callable[[], Rows]
    forms: _Readers

    @property
    def place(self) -> str:
        """The file and the sheet, for messages."""
        return f"{self.path} {_in_sheet(self.name)}".rstrip()

    def table(self, names: Names) -> Table:
        """Find the table in this sheet, as :func:`open_table` does in a file."""
        table = _best_table(self.path, names, self.forms)
        table.place = self.place
        return table

    def lines(self) -> int:
        """Return the number of lines of a CSV file, including empty ones. For a workbook, return 0."""
        with contextlib.suppress(DatasetError):
            return len(read_text(self.path).splitlines()) if len(self.forms) > 1 else 0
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
    with _open_readers(path) as (forms, _):
        table = _best_table(path, names, forms)
        yield table
        table.say()


@contextlib.contextmanager
def open_sheets(path: Path) -> Iterator[list[Sheet]]:
    """Open all sheets of a file, without looking for known columns.

    CSV is one sheet without a name. Its separator is the one that gives the most words in one row.

    Raises:
        DatasetError: the file is no table, or openpyxl is missing.
    """

    def most_words_in_a_row(read: Callable[[], Rows]) -> tuple[int, int]:
        best = 0, 0
        with contextlib.suppress(DatasetError):  # raised again when all rows are read
            for _, row in islice(read(), _FIRST_ROWS):
                if any(cell.strip().count("\t") > 1 for cell in row):
                    continue  # the real separator is the tab
                word_count = sum(cell.lower() != cell.upper() for cell in row)
                best = max(best, (word_count, len(row)))
        return best

    with _open_readers(path) as (forms, sheets):
        if sheets:
            yield [Sheet(path, name, form[1], [form]) for name, form in zip(sheets, forms, strict=True)]
        else:
            best_reader = max((read for _, read in forms), key=most_words_in_a_row)
            yield [Sheet(path, "", best_reader, forms)]


@contextlib.contextmanager
def _open_readers(path: Path) -> Iterator[tuple[_Readers, list[str]]]:
    """Open a file, and yield the ways to read it and the names of its sheets (none for CSV)."""
    with path.open("rb") as raw:
        start = raw.read(_SNIFFED_BYTES)
    if start.startswith(_ZIP):
        sheets = _sheets(path)
        yield [(_in_sheet(name), partial(iter, rows)) for name, rows in sheets.items()], list(sheets)
        return
    if path.suffix.lower() in JSON_SUFFIXES:
        yield [("", partial(iter, json_rows(path, read_text(path))))], [""]
        return
    encoding = _detect_encoding(path, start, DatasetError)
    with path.open(newline="", encoding=encoding, errors="surrogateescape") as handle:
        readers = [
            (description, _CsvReader(path, handle, Dialect(encoding, *form)))
            for form, description in _CSV_DIALECTS.items()
        ]
        yield readers, []


@dataclass(frozen=True)
class _CsvReader:
    """Reads the rows of an open file from its start, in one dialect."""

    path: Path
    handle: TextIO
    dialect: Dialect

    def __call__(self) -> Rows:
        _, separator, skips_spaces = self.dialect
        self.handle.seek(0)
        reader = csv.reader(self.handle, delimiter=separator, skipinitialspace=skips_spaces, strict=True)
        yield from _rows(self.path, reader)


def _unquoted(cell: str) -> str:
    """Strip the whitespace and one pair of quotation marks around a cell."""
    text = cell.strip()
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] == '"' else text


def _detect_encoding(path: Path, start: bytes, error: type[CoConError]) -> str:
    """Guess the encoding of a file from its first bytes, ``start``."""
    for mark, encoding in _BYTE_ORDER_MARKS.items():
        if start.startswith(mark):
            return encoding
    # In UTF-16, every other byte of ASCII text is zero.
    zeros = start[::2].count(0), start[1::2].count(0)
    if start.startswith(_OLD_EXCEL):
        raise error(
            f"{path} is an Excel workbook in the old format, or has a password", "save it as CSV in UTF-8"
        )
    if max(zeros) <= len(start) // 16:
        return "utf-8-sig"
    if min(zeros):
        raise error(f"{path} is not a text file", "save it as text in UTF-8")
    return "utf-16-be" if zeros[0] else "utf-16-le"


class _Header(NamedTuple):
    """A row that may hold the names of the columns.

    Attributes:
        score: higher for a likelier header. It consists of the number of known names, the number of filled
            cells if no name is known, and minus the number of cells that begin with a space.
        line: the row's line number.
        columns: its cells.
        is_regular: whether all the first rows of a CSV file have as many cells, and more than one.
    """

    score: tuple[int, int, int]
    line: int
    columns: list[str]
    is_regular: bool = False

    @property
    def has_several_known_names(self) -> bool:
        return self.score[0] > 1

    @property
    def rank(self) -> tuple[bool, tuple[int, int, int]]:
        """Higher for a likelier dialect. Split at the lists in its cells, a row may look like a header."""
        return self.is_regular, self.score


def _best_table(path: Path, names: Names, forms: _Readers) -> Table:
    """Return the table of the dialect or sheet that has the most known columns."""
    candidates = [(_find_header(read, names), description, read) for description, read in forms]
    best, description, read = max(candidates, key=lambda candidate: candidate[0].rank)
    tied = {other for header, other, _ in candidates if header.rank == best.rank} - {description}
    if tied and best.has_several_known_names:
        raise DatasetError(
            f"{path} has several tables: {' and '.join([description, *sorted(tied)])}",
            "delete all but one of them",
        )
    dialect = read.dialect if isinstance(read, _CsvReader) else None
    if dialect and not best.score[0] and {"video", "label"} <= names.keys() and _is_list(path):
        return _list_table(path, names)
    rows = dropwhile(lambda row: row[0] <= best.line, read())
    table = Table(path, names, best.line, best.columns, rows, description)
    table.dialect = dialect
    for header, other, _ in candidates:
        is_other_sheet = other != description and other not in _CSV_DIALECTS.values()
        if is_other_sheet and header.has_several_known_names:
            table.notes.append(f"the table {other} is not read")
    return table


def _list_entry(text: str) -> re.Match[str] | None:
    patterns = _TWO_FILES_AND_LABEL, _FILE_AND_LABEL, _FILE_AND_LABELS, _FOLDER_AND_LABEL
    return next(filter(None, (pattern.fullmatch(text) for pattern in patterns)), None)


def _is_list(path: Path) -> bool:
    """Return whether a text begins as the lists of SlowFast, V-JEPA and MMAction2, which have no header."""
    lines = list(islice(filter(None, map(str.strip, read_lines(path))), 2))
    return bool(lines) and all(map(_list_entry, lines))


def _list_table(path: Path, names: Names) -> Table:
    _, first_row = next(_list_rows(path))
    columns = ["video", "label"]
    description = "each a video and its label"
    if len(first_row) > 2:
        columns.insert(1, SECOND_VIDEO_COLUMN)
        description = "each a video, a second video (for --view NAME=FOLDER) and their label"
    table = Table(path, names, 0, columns, _list_rows(path), description)
    table.is_list = True
    return table


def _list_rows(path: Path) -> Rows:
    """Yield the video and the label in each line of such a list."""
    width = 0
    for line, text in enumerate(map(str.strip, read_lines(path)), start=1):
        entry = _list_entry(text)
        if entry and width in (0, len(entry.groups())):
            width = len(entry.groups())
            yield line, list(entry.groups())
        elif text:
            raise DatasetError(
                f"{path}, line {line}: '{text[:100]}' is not a video, a space and a label",
                "write it like the first line",
            )


def _find_header(read: Callable[[], Rows], names: Names) -> _Header:
    """Return the likeliest header among the first rows."""
    canonical_names = {
        look_alike(spelling): name for name, synonyms in names.items() for spelling in (name, *synonyms)
    }
    first_rows = []
    is_whole_csv = False
    with contextlib.suppress(DatasetError):  # raised again when all rows are read
        for line_and_row in islice(read(), _FIRST_ROWS):
            first_rows.append(line_and_row)
        is_whole_csv = isinstance(read, _CsvReader)
    best = _Header(score=(0, 0, 0), line=1, columns=[])
    for line, row in first_rows:
        known_count = len({canonical_names.get(look_alike(_unquoted(cell))) for cell in row} - {None})
        if _begins_with_video(row):
            known_count = 0  # labels may be called like columns
        if not known_count and _begins_with_video(best.columns):
            continue  # the rows of data have begun
        # One title may be empty, as that of pandas' index is.
        filled_cells = 0 if known_count else sum(map(bool, row[1:])) + 1
        indented_cells = sum(cell[:1].isspace() for cell in row)
        score = (known_count, filled_cells, -indented_cells)
        if score > best.score:
            best = _Header(score, line, row)
    widths = {len(row) for _, row in first_rows}
    return best._replace(is_regular=is_whole_csv and len(widths) == 1 and widths != {1})


def _begins_with_video(row: Sequence[str]) -> bool:
    return bool(row and _VIDEO_SUFFIX.search(row[0]))


def _rows(path: Path, reader: Any) -> Rows:
    """Yield the non-empty rows of a CSV reader, each with the line on which it begins."""
    line = 1
    try:
        for row in reader:
            if row and (row[0].strip() or "".join(row).strip()):
                yield line, row
            line = reader.line_num + 1
    except UnicodeDecodeError:
        raise DatasetError(
            f"{path}, line {line}: a character is cut off", "save it as CSV in UTF-8"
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
        raise DatasetError(f"{path}, line {line}: {fault}", hint) from None


def _sheets(path: Path) -> dict[str, list[tuple[int, list[str]]]]:
    """Return the rows of a workbook's non-empty sheets by name. A single sheet gets the empty name."""
    sheets = {name: rows for name, rows in read_sheets(path).items() if rows}
    if len(sheets) > 1:
        return sheets
    return {"": next(iter(sheets.values()), [])}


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
