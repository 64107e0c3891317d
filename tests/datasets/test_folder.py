from pathlib import Path

import pytest

from cocon.datasets.findings import check_videos, without_file
from cocon.datasets.manifest import glance
from cocon.datasets.registry import list_videos
from cocon.datasets.splits import check_labels
from cocon.errors import DatasetError
from tests.datasets.cases import dataset, put, refusal

GOOD = """\
video,label,split
walk/a.mp4,walk,train
walk/b.mp4,walk,test
run/c.mp4,run,train
run/d.avi,run,test
"""


def test_rows_become_videos(tmp_path: Path) -> None:
    videos = list_videos(dataset(tmp_path, GOOD))
    assert [video.id for video in videos] == ["run/c", "run/d", "walk/a", "walk/b"]
    assert videos[1].path == tmp_path / "run" / "d.avi"
    assert videos[1].splits == {"1": "test"}
    assert videos[1].group == "run/d"


def test_a_table_from_a_spreadsheet(tmp_path: Path) -> None:
    """Byte order mark, blanks, capitals, CRLF, other columns, a group column, 'val'."""
    rows = [
        "\ufeff Video , LABEL,Split,group,note",
        " a.mp4 ,walk,Train,g1,x",
        "b.mp4,walk,TEST,g2,",
        "c.mp4,,val,g3,",
        "",
    ]
    videos = list_videos(dataset(tmp_path, "\r\n".join(rows)))
    assert [(v.id, v.label, v.group, v.splits["1"]) for v in videos] == [
        ("a", "walk", "g1", "train"),
        ("b", "walk", "g2", "test"),
        ("c", "", "g3", "validation"),
    ]


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        ("video,label,split\n", "has no rows"),
        ("video,lable,split\na,b,train\n", "no column 'label'; rename the column 'lable'"),
        ("video,label,split\n,walk,train\n", "line 2: the column 'video' is empty"),
        ("video,label,split\na.mp4,walk,trian\n", "line 2: 'trian' is not a split"),
        (GOOD + "walk/a.avi,walk,train\n", "2 videos have the id 'walk/a'"),
        ("video,label,split\n.,walk,train\n", "line 2: '.' is not a file name"),
        ("video,label,split\n\n/,walk,train\n", "line 3: '/' is not a file name"),
        ("video,label,Label,split\na,b,c,train\n", "has 2 columns 'label'"),
        ("video,label,split\n\na, b.mp4,walk,train\n", "line 3: 4 cells, but the table has 3 columns"),
        (
            'video,label,split\n"a.mp4,walk,train\nb.mp4,walk,test\n',
            "line 2: a quotation mark is never closed",
        ),
        (GOOD + "x" * 140_000 + ",walk,train\n", "line 6: a cell has more than 131,072 characters"),
        (GOOD + "walk/e.mp4,,test\n", "line 6: the test video walk/e.mp4 has no label"),
        (GOOD + "walk/e.mp4,Walk,train\n", "has the labels 'Walk' and 'walk'"),
        (GOOD + "walk/a.mp4,walk,train\n", "2 videos have the id 'walk/a'"),
        (GOOD + "walk/e.mp4,#N/A,train\n", "line 6: the label '#N/A' is a spreadsheet's error"),
        (GOOD + "walk/e.mp4,#BEZUG!,train\n", "line 6: the label '#BEZUG!' is a spreadsheet's error"),
        ("a.mp4,walk,walk,train\n", "the first line of the table is a row: a.mp4,walk,walk,train"),
    ],
)
def test_one_sentence_says_what_is_wrong_and_one_what_to_do(
    tmp_path: Path, table: str, sentence: str
) -> None:
    with refusal(sentence):
        list_videos(dataset(tmp_path, table))


def test_folder_and_table_must_be_there(tmp_path: Path) -> None:
    settings = dataset(tmp_path, GOOD)
    settings.table.unlink()
    with pytest.raises(DatasetError, match="there is no table"):
        list_videos(settings)
    with pytest.raises(DatasetError, match="there is no folder"):
        list_videos(settings.model_copy(update={"videos": tmp_path / "no"}))


