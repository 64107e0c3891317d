"""One table in all the forms in which people, Windows and spreadsheets save it."""

import datetime
import logging
import sys
from pathlib import Path

import pytest

from cocon.errors import ConfigError, DatasetError
from cocon.text.decoding import read_lines, read_text
from cocon.text.lists import read_list
from cocon.text.tables import open_sheets, open_table
from cocon.text.words import look_alike

NAMES = {"a": (), "b": ("other b", "beta")}


def rows_of(path: Path, **how: bool) -> tuple[list[str], list[tuple[int, list[str]]]]:
    with open_table(path, NAMES) as table:
        table.need("a", "b")
        return table.columns, list(table.rows(**how))


def test_rows_know_the_line_on_which_they_begin(tmp_path: Path) -> None:
    path = tmp_path / "t.csv"
    path.write_bytes(b'\xef\xbb\xbfa,B ,c\r\n\r\n1,"x\r\ny"\r\n2\r\n , \r\nbad\xff,"""q"""\r\n3,4,,,\r\n')
    assert rows_of(path) == (
        ["a", "b", "c"],
        [(3, ["1", "x\r\ny", ""]), (5, ["2", "", ""]), (7, ["bad\udcff", '"q"', ""]), (8, ["3", "4", ""])],
    )
    with pytest.raises(DatasetError, match="line 3: fewer cells than columns"):
        rows_of(path, whole=True)


TEXT = "a,b\nü1,2\n3,4\n"


@pytest.mark.parametrize(
    ("content", "understood"),
    [
        (TEXT.encode(), ""),
        (TEXT.replace("\n", "\r").encode(), ""),
        (TEXT.encode("utf-16"), ""),
        (TEXT.encode("utf-16-le"), ""),
        (("\ufeff" + TEXT).encode("utf-16-be"), ""),
        (TEXT.encode("utf-32"), ""),
        (TEXT.replace(",", ", ").encode(), ""),
        (b'"a", "b"\n"\xc3\xbc1", "2"\n"3", "4"\n', ""),
        (b'a,"""b"""\n\xc3\xbc1,"""2"""\n3,"""4"""\n', ""),
        (TEXT.replace(",", ";").encode(), "t.csv: 2 rows, separated by ';'"),
        (TEXT.replace(",", "|").encode(), "t.csv: 2 rows, separated by '|'"),
        (TEXT.replace(",", "\t").encode("utf-16"), "t.csv: 2 rows, separated by tabs"),
        (b"sep=,\r\n" + TEXT.encode(), "t.csv: 2 rows from line 3"),
        (b"My, own; list\n\n;;\n" + TEXT.replace(",", ";").encode(), "from line 5, separated by ';'"),
        (TEXT.replace("b", "Other_B").encode(), "t.csv: 2 rows; 'Other_B' is read as b"),
    ],
)
def test_every_ordinary_form_gives_the_same_rows(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, content: bytes, understood: str
) -> None:
    caplog.set_level(logging.INFO, "cocon")
    (tmp_path / "t.csv").write_bytes(content)
    header, rows = rows_of(tmp_path / "t.csv")
    assert header == ["a", "b"]
    assert [[cell.strip() for cell in row] for _, row in rows] == [["ü1", "2"], ["3", "4"]]
    assert understood in caplog.text
    assert bool(understood) == bool(caplog.records)


@pytest.mark.parametrize(
    ("content", "sentence"),
    [
        (b"", "is empty"),
        (b"c,d\n1,2\n", r"has no column 'a' or 'b'; line 1 is: c,d"),
        (b"a,c\n1,2\n", r"has no column 'b'; line 1 is: a,c"),
        (b"a,bb\n1,2\n", r"has no column 'b'; rename the column 'bb'"),
        (b"a,beta,other b\n1,2\n", r"has no column 'b'; 'beta' or 'other b' may be meant"),
        (b"a;b\n1;2\na,b\n3,4\n", "has several tables: separated by ';' and separated by ','"),
        (b"a,b,A\n", "has 2 columns 'a'"),
        (b"a,b\n\n1,2,3\n", "line 3: 3 cells, but the table has 2 columns"),
        (b'a,b\n1,"2\n3,4\n', "line 2: a quotation mark is never closed"),
        (b"a,b\n1,2\n" + b"x" * 131_073 + b",1\n", "line 3: a cell has more than 131,072 characters"),
        (b'a,b\n"1"x,2\n', "line 2: ',' expected after"),
        (b"PK\3\4 is no workbook", "is not a valid Excel workbook"),
        (b"\xd0\xcf\x11\xe0", "is an Excel workbook in the old format, or has a password"),
        (bytes(range(9)) * 9 + bytes(99), "is not a text file"),
        ("a,b\n1,2\n".encode("utf-16")[:-1], "line 2: a character is cut"),
    ],
)
def test_what_is_no_such_table_is_said(tmp_path: Path, content: bytes, sentence: str) -> None:
    (tmp_path / "t.csv").write_bytes(content)
    with pytest.raises(DatasetError, match=sentence) as error:
        rows_of(tmp_path / "t.csv")
    assert error.value.hint


