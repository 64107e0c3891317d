"""Which clips are, copy or share a file with others, and what that keeps out of the training."""

from pathlib import Path

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.manifest import Video
from cocon.datasets.registry import list_videos
from cocon.own.split.seen import Relatives
from cocon.video import Span
from tests.datasets.cases import film


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, content in {"a": "A", "b": "B", "backup/a": "A", "backup/b": "B", "c": "C"}.items():
        film(Path(f"videos/{name}.mp4"), content)


@pytest.mark.parametrize(
    ("span", "other", "other_span", "is_related"),
    [
        (None, "backup/a", None, True),
        (None, "b", None, False),
        (Span(0, 2), "backup/a", None, True),
        (None, "backup/a", Span(0, 2), True),
        (Span(0, 2), "backup/a", Span(1, 3), True),
        (Span(0, 2), "backup/a", Span(2, 3), False),
        (Span(0, 2), "a", Span(2, 3), False),
    ],
)
def test_ranges_are_related_where_they_overlap(
    span: Span | None, other: str, other_span: Span | None, is_related: bool
) -> None:
    first = Video("first", "videos/a.mp4", "", "", {}, span=span)
    second = Video("second", f"videos/{other}.mp4", "", "", {}, span=other_span)
    assert Relatives(None, [first, second]).among([first], [second]) == [first] * is_related


def test_unlisted_copies_train_only_in_the_splits_that_do_not_test_them() -> None:
    Path("table.csv").write_text("video,label,split_1,split_2\na.mp4,x,test,train\nb.mp4,x,train,test\n")
    section = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "videos", "table": "table.csv"}
    videos = list_videos(FolderDataset.model_validate(section | {"use_unlabelled": True}))
    roles = {video.id: list(video.splits.values()) for video in videos if not video.label}
    assert roles == {"backup/a": ["", "train"], "backup/b": ["train", ""], "c": ["train", "train"]}
