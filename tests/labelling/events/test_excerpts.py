"""Which excerpts are chosen, on made-up features of eight recordings of four groups."""

import pytest

from cocon.datasets.chunks import range_id
from cocon.labelling.events.excerpts import Excerpt, ExcerptChooser
from cocon.timelines.annotations import NONE
from cocon.timelines.recordings.events import Event
from tests.timelines.evaluation.test_protocol import made_up

GROUPS = dict(zip("abcdefgh", "11223344", strict=True))
ROWS, FEATURES = made_up(list(GROUPS), seconds=80)


def truth(excerpt: Excerpt) -> list[Event]:
    start, end = excerpt.span
    return [
        row._replace(start=max(row.start, start), end=min(row.end, end), split=excerpt.split)
        for row in ROWS
        if row.recording == excerpt.recording and row.start < end and start < row.end
    ]


@pytest.fixture(scope="module")
def rounds() -> tuple[list[Excerpt], list[Excerpt]]:
    chooser = ExcerptChooser(FEATURES, GROUPS)
    first = chooser.choose([], 20)
    return first, chooser.choose([event for excerpt in first for event in truth(excerpt)], 20)


def test_the_test_of_one_recording_is_drawn_from_its_range_that_is_set_aside() -> None:
    chooser = ExcerptChooser(FEATURES, {"a": "a"}, 5, set_aside=["a@57.000-80.000"])
    excerpts = chooser.choose([], 12)
    assert {excerpt.split for excerpt in excerpts} == {"train", "test"}
    for excerpt in excerpts:
        assert excerpt.span.start >= 57 if excerpt.split == "test" else excerpt.span.end <= 57


def test_no_test_is_drawn_beside_annotated_recordings_that_are_set_aside() -> None:
    events = [row for row in ROWS if row.recording in "ac"]
    excerpts = ExcerptChooser(FEATURES, GROUPS, set_aside=["a", "b"]).choose(events, 8)
    assert {(excerpt.split, excerpt.recording in "ab") for excerpt in excerpts} == {("train", False)}


@pytest.mark.parametrize("first", [0, 2])
def test_the_test_is_drawn_from_the_recordings_that_are_set_aside(first: int) -> None:
    set_aside = sorted(GROUPS)[first : first + 2]
    for excerpt in ExcerptChooser(FEATURES, GROUPS, set_aside=set_aside).choose([], 12):
        assert (excerpt.split == "test") == (excerpt.recording in set_aside)


def test_the_first_page_shows_every_class_and_recording(rounds: tuple[list[Excerpt], ...]) -> None:
    assert [excerpt.reason for excerpt in rounds[0]] == ["typical", "typical", "typical", "random"] * 5
    typical = [excerpt for excerpt in rounds[0] if excerpt.reason == "typical"]
    assert {event.label for excerpt in typical for event in truth(excerpt)} == {row.label for row in ROWS}
    assert len({excerpt.recording for excerpt in typical}) == 6, "two are reserved for the test"


def test_the_next_page_seeks_the_rare_class_and_is_filled_in(rounds: tuple[list[Excerpt], ...]) -> None:
    unsure = [excerpt for excerpt in rounds[1] if excerpt.reason == "unsure"]
    jumps = [event for excerpt in unsure for event in excerpt.predicted or () if event.label == "jump"]
    assert len(jumps) >= 2, "one excerpt in twenty has a jump"
    for jump in jumps:
        assert (jump.start, jump.end) == pytest.approx((75, 75.6), abs=0.2)


def test_the_test_keeps_its_own_group_and_is_never_filled_in(rounds: tuple[list[Excerpt], ...]) -> None:
    excerpts = rounds[0] + rounds[1]
    assert len({(excerpt.recording, excerpt.span) for excerpt in excerpts}) == 40
    (tested,) = {GROUPS[excerpt.recording] for excerpt in excerpts if excerpt.split == "test"}
    kinds = {(each.reason, each.predicted) for each in excerpts if GROUPS[each.recording] == tested}
    assert kinds == {("random", None)}


@pytest.mark.parametrize("label", ["groom", NONE])
def test_skipped_excerpts_come_last_and_the_unknown_time_runs_out(label: str) -> None:
    chooser = ExcerptChooser(FEATURES, {"a": "a"})
    marked = [Event("a", 0, 72, label, "train", "a")]
    first, second = chooser.choose(marked, 5)
    again = chooser.choose(marked, 5, [range_id("a", first.span)])
    assert [(each.span, each.reason) for each in again] == [(second.span, "typical"), (first.span, "skipped")]
    assert not chooser.choose([marked[0]._replace(end=80)], 5)
