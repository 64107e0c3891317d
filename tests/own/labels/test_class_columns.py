"""Columns of 0 and 1 whose titles may mean something else than a class."""

from pathlib import Path

import pytest

from cocon.config.schema import Columns
from cocon.errors import DatasetError
from cocon.own.labels.for_training import TrainingReader


def labels(folder: Path, titles: str, marks: str, *named: str) -> list[str]:
    rows = [f"{number}.mp4,{','.join(row)}" for number, row in enumerate(marks.split())]
    (folder / "labels.csv").write_text("\n".join([f"video,{titles}", *rows]))
    with TrainingReader(Columns(label=named)).open(folder / "labels.csv", [folder]) as table:
        return [row["label"] for row in table.peek().values()]


def test_trains_are_a_class_if_they_cannot_be_the_split(tmp_path: Path) -> None:
    assert labels(tmp_path, "train,bus,car", "100 010 001") == ["train", "bus", "car"]
    assert labels(tmp_path, "bus,Train", "01 10") == ["Train", "bus"]
    assert labels(tmp_path, "train,test,bus,car", "1010 0101") == ["bus", "car"]
    assert labels(tmp_path, "is_train,bus,car", "110 001") == ["bus", "car"]


@pytest.mark.parametrize(
    ("titles", "marks"), [("train,bus,car", "100 110 001"), ("gesture,talk", "10 11 01")]
)
def test_a_title_of_two_meanings_is_asked_about(tmp_path: Path, titles: str, marks: str) -> None:
    classes = titles.split(",")
    with pytest.raises(DatasetError, match=f"the column '{classes[0]}' may mark a class") as refusal:
        labels(tmp_path, titles, marks)
    assert " ".join(f"--column label={name}" for name in classes) in refusal.value.hint
    assert labels(tmp_path, titles, marks, *classes)[0] == classes[0]
