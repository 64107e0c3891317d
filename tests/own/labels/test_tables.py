"""Tables that give a clip several labels, and others that could be misread."""

import random
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from scipy.sparse import csr_array

from cocon.config.schema import FolderDataset
from cocon.datasets.findings import check_videos
from cocon.datasets.label_counts import classes_by_split
from cocon.datasets.label_sets import NONE, labels_in
from cocon.datasets.manifest import Video, write_manifest
from cocon.datasets.registry import list_videos
from cocon.errors import ConfigError, DatasetError
from cocon.own.labels.doubts import doubtful_labels, notes_on_reading
from cocon.own.labels.values import label_sets_per_video
from cocon.own.setup.new_table import write_table_of_given
from cocon.own.split.dealing import groups_to_test
from cocon.own.tables.table_survey import sign_of_several_labels
from cocon.own.tables.unobeyed import refuse_unobeyed
from cocon.video import Span

CHARADES = """id,subject,scene,actions,length
a,S1,Hall,c092 11.90 21.20;c147 0.00 12.60,24.8
b,S1,Hall,c092 0 1,9
c,S2,Hall,,9"""


def dataset(folder: Path, table: str, **keys: Any) -> FolderDataset:
    (folder / "videos").mkdir(exist_ok=True)
    for name in "abc":
        (folder / "videos" / f"{name}.mp4").write_text(name)
    (folder / "labels.csv").write_text(table + "\n")
    paths = {"videos": folder / "videos", "table": folder / "labels.csv"}
    return FolderDataset(
        kind="folder", recipe="small", shards=1, auto_split=True, use_unlabelled=True, **paths, **keys
    )


def labels(settings: FolderDataset) -> list[str]:
    return [video.label for video in list_videos(settings)]


@pytest.mark.parametrize(
    "table",
    [
        "video,label\na.mp4,walk; talk\nb.mp4,walk\nc.mp4,none",
        "video,labels\na.mp4,walk|talk|walk\nb.mp4,walk;\nc.mp4,-",
        'video,label\na.mp4,"walk, talk"\na.mp4,talk\nb.mp4,walk\nc.mp4,None',
        "video,label\na.mp4,\"['walk', 'talk']\"\nb.mp4,['walk']\nc.mp4,[]",
        "video,label\na.mp4,walk\nb.mp4,walk\na.mp4,talk\nc.mp4,none of the classes",
        "video,walk,talk,note\na.mp4,1,1,dark\nb.mp4,1,0,\nc.mp4,0,0,",
        "file;walk;talk;is_test\na.mp4;TRUE;x;0\nb.mp4;1.0;;1\nc.mp4;no;FALSE;1",
    ],
)
def test_labels_are_read_as_people_write_them(tmp_path: Path, table: str) -> None:
    assert sign_of_several_labels(dataset(tmp_path, table)).startswith("Line ")
    assert labels(dataset(tmp_path, table, multi_label=True)) == ["talk;walk", "walk", NONE]


@pytest.mark.parametrize(
    ("table", "columns", "expected"),
    [
        (CHARADES, {}, ["c092;c147", "c092", NONE]),
        ("a.mp4 3 12\nb.mp4 3\nc.mp4 0", {"separator": "space"}, ["12;3", "3", "0"]),
        ('video,label\na.mp4,"[1, 0, 1]"\nb.mp4,[0 1 0]\nc.mp4,"[0, 0, 0]"', {}, ["0;2", "1", NONE]),
        ('video,label\na.mp4,"cut, then stir;I/O"\nb.mp4,I/O', {}, ["I/O;cut, then stir", "I/O", ""]),
        (
            "video,verb,noun\na.mp4,cut,onion\nb.mp4,cut,",
            {"label": ["verb", "noun"]},
            ["cut;onion", "cut", ""],
        ),
        (
            "video,sit down,talk\na.mp4,1,1\nb.mp4,1,0\nc.mp4,0,0",
            {"separator": "space"},
            ["sit down;talk", "sit down", NONE],
        ),
        ("video,label\na.mp4,a;b\nb.mp4,", {"empty": "none"}, ["a;b", NONE, ""]),
    ],
)
def test_further_forms(tmp_path: Path, table: str, columns: dict[str, Any], expected: list[str]) -> None:
    assert labels(dataset(tmp_path, table, multi_label=True, columns=columns)) == expected


