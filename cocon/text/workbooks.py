"""Reads the sheets of an Excel workbook as its author sees them."""

import datetime
import re
import warnings
import zipfile
from pathlib import Path
from typing import Any

from cocon.errors import DatasetError
from cocon.installation import how_to_install

#: scripts ask for this, and store 0 or nothing as the value of a formula
_NOT_CALCULATED = re.compile(rb'fullCalcOnLoad="(1|true)"')


class Uncalculated(str):
    """Stands for a formula whose value the workbook does not hold; the text is its cell, as ``B4``."""


def read_sheets(path: Path) -> dict[str, list[tuple[int, list[str]]]]:
    """The rows with any text and their numbers, by the name of each visible sheet.

    A cell that is merged over several rows stands in each of them.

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
        with path.open("rb") as handle, warnings.catch_warnings():
            warnings.simplefilter("ignore")  # about styles
            # The read-only mode knows no merged cells, and only the other one gives formulas.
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
    except Exception as error:  # of many kinds: the file is no workbook, or damaged
        raise DatasetError(f"{path} is no Excel workbook: {error}", "save it as CSV in UTF-8") from error


def _rows(sheet: Any, formulas: Any, stale: bool) -> list[tuple[int, list[str]]]:
    formulas.reset_dimensions()  # some programs declare too small a range
    rows: dict[int, dict[int, str]] = {}
    for written in (cell for row in formulas.iter_rows() for cell in row if cell.value is not None):
        cell = sheet.cell(written.row, written.column)
        # A formula that gives an empty text has the type of a text.
        unknown = cell.data_type == "n" and (cell.value is None or (stale and cell.value == 0))
        text = Uncalculated(cell.coordinate) if written.data_type == "f" and unknown else _as_shown(cell)
        if text:
            rows.setdefault(cell.row, {})[cell.column] = text
    for merged in sheet.merged_cells.ranges:
        text = rows.get(merged.min_row, {}).get(merged.min_col, "")
        for line in rows.keys() & range(merged.min_row, merged.max_row + 1):
            rows[line][merged.min_col] = text
    return [
        (line, [cells.get(column, "") for column in range(1, max(cells) + 1)]) for line, cells in rows.items()
    ]


def _as_shown(cell: Any) -> str:
    """The text of a cell: 1 for 1.0, 007 with its zeros, a day without its hour, a time as it was typed."""
    value, form = cell.value, cell.number_format.lower()
    if isinstance(value, datetime.datetime) and value.time() == datetime.time():
        value = value.date()
    if isinstance(value, datetime.time | datetime.timedelta) and "h" in form and "s" not in form:
        # Excel takes 1:30 for hours and minutes; who types it into a table of videos does not.
        if isinstance(value, datetime.timedelta) and not value.total_seconds() % 60:
            return "{}:{:02}".format(*divmod(round(value.total_seconds() / 60), 60))  # 25:10 is not a day
        return str(value).removesuffix(":00")
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if type(value) is int and not form.strip("0"):
        return str(value).zfill(len(form))
    return "" if value is None else str(value)
