"""Reads the sheets of an Excel workbook as its author sees them."""

import datetime
import io
import re
import warnings
import zipfile
from pathlib import Path
from typing import Any

from cocon.errors import DatasetError
from cocon.installation import how_to_install

#: Scripts that write workbooks set this flag, and store 0 or nothing as the value of a formula.
_NOT_CALCULATED = re.compile(rb'fullCalcOnLoad="(1|true)"')
_SECONDS_PER_DAY = 86_400
#: Consecutive rows of a sheet that have their numbers, and at most a format. The group is the last of them.
_EMPTY_ROWS = re.compile(
    rb"""(
        <(?:\w+:)?row(?=[^<>]*\sr="\d+")\s[^<>]*?
        (?: /> | >(?:\s*<(?:\w+:)?c\b[^<>]*?(?:/>|></(?:\w+:)?c>))*\s*</(?:\w+:)?row> )\s*
    )+""",
    re.VERBOSE,
)
#: The search takes some twenty times as much memory.
_BLOCK_BYTES = 2**17


class Uncalculated(str):
    """A placeholder for a formula without a stored value. Its text is the cell's address, such as ``B4``."""


def read_sheets(path: Path) -> dict[str, list[tuple[int, list[str]]]]:
    """Return the non-empty rows of each visible sheet by its name, as row numbers and cells.

    A cell that is merged over several rows is repeated in each of them.

    Raises:
        DatasetError: openpyxl is missing, or the file is no workbook.
    """
    try:
        import openpyxl
    except ModuleNotFoundError:
        raise DatasetError(
            f"{path} is an Excel workbook, and openpyxl is not installed",
            f"{how_to_install('openpyxl')}, or save it as CSV in UTF-8",
        ) from None
    try:
        with _without_empty_rows(path) as handle, warnings.catch_warnings():
            warnings.simplefilter("ignore")  # about styles
            # One load gives either values or formulas. The read-only mode would not show merged cells.
            values = openpyxl.load_workbook(handle, data_only=True)
            formulas = openpyxl.load_workbook(handle, read_only=True)
            with zipfile.ZipFile(handle) as archive:
                parts = (name for name in archive.namelist() if name.endswith("workbook.xml"))
                stale = any(_NOT_CALCULATED.search(archive.read(name)) for name in parts)
            return {
                sheet.title: _rows(sheet, formulas[sheet.title], stale)
                for sheet in values.worksheets
                if sheet.sheet_state == "visible"
            }
    except MemoryError:
        raise
    except Exception as error:  # of many kinds: the file is no workbook, or damaged
        raise DatasetError(
            f"{path} is not a valid Excel workbook: {error}", "save it as CSV in UTF-8"
        ) from error


def _without_empty_rows(path: Path) -> io.BytesIO:
    """Return a workbook without most of its empty rows, of which a format may have made a million.

    openpyxl would make an object of each of their cells. The last of a run stays, since the next row may
    lack its number.
    """
    copy = io.BytesIO()
    with zipfile.ZipFile(path) as source, zipfile.ZipFile(copy, "w") as target:
        for name in dict.fromkeys(source.namelist()):
            with source.open(name) as part, target.open(name, "w") as shortened:
                while block := part.read(_BLOCK_BYTES):
                    shortened.write(_EMPTY_ROWS.sub(rb"\1", block) if name.endswith(".xml") else block)
    return copy


def _rows(sheet: Any, formulas: Any, stale: bool) -> list[tuple[int, list[str]]]:
    """Return the non-empty rows of a sheet, as row numbers and cells.

    Args:
        sheet: the sheet, loaded with values.
        formulas: the same sheet, loaded with formulas.
        stale: whether the workbook asks for recalculation, so that a formula's 0 is no real value.
    """
    formulas.reset_dimensions()  # some programs declare too small a range
    rows: dict[int, dict[int, str]] = {}
    filled = [cell for row in formulas.iter_rows() for cell in row if cell.value is not None]
    cells = [sheet.cell(formula_cell.row, formula_cell.column) for formula_cell in filled]
    minute_times = _typed_as_minutes(cells)
    for formula_cell, cell in zip(filled, cells, strict=True):
        # A formula that gives an empty text has the type of a text.
        lacks_value = cell.data_type == "n" and (cell.value is None or (stale and cell.value == 0))
        shown = minute_times.get(cell.coordinate) or _as_shown(cell)
        text = Uncalculated(cell.coordinate) if formula_cell.data_type == "f" and lacks_value else shown
        if text:
            rows.setdefault(cell.row, {})[cell.column] = text
    for merged in sheet.merged_cells.ranges:
        text = rows.get(merged.min_row, {}).get(merged.min_col, "")
        for line in rows.keys() & range(merged.min_row, merged.max_row + 1):
            rows[line][merged.min_col] = text
    return [
        (line, [texts.get(column, "") for column in range(1, max(texts) + 1)]) for line, texts in rows.items()
    ]


def _typed_as_minutes(cells: list[Any]) -> dict[str, str]:
    """Return ``m:ss`` by cell address for the times that were meant as minutes and seconds.

    Excel reads 1:30 as hours and minutes, but in a table of videos it means 90 seconds. Such cells have a
    format without seconds. If any of them has seconds in its value, they are all taken as true times.
    """
    times = {
        cell.coordinate: (_seconds(cell.value), cell.number_format.lower())
        for cell in cells
        if isinstance(cell.value, datetime.time | datetime.timedelta) and "h" in cell.number_format.lower()
    }
    without_seconds = {
        address: seconds for address, (seconds, time_format) in times.items() if "s" not in time_format
    }
    if not without_seconds or any(seconds % 60 for seconds in without_seconds.values()):
        return {}
    # From 24:00 on, Excel shows what was typed with seconds.
    over_a_day = {
        address: seconds
        for address, (seconds, _) in times.items()
        if seconds >= _SECONDS_PER_DAY and not seconds % 60
    }
    return {
        address: "{}:{:02}".format(*divmod(int(seconds) // 60, 60))
        for address, seconds in (without_seconds | over_a_day).items()
    }


def _seconds(value: datetime.time | datetime.timedelta) -> float:
    if isinstance(value, datetime.time):
        value = datetime.datetime.combine(datetime.date.min, value) - datetime.datetime.min
    return value.total_seconds()


def _as_shown(cell: Any) -> str:
    """Return a cell as Excel shows it: 1 for 1.0, 007 with its zeros, a date without a time."""
    value = cell.value
    number_format = cell.number_format.lower()
    if isinstance(value, datetime.datetime) and value.time() == datetime.time():
        value = value.date()
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if type(value) is int and not number_format.strip("0"):
        return str(value).zfill(len(number_format))
    return "" if value is None else str(value)
