"""A table of events over whole recordings: chunks, background, roles and the budget."""

import math
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.chunks import chunks_of
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings import recording
from cocon.timelines.recordings.listing import Untrimmed, list_untrimmed
from cocon.timelines.recordings.unmarked import annotated_parts
from cocon.video import Span
from tests.datasets.cases import film

SECONDS = {"a": 100.0, "b": 20.0, "c": 20.0, "long": 3600.0}


@pytest.fixture(autouse=True)
def recordings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the durations of the files matter."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(recording, "extent_of", lambda path: Span(0, SECONDS[path.stem]))
    Path("rec").mkdir()
    for name in "abc":
        Path(f"rec/{name}.mp4").touch()


def listed(*rows: str, columns: str = "", **keys: Any) -> Untrimmed:
    Path("t.csv").write_text("\n".join([f"video,start,end,label{columns}", *rows]))
    section = FolderDataset(
        kind="folder", recipe="r", shards=1, videos="rec", table="t.csv", untrimmed=True, **keys
    )
    return list_untrimmed(section)


def events(found: Untrimmed, name: str) -> list[tuple[float, float, str]]:
    return [event[1:4] for event in found.table_events if event.recording == name]


@pytest.mark.parametrize(
    ("extent", "ids"),
    [
        (Span(0, 59), ["x"]),
        (Span(0, 61), ["x@0-48", "x@48-end"]),
        (Span(0, 150), ["x@0-48", "x@48-96", "x@96-end"]),
        (Span(47, 150), ["x@0-96", "x@96-end"]),
        (None, ["x"]),
    ],
)
def test_no_chunk_is_tiny_or_without_a_picture(extent: Span | None, ids: list[str]) -> None:
    assert [chunk.id for chunk in chunks_of(Video("x", "x.mp4", "", "", {}), extent)] == ids


def groups_in(found: Untrimmed) -> dict[str, str]:
    return {event.recording: event.group for event in found.events}


def test_copies_of_a_recording_are_one_group() -> None:
    for name, content in zip("abc", ["one", "two", "one"], strict=True):
        film(Path(f"rec/{name}.mp4"), content, frames=100)
    found = listed("a.mp4,2,4,x", "b.mp4,2,4,x", "c.mp4,6,8,y", "b.mp4,6,8,y")
    assert groups_in(found) == {"a": "a", "b": "b", "c": "a"}


@pytest.mark.parametrize("column", [",subject", ",participant_id", ",Patient", ",animal name"])
def test_the_only_subject_of_each_recording_is_its_group(column: str) -> None:
    rows = ["a.mp4,2,4,x,anna", "b.mp4,2,4,x,bob", "c.mp4,2,4,x,anna"]
    assert groups_in(listed(*rows, columns=column)) == {"a": "anna", "b": "bob", "c": "anna"}
    assert groups_in(listed(*rows, "c.mp4,6,8,x,bob", columns=column)) == {name: name for name in "abc"}


def test_the_individual_is_the_group_rather_than_its_cage() -> None:
    rows = ["a.mp4,2,4,x,1,anna", "b.mp4,2,4,x,1,bob", "c.mp4,2,4,x,2,anna"]
    assert groups_in(listed(*rows, columns=",cage,animal_name")) == {"a": "anna", "b": "bob", "c": "anna"}


def test_a_column_is_train_is_the_split() -> None:
    found = listed("a.mp4,2,4,x,1", "b.mp4,2,4,x,0", columns=",is_train")
    assert {(event.recording, event.split) for event in found.events} == {("a", "train"), ("b", "test")}


def test_no_row_changes_what_is_stored() -> None:
    one, other = listed("b.mp4,2,4,x"), listed("a.mp4,40,60,y,anna", "c.mp4,1,2,x,bob", columns=",group")
    assert [chunk.id for chunk in one.chunks] == ["a@0-48", "a@48-end", "b", "c"]
    assert one.chunks == other.chunks
    assert sum(s.span.end - s.span.start for s in one.stretches if s.span) == pytest.approx(140)
    assert [video.id for video in other.ranges] == ["a@40.000-60.000", "c@1.000-2.000"]


def test_unmarked_time_is_background_and_a_recording_without_rows_is_unknown() -> None:
    found = listed("b.mp4,2,4,x", "b.mp4,4,5,y")
    assert events(found, "b") == [(0, 2, NONE), (2, 4, "x"), (4, 5, "y"), (5, 20, NONE)]
    assert events(found, "a") == []
    assert found.summary.startswith(
        "2 events of 2 behaviours in 1 recording; 17 s of unmarked time is background; "
        "2 min 0 s is unknown, and no classifier learns from it (2 recordings without labels)"
    )


