from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.check import facts_of
from cocon.datasets.findings import without_file
from cocon.errors import DatasetError
from cocon.own.tables.unobeyed import refuse_unobeyed
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.listing import list_untrimmed
from tests.video_files import write

LAYOUT = """video,id,x,y,width,height,animal,group
a.mp4,left,0,0,16,16,m1,litter
a.mp4,right,16,0,16,16,m2,
b.mp4,left
b.mp4,right
"""
BORIS = (
    "Observation id,Source,Media duration (s),Time offset (s),Subject,"
    "Behavior,Behavior type,Start (s),Stop (s)\n"
    "o,player #1:C:/a.mp4;C:/b.mp4,40.0;40.0,0,m2,rear,STATE,38,43\n"
)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Three files of 40 s."""
    monkeypatch.chdir(tmp_path)
    Path("rec").mkdir()
    for name in "abc":
        write(
            Path(f"rec/{name}.mp4"),
            [np.zeros((16, 32, 3), np.uint8)] * 41,
            times=[*range(0, 40_000, 1000), 39_960],
            options={"bf": "0"},
        )
    Path("rec/layout.csv").write_text(LAYOUT)


def section(text: str, name: str = "events.csv", **keys: Any) -> FolderDataset:
    Path(name).write_text(text)
    usual = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "rec", "table": name, "untrimmed": True}
    return FolderDataset.model_validate(usual | keys)


def events(text: str, name: str = "events.csv") -> list[tuple]:
    return [event[:4] for event in list_untrimmed(section(text, name)).table_events]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("events.csv", "video,start,end,label\nright,38,43,rear"),
        ("events.csv", "video,start_frame,end_frame,label\nright,38,44,rear"),
        ("right.csv", "start,end,label\n38,43,rear"),
        ("events.csv", "video,id,start,end,label\na.mp4,right,38,40,rear\nb.mp4,right,0,3,rear"),
        ("events.csv", "video,arena,start,end,label\nb.mp4,Right,0,3,rear\na.mp4,Right,38,end,rear"),
        ("events.csv", "video,subject,arena,start,end,label\nb,dam,right,0,3,rear\na,dam,right,38,40,rear"),
        ("events.csv", "video,subject,cage,start,end,label\nb,m2,7,0,3,rear\na,m2,7,38,40,rear"),
        ("boris.csv", BORIS),
    ],
)
def test_an_event_finds_its_arena_and_is_one_across_the_cut(name: str, text: str) -> None:
    assert events(text, name) == [("right", 0, 38, NONE), ("right", 38, 43, "rear"), ("right", 43, 80, NONE)]


def test_one_subject_in_two_arenas_is_not_marked_twice(caplog: pytest.LogCaptureFixture) -> None:
    table = "video,subject,arena,start,end,label\na,resident,left,1,2,rear\na,resident,{},1,2,rear"
    assert {("left", 1, 2, "rear"), ("right", 1, 2, "rear")} <= set(events(table.format("right")))
    assert "twice" not in caplog.text
    with pytest.raises(DatasetError, match="'middle' is not one of them"):
        events(table.format("middle"))


def test_files_without_rows_and_time_before_the_start_are_unknown() -> None:
    assert events("video,animal,start,end,label\nb.mp4,m1,0,3,rear")[0] == ("left", 40, 43, "rear")
    Path("rec/layout.csv").write_text("video,id,start\nc.mp4,trial,5\n")
    assert events("video,start,end,label\nc.mp4,9,12,rear")[0] == ("trial", 5, 9, NONE)


def test_regions_need_no_id() -> None:
    Path("rec/layout.csv").write_text("video,arena,x,y,w,h\na.mp4,1,0,0,16,16\na.mp4,2,16,0,16,16\n")
    assert events("video,arena,start,end,label\na.mp4,2,0,40,rear") == [
        ("a.mp4#xywh=16,0,16,16", 0, 40, "rear")
    ]


def test_regions_are_recordings_that_share_their_shards() -> None:
    listed = list_untrimmed(section("video,start,end,label\nleft,1,3,rear\nright,1,3,rear"))
    assert [each.id for each in listed.chunks] == [
        "c",
        "left@0-48",
        "left@48-end",
        "right@0-48",
        "right@48-end",
    ]
    assert {(event.recording, event.group) for event in listed.events} == {
        ("left", "litter"),
        ("right", "right"),
    }
    shards = [chunk.shard(1000) for chunk in listed.chunks[1:]]
    assert shards[:2] == shards[2:]
    assert shards[0] != shards[1]
    assert not without_file(listed.chunks)
    assert len({facts_of(chunk.path, chunk.span).checksum for chunk in listed.chunks}) == 3


@pytest.mark.parametrize(
    ("row", "sentence"),
    [
        ("a.mp4,,1,2", "line 2: a.mp4 has the regions 'left', 'right', and none of them is named"),
        ("a.mp4,m3,1,2", "'m3' is not one of them"),
        ("a.mp4,m1,50,52", "52 s is beyond the end of a.mp4"),
    ],
)
def test_an_event_in_doubt_is_refused(row: str, sentence: str) -> None:
    with pytest.raises(DatasetError, match=sentence):
        events(f"video,animal,start,end,label\n{row},rear")


def test_training_refuses_what_it_would_pass_over() -> None:
    with pytest.raises(DatasetError, match="a layout is for untrimmed recordings"):
        refuse_unobeyed(section("video,label\n", untrimmed=False))
    Path("rec/layout.csv").unlink()
    with pytest.raises(DatasetError, match="whole frames would be used for training"):
        refuse_unobeyed(section("video,start,end,label,x,y,w,h\n"))
    with pytest.raises(DatasetError, match="'Onset', but whole files"):
        refuse_unobeyed(section("video,label,Onset\n", untrimmed=False))
    refuse_unobeyed(section("video,label,duration,width,height\n", untrimmed=False))


def test_the_timeline_of_a_region_never_labels_the_whole_picture() -> None:
    Path("rec/layout.csv").unlink()
    name = "a.mp4#xywh=16,0,16,16"
    assert events(f'video,start,end,label\n"{name}",0,40,rear') == [(name, 0, 40, "rear")]