@pytest.mark.parametrize(
    ("written", "there", "sentence"),
    [
        ("walk/a.avi", "walk/a.mp4", "walk/a.avi (there is a.mp4)"),
        ("walk/A.mp4", "walk/a.mp4", "walk/A.mp4 (there is a.mp4)"),
        ("Walk/a.mp4", "walk/a.mp4", "Walk/a.mp4 (there is the folder {folder}/walk)"),
        ("walk/a.mp4", "run/a.mp4", "walk/a.mp4"),
    ],
)
def test_a_file_that_is_written_otherwise_is_named(
    tmp_path: Path, written: str, there: str, sentence: str
) -> None:
    put(tmp_path / there)
    settings = dataset(tmp_path, f"video,label,split\n{written},x,train\nb.mp4,x,test\n")
    (tmp_path / "b.mp4").touch()
    with pytest.raises(DatasetError, match="1 of 2 videos are missing") as error:
        check_videos("mine", settings, list_videos(settings), 0.05)
    assert error.value.message.endswith(f"{tmp_path}/{sentence.format(folder=tmp_path)}")
    assert "table" in error.value.hint


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        (GOOD + "jump/e.mp4,jump,test\n", "class 'jump' has 1 test video and no train video"),
        (GOOD + "jump/e.mp4,jump,train\njump/f.mp4,jump,train\n", "2 train videos and no test video"),
        ("video,label,split\na.mp4,walk,train\n", "no labelled test video"),
        ("video,label,split\na.mp4,,train\nb.mp4,x,test\n", "no labelled train video"),
        ("video,label,split\na.mp4,,train\nb.mp4,,train\n", "no labelled train video"),
    ],
)
def test_an_evaluation_needs_labels_and_pretraining_does_not(
    tmp_path: Path, table: str, sentence: str
) -> None:
    settings = dataset(tmp_path, table)
    videos = list_videos(settings)
    with refusal(sentence):
        check_labels(settings, videos)


def test_a_split_that_is_not_there_is_named(tmp_path: Path) -> None:
    settings = dataset(tmp_path, GOOD, splits=("1", "2"))
    with pytest.raises(DatasetError, match="no split '2'"):
        check_labels(settings, list_videos(settings))


def test_a_back_slash_may_belong_to_a_name(tmp_path: Path) -> None:
    (tmp_path / "a\\b.mp4").touch()
    table = "video,label,split\na\\b.mp4,x,train\na\\c.mp4,x,test\n"
    assert [video.id for video in list_videos(dataset(tmp_path, table))] == ["a/c", "a\\b"]


def test_labels_that_look_the_same_are_one_class(tmp_path: Path) -> None:
    """One has composed letters, one has not."""
    rows = "e.mp4,\u00e9,train\nf.mp4,e\u0301,test\n"
    labels = {video.label for video in list_videos(dataset(tmp_path, GOOD + rows))}
    assert labels == {"walk", "run", "\u00e9"}


def test_cells_after_the_last_column_may_be_empty(tmp_path: Path) -> None:
    """As spreadsheets leave them, with rows of commas."""
    videos = list_videos(dataset(tmp_path, "video,label,split,,\na.mp4,walk,train,,,\n,,,,\n"))
    assert [(video.id, video.label) for video in videos] == [("a", "walk")]


@pytest.mark.parametrize(
    ("written", "there"),
    [
        ("caf\u00e9.mp4", "cafe\u0301.mp4"),
        ("cafe\u0301/a.mp4", "caf\u00e9/a.mp4"),
        ("caf\udce9.mp4", "caf\u00e9.mp4"),
    ],
)
def test_a_file_is_found_in_any_form_of_its_letters(tmp_path: Path, written: str, there: str) -> None:
    """As macOS, Linux and Windows write them; the id is that of the table, whether there are files or not."""
    settings = dataset(tmp_path, f"video,label,split\n{written},x,train\n")
    (before,) = list_videos(settings)
    put(tmp_path / there)
    (video,) = list_videos(settings)
    assert (before.path, video.path) == (tmp_path / written, tmp_path / there)
    assert video.id == before.id == written.removesuffix(".mp4")


def test_a_link_that_leads_to_itself_is_missing_and_its_neighbours_are_not(tmp_path: Path) -> None:
    put(tmp_path / "walk" / "c.mp4", b"video")
    (tmp_path / "walk" / "a.mp4").symlink_to("b.mp4")
    (tmp_path / "walk" / "b.mp4").symlink_to("a.mp4")
    rows = "".join(f"walk/{name}.mp4,walk,train\n" for name in "abc")
    settings = dataset(tmp_path, f"video,label,split\n{rows}")
    videos = list_videos(settings)
    assert [video.id for video in without_file(videos)] == ["walk/a", "walk/b"]
    with pytest.raises(DatasetError, match="2 of 3 videos are missing"):
        check_videos("mine", settings, videos, 0.05)
    assert [glance(video.path).status for video in videos] == ["missing", "missing", ""]


def test_many_more_shards_than_videos(tmp_path: Path) -> None:
    assert len(list_videos(dataset(tmp_path, GOOD, shards=100))) == 4
    with pytest.raises(DatasetError, match="1,000 shards for 4 videos") as error:
        list_videos(dataset(tmp_path, GOOD, shards=1000))
    assert error.value.hint == "set shards to 1"
