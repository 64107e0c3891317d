"""Motifs from one run to the next, and under the user's names."""

from pathlib import Path

import pytest

from cocon.errors import DatasetError
from cocon.timelines.motifs.discovery import find_motifs
from cocon.timelines.motifs.names import read_motif_names
from cocon.timelines.motifs.numbering import number_motifs
from cocon.timelines.motifs.result import Bout, Motifs
from cocon.timelines.recordings.events import NONE, Event
from tests.timelines.motifs.test_discovery import as_script, features_for

DAYS = {"day1": "ababa", "day2": "acab"}


@pytest.fixture(scope="module")
def first() -> Motifs:
    return find_motifs(features_for(DAYS), 3, {})[0]


def test_numbers_outlast_other_recordings_and_are_never_given_twice(first: Motifs) -> None:
    added, _ = find_motifs(features_for(DAYS | {"day3": "ccccccdd"}), 4, {}, former=first)
    assert [as_script(added, day) for day in ("day2", "day3")] == ["acab", "ccccccdd"]
    assert added.changes[1:] == ("New: motif_04.",)
    removed, _ = find_motifs(features_for({"day1": "ababa"}), 2, {}, former=added)
    assert removed.changes[1:] == ("No longer found: motif_03, motif_04.",)
    other, _ = find_motifs(features_for({"day4": "cdc"}), 2, {}, former=removed, names={1: "walk"})
    assert other.classes == ("motif_05", "motif_06")
    assert other.changes[-1] == "There is no motif_01 to name 'walk'."


def test_a_motif_that_matches_in_part_is_called_changed(first: Motifs) -> None:
    numbering = number_motifs([[Bout("day1", 12, 24, 1)]], {"day1": [(0, 60)]}, first)
    assert numbering.numbers == [2]
    assert numbering.changes[1].startswith("Changed, with the time in common: motif_02 (6")


def test_motifs_of_one_name_are_merged_until_the_name_is_taken_back(first: Motifs) -> None:
    named, _ = find_motifs(features_for(DAYS), 3, {}, former=first, names={1: "walk", 3: "walk", 2: NONE})
    assert [(motif.name, motif.numbers) for motif in named.motifs] == [("walk", (1, 3))]
    assert as_script(named, "day2") == "aaa-"
    assert sum(bout.recording == "day2" for bout in named.motifs[0].bouts) == 1
    stored = Motifs.model_validate_json(named.model_dump_json())
    assert find_motifs(features_for(DAYS), 3, {}, former=stored)[0].motifs == first.motifs


@pytest.mark.parametrize(("shift", "expected"), [(0, True), (0.04, False)])
def test_a_renamed_timeline_is_recognised(first: Motifs, shift: float, expected: bool) -> None:
    rows = [
        Event(name, start + shift, end, "x", "train", "") for name, start, end, _ in first.motifs[1].bouts
    ]
    assert first.are_source_of(rows) == expected


def test_names_are_read_as_people_type_them(tmp_path: Path) -> None:
    (tmp_path / "names.csv").write_text("Motif;Label\nmotif_01;Rear up\n2;rear_up\nMotif 3;\n")
    assert read_motif_names(tmp_path / "names.csv") == {1: "Rear up", 2: "Rear up"}


@pytest.mark.parametrize(
    ("row", "fault"),
    [("13,b", "there is no motif '13'"), ("b,2", "there is no motif 'b'"), ("1,b", "1 is already named 'a'")],
)
def test_a_fault_among_the_names_is_told_with_its_line(tmp_path: Path, row: str, fault: str) -> None:
    (tmp_path / "names.csv").write_text(f"motif,name\n1,a\n{row}\n")
    with pytest.raises(DatasetError, match=f"line 3: {fault}"):
        read_motif_names(tmp_path / "names.csv", 12)
