"""Tables as people, Windows and spreadsheets save them: the result of the clean one, or the true cause."""

from pathlib import Path

import pytest

from cocon.cli import main
from tests.datasets.cases import put, rows_in

CLEAN = """\
video,label,split
walking/a.mp4,walking,train
walking/b.mp4,walking,train
walking/c.mp4,walking,test
jumping/e.mp4,jumping,train
jumping/f.mp4,jumping,train
jumping/g.mp4,jumping,test
"""
ROWS = CLEAN.partition("\n")[2]


def check(folder: Path, table: bytes | None, name: str = "table.csv") -> tuple[int, list[dict[str, str]]]:
    """The exit status of ``cocon data check``, and the rows of the manifest that it writes."""
    for line in ROWS.splitlines():
        video = folder / "videos" / line.partition(",")[0]
        if not video.exists():
            put(video, line)
    section = f"kind: folder, recipe: r, shards: 1, videos: '{folder}/videos'"
    if table is not None:
        section += f", table: '{put(folder / name, table)}'"
    (folder / "config.yaml").write_text(
        f"datasets: {{mine: {{{section}}}}}\nrecipes: {{r: {{}}}}\nresults: '{folder}'\n"
    )
    output = folder / "checked.csv"
    config = ["--config", str(folder / "config.yaml"), "--output", str(output)]
    status = main(["data", "check", "mine", "--no-decode", *config])
    return status, rows_in(output) if output.exists() else []


@pytest.mark.parametrize(
    ("table", "understood"),
    [
        (CLEAN, ""),
        (CLEAN.replace(",", ";").replace("\n", "\r\n"), "table.csv: 6 rows, separated by ';'"),
        (CLEAN.replace(",", "\t"), "table.csv: 6 rows, separated by tabs"),
        (f"sep=,\r\n{CLEAN}", "table.csv: 6 rows from line 3"),
        (f"My videos\n\n{CLEAN}", "table.csv: 6 rows from line 4"),
        (
            CLEAN.replace("video,label,split", "filename,class,subset"),
            "6 rows; 'filename' is read as video; 'class' is read as label; 'subset' is read as split",
        ),
        (CLEAN.replace(",train", ",TRAINING").replace(",test", ",testing"), ""),
        (ROWS, "6 rows from line 1; there are no names of columns, they are read as video,label,split"),
        ("".join('"' + line.replace(",", '", "') + '"\n' for line in CLEAN.splitlines()), ""),
        (CLEAN.replace("/", "\\"), ""),
        (CLEAN.replace(",train", "\0,train"), ""),
    ],
)
def test_a_table_in_another_form_has_the_same_videos(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], table: str, understood: str
) -> None:
    expected = check(tmp_path, CLEAN.encode())
    capsys.readouterr()
    assert check(tmp_path, table.encode()) == expected
    assert expected[0] == 0
    assert len(expected[1]) == 6
    messages = capsys.readouterr().err
    assert understood in messages
    assert bool(understood) == bool(messages)


def test_a_workbook_has_the_same_videos(tmp_path: Path) -> None:
    openpyxl = pytest.importorskip("openpyxl")
    expected = check(tmp_path, CLEAN.encode())
    book = openpyxl.Workbook()
    for line in CLEAN.splitlines():
        book.active.append(line.split(","))
    book.save(tmp_path / "table.xlsx")
    assert check(tmp_path, (tmp_path / "table.xlsx").read_bytes(), "table.xlsx") == expected


def test_folders_may_be_the_classes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    status, rows = check(tmp_path, None)
    assert status == 0
    assert [(row["id"], row["label"], row["split_1"]) for row in rows] == [
        (f"{label}/{name}", label, role)
        for label, names in (("jumping", "efg"), ("walking", "abc"))
        for name, role in zip(names, ("train", "train", "test"), strict=True)
    ]
    assert "6 videos; 2 folders are classes; a quarter is tested" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        (
            CLEAN + "walking/../walking/a.mp4,walking,test\n",
            "split 1 leaks: the same content is in train and test, "
            "walking/a (train) is walking/../walking/a (test)",
        ),
        (
            CLEAN.replace("g.mp4,jumping", "g.mp4,Jump_ing"),
            "in several spellings: 'Jump_ing' = 'jumping'",
        ),
        (CLEAN.replace(",walking", ",1").replace(",jumping", ",1.0"), "in several spellings: '1' = '1.0'"),
        (CLEAN.replace(",jumping", ",#N/A"), "line 5: the label '#N/A' is a spreadsheet's error"),
        (CLEAN.replace(",jumping", ",Kämpfen"), "line 5: the label 'Kämpfen' is not written in UTF-8"),
        (CLEAN.replace(",test", ",val"), "no labelled test video; set 'evaluate_on: validation'"),
        (CLEAN.replace("c.mp4", "c.avi"), "videos/walking/c.avi (there is c.mp4)"),
        (CLEAN.replace("walking/c", "videos/walking/c"), "videos/walking/c.mp4)"),
    ],
)
def test_what_would_change_the_accuracies_is_said(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], table: str, sentence: str
) -> None:
    assert check(tmp_path, table.encode("cp1252"))[0] == 2
    output = capsys.readouterr()
    assert sentence in output.out + output.err
