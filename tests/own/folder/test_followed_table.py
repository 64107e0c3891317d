"""A table that is rewritten loses nothing, however it was saved."""

import csv
import io
import random
from pathlib import Path

import pytest

from cocon.errors import OutputError
from cocon.text.rewriting import SavedTable
from tests.own.folder.test_following import TABLE, VIDEOS, add, first_run, move, run

CLIPS = ["run/a", "run/b", "walk/c", "walk/d"]
PIECES = [",", ",,,,,,", ";", ";;;;;;", "\t", "|", '"', "'", "\n", "\r\n", "\r", " ", "ü", "€", "\f", "7"]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("seed", range(40))
def test_the_user_s_cells_outlast_moved_new_and_returning_clips(seed: int) -> None:
    rng = random.Random(seed)
    separator = rng.choice(",;\t|")
    encoding = rng.choice(["utf-8", "utf-8-sig", "utf-16", "utf-32", "cp1252"])
    quoting = rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL])
    line_end = rng.choice(["\r\n", "\n", "\r"])

    def text() -> str:
        return rng.choice(["", "nan", *(f"x{''.join(rng.choices(PIECES, k=k))}y" for k in (1, 3, 5))])

    def line(cells: list[str]) -> str:
        written = io.StringIO()
        csv.writer(written, delimiter=separator, quoting=quoting).writerow(cells)
        return written.getvalue()[:-2] + line_end

    def saved() -> list[list[str]]:
        # With its first letter outside ASCII, a table gains a byte order mark.
        with TABLE.open(newline="", encoding="utf-8-sig" if encoding == "utf-8" else encoding) as file:
            return list(csv.reader(file, delimiter=separator))

    first_run(CLIPS)
    header, *rows = csv.reader(TABLE.read_text().splitlines())
    header += rng.choices(["", "note", text(), text()], k=4)
    heading = rng.choice([[header], [["Week 1", text()], [], header]])
    a, b, c, d = ([*row, text(), text(), text(), text()] for row in rows)
    TABLE.write_bytes("".join(map(line, [*heading, a, b, c, d])).encode(encoding))

    move("walk/d.mp4", "walk/d2.mp4")
    d[0] = "walk/d2.mp4"
    (VIDEOS / "run/b.mp4").rename("aside")
    run()
    assert saved() == [*heading, a, c, d]
    assert TABLE.read_bytes().startswith("".join(map(line, [*heading, a, c])).encode(encoding))

    Path("aside").rename(VIDEOS / "run/b.mp4")
    add("walk/e")
    run()
    assert saved() == [*heading, a, b, c, d, ["walk/e.mp4", "walk", "train", "walk/e", "", "", "", ""]]


def test_a_table_that_would_be_misread_is_not_written(monkeypatch: pytest.MonkeyPatch) -> None:
    first_run(CLIPS)
    before = TABLE.read_bytes()
    add("walk/e")
    monkeypatch.setattr(SavedTable, "_formatted", lambda _, cells: ";".join(cells))
    with pytest.raises(OutputError, match="is left as it is"):
        run()
    assert TABLE.read_bytes() == before