@pytest.mark.parametrize(
    ("table", "expected"),
    [
        ("video,label\na.mp4,walk talk\nb.mp4,walk\nc.mp4,talk", ["walk talk", "walk", "talk"]),
        ("video,label,dark,far\na.mp4,none,1,1\nb.mp4,walk,0,1\nb.mp4,walk,0,1", ["none", "walk", ""]),
        ("video,walk,talk\na.mp4,1,0\nb.mp4,0,1\nc.mp4,,", ["walk", "talk", ""]),
    ],
)
def test_a_table_of_single_classes_stays_one(tmp_path: Path, table: str, expected: list[str]) -> None:
    assert not sign_of_several_labels(dataset(tmp_path, table))
    assert labels(dataset(tmp_path, table)) == expected


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ("video,label\na.mp4,walk;talk\nb.mp4,Walk", "the labels 'Walk' and 'walk'"),
        (
            "video,label,split\na.mp4,walk,train\na.mp4,talk,test",
            "line 3: a has another split than in line 2",
        ),
        ("video,label\na.mp4,none\na.mp4,walk", "line 3: a has a label in one row, and none in another"),
        ("video,walk,talk\n" + 5 * "a.mp4,1,1\n" + "b.mp4,1,?", "line 7: the class 'talk' has '\\?'"),
    ],
)
def test_contradictions_are_refused(tmp_path: Path, table: str, message: str) -> None:
    with pytest.raises(DatasetError, match=message):
        labels(dataset(tmp_path, table, multi_label=True))


@pytest.mark.parametrize(("keys", "count"), [({}, 9), ({"folds": 3}, 12)])
def test_labels_are_tested_although_no_combination_recurs(
    tmp_path: Path, keys: dict[str, Any], count: int
) -> None:
    rows = [f"{verb}{noun}.mp4,{verb};{noun}" for verb in "klmnop" for noun in "uvwxyz"]
    videos = list_videos(dataset(tmp_path, "\n".join(["video,label", *rows]), multi_label=True, **keys))
    tested = [video.label for video in videos if video.splits["1"] == "test"]
    assert len(tested) == count
    assert set(labels_in(*tested)) > set("klmnop")


@pytest.mark.parametrize("seed", range(5))
def test_a_quarter_of_the_groups_is_tested_however_rare_the_labels_are(tmp_path: Path, seed: int) -> None:
    chance = random.Random(seed)
    groups = chance.randint(10, 50)
    names = [f"l{number}" for number in range(chance.randint(30, 157))]
    weights = [1 / rank for rank in range(1, len(names) + 1)]
    cells = [";".join(chance.choices(names, weights, k=3)) for _ in range(200)]
    rows = [f"{number}.mp4,{cell},p{number % groups}" for number, cell in enumerate(cells)]
    settings = dataset(tmp_path, "\n".join(["video,label,group", *rows]), multi_label=True)
    videos = list_videos(settings)
    assert len({video.group for video in videos if video.splits["1"] == "test"}) == round(groups / 4)

    of_fit = write_table_of_given(dataset(tmp_path, "", columns={"separator": ";"}), videos)
    assert len({video.group for video in of_fit if video.splits["1"] == "test"}) == round(groups / 4)


def test_known_groups_keep_their_side() -> None:
    assert groups_to_test("abcdefgh", 8 * [("x", "y")]) == {"g", "h"}
    sides = {"a": True, "g": False, "h": False}
    assert groups_to_test("abcdefgh", 8 * [("x", "y")], sides=sides) == {"a", "f"}


