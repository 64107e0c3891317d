import tracemalloc
import zipfile
from datetime import time, timedelta
from pathlib import Path

import pytest

from cocon.text.workbooks import read_sheets

LATE = timedelta(hours=25, minutes=10)


@pytest.mark.parametrize(
    ("cells", "texts"),
    [
        ([(time(0, 1, 30), "h:mm"), (time(0, 2), "h:mm")], ["00:01:30", "00:02:00"]),
        ([(time(23, 50), "h:mm"), (LATE, "[h]:mm:ss")], ["23:50", "25:10"]),
        ([(time(1, 30), "h:mm"), (time(1, 2), "h:mm:ss")], ["1:30", "01:02:00"]),
    ],
)
def test_the_times_of_a_sheet_are_all_typed_or_all_true(tmp_path: Path, cells: list, texts: list) -> None:
    book = pytest.importorskip("openpyxl").Workbook()
    for column, (value, form) in enumerate(cells, 1):
        book.active.cell(1, column, value).number_format = form
    book.save(tmp_path / "t.xlsx")
    assert read_sheets(tmp_path / "t.xlsx") == {"Sheet": [(1, texts)]}


def test_empty_rows_with_a_format_take_no_memory(tmp_path: Path) -> None:
    openpyxl = pytest.importorskip("openpyxl")
    book = openpyxl.Workbook()
    book.active.append(["video", "label"])
    book.save(tmp_path / "plain.xlsx")
    empty = '<row r="{0}" ht="9"><c r="A{0}" s="0"/><c r="B{0}" s="0"></c></row><row r="{1}"/>'
    rows = "".join(empty.format(number, number + 1) for number in range(2, 60_000, 2))
    rows += "<row><c><v>7</v></c></row>"  # it has the number after that of the last empty one
    with (
        zipfile.ZipFile(tmp_path / "plain.xlsx") as plain,
        zipfile.ZipFile(tmp_path / "t.xlsx", "w") as padded,
    ):
        for name in plain.namelist():
            padded.writestr(name, plain.read(name).replace(b"</sheetData>", f"{rows}</sheetData>".encode()))
    tracemalloc.start()
    try:
        sheets = read_sheets(tmp_path / "t.xlsx")
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert sheets == {"Sheet": [(1, ["video", "label"]), (60_000, ["7"])]}
    assert peak_bytes < 20e6
