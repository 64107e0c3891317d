"""Which column names the groups, in tables of clips and of events."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.config.schema import FolderDataset
from cocon.own.folder.listing import list_videos
from cocon.timelines.recordings.rows import read_table
from tests.video_files import write

TITLES = ["groups", "group_id", "Mouse", "mouse_id", "RatID", "id_fish", "user", "User ID", "subj"]


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for number, name in enumerate("abcd"):
        Path("rec").mkdir(exist_ok=True)
        write(Path(f"rec/{name}.mp4"), [np.full((16, 32, 3), 40 * number, np.uint8)] * 50)


def section(lines: list[str], **keys: Any) -> FolderDataset:
    Path("table.csv").write_text("\n".join(lines))
    usual = {"kind": "folder", "recipe": "r", "shards": 1, "videos": "rec", "table": "table.csv"}
    return FolderDataset.model_validate(usual | keys)


def groups_of_clips(titles: str, cells: str, **keys: Any) -> list[str]:
    rows = [f"{name}.mp4,walk,train,{cell}" for name, cell in zip("abcd", cells.split(), strict=True)]
    return [video.group for video in list_videos(section([f"video,label,split,{titles}", *rows], **keys))]


def groups_of_events(titles: str, cells: str, videos: str = "abcd") -> dict[str, str]:
    rows = [f"{name},0,1,walk,{cell}" for name, cell in zip(videos, cells.split(), strict=True)]
    table = read_table(section([f"video,start,end,label,{titles}", *rows], untrimmed=True))
    return {row.id: row.group for row in table.rows}


@pytest.mark.parametrize("title", TITLES)
def test_a_column_that_looks_like_the_group_is_the_group(title: str) -> None:
    assert groups_of_clips(title, "p p q q") == list("ppqq")
    assert list(groups_of_events(title, "p p q q").values()) == list("ppqq")


@pytest.mark.parametrize("title", ["group", "subject"])
def test_zeros_make_no_other_group(title: str) -> None:
    assert groups_of_clips(title, "4.0 4 01 1") == list("4411")
    assert groups_of_clips(title, "1.1 1.10 10 1") == ["1.1", "1.10", "10", "1"]
    a, b, c, d = groups_of_events(title, "4.0 4 01 1").values()
    assert a == b != c == d


def test_individuals_come_before_their_treatment() -> None:
    cells = "x,p x,q y,r y,r"
    assert groups_of_clips("group_id,mouse", cells) == list("pqrr")
    assert list(groups_of_events("group_id,mouse", cells).values()) == list("pqrr")


def test_remarks_and_observers_are_no_groups() -> None:
    assert groups_of_clips("dog", "0 1 0 1") == list("abcd")
    assert groups_of_clips("user", "p p q q", columns={"observer": "user"}) == list("abcd")
    assert groups_of_events("user", "p q p q q", "aabcd") == {name: name for name in "abcd"}


def test_recordings_that_share_a_subject_are_one_group_unless_all_do() -> None:
    assert groups_of_events("subject", "p q q r s", "aabcd") == {"a": "p", "b": "p", "c": "r", "d": "s"}
    assert groups_of_events("subject", "dam pup dam pup", "aabc") == {name: name for name in "abc"}


@pytest.mark.parametrize("in_layout", [True, False])
def test_a_subject_that_changes_its_arena_stays_one_group(in_layout: bool) -> None:
    subjects = {"a1": "p", "a2": "q", "b1": "q", "b2": "p"}
    layout = [f"video,id,x,y,width,height,{'mouse' if in_layout else 'remark'}"]
    events = ["video,start,end,label,arena,subject"]
    for name, subject in subjects.items():
        cells = (subject, "") if in_layout else ("", subject)
        layout.append(f"{name[0]}.mp4,{name},{16 * int(name[1]) - 16},0,16,16,{cells[0]}")
        events.append(f"{name[0]}.mp4,0,1,walk,{name},{cells[1]}")
    Path("rec/layout.csv").write_text("\n".join(layout))
    assert {row.id: row.group for row in read_table(section(events, untrimmed=True)).rows} == subjects
