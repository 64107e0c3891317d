"""The paths in a table give what its columns leave out."""

from pathlib import Path

import pytest

from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.labels.class_folders import folders_of_labels
from cocon.own.labels.for_model import ModelReader
from cocon.own.labels.for_training import TrainingReader
from cocon.own.tables.inputs import videos_from
from tests.datasets.cases import put
from tests.own.labels.projects import new_project

FOLDER = Path("videos")
TABLE = FOLDER / "table.csv"
FILES = ["golf/a.mp4", "golf/b.mp4", "wave/c.mp4", "wave/d.mp4"]
LABELS = ["golf", "golf", "wave", "wave"]
MODEL = ModelReader(classes=["golf", "wave"])


@pytest.fixture(autouse=True)
def videos(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in FILES:
        put(FOLDER / name, name)


def write_table(header: str, line: str) -> None:
    """Write a row for each file, whose ``line`` may have its path, stem, folder and person."""
    cells = [{"path": name, "stem": Path(name).stem, "folder": Path(name).parent} for name in FILES]
    lines = [line.format(**row, person="xy"[number % 2]) for number, row in enumerate(cells)]
    put(TABLE, "\n".join([header, *lines]).strip() + "\n")


@pytest.mark.parametrize(
    ("header", "line"),
    [
        ("", "{path}"),
        ("video,subject", "{path},{person}"),
        ("file_name,split", "/{path},train"),
        ("video,group", "{stem},{person}"),
        ("clip_name,clip_path", "{stem},/{path}"),
        ("file_name,path,label", "{path},/moved/videos/{path},{folder}"),
    ],
)
def test_every_entrance_gives_the_same_labels(header: str, line: str) -> None:
    write_table(header, line)
    of_run = list_videos(new_project(FOLDER, TABLE))
    of_fit = videos_from([TABLE], labels=TrainingReader())
    of_model = videos_from([TABLE], labels=MODEL)
    for listed in (of_run, of_fit, of_model):
        assert [video.path for video in listed] == [FOLDER / name for name in FILES]
        assert [video.label for video in listed] == LABELS


@pytest.mark.parametrize(
    ("header", "line", "sentence"),
    [
        ("video,Verhalten", "{path},{person}", "no column 'label'"),
        ("video,subject", "{path},{folder}", "no column 'label'"),
        ("clip,file,label", "{path},depth/{stem}.mp4,golf", "'clip' or 'file' may be meant"),
    ],
)
def test_the_run_asks_where_the_paths_do_not_tell(header: str, line: str, sentence: str) -> None:
    write_table(header, line)
    with pytest.raises(DatasetError, match=sentence):
        list_videos(new_project(FOLDER, TABLE))


@pytest.mark.parametrize(("classes", "labels"), [(["golf", "wave"], LABELS), (["1", "2"], list("1122"))])
def test_a_model_reads_numbers_as_its_training_did(classes: list[str], labels: list[str]) -> None:
    put(TABLE, "".join(f"{name} {number}\n" for name, number in zip(FILES, "1122", strict=True)))
    assert [video.label for video in videos_from([TABLE], labels=ModelReader(classes=classes))] == labels


def test_a_row_without_a_label_leaves_the_numbers_their_folders() -> None:
    put(TABLE, "video,label\ngolf/a.mp4,1\ngolf/b.mp4,\nwave/c.mp4,2\n")
    assert [video.label for video in videos_from([TABLE], labels=MODEL)] == ["golf", "", "wave"]


def test_a_model_takes_no_labels_from_other_folders() -> None:
    write_table("video", "{path}")
    assert not any(video.label for video in videos_from([TABLE], labels=ModelReader(classes=["run", "sit"])))


def test_one_corrected_label_leaves_the_classes_their_folders() -> None:
    pairs = 6 * [("1", "golf"), ("2", "wave")]
    assert folders_of_labels([*pairs, ("2", "golf")]) == {"1": "golf", "2": "wave"}
    assert folders_of_labels([*pairs, ("3", "golf")]) == {}
