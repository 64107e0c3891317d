"""Tables that label only some videos of their folder."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.registry import list_videos
from cocon.datasets.split_checks import check_labels
from cocon.datasets.unlabelled import FEWEST_TESTED, has_report, why_no_accuracy
from cocon.own.folder.folder_table import unlisted
from tests.datasets.cases import film, put


def folder_with(tmp_path: Path, table: str, count: int = 4, **keys: Any) -> FolderDataset:
    """The videos 0.mp4, 1.mp4, ... and a table of some of them."""
    for number in range(count):
        put(tmp_path / "v" / f"{number}.mp4", b"%d" % number)
    (tmp_path / "t.csv").write_text(table)
    keys = {"videos": tmp_path / "v", "table": tmp_path / "t.csv", "use_unlabelled": True} | keys
    return FolderDataset(kind="folder", recipe="r", shards=1, **keys)


@pytest.mark.parametrize(
    ("table", "expected"),
    [
        ("video,label\n1.mp4,a\n0.mp4,a", "a:train a:train :train :train"),
        ("video,start,end,label\n0.mp4,,,a\n1.mp4,,,", "a:train :train :train :train"),
        ("video,label,split\n0.mp4,a,\n1.mp4,b,test\n2.mp4,,test", "a:train b:test : :train"),
        ("video,label,split\n0.mp4,a,train\n1.mp4,b,\n2.mp4,b,none", "a:train b: b: :train"),
        ("video,label,Split_1\n0.mp4,a,test", "a:test :train :train :train"),
        ("video,label\n./0.mp4,a\n{v}/1.mp4,b\n../v/2.mp4,c", "a:train b:train c:train :train"),
        ("video,label\n0.mp4,\n0.mp4,a\n0.mp4,a", "a:train :train :train :train"),
        ("video,label\n0.mp4,a\nTotal,1", "a:train :train :train :train"),
        ("video,label\n0.mp4,a\nGrand Total:,1", "a:train :train :train :train"),
        ("video,label\n0.mp4,a\n1.mp4,a\n2.mp4,b\n3.mp4,b", "a:train a:test b:train b:test"),
    ],
)
def test_every_table_gives_all_videos_of_the_folder(tmp_path: Path, table: str, expected: str) -> None:
    videos = list_videos(folder_with(tmp_path, table.format(v=tmp_path / "v")))
    assert [video.id for video in videos] == list("0123")
    assert " ".join(f"{video.label}:{video.splits['1']}" for video in videos) == expected


def test_a_link_to_a_test_video_is_not_learned_from(tmp_path: Path) -> None:
    settings = folder_with(tmp_path, "video,label,split\n0.mp4,a,test", 2)
    film(tmp_path / "v" / "0.mp4", "a")
    (tmp_path / "v" / "link.mp4").symlink_to("0.mp4")
    assert [video.splits["1"] for video in list_videos(settings)] == ["test", "train", ""]


@pytest.mark.parametrize(
    ("table", "keys"),
    [
        ("video,label,split\n0.mp4,a,train", {"use_unlabelled": False}),
        ("video,label,split,start,end\n0.mp4,a,train,0,1", {}),
    ],
)
def test_nobody_is_told_to_delete_a_table(tmp_path: Path, table: str, keys: dict[str, Any]) -> None:
    settings = folder_with(tmp_path, table, **keys)
    assert unlisted(settings, list_videos(settings)).endswith("/v: add rows to use them")


@pytest.mark.parametrize(
    ("tested", "count", "reason"),
    [
        (0, 4, "there are no test videos"),
        (1, 4, "all test videos belong to one class"),
        (2, 4, ""),
        (FEWEST_TESTED - 1, 50, "it needs 20 test videos, not 19, or labels for half of all videos"),
        (FEWEST_TESTED, 50, ""),
    ],
)
def test_an_accuracy_waits_for_test_videos(tmp_path: Path, tested: int, count: int, reason: str) -> None:
    rows = [
        "video,label,split",
        "0.mp4,a,",
        "1.mp4,b,",
        *(f"{n + 2}.mp4,new{n % 2},test" for n in range(tested)),
    ]
    settings = folder_with(tmp_path, "\n".join(rows), count)
    videos = list_videos(settings)
    assert why_no_accuracy(settings, videos).partition(": ")[2].partition(".")[0] == reason
    assert has_report(settings, videos)
    check_labels(settings, videos)
