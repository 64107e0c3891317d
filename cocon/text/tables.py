"""Reads tables and lists as people, Windows and spreadsheets save them; errors name file, line and cause."""

import codecs
import contextlib
import csv
import difflib
import logging
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import chain, dropwhile, islice
from operator import itemgetter
from pathlib import Path
from string import digits, whitespace
from typing import Any

from cocon.errors import CoConError, DatasetError
from cocon.text.words import counted, from_latin_1, look_alike
from cocon.text.workbooks import Uncalculated, read_sheets

log = logging.getLogger(__name__)

Rows = Iterator[tuple[int, list[str]]]
"""The line on which each row begins, and its cells."""

Names = Mapping[str, Sequence[str]]
"""Known columns, each with what else people call it."""

_Forms = Sequence[tuple[str, Callable[[], Rows]]]
"""Ways to read a file: in words, if they are worth any, and as rows."""

_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",  # before UTF-16, whose mark it begins with
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
_ZIP, _OLD_EXCEL = b"PK\3\4", b"\xd0\xcf\x11\xe0"
_SEPARATORS = {",": "", ";": "separated by ';'", "\t": "separated by tabs", "|": "separated by '|'"}
#: separator, and whether blanks behind it are no text; the first wins where a table has several forms
_FORMS = {(separator, blanks): how for separator, how in _SEPARATORS.items() for blanks in (False, True)}
_START = 4096
#: rows among which the names of the columns are looked for; titles of an export may stand above them
_FIRST_ROWS = 20
#: a list is separated by blanks; a spreadsheet saves it with other separators and quotation marks
_AROUND = whitespace + ',;"'
#: what spreadsheets, in any language, show where a formula fails or a column is too narrow
_NO_VALUE = re.compile(r"#([A-ZА-Я]/[A-ZА-Я]!?|NV|[¡¿]?[^\W\d_a-z]+(/0)?[!?]|###+)")


def read_text(path: Path, error: type[CoConError] = DatasetError) -> str:
    """The text of a file in UTF-8, UTF-16 or UTF-32; a byte order mark is left out.

    Args:
        path: the file.
        error: what is raised.

    Raises:
        CoConError: of the kind ``error``, when the file is in another encoding, or no text.
    """
    content = path.read_bytes()
    encoding = _encoding(path, content[:_START], error)
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as fault:
        line = content.count(b"\n", 0, fault.start) + 1
        raise error(f"{path}, line {line}: a character is not in UTF-8", "save it as UTF-8") from None


def read_lines(path: Path) -> list[str]:
    """The lines of a file that may also be in Latin-1; of a workbook, its longest sheet, separated by tabs.

    Raises:
        DatasetError: the file is neither text nor a workbook, or openpyxl is missing.
    """
    with path.open("rb") as raw:
        start = raw.read(_START)
    if start.startswith(_ZIP):
        longest = max(_sheets(path).values(), key=len)
        rows = dict(longest)
        width = max(map(len, rows.values()), default=0)
        padded = ([*rows.get(line + 1, ()), *[""] * width][:width] for line in range(max(rows, default=0)))
        return ["\t".join(" ".join(cell.split()) for cell in row) for row in padded]
    encoding = _encoding(path, start, DatasetError)
    return from_latin_1(path.read_text(encoding, "surrogateescape" if "8" in encoding else "replace")).split(
        "\n"
    )


def read_list(path: Path) -> Iterator[tuple[int, str, str]]:
    """The entries of an official split list: line, name of a video, and the digits behind it, if any.

    Raises:
        DatasetError: the file is in another encoding, or no text.
    """
    for line, text in enumerate(read_text(path).splitlines(), start=1):
        entry = text.strip(_AROUND)
        name = entry.rstrip(digits)
        if not name.endswith(tuple(_AROUND)):  # the digits belong to the name
            name = entry
        if entry:
            yield line, name.rstrip(_AROUND).replace("\\", "/"), entry[len(name) :]