def test_the_table_and_one_key_say_otherwise() -> None:
    rows = "b.mp4,2,4,x", "b.mp4,10,12,", "b.mp4,14,15,None of the classes", f"c.mp4,,,{NONE}"
    found = listed(*rows)
    assert events(found, "b") == [
        (0, 2, NONE),
        (2, 4, "x"),
        (4, 10, NONE),
        (12, 14, NONE),
        (14, 15, NONE),
        (15, 20, NONE),
    ]
    for found in (listed(*rows, unmarked="unknown"), listed(*rows, "b.mp4,,,")):
        assert events(found, "b") == [(2, 4, "x"), (14, 15, NONE)]
        assert events(found, "c") == [(0, 20, NONE)]


def test_a_recording_that_is_plainly_annotated_in_part() -> None:
    rows = [f"a.mp4,{start},{start + 1},x" for start in range(1, 20, 3)]
    assert events(listed(*rows), "a")[-1] == (19, 20, "x")
    assert "1 recording annotated in part, as a, from 0 to 20 s" in listed(*rows).summary
    assert events(listed(*rows, unmarked="background"), "a")[-1] == (20, 100, NONE)


def test_rare_events_and_long_pauses_are_no_sign_of_that() -> None:
    whole = Span(0, 3600)
    fall = [Span(100, 101), Span(101, 130), Span(130, 135)]
    sleeper = [Span(start, start + 2) for start in (*range(0, 200, 10), *range(3400, 3590, 10))]
    for own in ([Span(5, 6)], fall, sleeper):
        assert annotated_parts({"a": own}, {"a": whole}) == {"a": whole}
    few = [Span(start, start + 2) for start in (100, 400, 700)]
    assert annotated_parts({"a": few}, {"a": whole}) == {"a": whole}
    alike = annotated_parts(dict.fromkeys("abcd", few), dict.fromkeys("abcd", whole))
    assert alike == dict.fromkeys("abcd", Span(0, 702)), "in every recording it is no chance"


def test_points_overlaps_and_several_labels_in_a_cell() -> None:
    found = listed(
        "b.mp4,1,,peck", "b.mp4,2,2,peck", "b.mp4,3,6,walk;sniff", "b.mp4,8,9,walk", "b.mp4,18,end,rear"
    )
    marked = [event for event in events(found, "b") if event[2] != NONE]
    assert marked == [
        (1, 1, "peck"),
        (2, 2, "peck"),
        (3, 6, "sniff"),
        (3, 6, "walk"),
        (8, 9, "walk"),
        (18, 20, "rear"),
    ]
    assert [video.span for video in found.ranges] == [(8, 9), (18, math.inf)], "clips show one class"


def test_test_recordings_are_not_pretrained_on() -> None:
    found = listed("b.mp4,2,4,x,test", "c.mp4,2,4,x,train", "c.mp4,10,12,x,test", columns=",split")
    assert {s.group for s in found.stretches if s.splits["1"] == "train"} == {"a"}
    assert [event[1:5] for event in found.events if event.recording == "c"][2:4] == [
        (4, 7, NONE, "train"),
        (7, 10, NONE, "test"),
    ]
    with pytest.raises(DatasetError, match="no row to learn from"):
        listed("b.mp4,2,4,x,test", columns=",split")


def test_the_budget_takes_rare_events_first_and_pretrains_on_what_no_label_changes() -> None:
    Path("rec/long.mp4").touch()
    common = [f"long.mp4,{start},{start + 5},common" for start in range(10, 3600, 48)]
    found, without = listed(*common, "long.mp4,2000,2001,rare", max_hours=0.2), listed(*common, max_hours=0.2)
    assert found.seconds[0] == 3740
    assert 720 - 48 < found.seconds[1] <= 720
    assert (2000, 2001, "rare") in events(found, "long")
    assert [stretch.id for stretch in found.stretches] == [stretch.id for stretch in without.stretches]
    stored = sum(chunk.id.startswith("long") for chunk in found.chunks)
    assert sum(end - start for start, end, _ in events(found, "long")) == 48 * stored


def test_two_long_rows_do_not_take_the_whole_budget() -> None:
    Path("rec/long.mp4").touch()
    rows = ["long.mp4,0,1500,sleep", "long.mp4,1700,3200,sleep"]
    rows += [f"long.mp4,{start},{start + 1},peck" for start in range(3270, 3460, 48)]
    found = listed(*rows, max_hours=0.25)
    assert sum(label == "peck" for *_, label in events(found, "long")) == 4


def test_a_path_of_another_computer_is_found_by_its_name() -> None:
    assert events(listed(r"C:\Users\anna\b.mp4,2,4,x"), "b")[1] == (2, 4, "x")
