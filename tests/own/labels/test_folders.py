"""Adapting and scoring take the same folders and labels for classes."""

from pathlib import Path

import pytest

from cocon.datasets.label_sets import class_named
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.inference.metrics import true_groups
from cocon.own.labels.folders import true_labels, with_folder_labels, with_known_labels
from cocon.own.tables.inputs import videos_from

CLASSES = ["fall", "sit_down"]
#: The name of each file is its true class, or "none".
FILES = (
    *("none.mp4", "ward/none.mp4", "ward/monday/none.mp4", "acted/Falling/Ann/none.mp4"),
    *("acted/Fall/fall.mp4", "acted/Fall/Ann/fall.mp4", "acted/Sit Down/Bob/sit_down.mp4"),
)


@pytest.fixture(autouse=True)
def in_a_folder_named_like_a_class(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in FILES:
        (tmp_path / "fall" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "fall" / name).touch()
    monkeypatch.chdir(tmp_path / "fall")


def labels_to_adapt(videos: list[Video]) -> list[str]:
    return [video.label for video in with_known_labels(with_folder_labels(videos, CLASSES), CLASSES)]


@pytest.mark.parametrize("is_absolute", [False, True])
@pytest.mark.parametrize(
    "given",
    [
        ["ward", "acted"],
        ["none.mp4", "acted"],
        ["."],
        ["../fall"],
        ["ward", "acted/Fall"],
        ["ward", "acted/Fall/fall.mp4"],
        ["acted/Fall/Ann", "acted/Sit Down/Bob"],
        FILES,
    ],
)
def test_only_the_folders_of_classes_label(given: list[str], is_absolute: bool) -> None:
    videos = videos_from([Path(name).absolute() if is_absolute else name for name in given])
    expected = [video.path.stem.replace("none", "") for video in videos]
    assert labels_to_adapt(videos) == expected
    assert [label if label in CLASSES else "" for label in true_labels(videos, CLASSES)] == expected


def test_a_folder_that_matches_no_class_is_named(caplog: pytest.LogCaptureFixture) -> None:
    videos = videos_from(["acted"])
    labels_to_adapt(videos)
    assert "the videos in 'Falling' count as unlabelled" in caplog.text
    labels = true_labels(videos, CLASSES)
    assert labels == ["fall", "fall", "Falling", "sit_down"]
    assert true_groups(videos, labels) == ["Ann", "", "Ann", "Bob"]
    with pytest.raises(DatasetError, match="their folders or labels are 'monday', 'ward'"):
        true_labels(videos_from(["ward"]), CLASSES)


def test_a_loose_clip_beside_the_classes_is_named_and_not_scored(caplog: pytest.LogCaptureFixture) -> None:
    Path("acted/loose.mp4").touch()
    videos = videos_from(["acted"])
    labels = dict(zip([video.path.name for video in videos], true_labels(videos, CLASSES), strict=True))
    assert (labels["loose.mp4"], labels["sit_down.mp4"]) == (None, "sit_down")
    assert "not scored, for lack of a folder that names a class: 'acted/loose.mp4'" in caplog.text


@pytest.mark.parametrize("given", ["acted/Fall", "acted/Fall/Ann", "acted/Fall/fall.mp4"])
def test_one_class_can_be_scored_alone_but_labels_no_adaptation(given: str) -> None:
    videos = videos_from([given])
    assert set(true_labels(videos, CLASSES)) == {"fall"}
    assert set(labels_to_adapt(videos)) == {""}


def test_the_labels_of_a_table_are_matched_alike(caplog: pytest.LogCaptureFixture) -> None:
    Path("t.csv").write_text("video,label\nnone.mp4,SIT DOWN\nward/none.mp4,dance\nacted/Fall/fall.mp4,\n")
    videos = videos_from(["t.csv"])
    assert true_labels(videos, CLASSES) == ["sit_down", "dance", None]
    assert labels_to_adapt(videos) == ["sit_down", "", ""]
    assert "the model has no class 'dance'" in caplog.text


def test_classes_that_look_alike_are_matched_only_exactly() -> None:
    assert [class_named(name, ["Run", "run"]) for name in ("run", "Run", "RUN")] == ["run", "Run", None]
