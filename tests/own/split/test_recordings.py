"""Ranges, unusual videos, several labels, workbooks, and copies in the split of a folder."""

import datetime
import re
import shutil
import zipfile
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cocon.datasets.findings import check_videos
from cocon.datasets.manifest import Video, read_manifest, write_manifest
from cocon.datasets.ranges import overlapping
from cocon.datasets.registry import list_videos
from cocon.files import from_spreadsheet_cell, spreadsheet_cell
from cocon.own.tables.inputs import videos_from
from cocon.text.times import parse_time
from cocon.video import Span
from tests.datasets.cases import dataset, put, refusal, section, zipped
from tests.video_files import write

SPANS = st.lists(st.tuples(st.integers(0, 30), st.integers(1, 9)), max_size=6)


def video(path: Path, seed: int = 0, frames: int = 50) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    write(path, list(np.random.default_rng(seed).integers(0, 256, (frames, 32, 32, 3), np.uint8)), "mpeg4")


@given(st.integers(0, 10**8))
def test_every_form_of_a_time_gives_its_seconds(ms: int) -> None:
    minutes, rest = ms // 60_000, f"{ms % 60_000 / 1000:06.3f}"
    for text in (str(ms / 1000), f"{minutes}:{rest}", f"{minutes // 60}:{minutes % 60:02}:{rest}"):
        assert parse_time(text) == parse_time(text.replace(".", ",")) == pytest.approx(ms / 1000)


@given(SPANS, SPANS)
def test_overlaps_are_those_of_all_pairs(first: list, second: list) -> None:
    a, b = (
        [Video(str(n), "v", "", "", {}, span=Span(s, s + d)) for n, (s, d) in enumerate(side)]
        for side in (first, second)
    )
    expected = {str(n) for n, (s, d) in enumerate(first) if any(t < s + d and s < t + e for t, e in second)}
    assert {one.id for one, _ in overlapping(a, b)} == expected


@given(st.text("'=+-@1a."))
def test_an_escaped_cell_reads_back(text: str) -> None:
    assert not spreadsheet_cell(text).startswith(("=", "+", "@"))
    assert from_spreadsheet_cell(spreadsheet_cell(text)) == text


@pytest.mark.parametrize(
    ("columns", "cells"),
    [
        ("start,end", "0.4,1.2"),
        ("Start Time (s),End Time (s)", "0:00.4,0:00:01.2"),
        ("onset,offset", '"0,4","1,2"'),
        ("begin,duration", "0.4,0.8"),
        ("start_ms,stop_ms", "400,1200"),
        ("start_frame,end_frame", "10,30"),
    ],
)
def test_a_row_is_a_range(tmp_path: Path, columns: str, cells: str) -> None:
    video(tmp_path / "a.mp4")
    own = dataset(tmp_path, f"video,label,split,{columns}\na.mp4,x,train,{cells}\n")
    (found,) = list_videos(own)
    assert (found.group, found.span) == ("a", pytest.approx((0.4, 1.2)))
    write_manifest(tmp_path / "m.csv", [found])
    assert read_manifest(tmp_path / "m.csv") == [found]
    assert [each.span for each in videos_from([own.table])] == [found.span]


@pytest.mark.parametrize(
    ("row", "sentence"),
    [
        ("x,test,1.5,1.2", "line 3: 'end' (1.2) is not after 'start' (1.5)"),
        ("x,test,1,9", "line 3: 9 s is beyond the end"),
        ("x,test,soon,2", "line 3: 'soon' in the column 'start' is not a time"),
        ("x,test,0.5,2", "a@0.000-1.000 (train) overlaps a@0.500-2.000 (test)"),
        ("y,train,0,1", "has several labels, 'y' here and 'x' in line 2"),
        ("x;y,train,1,2", "line 3: 'x;y' is several labels"),
        ("nan,test,1,2", "line 3: the test video a.mp4 has no label"),
    ],
)
def test_a_wrong_row_is_named(tmp_path: Path, row: str, sentence: str) -> None:
    video(tmp_path / "a.mp4")
    own = dataset(tmp_path, f"video,label,split,start,end\na.mp4,x,train,0,1\na.mp4,{row}\n")
    with refusal(sentence):
        check_videos("mine", own, list_videos(own), 0)


