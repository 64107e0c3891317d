"""Whoever follows the advice of a message about labels has the table read rightly."""

import re
import shlex
from argparse import Namespace
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import Columns, FolderDataset
from cocon.datasets.label_sets import NONE
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.commands.arguments import columns_of
from cocon.own.labels.for_model import ModelReader
from cocon.own.tables.inputs import listed_videos
from cocon.own.tables.table_survey import notes_on_table
from tests.own.labels.projects import new_project

TABLE = Path("labels.csv")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def read(**keys: Any) -> tuple[list[str], str]:
    """Return the labels of an existing project, and its error or its warnings but those on rare classes."""
    usual = {"kind": "folder", "recipe": "small", "shards": 1, "auto_split": True}
    settings = FolderDataset(videos=Path(), table=TABLE, **usual | keys)
    try:
        videos = list_videos(settings)
    except DatasetError as error:
        return [], f"{error.message}; {error.hint}"
    notes = [note for note in notes_on_table(settings, videos) if "too few to learn" not in note]
    return [video.label for video in videos], "\n".join(notes)


def options_in(message: str) -> dict[str, Any]:
    """Return the keys that the first run of ``--column`` options in a message sets."""
    options = re.search(r"(--column ('[^']*'|[^\s;]+) ?)+", message)
    assert options, message
    return columns_of(Namespace(column=shlex.split(options[0])[1::2]))


def write_cells(cells: list[str]) -> None:
    rows = [f'{number}.mp4,"{cell}"\n' for number, cell in enumerate(cells)]
    TABLE.write_text("".join(["video,label\n", *rows]))


@pytest.mark.parametrize("joint", [";", "|", ",", ", ", "+", " & ", "/", "\n", " ", " and "])
@pytest.mark.parametrize("keys", [{}, {"multi_label": True}, {"columns": {"separator": ";"}}])
def test_a_separator(joint: str, keys: dict[str, Any]) -> None:
    write_cells(["walk", "talk", f"walk{joint}talk", "eat"])
    labels, said = read(**keys)
    if said:
        labels, said = read(**keys | {"columns": options_in(said)})
    assert (labels, said) == (["walk", "talk", "talk;walk", "eat"], "")


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["a", "b", "c", "a|b", "b,c"], ["a", "b", "c", "a;b", "b;c"]),
        (["a", "b", "c", "a, b and c", "a and b"], ["a", "b", "c", "a;b;c", "a;b"]),
        (["a", "b", "a,b", "a,c"], ["a", "b", "a;b", "a;c"]),
        (["sit down", "I/O", "sit down|I/O"], ["sit down", "I/O", "I/O;sit down"]),
        (["['a']", "['b']"], ["a", "b"]),
        (["3,7", "3,9", "7,9"], ["3;7", "3;9", "7;9"]),
        (["3,17", "3,19", "17,19"], ["17;3", "19;3", "17;19"]),
    ],
)
def test_a_separator_among_harder_cells(cells: list[str], expected: list[str]) -> None:
    write_cells(cells)
    _, said = read()
    assert read(columns=options_in(said))[0] == expected


def test_semicolons_where_every_separator_would_tear_a_name() -> None:
    write_cells(["walk", "talk", "walk talk", "sit down"])
    _, said = read()
    assert "write a semicolon between them" in said
    write_cells(["walk", "talk", "walk;talk", "sit down"])
    assert read(columns=options_in(said)) == (["walk", "talk", "talk;walk", "sit down"], "")


def test_words_that_never_occur_apart_are_one_name() -> None:
    write_cells(["walk", "sit down", "walk sit down", "wave", "walk wave"])
    assert "'walk sit down', 'walk wave'; to learn the single labels, write a semicolon" in read()[1]


def test_combinations_as_classes() -> None:
    write_cells(["walk", "walk|talk"])
    assert "write 'literal_labels: true'" in read()[1]
    assert read(literal_labels=True)[0] == ["walk", "walk|talk"]


@pytest.mark.parametrize(
    ("table", "keys", "expected"),
    [
        ("video,label\na.mp4,walk\na.mp4,talk\nb.mp4,eat", {}, ["talk;walk", "eat"]),
        ("video,Verhalten\na.mp4,walk\nb.mp4,talk", {}, ["walk", "talk"]),
        ("Film,label\na,walk\nb,talk", {}, ["walk", "talk"]),
        ("video,class,category\na.mp4,walk,\nb.mp4,talk,", {}, ["walk", "talk"]),
        ("video,label\na.mp4,a;b\nb.mp4,", {"multi_label": True}, ["a;b", NONE]),
        (
            "video,speech,gesture\na.mp4,1,1\nb.mp4,0,1\nc.mp4,1,0",
            {},
            ["gesture;speech", "gesture", "speech"],
        ),
        ("video,bus,car,train\na.mp4,1,0,1\nb.mp4,0,1,0", {"multi_label": True}, ["bus;train", "car"]),
        ("video,solo,duet,group\na.mp4,1,0,1\nb.mp4,0,1,0", {"multi_label": True}, ["group;solo", "duet"]),
        ("video,a,b,c\na.mp4,1,0,Y\nb.mp4,0,1,N", {"multi_label": True}, ["a;c", "b"]),
    ],
)
def test_an_option_for_the_columns(table: str, keys: dict[str, Any], expected: list[str]) -> None:
    TABLE.write_text(table)
    _, said = read(**keys)
    labels, said = read(**keys, columns=options_in(said))
    assert labels == expected
    assert "--column" not in said


