"""Random labels in every accepted form come back alike from every entrance.

``tests/inference/test_multi_label.py`` hands the same forms to a trained model.
"""

import ast
import random
from collections.abc import Iterable, Sequence
from pathlib import Path

import pytest

from cocon.config.schema import Columns
from cocon.datasets.check import count_table
from cocon.datasets.label_sets import NONE, labels_in
from cocon.datasets.manifest import Facts, Video
from cocon.datasets.registry import list_videos
from cocon.errors import DatasetError
from cocon.own.labels.folders import with_folder_labels, with_known_labels
from cocon.own.labels.for_model import ModelReader
from cocon.own.labels.values import label_sets_per_video
from cocon.own.tables.inputs import listed_videos
from tests.own.labels.forms import MATRICES, PRINTED, TABLES, VALUES, Labels, random_labels
from tests.own.labels.projects import fitted_on, new_project

#: Some are called like columns, and some are hard to quote.
NAMES = ["left", "sit down", "gesture", "action", "set", "start", "stop", "it's", "Kämpfen", "=1"]
FILES = [f"clip{number}.mp4" for number in range(10)]


@pytest.fixture(autouse=True)
def clips(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for file in FILES:
        Path(file).write_text(file)


def by_file(videos: Sequence[Video], cells: Iterable[str | None] | None = None) -> Labels:
    cells = [video.label for video in videos] if cells is None else list(cells)
    assert all(cells)
    return {video.path.name: labels_in(cell or "") for video, cell in zip(videos, cells, strict=True)}


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    ("form", "several"),
    [*((form, True) for form in (*TABLES, *PRINTED)), *((form, False) for form in TABLES)],
)
def test_a_table(form: str, several: bool, seed: int) -> None:
    classes = random.Random(f"{form}{seed}").sample(NAMES, 4)
    labels = random_labels(seed, FILES, classes, several=several)
    table, columns = (TABLES | PRINTED)[form](labels)

    settings = new_project(Path(), table, columns=columns)
    assert settings.is_multi_label == several
    videos = list_videos(settings)
    assert by_file(videos) == labels

    counts = "\n".join(count_table(videos, {video.id: Facts() for video in videos}, [], several))
    for name in classes:
        assert f"\n{name} {sum(name in names for names in labels.values())} " in squeezed(counts)

    assert by_file(fitted_on(table, columns=columns)) == labels

    of_model = ModelReader(several=several, classes=classes, noted=settings.columns)
    new = listed_videos(table, labels=of_model)
    assert by_file(new, of_model.of_videos(new)) == labels
    if not several:
        assert by_file(with_known_labels(with_folder_labels(new, classes), classes)) == labels


def squeezed(text: str) -> str:
    return "\n".join(" ".join(line.split()) for line in text.splitlines())


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.filterwarnings("ignore:the labels are a column")
@pytest.mark.parametrize("form", [*VALUES, *MATRICES])
def test_values(form: str, seed: int) -> None:
    classes = random.Random(f"{form}{seed}").sample(NAMES, 4)
    labels = random_labels(seed, FILES, classes, several=True)
    y_of = (VALUES | MATRICES)[form]
    if form in VALUES:
        assert by_file(fitted_on(FILES, y_of(labels, classes))) == labels
    in_capitals = [name.upper() for name in classes]
    cells = ModelReader(several=True, classes=in_capitals).of_values(y_of(labels, classes), len(FILES))
    expected = [sorted(map(str.upper, names)) for names in labels.values()]
    assert list(map(labels_in, cells)) == expected

    single = random_labels(seed, FILES, classes, several=False)
    names = ModelReader(several=False, classes=classes).of_values(y_of(single, classes), len(FILES))
    assert [[name] for name in names] == list(single.values())


def test_fit_advises_the_column_that_may_hold_the_labels(caplog: pytest.LogCaptureFixture) -> None:
    Path("labels.csv").write_text(
        "video,Verhalten\n" + "".join(f"{file},{file < 'clip5'}\n" for file in FILES)
    )
    assert {video.label for video in fitted_on("labels.csv")} == {""}
    columns = ast.literal_eval(caplog.messages[0].partition("add columns=")[2])
    assert {video.label for video in fitted_on("labels.csv", columns=columns)} == {"True", "False"}


def test_lists_of_the_labels_0_and_1_are_no_matrix() -> None:
    assert label_sets_per_video([[0], [1], [1]], 3, [0, 1, 2])[0] == ["0", "1", "1"]
    assert label_sets_per_video([{0, 1}, {0, 1}], 2, [0, 1])[0] == ["0;1", "0;1"]
    assert label_sets_per_video([[0, 1], [1, 0]], 2, [0, 1])[0] == ["1", "0"]


@pytest.mark.parametrize("cell", ["walk,talk", "Walk & Talk", "walk talk", "walk and talk", "talk|walk/walk"])
def test_a_model_finds_its_labels_however_they_are_joined(cell: str) -> None:
    Path("new.csv").write_text(f'video,label\nclip0.mp4,"{cell}"\nclip1.mp4,I/O\n')
    reader = ModelReader(several=True, classes=["I/O", "talk", "walk"], noted=Columns(separator=";"))
    assert reader.of_videos(listed_videos("new.csv", labels=reader)) == ["talk;walk", "I/O"]


def test_a_clip_in_two_class_folders_is_scored_once_with_both_labels() -> None:
    for path, content in {"talk/a": "A", "talk/b": "BB", "walk/b": "BB", "none/c": "CCC"}.items():
        Path("new", path).parent.mkdir(parents=True, exist_ok=True)
        Path("new", f"{path}.mp4").write_text(1000 * content)
    reader = ModelReader(several=True, classes=["talk", "walk"])
    assert reader.of_videos(listed_videos("new")) == [NONE, "talk", "talk;walk", None]


def test_equal_files_of_a_table_are_scored_once_with_both_labels() -> None:
    for name, content in {"a.mp4": "same", "b.mp4": "else", "c.mp4": "same"}.items():
        Path(name).write_text(content)
    Path("new.csv").write_text("video,label\na.mp4,walk\nb.mp4,talk\nc.mp4,talk")
    reader = ModelReader(several=True, classes=["talk", "walk"])
    assert reader.of_videos(listed_videos("new.csv", labels=reader)) == ["talk;walk", "talk", None]


def test_the_videos_of_a_table_are_found_in_the_only_folder_beside_it_that_has_them() -> None:
    Path("labels.csv").write_text("video,label\na.mp4,walk")
    Path("videos").mkdir()
    Path("videos/a.mp4").touch()
    assert [video.path for video in listed_videos("labels.csv")] == [Path("videos/a.mp4")]
    Path("others").mkdir()
    Path("others/a.mp4").touch()
    with pytest.raises(DatasetError, match=r"no file of labels\.csv exists"):
        listed_videos("labels.csv")
