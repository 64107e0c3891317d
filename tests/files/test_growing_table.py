import resource
from pathlib import Path

import pytest

from cocon.errors import OutputError
from cocon.files.growing_table import GrowingTable

ROW = {"a": "3", "b": "=4"}


@pytest.mark.parametrize("end", ["", "\n", "\n5", '\n5,"cut'])
def test_a_second_start_keeps_the_whole_rows(end: str, tmp_path: Path) -> None:
    path = tmp_path / "rows.csv"
    path.write_text(f"a,b\n1,2{end}")
    GrowingTable(path, "ab").append([ROW])
    assert path.read_text() == "a,b\n1,2\n3,'=4\n"


def test_a_table_that_is_moved_away_begins_again(tmp_path: Path) -> None:
    path = tmp_path / "rows.csv"
    table = GrowingTable(path, "ab", is_ascii=False)
    table.append([ROW])
    moved = path.rename(tmp_path / "monday.csv")
    table.append([ROW])
    assert path.read_bytes() == moved.read_bytes() == "a,b\r\n3,'=4\r\n".encode("utf-8-sig")


def test_another_table_stays_as_it_is(tmp_path: Path) -> None:
    path = tmp_path / "rows.csv"
    path.write_text("video,label\nx")
    with pytest.raises(OutputError, match="other columns"):
        GrowingTable(path, "ab")
    assert path.read_text() == "video,label\nx"


def test_a_row_that_does_not_fit_leaves_nothing(tmp_path: Path) -> None:
    path = tmp_path / "rows.csv"
    path.write_text("a,b\n")
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (7, limits[1]))
    try:
        with pytest.raises(OSError, match=r"rows\.csv"):
            GrowingTable(path, "ab").append([ROW])
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert path.read_text() == "a,b\n"
