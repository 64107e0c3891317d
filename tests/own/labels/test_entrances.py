"""A table means the same to a project, to ``fit`` and to a finished model, also where it is untidy."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.label_sets import NONE
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.errors import ConfigError, DatasetError
from cocon.own.labels.for_model import ModelReader
from cocon.own.tables.inputs import listed_videos
from tests.own.labels.projects import fitted_on, new_project

TABLE = Path("labels.csv")
CLASSES = ["talk", "walk"]
Entrance = Callable[[], list[Video]]


class Frame:
    """As much of a DataFrame as is read. Its columns need not have names."""

    def __init__(self, rows: list[list[int]], columns: list[object]) -> None:
        self.rows = rows
        self.columns = columns

    def __array__(self, *_: object, **__: object) -> np.ndarray:
        return np.array(self.rows, object)


@pytest.fixture(autouse=True)
def clips(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in "abcd":
        Path(f"{name}.mp4").write_text(name)


def of_project() -> list[Video]:
    return list_videos(new_project(Path(), TABLE))


def of_fit() -> list[Video]:
    return fitted_on(TABLE)


def of_model(several: bool = False) -> list[Video]:
    return listed_videos(TABLE, labels=ModelReader(several=several, classes=CLASSES))


ENTRANCES = pytest.mark.parametrize("entrance", [of_project, of_fit, of_model])


def write(header: str, rows: str) -> None:
    TABLE.write_text("\n".join([header, *rows.split()]))


@ENTRANCES
@pytest.mark.parametrize("title", ["split", "Subset", "split_1"])
@pytest.mark.parametrize(
    ("cells", "roles"),
    [
        (["train", "train", "test", "none"], {"a": "train", "b": "train", "c": "test"}),
        (["Testing", "train", "train", ""], {"a": "test", "b": "train", "c": "train"}),
        (["test", "", "", "unused"], {"a": "test", "b": "train", "c": "train"}),
    ],
)
def test_the_split_is_obeyed(entrance: Entrance, title: str, cells: list[str], roles: dict[str, str]) -> None:
    write(f"video,label,{title}", "a.mp4,walk,{} b.mp4,talk,{} c.mp4,walk,{} d.mp4,talk,{}".format(*cells))
    assert {video.path.stem: video.splits["1"] for video in entrance() if video.splits["1"]} == roles


def test_fit_holds_out_clips_of_a_table_that_has_only_training_rows() -> None:
    write("video,label,split", "a.mp4,walk,train b.mp4,talk,train c.mp4,walk,train d.mp4,talk,train")
    assert {video.splits["1"] for video in of_fit()} == {"train", "test"}


def test_a_prediction_keeps_all_rows_and_a_column_of_the_user_is_no_split() -> None:
    write("video,label,split", "a.mp4,walk,none b.mp4,talk,none")
    assert len(listed_videos(TABLE)) == 2
    with pytest.raises(DatasetError, match="leaves out every row"):
        of_model()
    write("video,label,phase", "a.mp4,walk,none b.mp4,talk,baseline")
    assert [video.cells["phase"] for video in of_model()] == ["none", "baseline"]


def test_the_split_of_a_recording_stands_in_its_first_row() -> None:
    write("video,id,label,split", "a.mp4,x,walk,train b.mp4,x,, c.mp4,y,talk,none d.mp4,y,,")
    assert [(video.id, video.path.name.count(".mp4")) for video in of_model()] == [("x", 2)]


@ENTRANCES
@pytest.mark.parametrize(
    "row", ["a.mp4,walk", "./a.mp4,walk", "{}/a.mp4,walk", "a,walk", "a.mp4,", "Total,4"]
)
def test_a_further_row_adds_no_clip(entrance: Entrance, row: str) -> None:
    write("video,label", f"a.mp4,walk b.mp4,talk c.mp4,walk d.mp4,talk {row.format(Path.cwd())}")
    assert [video.label for video in entrance()] == ["walk", "talk", "walk", "talk"]


@ENTRANCES
@pytest.mark.parametrize(
    ("header", "rows", "message"),
    [
        ("video,label", "a.mp4,walk ./a.mp4,talk", "line 3: a.* 'talk' here and 'walk' in line 2"),
        ("video,label,split", "a.mp4,walk,train b.mp4,talk,tset", "line 3: 'tset' is not a split"),
        ("video,label,group", "a.mp4,walk,Ann b.mp4,talk,ann", "has the groups 'Ann' and 'ann'"),
        ("video,label,split", "a.mp4,walk,train a.mp4,walk,test", "line 3|listed 2 times"),
    ],
)
def test_contradictions_are_refused(entrance: Entrance, header: str, rows: str, message: str) -> None:
    write(header, rows)
    with pytest.raises(DatasetError, match=message):
        entrance()


@pytest.mark.parametrize("rows", ["a.mp4,walk a.mp4,talk", "b.mp4,walk a.mp4,walk;talk"])
def test_a_model_of_one_label_makes_no_class_of_two(rows: str) -> None:
    write("video,label", rows)
    with pytest.raises(DatasetError, match=r"line 3: .* several labels"):
        of_model()
    assert of_model(several=True)[-1].label == "talk;walk"


def test_two_spellings_of_a_class_are_one_label() -> None:
    write("video,label", "a.mp4,walk a.mp4,Walk")
    assert [video.label for video in of_model()] == ["walk"]


def test_equal_files_are_scored_once_or_not_at_all_if_their_labels_differ() -> None:
    Path("e.mp4").write_text("a")
    Path("f.mp4").symlink_to("b.mp4")
    write("video,label", "a.mp4,walk b.mp4,talk c.mp4,talk e.mp4,walk f.mp4,walk")
    assert ModelReader(classes=CLASSES).of_videos(of_model()) == ["walk", None, "talk", None, None]


def test_a_later_table_of_a_fit_may_show_several_labels() -> None:
    write("video,label", "a.mp4,none b.mp4,walk")
    Path("more.csv").write_text("video,label\nc.mp4,walk;talk\nd.mp4,talk")
    videos = fitted_on(iter([TABLE, "more.csv"]))
    assert [video.label for video in videos] == [NONE, "walk", "talk;walk", "talk"]


@pytest.mark.parametrize("sign", "\u3001\uff0c\uff1b\u30fb\u060c")
def test_labels_are_separated_by_the_signs_of_other_keyboards(sign: str) -> None:
    write("video,label", f"a.mp4,walk b.mp4,talk c.mp4,walk{sign}talk d.mp4,walk")
    for videos in (of_project(), of_fit(), of_model(several=True)):
        assert [video.label for video in videos] == ["walk", "talk", "talk;walk", "walk"]
    write("video,label", f"a.mp4,walk b.mp4,walk c.mp4,up{sign}down d.mp4,up{sign}down")
    assert of_project()[-1].label == f"up{sign}down"


@pytest.mark.parametrize(
    ("classes", "titles", "cells"),
    [
        (["0", "1"], ["fall", "slide"], ["0", "0;1"]),
        (CLASSES, [0, 1], ["talk", "talk;walk"]),
        (CLASSES, ["Walk", "talk"], ["walk", "talk;walk"]),
        (CLASSES, ["walk", "eat"], ["walk", "walk"]),
    ],
)
def test_the_columns_of_a_matrix_count_by_name_or_else_by_position(
    classes: list[str], titles: list[object], cells: list[str]
) -> None:
    matrix = Frame([[1, 0], [1, 1]], titles)
    assert ModelReader(several=True, classes=classes).of_values(matrix, 2) == cells


def test_a_matrix_of_other_classes_is_refused() -> None:
    with pytest.raises(ConfigError, match="no column is named after a class"):
        ModelReader(several=True, classes=CLASSES).of_values(Frame([[1, 0]], ["fall", "slide"]), 1)
