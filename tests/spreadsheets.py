"""Tables as spreadsheets save them.

The folders of ``libreoffice/`` hold our own tables as LibreOffice Calc 7.4 has saved them again, in an
English and a German locale; ``libreoffice/save_again.sh`` makes them. :func:`save_again` imitates the rest.
"""

import csv
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

import openpyxl

LIBREOFFICE = Path(__file__).with_name("libreoffice")
#: The files that LibreOffice has saved, with a place for the name of our table.
SAVED_AGAIN = (
    "english/{}.csv",
    "english/{}.xlsx",
    "german/{}.csv",
    "german/{}.xlsx",
    "decimal_commas/{}.csv",
)

Row = dict[str, str]


def save_again(source: str | Path, target: str | Path, *changes: Callable[[Row], Row]) -> None:
    """Save a CSV file as another one or as a workbook, with some changes of each row."""
    rows = list(csv.DictReader(Path(source).read_text(encoding="utf-8-sig").splitlines()))
    for change in changes:
        rows = list(map(change, rows))
    lines = [list(rows[0]), *(list(row.values()) for row in rows)]
    if Path(target).suffix == ".xlsx":
        workbook = openpyxl.Workbook()
        for line in lines:
            workbook.active.append(line)
        workbook.save(target)
    else:
        with Path(target).open("w", newline="", encoding="utf-8") as file:
            csv.writer(file, quoting=csv.QUOTE_ALL).writerows(lines)


def rearranged(row: Row) -> Row:
    """Reverse the columns, and add one of notes."""
    return {"notes": "seen", **dict(reversed(row.items()))}


def with_local_dates(row: Row) -> Row:
    """Rewrite the date as a spreadsheet may, to the minute and without a zone."""
    cell = row["accepted_at"]
    return row | {"accepted_at": cell and f"{datetime.fromisoformat(cell):%d/%m/%Y %H:%M}"}


def as_saved_by_0_21(row: Row) -> Row:
    """Take the time of the answer out of the save."""
    return row | {"cocon_save": "/".join(row["cocon_save"].split("/")[:2])}


def changed(video: str, **cells: str) -> Callable[[Row], Row]:
    """Return the change that puts some cells into the rows of a video."""
    return lambda row: row | cells if Path(row["video"]).name == video else row