@pytest.mark.parametrize(
    ("table", "advice", "edited", "expected"),
    [
        ("video,label\na.mp4,a;b\nb.mp4,n/a", "write none", ("n/a", "none"), ["a;b", NONE]),
        ("video,label\na.mp4,none\na.mp4,a\nb.mp4,b", "delete the wrong row", ("a.mp4,none", ""), ["a", "b"]),
        ("video,label\na.mp4,a;b\nb.mp4,A", "in one way everywhere", ("A", "a"), ["a;b", "a"]),
        ("video,label,group\na.mp4,a,A\na.mp4,b,B", "the same in all rows", ("B", "A"), ["a;b"]),
        ("video,label,group\na.mp4,a,b\nb.mp4,b,", "by semicolons", ("a,b", "a;b,"), ["a;b", "b"]),
        ("video,a,b\n" + 5 * "a.mp4,1,1\n" + "b.mp4,1,?", "write 0 or 1", ("?", "0"), ["a;b", "a"]),
        ("a.mp4\nb.mp4\n", "'a.mp4 0'", ("\n", " 0\n"), ["0", "0"]),
        ("video\na.mp4", "'video,label', and a label after each", ("\na.mp4", ",label\na.mp4,a"), ["a"]),
    ],
)
def test_an_edit(table: str, advice: str, edited: tuple[str, str], expected: list[str]) -> None:
    TABLE.write_text(table)
    assert advice in read(multi_label=True)[1]
    TABLE.write_text(table.replace(*edited))
    assert read(multi_label=True) == (expected, "")


def test_the_classes_beside_a_column_that_counts() -> None:
    TABLE.write_text("video,a,b,persons\n" + "".join(f"{n}.mp4,1,{n % 2},{1 + n // 5}\n" for n in range(6)))
    assert "name the classes, each with --column label=NAME" in read(multi_label=True)[1]
    assert read(columns={"label": ["a", "b"]})[0] == 3 * ["a", "a;b"]


def test_a_header_above_several_columns_of_labels() -> None:
    rows = "a.mp4,3,7,train\nb.mp4,3,9,test\n"
    TABLE.write_text(rows)
    _, said = read()
    header = re.search(r"such as ([^\s;]+)", said)
    assert header
    TABLE.write_text(f"{header[1]}\n{rows}")
    assert read()[0] == ["3", "3"]
    assert read(columns=options_in(said)) == (["3;7", "3;9"], "")


def test_rows_of_labels_beside_numbers_that_are_no_times() -> None:
    Path("a.mp4").write_text("a")
    TABLE.write_text("video,label,votes\na.mp4,walk,3\na.mp4,talk,2")
    with pytest.raises(DatasetError) as raised:
        new_project(Path(), TABLE)
    columns = options_in(raised.value.hint.partition("the labels of one clip")[2])
    assert [video.label for video in list_videos(new_project(Path(), TABLE, columns=columns))] == [
        "talk;walk"
    ]


def evaluated(several: bool, **columns: Any) -> list[str | None]:
    Path("a.mp4").touch()
    reader = ModelReader(Columns().changed_by(columns), several, ["talk", "walk"])
    return reader.of_videos(listed_videos(TABLE, labels=reader))


def test_a_reference_for_an_evaluation() -> None:
    TABLE.write_text("video,rater,label\na.mp4,A,walk\na.mp4,B,talk")
    with pytest.raises(DatasetError) as raised:
        evaluated(False)
    assert evaluated(False, **options_in(raised.value.hint.replace("NAME", "B"))) == ["talk"]
    with pytest.raises(DatasetError, match="there is no observer 'C'"):
        evaluated(False, reference="C")


def test_the_reference_of_the_training_need_not_have_labelled_new_clips() -> None:
    Path("a.mp4").touch()
    TABLE.write_text("video,rater,label\na.mp4,A,walk\na.mp4,B,talk\nb.mp4,B,walk")
    reader = ModelReader(several=True, classes=["talk", "walk"], noted=Columns(reference="C"))
    assert reader.of_videos(listed_videos(TABLE, labels=reader)) == ["talk", "walk"]


@pytest.mark.parametrize("several", [False, True])
def test_the_column_of_an_evaluation(several: bool, caplog: pytest.LogCaptureFixture) -> None:
    TABLE.write_text("video,camera,Verhalten\na.mp4,left,Walk\nb.mp4,right,talk")
    with pytest.raises(DatasetError):
        evaluated(several)
    assert evaluated(several, **options_in(caplog.text)) == ["walk", "talk"]


def test_empty_and_unclear_cells_of_an_evaluation(caplog: pytest.LogCaptureFixture) -> None:
    TABLE.write_text("video,walk,talk\na.mp4,1,1\nb.mp4,,\nc.mp4,1,?")
    assert evaluated(True) == ["talk;walk", None, None]
    unclear, empty = caplog.messages
    assert unclear == "labels.csv, line 4: the class 'talk' has '?', which leaves out 1 video; write 0 or 1"
    assert evaluated(True, **options_in(empty)) == ["talk;walk", NONE, None]
    TABLE.write_text(TABLE.read_text().replace("?", "0"))
    assert evaluated(True, **options_in(empty)) == ["talk;walk", NONE, "walk"]
