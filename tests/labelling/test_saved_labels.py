"""Which answer about a clip counts for the next page. test_page.py adds the browser."""

import logging
import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from cocon.errors import DatasetError
from cocon.labelling.saved_labels import read_with_saved_labels
from cocon.own.answers.clips import ClipAnswers
from cocon.own.tables.table_owner import SUGGESTED, project_cell, read_settings
from cocon.own.tables.table_survey import notes_on_table
from tests.labelling.conftest import TRUTH, Results, listed
from tests.spreadsheets import (
    LIBREOFFICE,
    SAVED_AGAIN,
    Row,
    as_saved_by_0_21,
    changed,
    rearranged,
    save_again,
    with_local_dates,
)

#: The last run was at 1,000 s after 1970.
BEFORE, AFTER = "1970-01-01T00:10:00.000Z", "1970-01-01T01:00:00.000Z"
LATER = "1970-01-01T01:05:00.000Z"
OF_THE_RUN = {"0_0": "0", "1_0": "1"}


@pytest.fixture(autouse=True)
def last_run(results: Results, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The last run has read two labels from labels.csv."""
    monkeypatch.chdir(tmp_path)
    for name in TRUTH:
        Path(f"{name}.mp4").write_text(name)
    section = "kind: folder, recipe: small, shards: 1, videos: ., table: labels.csv, use_unlabelled: true"
    Path("videos.yaml").write_text(f"datasets: {{videos: {{{section}}}}}")
    results.label(list(OF_THE_RUN))
    os.utime(results.folder / "manifest.csv", (1000, 1000))


def write(name: str, answers: dict[str, tuple[str, str]], modified: int, project: str = "") -> None:
    """Write a table as a page saves it, with a label and a time for some clips."""
    cell = project or project_cell(Path("results/videos"))
    lines = ["video,label,split,cocon_project,accepted_at"]
    for clip in TRUTH:
        label, time = answers.get(clip, ("", ""))
        lines.append(f"{clip}.mp4,{label},train,{cell},{time}")
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text("\n".join(lines))
    os.utime(name, (modified, modified))


def labels(results: Results, output: str = "label.html") -> dict[str, str]:
    return {v.id: v.label for v in read_with_saved_labels(results.folder, Path(output))[0] if v.label}


def test_the_projects_table_counts_as_a_run_would_read_it(
    results: Results, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    Path("labels.csv").write_text("file;class;split;group\n0_0.mp4;x;test;Ann\n2_0.mp4;y;train;Bob\n")
    assert labels(results) == {"0_0": "x", "2_0": "y"}
    first = read_with_saved_labels(results.folder, None)[0][0]
    assert (first.splits, first.group) == ({"1": "test"}, "Ann")
    assert "labels.csv corrects the label of 0_0.mp4" in caplog.text
    assert "labels.csv removes the label of 1_0.mp4" in caplog.text


@pytest.mark.parametrize("name", ["labels.csv", "labels (1).csv"])
def test_an_older_page_removes_no_label_that_it_never_had(results: Results, name: str) -> None:
    write(name, {"2_0": ("y", AFTER), "1_0": ("", AFTER)}, 4000)
    assert labels(results) == {"0_0": "0", "2_0": "y"}


def test_a_run_has_no_remark_on_the_columns_of_a_saved_table(results: Results) -> None:
    write("labels.csv", {"2_0": ("y", AFTER)}, 4000)
    settings = read_settings(results.folder)
    assert settings
    assert not list(notes_on_table(settings, []))


@pytest.mark.parametrize(("accepted", "expected"), [(BEFORE, "x"), (LATER, "0")])
@pytest.mark.parametrize("names", [("labels.csv", "other.csv"), ("other.csv", "labels.csv")])
def test_only_a_later_answer_undoes_a_correction(
    results: Results, names: tuple[str, str], accepted: str, expected: str
) -> None:
    write(names[0], {"0_0": ("x", AFTER), "1_0": ("1", BEFORE)}, 2000)
    write(names[1], {"0_0": ("0", accepted), "1_0": ("1", BEFORE)}, 4000)
    assert labels(results) == OF_THE_RUN | {"0_0": expected}


@pytest.mark.parametrize(
    ("name", "project", "is_used"),
    [
        ("a.csv", "other 12345678", False),
        ("a.csv", "videos 12345678", True),
        ("far/a.csv", "videos 12345678", False),
    ],
)
def test_a_table_stays_in_its_project_which_may_be_moved(
    results: Results, name: str, project: str, is_used: bool
) -> None:
    write(name, {"2_0": ("y", AFTER)}, 4000, project)
    assert ("2_0" in labels(results, "far/label.html")) == is_used


def test_a_table_that_names_no_project_counts_unless_it_may_be_anothers(
    results: Results, caplog: pytest.LogCaptureFixture
) -> None:
    Path("a.csv").write_text("video,label,split\n2_0.mp4,y,train\n0_0.mp4,,train\n")
    other = shutil.copytree(results.folder, Path("results/other"))
    assert labels(results) == OF_THE_RUN | {"2_0": "y"}
    (other / SUGGESTED).write_text("{}")
    assert labels(results) == OF_THE_RUN
    assert "a.csv is passed over, since it may be of the project other" in caplog.text


def save(name: str, modified: int, **answers: tuple[str, str, int]) -> None:
    """Write a table with the present label, the saved label and the minute of the clips 2_0 and 3_0."""
    write(name, {clip: (label, BEFORE) for clip, label in OF_THE_RUN.items()}, modified)
    header, *rows = Path(name).read_text().splitlines()
    lines = [f"{header},accepted_label"]
    for row in rows:
        video, label, split, project, time = row.split(",")
        saved = label
        if answer := answers.get({"2_0.mp4": "two", "3_0.mp4": "three"}.get(video, "")):
            label, saved, minute = answer
            time = f"1970-01-01T00:{minute}:00.000Z"
        lines.append(",".join([video, label, split, project, time, saved]))
    Path(name).write_text("\n".join(lines))
    os.utime(name, (modified, modified))


@pytest.mark.parametrize(("edited", "expected"), [("a", "b"), ("hand", "hand"), ("", None)])
@pytest.mark.parametrize(
    "names", [("labels.csv", "other.csv"), ("other.csv", "labels.csv"), ("a.csv", "b.csv")]
)
def test_the_time_of_a_file_counts_only_for_its_edited_rows(
    results: Results,
    caplog: pytest.LogCaptureFixture,
    names: tuple[str, str],
    edited: str,
    expected: str | None,
) -> None:
    caplog.set_level(logging.INFO)
    save(names[0], 9000, two=(edited, "a", 20), three=("b", "b", 20))
    save(names[1], 2000, two=("b", "b", 30), three=("", "", 30))
    found = labels(results)
    assert (found.get("2_0"), found.get("3_0")) == (expected, None)
    assert f"3_0.mp4); {names[1]} has the later answer" in caplog.text


@pytest.mark.parametrize(("minute", "modified", "expected"), [(11, 9000, "2"), (13, 900, "x")])
def test_a_run_between_two_tables_changes_nothing(
    results: Results, minute: int, modified: int, expected: str
) -> None:
    results.label(["2_0"])
    os.utime(results.folder / "manifest.csv", (1000, 1000))
    save("labels.csv", 950, two=("2", "2", 12))
    save("other.csv", modified, two=("x", "x", minute))
    assert labels(results)["2_0"] == expected


def labels_of_run(results: Results, table: str) -> dict[str, str]:
    settings = read_settings(results.folder)
    assert settings
    settings = settings.model_copy(update={"table": Path(table)})
    used = ClipAnswers(results.folder, settings).for_run(dry_run=False) or settings.table
    return {video.id: video.label for video in listed(used.absolute()) if video.label}


def test_a_run_with_an_older_table_takes_the_newer_answers(results: Results) -> None:
    save("labels.csv", 2000, two=("a", "a", 20), three=("b", "b", 20))
    save("labels (1).csv", 3000, two=("b", "b", 40), three=("", "", 40))
    assert labels_of_run(results, "labels.csv") == OF_THE_RUN | {"2_0": "b"}
    Path("labels (1).csv").unlink()
    assert labels_of_run(results, "labels.csv") == OF_THE_RUN | {"2_0": "b"}


def test_an_edit_by_hand_and_its_reversal_win_and_a_touch_does_not(results: Results) -> None:
    for modified, label in ((2000, "a"), (3000, "hand"), (4000, "a")):
        save("labels.csv", modified, two=(label, "a", 20))
        assert labels_of_run(results, "labels.csv")["2_0"] == label
    write("labels (1).csv", {"2_0": ("page", "1970-01-01T02:00:00.000Z")}, 8000)
    os.utime("labels.csv", (9000, 9000))
    assert labels_of_run(results, "labels.csv")["2_0"] == "page"


def test_a_table_of_the_users_own_is_used_as_it_is_unless_a_later_save_lies_beside_it(
    results: Results,
) -> None:
    Path("mine.csv").write_text("video,label\n2_0.mp4,coarse\n")
    os.utime("mine.csv", (2000, 2000))
    save("labels.csv", 3000, two=("fine", "fine", 40))
    with pytest.raises(DatasetError, match=r"would not use the later answers in labels\.csv"):
        labels_of_run(results, "mine.csv")
    Path("mine.csv").touch()
    assert labels_of_run(results, "mine.csv") == {"2_0": "coarse"}
    assert labels_of_run(results, "labels.csv") == OF_THE_RUN | {"2_0": "fine"}


def test_a_test_clip_whose_label_is_emptied_can_be_labelled_again() -> None:
    save("labels.csv", 2000, two=("", "a", 20))
    Path("labels.csv").write_text(Path("labels.csv").read_text().replace("2_0.mp4,,train", "2_0.mp4,,test"))
    assert {video.splits["1"] for video in listed(Path("labels.csv").absolute())} == {"train"}


@pytest.mark.parametrize("saved", SAVED_AGAIN)
def test_a_table_that_libreoffice_has_saved_has_the_same_answers(results: Results, saved: str) -> None:
    shutil.copy(LIBREOFFICE / "labels.csv", "original.csv")
    original = read_with_saved_labels(results.folder, None)
    Path("original.csv").unlink()
    (results.folder / "answers.json").unlink()
    shutil.copy(LIBREOFFICE / saved.format("labels"), f"again{Path(saved).suffix}")
    assert read_with_saved_labels(results.folder, None) == original
    assert labels(results) == OF_THE_RUN | {"0_26": "walk", "0_29": "walk", "1_1": "Rückwärts"}


def save_page(name: str, minute: int, **answers: tuple[str, str, int]) -> None:
    """Write a table as :func:`save` does, which a page has saved in some minute."""
    save(name, 60 * minute, **answers)
    times = f"{BEFORE}/1970-01-01T00:{minute}:00.000Z"
    save_again(name, name, lambda row: row | {"cocon_save": f"{times}/{row['accepted_at']}"})
    os.utime(name, (60 * minute, 60 * minute))


@pytest.mark.parametrize("name", ["labels.csv", "labels.xlsx"])
@pytest.mark.parametrize("form", [rearranged, as_saved_by_0_21])
def test_rewritten_dates_lose_no_correction_and_revive_no_former_answer(
    results: Results, name: str, form: Callable[[Row], Row]
) -> None:
    save_page("labels.csv", 21, two=("a", "a", 20), three=("a", "a", 20))
    labels_of_run(results, "labels.csv")
    save_page("labels.csv", 31, two=("a", "a", 20), three=("later", "later", 30))
    labels_of_run(results, "labels.csv")
    save_page("labels.csv", 41, two=("corrected", "corrected", 40), three=("a", "a", 20))
    save_again("labels.csv", name, form, with_local_dates, changed("0_0.mp4", label="hand"))
    expected = OF_THE_RUN | {"0_0": "hand", "2_0": "corrected", "3_0": "later"}
    assert labels_of_run(results, name) == labels_of_run(results, name) == expected


def test_a_run_with_the_joined_table_says_that_it_gets_answers(
    results: Results, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    save_page("labels.csv", 21, two=("a", "a", 20))
    save_page("other.csv", 31, three=("b", "b", 30))
    labels_of_run(results, "labels.csv")
    save_page("other.csv", 41, three=("c", "c", 40))
    assert labels_of_run(results, "videos.answers.csv")["3_0"] == "c"
    assert "videos.answers.csv gets the answers about 1 clip (3_0.mp4)" in caplog.text


def test_a_run_needs_no_manifest_to_join_tables(results: Results) -> None:
    (results.folder / "manifest.csv").unlink()
    save_page("labels.csv", 21, two=("a", "a", 20))
    save_page("other.csv", 31, three=("b", "b", 30))
    assert labels_of_run(results, "labels.csv") == OF_THE_RUN | {"2_0": "a", "3_0": "b"}
