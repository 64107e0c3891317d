"""Timelines are measured on time that is not pretrained on, and later tables leave that time alone."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import FolderDataset
from cocon.datasets.findings import check_videos
from cocon.datasets.known.ledger import Ledger, write_ledger
from cocon.own.known.comparison import Comparison
from cocon.own.workflow.changes import changes_since_last_run
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings import recording
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.listing import Untrimmed, list_untrimmed
from cocon.video import Span
from tests.datasets import cases

LEDGER = Path("results/known_files.json")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A recording lasts 100 s, unless its name says otherwise."""
    monkeypatch.chdir(tmp_path)
    seconds = {"long": 3600, "short": 8}
    monkeypatch.setattr(recording, "extent_of", lambda path: Span(0, seconds.get(path.stem, 100)))
    Path("rec").mkdir()


def film(names: Iterable[str]) -> None:
    for name in names:
        Path(f"rec/{name}.mp4").write_text(name)


def marks(names: Iterable[str], label: str = "x") -> list[str]:
    return [f"{name}.mp4,{start},{start + 2},{label}" for name in names for start in (10, 35, 60, 85)]


def settings_with(**keys: Any) -> FolderDataset:
    keys |= {"kind": "folder", "recipe": "r", "shards": 1, "videos": "rec", "untrimmed": True}
    return FolderDataset.model_validate(keys | {"known_files": LEDGER})


def run(rows: Iterable[str] = (), columns: str = "", **keys: Any) -> Untrimmed:
    """List the recordings and note them, as a run does. Its jobs list them again."""
    if rows:
        Path("t.csv").write_text("\n".join([f"video,start,end,label{columns}", *rows]))
        keys |= {"table": "t.csv", "unmarked": "background"}
    settings = settings_with(**keys)
    found = list_untrimmed(settings)
    write_ledger(LEDGER, Ledger(files=Comparison.of(settings, found).today))
    again = list_untrimmed(settings)
    assert (again.stretches, again.events, again.ranges) == (found.stretches, found.events, found.ranges)
    for name, start, end in pretrained(found) if not found.no_accuracy else ():
        assert not any(
            row.recording == name and row.start < end and start < row.end for row in held_out(found)
        )
    return found


def pretrained(found: Untrimmed) -> set[tuple[str, float, float]]:
    return {(each.group, *each.span) for each in found.stretches if each.span and each.splits["1"] == "train"}


def held_out(found: Untrimmed) -> list[Event]:
    return [event for event in found.events if event.split == "test"]


def measured_on(found: Untrimmed) -> set[str]:
    return {event.recording for event in held_out(found)}


def test_a_quarter_of_the_recordings_is_tested_whatever_rows_come_later() -> None:
    film("abcdefgh")
    first = run(marks("abcdefgh"))
    assert len(first.set_aside) == 2
    assert measured_on(first) == first.set_aside == set("abcdefgh") - first.pretrained_on("1")
    assert {video.id[0] for video in first.ranges if video.splits["1"] == "test"} == first.set_aside
    moved = min(first.set_aside)
    assert pretrained(run([*marks("abcdefgh"), f"{moved}.mp4,1,2,rare"])) == pretrained(first)
    Path(f"rec/{moved}.mp4").rename("rec/z.mp4")
    assert measured_on(run(marks("abcdefgh".replace(moved, "z")))) == first.set_aside - {moved} | {"z"}


def test_groups_stay_whole_and_the_training_keeps_a_rare_class() -> None:
    film("abcd")
    for rare in "ac":
        LEDGER.unlink(missing_ok=True)
        rows = [*marks("abcd"), f"{rare}.mp4,1,2,rare"]
        found = run([f"{row},{'anna' if row[0] in 'ab' else 'bob'}" for row in rows], ",group")
        assert measured_on(found) == set("cd" if rare == "a" else "ab")


@pytest.mark.parametrize("has_labels", [True, False])
@pytest.mark.parametrize("groups", [("ab", "cd"), ("ac", "bd"), ("abcd", "efgh"), ("ae", "bf", "cg", "dh")])
def test_groups_that_are_named_later_are_tested_whole(groups: tuple[str, ...], has_labels: bool) -> None:
    names = "".join(groups)
    film(names)
    run(marks(names) if has_labels else ())
    found = run([f"{row},{group}" for group in groups for row in marks(group)], ",group")
    assert measured_on(found) in map(set, groups)
    assert not measured_on(found) & found.pretrained_on("1")


@pytest.mark.parametrize(
    ("groups", "is_chosen_again"), [(("ab", "c"), True), (("a", "b", "c"), False), (("abc",), False)]
)
def test_quarters_give_way_only_to_a_whole_one_of_groups_that_join_recordings(
    groups: tuple[str, ...], is_chosen_again: bool
) -> None:
    film("abc")
    run()
    first = run(marks("abc"))
    rows = [f"{row},{group}" for group in groups for row in marks(group)]
    found = run(rows, ",group")
    if is_chosen_again:
        assert measured_on(found) in map(set, groups)
        assert measured_on(found) == found.set_aside == set("abc") - found.pretrained_on("1")
    else:
        assert found.set_aside == first.set_aside
    assert run([*rows, f"a.mp4,1,2,x,{groups[0]}"], ",group").set_aside == found.set_aside