@pytest.mark.parametrize(
    ("line", "cells"),
    [
        ("x.mp4,walk;run", ["x.mp4", "walk;run"]),
        ("x.mp4\twalk;run", ["x.mp4", "walk;run"]),
        ("x.mp4;walk;1,5", ["x.mp4", "walk", "1,5"]),
    ],
)
def test_a_separator_within_cells_is_text(tmp_path: Path, line: str, cells: list[str]) -> None:
    (tmp_path / "t.csv").write_text(line)
    with open_sheets(tmp_path / "t.csv") as (sheet,):
        assert list(sheet.rows()) == [(1, cells)]
        assert sheet.table(NAMES).columns == cells


def test_a_workbook_is_read_from_the_sheet_with_the_table(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    openpyxl = pytest.importorskip("openpyxl")
    caplog.set_level(logging.INFO, "cocon")
    book = openpyxl.Workbook()
    book.active.append(["notes", "on the table"])
    sheet = book.create_sheet("Videos")
    for row in (["All", None], [], ["a", "B"], [1.0, "x"], [datetime.date(2024, 5, 1), 1.5], [None, None]):
        sheet.append(row)
    book.save(tmp_path / "t.xlsx")
    assert rows_of(tmp_path / "t.xlsx") == (["a", "b"], [(4, ["1", "x"]), (5, ["2024-05-01", "1.5"])])
    assert "t.xlsx: 2 rows from line 4, in the sheet 'Videos'" in caplog.text
    book.copy_worksheet(sheet).title = "Old"
    book.save(tmp_path / "t.xlsx")
    with pytest.raises(DatasetError, match="several tables: in the sheet 'Videos' and in the sheet 'Old'"):
        rows_of(tmp_path / "t.xlsx")


def test_what_workbooks_need_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "t.xlsx").write_bytes(b"PK\3\4")
    monkeypatch.setitem(sys.modules, "openpyxl", None)
    with pytest.raises(DatasetError, match="is an Excel workbook, and openpyxl is not installed") as error:
        rows_of(tmp_path / "t.xlsx")
    assert "[excel]" in error.value.hint
    assert "CSV" in error.value.hint


def test_text_is_unicode(tmp_path: Path) -> None:
    path = tmp_path / "t.txt"
    for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-32"):
        path.write_bytes("grün\n".encode(encoding))
        assert read_text(path) == "grün\n"
    path.write_bytes("a\ngrün\n".encode("latin-1"))
    with pytest.raises(ConfigError, match=r"t\.txt, line 2: a character is not in UTF-8"):
        read_text(path, ConfigError)


def test_a_stray_zero_at_the_start_makes_no_utf_16(tmp_path: Path) -> None:
    (tmp_path / "t.txt").write_bytes(b"\0time,temperature\r\n0.0,21.5\xb0\r\n")
    assert list(read_lines(tmp_path / "t.txt")) == ["\0time,temperature", "0.0,21.5°"]


def test_a_list_has_names_and_perhaps_numbers(tmp_path: Path) -> None:
    (tmp_path / "l.txt").write_text('a/b 1.avi 1\r\n\n  \n"a\\c.avi",2;\nd.avi\t0 \n3.avi\n')
    assert list(read_list(tmp_path / "l.txt")) == [
        (1, "a/b 1.avi", "1"),
        (4, "a/c.avi", "2"),
        (5, "d.avi", "0"),
        (6, "3.avi", ""),
    ]


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        ("High jump", "high_jump", True),
        ("1", "01.0", True),
        ("120", "1.2E+02", True),
        ("s01e02", "s10e01", False),
        ("take 1", "Take-01.0", True),
        ("e\u0301", "\u00e9", True),
        ("walk\u200b.", "ＷＡＬＫ", True),
        ("-1", "1", False),
        ("1.5", "15", False),
        ("c", "c++", False),
    ],
)
def test_spellings_of_one_word_look_alike(one: str, other: str, same: bool) -> None:
    assert (look_alike(one) == look_alike(other)) is same