@pytest.mark.parametrize("span", [None, Span(0.1, 2.0)])
def test_a_fit_of_the_same_clips_keeps_its_split(tmp_path: Path, span: Span | None) -> None:
    settings = dataset(tmp_path, "", columns={"separator": ";"})

    def tested(cell: str) -> list[str]:
        videos = [Video(name, tmp_path / f"{name}.mp4", cell, f"p{name}", {}, span=span) for name in "abcd"]
        return [video.id for video in write_table_of_given(settings, videos) if video.splits["1"] == "test"]

    assert tested("=x;y") == ["d"]
    assert settings.table
    settings.table.write_text(settings.table.read_text().replace("train,pa", "test,pa"))
    assert tested("=x;y") == ["a", "d"]
    assert tested("x;z") == ["d"]


def test_ranges_keep_the_side_of_their_recording(tmp_path: Path) -> None:
    rows = [(f"{name}.mp4,x;y,{start},{start + 1}", name in "ab") for name in "abcd" for start in (0, 1)]
    with_split = "\n".join(f"{row},{'test' if is_tested else 'train'}" for row, is_tested in rows)
    keys = {"multi_label": True, "known_files": tmp_path / "known_files.json"}
    former = dataset(tmp_path, f"video,label,start,end,split\n{with_split}", **keys)
    (former.videos / "d.mp4").write_text("d")
    write_manifest(tmp_path / "manifest.csv", list_videos(former))
    today = dataset(tmp_path, "\n".join(["video,label,start,end", *(row for row, _ in rows)]), **keys)
    assert [video.splits["1"] == "test" for video in list_videos(today)] == [tested for _, tested in rows]


def test_a_class_that_is_called_like_the_column_of_labels(tmp_path: Path) -> None:
    table = "video,speech,gesture,laugh\na.mp4,1,0,0\nb.mp4,0,1,0\nc.mp4,0,0,1"
    assert labels(dataset(tmp_path, table)) == ["speech", "gesture", "laugh"]
    assert labels(dataset(tmp_path, table.replace("gesture", "class"))) == ["0", "1", "0"]


def test_directions_are_no_region(tmp_path: Path) -> None:
    settings = dataset(tmp_path, "video,left,right,top,bottom\na.mp4,1,0,0,0\nb.mp4,0,1,0,0\nc.mp4,0,0,1,0")
    refuse_unobeyed(settings)
    assert labels(settings) == ["left", "right", "top"]


def test_ranges_of_one_second_are_no_classes(tmp_path: Path) -> None:
    settings = dataset(tmp_path, "video,start,end,walk,talk\na.mp4,0,1,1,0\nb.mp4,0,1,0,1")
    assert [(video.label, video.span) for video in list_videos(settings)] == [
        ("walk", (0, 1)),
        ("talk", (0, 1)),
    ]


def test_of_many_labels_only_the_extremes_are_counted(tmp_path: Path) -> None:
    cell = ";".join(f"l{number}" for number in range(1000))
    videos = list_videos(
        dataset(tmp_path, f"video,label\na.mp4,{cell}\nb.mp4,l7\nc.mp4,l7", multi_label=True)
    )
    text = " ".join(classes_by_split(videos, multi_label=True).split())
    assert text.startswith("class train/test: l7 2/1, l0 1/0,")
    assert "980 more that `cocon data check` lists" in text


def test_observers_who_disagree_give_no_second_label(tmp_path: Path) -> None:
    table = "video,rater,label\na.mp4,A,walk\na.mp4,B,talk\nb.mp4,B,eat"
    assert not sign_of_several_labels(dataset(tmp_path, table))
    assert labels(dataset(tmp_path, table, columns={"reference": "A"})) == ["walk", "eat", ""]
    assert labels(dataset(tmp_path, table, columns={"observer": "rater"})) == ["talk", "eat", ""]
    with pytest.raises(DatasetError, match=r"there is no observer 'C'; .* names 'A', 'B'"):
        labels(dataset(tmp_path, table, columns={"reference": "C"}))
    assert labels(dataset(tmp_path, "video,label\na.mp4,walk", columns={"reference": "C"}))[0] == "walk"