def test_a_copy_is_no_named_group_and_repeats_no_pretraining() -> None:
    film("ab")
    Path("rec/copy.mp4").write_text("a")
    first = run()
    assert pretrained(run(marks(["a", "b", "copy"]))) == pretrained(first)


def test_a_group_that_the_test_rows_divide_is_named(caplog: pytest.LogCaptureFixture) -> None:
    film("abc")
    cells = {"a": "train,anna", "b": "test,anna", "c": "train,bob"}
    found = run([f"{row},{cells[row[0]]}" for row in marks("abc")], ",split,group")
    check_videos("rec", settings_with(table="t.csv"), found.videos, 0.0)
    assert "1 group is in train and test, 'anna'" in caplog.text


def test_a_new_recording_that_is_set_aside_is_not_announced_for_the_training() -> None:
    film("a")
    run(marks("a"))
    film("b")
    Path("t.csv").write_text("\n".join(["video,start,end,label", *marks("ab")]))
    settings = settings_with(table="t.csv", unmarked="background")
    found = list_untrimmed(settings)
    assert measured_on(found) == {"b"}
    changes = changes_since_last_run(Comparison.of(settings, found))
    assert changes == ["1 new recording (1 set aside for the test): b"]


def test_a_single_recording_is_tested_on_a_quarter_and_its_copy_is_not_learned() -> None:
    cases.film(Path("rec/a.mp4"), "a", frames=1000)
    cases.film(Path("rec/copy.avi"), "a", "MJPG", frames=1000).rename("rec/copy.mp4")
    found = run(marks(["a", "copy"]))
    assert (held_out(found)[0][:2], held_out(found)[-1].end) == (("a", 75), 100)
    assert max(end for *_, end in pretrained(found)) <= 72
    assert (
        found.pretrained_on("1") == {row.recording for row in found.events if row.split == "train"} == {"a"}
    )
    assert sum(event.end - event.start for event in found.events) == 200


@pytest.mark.parametrize("names", ["a", "abc", "abcdefgh"])
def test_the_first_labels_repeat_no_pretraining(names: str) -> None:
    film(names)
    first = run()
    assert len(pretrained(first)) == pytest.approx(0.73 * len(first.stretches), rel=0.06)
    later = run(marks(names))
    assert pretrained(later) == pretrained(first)
    assert not later.no_accuracy


def test_labels_of_pretrained_time_alone_give_no_accuracy() -> None:
    film("abcd")
    first = run()
    (waiting,) = first.set_aside
    later = run(marks("abcd".replace(waiting, "")))
    assert pretrained(later) == pretrained(first)
    assert f"annotate what was kept from them, '{waiting}'" in later.no_accuracy
    assert not held_out(later)


def test_a_table_with_test_recordings_stands_until_it_loses_them() -> None:
    film("abcdefgh")
    found = run([f"{row},{'test' if row[0] == 'a' else 'train'}" for row in marks("abcd")], ",split")
    assert (found.pretrained_on("1"), measured_on(found)) == (set("bcdefgh"), {"a"})
    assert len(measured_on(run(marks("abcd")))) == 1


def test_test_rows_beside_training_rows_are_not_pretrained_on() -> None:
    film("a")
    found = run(["a.mp4,10,12,x,train", "a.mp4,60,62,x,test"], ",split")
    assert (held_out(found)[0].start, found.no_accuracy) == (36, "")
    assert max(end for *_, end in pretrained(found)) == pytest.approx(28.8)


@pytest.mark.parametrize(
    ("rows", "columns", "reason"),
    [
        (["short.mp4,1,2,x", "short.mp4,6,7,x"], "", "can spare no event"),
        (["short.mp4,1,2,x,train", "short.mp4,4,7,x,test"], ",split", "no time to pretrain on"),
    ],
)
def test_a_short_recording_is_pretrained_on_and_has_no_accuracy(
    rows: list[str], columns: str, reason: str
) -> None:
    film(["short"])
    found = run(rows, columns)
    assert reason in found.no_accuracy
    assert len(pretrained(found)) == len(found.stretches)


def test_above_the_budget_the_test_does_not_favour_events() -> None:
    film(["a", "long"])

    def tested_chunks(first: int) -> set[float]:
        """Every fourth chunk has an event, from this one on."""
        rows = [f"long.mp4,{start + 10},{start + 15},x,test" for start in range(48 * first, 3600, 4 * 48)]
        found = run(["a.mp4,1,2,x,train", *rows], ",split", max_hours=0.3)
        assert sum(event.label != NONE for event in found.events) > 10, "half of the stored chunks have one"
        return {event.start // 48 for event in held_out(found)}

    samples = [tested_chunks(first) for first in range(4)]
    assert len(set.intersection(*samples)) >= 10
    assert len(set.union(*samples) - set.intersection(*samples)) <= 2