def test_nothing_vanishes_from_a_folder(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "cocon")
    for name in ("a/1.mp4", "a/2.h264", "a/notes.txt", "b/c.1/1.jpg", "b/c.1/2.jpg", "b/3.mp4"):
        put(tmp_path / name, b"x")
    videos = list_videos(section("folder", videos=tmp_path))
    assert [each.id for each in videos] == ["a/1", "a/2", "b/3", "b/c.1"]
    assert "1 file is left out" in caplog.text


def test_copies_stay_on_one_side(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / ".cache"))
    caplog.set_level("INFO", "cocon")
    for seed in range(8):
        video(first := tmp_path / "ab"[seed % 2] / f"{seed}.mp4", seed, 10)
        shutil.copy(first, first.with_stem(str(10 + seed)))
    videos = list_videos(section("folder", videos=tmp_path))
    assert len({(each.id[-1], each.group, each.splits["1"]) for each in videos}) == 8
    assert {each.label for each in videos if each.splits["1"] == "test"} == {"a", "b"}
    assert [line for line in caplog.messages if line.startswith("read ")] == ["read 8 of 8 videos"]


def test_a_workbook_gives_what_its_author_sees(tmp_path: Path) -> None:
    book = pytest.importorskip("openpyxl").Workbook()
    for row in (["video", "label", "split"], ["a.mp4", "x", "train"], ["b.mp4", None, "train"]):
        book.active.append(row)
    book.copy_worksheet(book.active).sheet_state = "hidden"
    book.active.merge_cells("B2:B3")
    book.save(path := tmp_path / "t.xlsx")
    own = section("folder", videos=tmp_path, table=path)
    assert [each.label for each in list_videos(own)] == ["x", "x"]
    book.active["C3"] = "=C2"
    book.save(path)
    with refusal("cell C3: the workbook holds a formula"):
        list_videos(own)


@pytest.mark.parametrize(
    ("value", "form", "seconds"),
    [
        (62.5, "General", 62.5),
        (datetime.time(0, 1, 2, 500_000), "mm:ss.0", 62.5),
        (datetime.time(1, 2, 3), "h:mm:ss", 3723),
        (datetime.time(1, 30), "h:mm", 90),  # typed as 1:30
        (datetime.time(0, 0), "h:mm", 0),
        (datetime.timedelta(hours=25, minutes=10), "[h]:mm", 1510),  # typed as 25:10
        (datetime.timedelta(hours=25, minutes=10), "[h]:mm:ss", 90_600),
        (datetime.timedelta(seconds=62), "[mm]:ss", 62),
    ],
)
def test_a_time_of_excel_is_read_as_shown(tmp_path: Path, value: object, form: str, seconds: float) -> None:
    book = pytest.importorskip("openpyxl").Workbook()
    for row in (["video", "label", "split", "start", "end"], ["a.mp4", "x", "train", value, 100_000]):
        book.active.append(row)
    book.active["D2"].number_format = form
    book.save(path := tmp_path / "t.xlsx")
    (found,) = list_videos(section("folder", videos=tmp_path, table=path))
    assert found.span == (seconds, 100_000)


def test_rows_beyond_the_declared_range_of_a_sheet_are_read(tmp_path: Path) -> None:
    book = pytest.importorskip("openpyxl").Workbook()
    for row in (["video", "label", "split"], ["a.mp4", "x", "train"], ["b.mp4", "y", "train"]):
        book.active.append(row)
    book.save(path := tmp_path / "t.xlsx")
    with zipfile.ZipFile(path) as archive:
        parts = {name: archive.read(name) for name in archive.namelist()}
    sheet = "xl/worksheets/sheet1.xml"
    parts[sheet], count = re.subn(rb'(?<=<dimension ref=")A1:C3', b"A1:B2", parts[sheet])
    assert count == 1
    found = list_videos(section("folder", videos=tmp_path, table=put(path, zipped(parts))))
    assert [(each.id, each.label) for each in found] == [("a", "x"), ("b", "y")]