@pytest.mark.parametrize(
    ("keys", "note"),
    [
        ({"multi_label": True}, "an empty cell is read as not labelled yet, for 1 clip"),
        ({"columns": {"empty": "none"}}, "--column empty is ignored"),
        ({"columns": {"unit": "ms"}}, "--column unit is ignored"),
    ],
)
def test_the_reading_is_told(tmp_path: Path, keys: dict[str, Any], note: str) -> None:
    settings = dataset(tmp_path, "video,label\na.mp4,walk\nb.mp4,", **keys)
    (said,) = notes_on_reading(settings, list_videos(settings))
    assert said.startswith(note)


@pytest.mark.parametrize(
    ("given", "warning"),
    [
        (2 * ["walk", "talk", "walk talk"], "add --column separator=space"),
        (2 * ["walk", "walk talk", "talk wave", "walk talk wave"], "add --column separator=space"),
        (2 * ["walk,talk", "sit,talk", "sit,eat", "walk,eat"], "add --column separator=,"),
        (2 * ["1.00", "1.14", "1.27"], "no quantity is predicted"),
        (2 * ["0.9 0.1", "0.2 0.8", "0.5 0.5"], "no quantity is predicted"),
        (["17", "23", "48"], "no quantity is predicted"),
        (["Ann", "Bob", "Cy", "Di", "Di"], "3 of 4 classes have only one clip"),
    ],
)
def test_labels_that_may_be_no_classes_get_a_warning(given: list[str], warning: str) -> None:
    (said,) = doubtful_labels(given)
    assert warning in said


def test_unknown_columns_may_each_hold_a_label(tmp_path: Path) -> None:
    with pytest.raises(DatasetError) as raised:
        labels(dataset(tmp_path, "video,verb,noun\na.mp4,cut,bread\nb.mp4,wash,cup"))
    assert raised.value.hint.endswith("label=noun, or several of these if a clip has a label in each")


def test_slips_among_several_labels_get_a_warning(tmp_path: Path) -> None:
    placeholder, rare = doubtful_labels([*2 * ["walk", "talk", "n/a"], "tlak"], multi_label=True)
    assert placeholder.endswith("if it stands for no label, write none")
    assert rare.startswith("only one clip has 'tlak'")
    settings = dataset(
        tmp_path, "video,label,group,note\na.mp4,talk,Ann\nb.mp4,walk, talk,Ben", multi_label=True
    )
    (said,) = notes_on_reading(settings, list_videos(settings))
    assert "line 3: the group 'talk' is also a label" in said


def test_a_group_on_both_sides_is_named_before_anything_is_computed(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    table = "video,label,split,group\na.mp4,walk,train,Ann\nb.mp4,talk,train,Ben\nc.mp4,walk,test,Ann"
    settings = dataset(tmp_path, table)
    check_videos("mine", settings, list_videos(settings), 0.0)
    assert "1 group is in train and test, 'Ann' (1 train, 1 test)" in caplog.text


@pytest.mark.parametrize(
    "classes",
    [
        ["0.0", "1.0", "2.0"],
        ["jump", "high jump", "long jump"],
        ["sit", "sit down", "lie down"],
        ["I/O", "on/off"],
    ],
)
def test_ordinary_classes_get_none(classes: list[str]) -> None:
    assert not list(doubtful_labels(2 * classes))


def test_labels_in_python() -> None:
    matrix = [[1, 0, 1], [0, 0, 0]]
    for y in (matrix, np.array(matrix, bool), np.array(matrix, float), csr_array(matrix)):
        assert label_sets_per_video(y, 2) == (["0;2", NONE], [0, 1, 2])
    assert label_sets_per_video([["b", "a"], [], None], 3) == (["a;b", NONE, ""], ["a", "b"])
    with pytest.raises(ConfigError, match="may only hold 0 and 1"):
        label_sets_per_video([[0.9, 0.1], [0.2, 0.8]], 2)
    with pytest.raises(ConfigError, match="has 3 columns, and the model 2 labels"):
        label_sets_per_video(matrix, 2, ["a", "b"])
