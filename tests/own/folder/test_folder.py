from pathlib import Path

import pytest

from cocon.datasets.findings import check_videos, without_file
from cocon.datasets.manifest import glance
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from tests.datasets.cases import dataset, put, refusal

GOOD = """\
video,label,split
walk/a.mp4,walk,train
walk/b.mp4,walk,test
run/c.mp4,run,train
run/d.avi,run,test
"""
TWO_SPLITS = "video,label,split_2,group,split_1\na.mp4,walk,test,g1,train\n"


def test_rows_become_videos(tmp_path: Path) -> None:
    videos = list_videos(dataset(tmp_path, GOOD))
    assert [video.id for video in videos] == ["run/c", "run/d", "walk/a", "walk/b"]
    assert videos[1].path == tmp_path / "run" / "d.avi"
    assert videos[1].splits == {"1": "test"}
    assert videos[1].group == "run/d"


def test_a_table_from_a_spreadsheet(tmp_path: Path) -> None:
    """Byte order mark, blanks, capitals, CRLF, other columns, a group column, 'val', commas at the end."""
    header = "\ufeff Video , LABEL,Split,group,note,,"
    rows = [" a.mp4 ,walk,Train,g1,x,,,", "b.mp4,walk,TEST,g2,", "c.mp4,,val,g3,", ",,,,", ""]
    videos = list_videos(dataset(tmp_path, "\r\n".join([header, *rows])))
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
        (GOOD + "walk/a.mp4,walk,train\n", "a.mp4 is listed 2 times"),
        ("a.mp4\nb.mp4\n", "lists videos without labels"),
        (TWO_SPLITS + "x.mp4,walk,tset,g9,train", "line 3: 'tset' is not a split"),
        (TWO_SPLITS + "x.mp4,,test,g9,train", "line 3: the test video x.mp4 has no label"),
        ("video,label,split_1,split_3\na.mp4", "the column 'split_3' and no column 'split_2'"),
        ("video,label,split_2\na.mp4", "the column 'split_2' and no column 'split_1'"),
        ("video,label,split_0,split_1\na.mp4", "has the column 'split_0'"),
        ("video,label,split,split_1\na.mp4", "has the columns 'split' and 'split_1'"),
        ("video,label,split_1,Split 01\na.mp4", "has two columns of one split"),
        ("video,lable,split_1,split_2\na.mp4", "no column 'label'; rename the column 'lable'"),
        ("video,label,splitt\na.mp4", "no column 'split'; rename the column 'splitt'"),
        (GOOD + "walk/e.mp4,#N/A,train\n", "line 6: the label '#N/A' is a spreadsheet error"),
        (GOOD + "walk/e.mp4,#BEZUG!,train\n", "line 6: the label '#BEZUG!' is a spreadsheet error"),
        ("a.mp4,walk,walk,train\n", "table.csv is a data row: a.mp4,walk,walk,train"),
    ],
)
def test_a_table_that_is_wrong_gets_a_sentence_and_a_hint(tmp_path: Path, table: str, sentence: str) -> None:
    with refusal(sentence):
        list_videos(dataset(tmp_path, table))


def test_a_group_is_written_in_one_way(tmp_path: Path) -> None:
    with refusal("has the groups 'G1' and 'g1'", hint="write one group in one way everywhere"):
        list_videos(dataset(tmp_path, TWO_SPLITS + "x.mp4,walk,test,G1,train"))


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


def test_a_back_slash_may_belong_to_a_name(tmp_path: Path) -> None:
    (tmp_path / "a\\b.mp4").touch()
    table = "video,label,split\na\\b.mp4,x,train\na\\c.mp4,x,test\n"
    assert [video.id for video in list_videos(dataset(tmp_path, table))] == ["a/c", "a\\b"]


def test_labels_that_look_the_same_are_one_class(tmp_path: Path) -> None:
    """One has composed letters, one has not."""
    rows = "e.mp4,\u00e9,train\nf.mp4,e\u0301,test\n"
    labels = {video.label for video in list_videos(dataset(tmp_path, GOOD + rows))}
    assert labels == {"walk", "run", "\u00e9"}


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
    assert before.path == tmp_path / written
    assert video.path.samefile(tmp_path / there)  # on macOS, both forms name it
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
    with refusal("1,000 shards for 4 videos", hint="set shards to 1"):
        list_videos(dataset(tmp_path, GOOD, shards=1000))