class Table:
    """A table whose columns have names. Its rows can be read once.

    Attributes:
        path: the file.
        place: the same, with the sheet if each sheet is a table; for messages.
        columns: their names as they are written, known ones as they are known.
        first_line: the one behind the names of the columns.
        unread: the columns that do not matter to the reader, see :meth:`read_only`.
        notes: on how the table is read, for the line that is logged.
    """

    def __init__(
        self, path: Path, names: Names, line: int, columns: list[str], rows: Rows, form: str = ""
    ) -> None:
        plain = list(map(_unquoted, columns))
        self.path, self.place = path, str(path)
        self.columns = [name.lower() if name.lower() in names else name for name in plain]
        # As another program leaves quotation marks that it took for text.
        self._quoted = any(name != column.strip() for name, column in zip(plain, columns, strict=True))
        self._names, self._line, self.first_line, self._rows = names, line, line + 1, rows
        self._form, self.notes, self.unread = form and f", {form}", list[str](), list[str]()
        self._count: int | None = None
        for name in names:
            if (count := self.columns.count(name)) > 1:
                raise DatasetError(
                    f"{path} has {count} columns '{name}'", "rename or delete all but one of them"
                )

    def need(self, *names: str, hint: str = "") -> None:
        """Make sure that there are these columns. One that is called otherwise gets the known name.

        Args:
            names: of known columns.
            hint: what to do if one is missing; default: these names.

        Raises:
            DatasetError: a column is missing, or several may be meant.
        """
        hint = hint or f"it needs {','.join(names)}"
        if not self.columns:
            raise DatasetError(f"{self.path} is empty", hint)
        missing = [name for name in names if not self.find(name)]
        if not missing:
            return
        near = difflib.get_close_matches(missing[0], self.columns, n=2)
        if len(missing) == len(near) == 1:
            what = f"'{missing[0]}'; rename the column '{near[0]}'"
        else:
            what = f"{' or '.join(map(repr, missing))}; line {self._line} is: {','.join(self.columns)[:100]}"
        raise DatasetError(f"{self.path} has no column {what}", hint)

    def find(self, name: str) -> bool:
        """Whether there is a known column. One that is called otherwise gets the known name.

        Raises:
            DatasetError: several may be meant.
        """
        if name in self.columns:
            return True
        meant = {look_alike(each) for each in (name, *self._names[name])}
        found = [column for column in self.columns if look_alike(column) in meant]
        if len(found) > 1:
            raise DatasetError(
                f"{self.path} has no column '{name}'; {' or '.join(map(repr, found))} may be meant",
                f"rename one of them to '{name}'",
            )
        for column in found:
            self.rename(column, name)
        return bool(found)

    def rename(self, column: str, name: str) -> None:
        """Give a column a known name; another that has it loses it."""
        if column != name:
            self.columns = [{column: name, name: name.title()}.get(each, each) for each in self.columns]
            self.notes.append(f"'{column}' is read as {name}")

    def name_columns(self, names: Sequence[str]) -> None:
        """Give names to the columns where none are written: the line in their place is a row."""
        self._rows = chain([(self._line, self.columns)], self._rows)
        self.first_line, self.columns = self._line, list(names)
        self.notes.append(f"there are no names of columns, they are read as {','.join(names)}")

    def read_only(self, columns: Collection[str]) -> None:
        """Note the other columns as :attr:`unread`; their formulas need no values."""
        self.unread = [column for column in self.columns if column and column not in columns]

    def rows(self, *, whole: bool = False) -> Rows:
        """The rows with any text, with as many cells as there are columns.

        Args:
            whole: a row with fewer cells than columns is an error; otherwise it gets empty cells.

        Raises:
            DatasetError: a row has more cells than columns, a quotation mark is not closed, or a formula has
                no value.
        """
        width, count = len(self.columns), 0
        for line, row in self._rows:
            if Uncalculated in map(type, row):
                row = self._without_formulas(row)
            if len(row) < width:
                if row == ["```"]:  # ends what was copied from a chat or a README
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
            yield line, list(map(_unquoted, row)) if self._quoted else row
        self._count = count

    def say(self) -> None:
        """Log a line on what is unusual, if all rows were read."""
        where = f" from line {self.first_line}" if self.first_line != 2 else ""
        if self._count is not None and (where or self._form or self.notes):
            rows = f"{self.path.name}: {counted(self._count, 'row')}{where}{self._form}"
            _say_once(self.path.absolute(), "; ".join([rows, *self.notes]))

    def _without_formulas(self, row: list[str]) -> list[str]:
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
        name: of the sheet; empty unless the file has several.
        rows: reads all rows with any text.
        forms: the ways in which it may be read.
    """

    path: Path
    name: str
    rows: Callable[[], Rows]
    forms: _Forms

    @property
    def place(self) -> str:
        """File and sheet, for messages."""
        return f"{self.path} {_in_sheet(self.name)}".rstrip()

    def table(self, names: Names) -> Table:
        """As :func:`open_table` finds it."""
        table = _table(self.path, names, self.forms)
        table.place = self.place
        return table

    def lines(self) -> int:
        """How many lines a CSV file has, with the empty ones at its end; 0 of a workbook."""
        with contextlib.suppress(DatasetError):
            return len(read_text(self.path).splitlines()) if len(self.forms) > 1 else 0
        return 0


@contextlib.contextmanager
def open_table(path: Path, names: Names) -> Iterator[Table]:
    """Find the table in a CSV file or an Excel workbook; at the end, a line on what is unusual is logged.

    CSV may be in UTF-8, UTF-16 or UTF-32 and separated by commas, semicolons, tabs or ``|``. The names of the
    columns are in the row that has the most known ones, mostly the first. Bytes that are no UTF-8 pass
    (surrogateescape): files may have such names.

    Args:
        path: the file.
        names: the known columns.

    Raises:
        DatasetError: the file is no table, openpyxl is missing, several sheets may be meant, or a known
            column is there twice.
    """
    with _opened(path) as (forms, _):
        yield (table := _table(path, names, forms))
        table.say()


@contextlib.contextmanager
def open_sheets(path: Path) -> Iterator[list[Sheet]]:
    """The sheets of a file whose columns are not known.

    CSV is one sheet without a name. Its separator is the one that gives the most words in one row.

    Raises:
        DatasetError: the file is no table, or openpyxl is missing.
    """

    def words(read: Callable[[], Rows]) -> tuple[int, int]:
        best = 0, 0
        with contextlib.suppress(DatasetError):  # raised again when all rows are read
            for _, row in islice(read(), _FIRST_ROWS):
                if any(cell.strip().count("\t") > 1 for cell in row):
                    continue  # the tabs separate, whatever signs the texts between them have
                best = max(best, (sum(cell.lower() != cell.upper() for cell in row), len(row)))
        return best

    with _opened(path) as (forms, sheets):
        if sheets:
            yield [Sheet(path, name, form[1], [form]) for name, form in zip(sheets, forms, strict=True)]
        else:
            yield [Sheet(path, "", max((read for _, read in forms), key=words), forms)]


@contextlib.contextmanager
def _opened(path: Path) -> Iterator[tuple[_Forms, list[str]]]:
    """The ways to read a file and, if they are the sheets of a workbook, the names of these."""
    with path.open("rb") as raw:
        start = raw.read(_START)
    if start.startswith(_ZIP):
        sheets = _sheets(path)
        yield [(_in_sheet(name), partial(iter, rows)) for name, rows in sheets.items()], list(sheets)
        return
    encoding = _encoding(path, start, DatasetError)
    with path.open(newline="", encoding=encoding, errors="surrogateescape") as handle:

        def read(separator: str, blanks: bool) -> Rows:
            handle.seek(0)
            yield from _rows(
                path, csv.reader(handle, delimiter=separator, skipinitialspace=blanks, strict=True)
            )

        yield [(how, partial(read, *form)) for form, how in _FORMS.items()], []


def _unquoted(cell: str) -> str:
    """The text of a cell without blanks and one pair of quotation marks around it."""
    text = cell.strip()
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] == '"' else text


def _encoding(path: Path, start: bytes, error: type[CoConError]) -> str:
    """The encoding of a file that begins so: that of its mark, or UTF-8 unless it cannot be."""
    for mark, encoding in _MARKS.items():
        if start.startswith(mark):
            return encoding
    # In UTF-16, letters of English have a zero on one side.
    zeros = start[::2].count(0), start[1::2].count(0)
    if start.startswith(_OLD_EXCEL):
        raise error(
            f"{path} is an Excel workbook of the old kind, or has a password", "save it as CSV in UTF-8"
        )
    if max(zeros) <= len(start) // 16:
        return "utf-8-sig"
    if min(zeros):
        raise error(f"{path} is no text", "save it as text in UTF-8")
    return "utf-16-be" if zeros[0] else "utf-16-le"


def _table(path: Path, names: Names, forms: _Forms) -> Table:
    """The table in that form in which it has the most known columns."""
    tops = [_top(read(), names) for _, read in forms]
    best = max(tops, key=itemgetter(0))
    (known, *_), line, columns = best
    how, read = forms[tops.index(best)]
    others = {other for (other, _), top in zip(forms, tops, strict=True) if top[0] == best[0]} - {how}
    if others and known > 1:
        raise DatasetError(
            f"{path} has several tables: {' and '.join([how, *sorted(others)])}", "delete all but one of them"
        )
    table = Table(path, names, line, columns, dropwhile(lambda row: row[0] <= line, read()), how)
    sheets = (other for (other, _), top in zip(forms, tops, strict=True) if top[0][0] > 1)
    table.notes += [
        f"the table {other} is not read" for other in sheets if other not in (how, *_FORMS.values())
    ]
    return table


def _top(rows: Rows, names: Names) -> tuple[tuple[int, int, int], int, list[str]]:
    """The row with the names of the columns, after a measure to compare it with: the most known ones.

    Of several, it is the one with the fewest blanks before a name; without a known one, that with most cells.
    """
    name_of = {look_alike(each): name for name, others in names.items() for each in (name, *others)}
    best: tuple[tuple[int, int, int], int, list[str]] = (0, 0, 0), 1, []
    with contextlib.suppress(DatasetError):  # raised again when all rows are read
        for line, row in islice(rows, _FIRST_ROWS):
            known = len({name_of.get(look_alike(_unquoted(cell))) for cell in row} - {None})
            cells = 0 if known else sum(map(bool, row))
            measure = known, cells, -sum(cell[:1].isspace() for cell in row)
            if measure > best[0]:
                best = measure, line, row
    return best


def _rows(path: Path, reader: Any) -> Rows:
    """The rows of a CSV file that have any text, with the line on which each begins."""
    begin = 1
    try:
        for row in reader:
            if row and (row[0].strip() or "".join(row).strip()):
                yield begin, row
            begin = reader.line_num + 1
    except UnicodeDecodeError:
        raise DatasetError(f"{path}, line {begin}: a character is cut", "save it as CSV in UTF-8") from None
    except csv.Error as error:
        fault, hint = str(error), "correct the line"
        if "unexpected end" in fault:
            fault, hint = "a quotation mark is never closed", "close it, or write it twice if it is a letter"
        elif "field limit" in fault:
            fault = f"a cell has more than {csv.field_size_limit():,} characters"
            hint = "a quotation mark that is not closed makes such a cell"
        raise DatasetError(f"{path}, line {begin}: {fault}", hint) from None


def _sheets(path: Path) -> dict[str, list[tuple[int, list[str]]]]:
    """The rows of the sheets of an Excel workbook that have any text; an only one needs no name."""
    full = {name: rows for name, rows in read_sheets(path).items() if rows}
    return full if len(full) > 1 else {"": next(iter(full.values()), [])}


def _in_sheet(name: str) -> str:
    return name and f"in the sheet '{name}'"


def cell_text(cell: str) -> str:
    """The text of a cell; columns of a fixed width are filled with blanks or zero bytes."""
    return cell.replace("\0", "").strip()


def check_text(text: str, column: str, where: str) -> None:
    """Reject what stands for no text: bytes in another encoding, and the errors of spreadsheets.

    Raises:
        DatasetError: with the column and the line.
    """
    if _NO_VALUE.fullmatch(text):
        raise DatasetError(
            f"{where}: the {column} '{text}' is a spreadsheet's error, no text",
            "correct the cell, or empty it",
        )
    if (plain := from_latin_1(text)) != text:
        raise DatasetError(
            f"{where}: the {column} '{plain}' is not written in UTF-8",
            "save the table in UTF-8; Excel calls it 'CSV UTF-8'",
        )


@cache
def _say_once(path: Path, text: str) -> None:
    """A command may read a table several times; ``path`` tells equal lines of different tables apart."""
    log.info("%s", text)
