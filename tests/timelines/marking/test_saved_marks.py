"""No order of suggesting, saving and running loses a mark."""

import contextlib
import csv
import json
import re
import shutil
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    Bundle,
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
    run_state_machine_as_test,
)

from cocon.cli import main
from cocon.config import PROGRAM
from cocon.config.load import load_config
from cocon.datasets.manifest import write_manifest
from cocon.errors import DatasetError
from cocon.labelling.suggestions import suggest
from cocon.own.answers.kept import ANSWERS, KeptAnswers
from cocon.own.commands.run_folder import Choices, describe_folder, table_of_last_answers
from cocon.own.partners.given_views import GivenViews
from cocon.own.tables.columns import PROJECT, SAVE, time_cell
from cocon.own.tables.table_owner import read_settings
from cocon.timelines.annotations import NONE
from cocon.timelines.marking.saved_marks import RecordingAnswers
from cocon.timelines.recordings.events import Event, write_events
from cocon.timelines.recordings.listing import list_untrimmed
from tests.browsers import save as download
from tests.browsers import visit
from tests.releases.archives import begin_with
from tests.spreadsheets import (
    LIBREOFFICE,
    SAVED_AGAIN,
    Row,
    as_saved_by_0_21,
    rearranged,
    save_again,
    with_local_dates,
)
from tests.workflow.test_observed import write_tracks

if TYPE_CHECKING:
    from playwright.sync_api import Page as Tab

CONFIG = PROGRAM / "config.yaml"
RESULTS = Path("results/rec")
JOINED = Path("rec.answers.csv")
Page = dict[str, Any]
Mark = tuple[str, float]


def start_run(table: str | None = None, **choices: Any) -> list[Mark]:
    """Do all that ``cocon run`` does before its jobs, and return the events that these would learn."""
    chosen = Choices(table=Path(table) if table else None, views=GivenViews.of(None, 20), **choices)
    config = load_config(CONFIG)
    chosen = replace(chosen, table=table_of_last_answers(Path("rec"), chosen, config, [CONFIG]))
    describe_folder(Path("rec"), chosen, config, [CONFIG])
    events = list_untrimmed(read_settings(RESULTS)).table_events
    return sorted((f"{event.recording}.csv", event.start) for event in events if event.label == "shake")


@pytest.fixture(scope="module")
def unlabelled(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A project of two tracks, with their shard and the features of their measures."""
    folder = tmp_path_factory.mktemp("unlabelled")
    with contextlib.chdir(folder):
        for number, name in enumerate("ab"):
            write_tracks(f"rec/{name}.csv", [4 + number, 30], seconds=96)
        start_run()
        begin_with(RESULTS)
        section = read_settings(RESULTS)
        listed = list_untrimmed(section)
        write_manifest(RESULTS / "pretraining.csv", [*listed.chunks, *listed.stretches])
        store = f"signals --view rec --output {RESULTS}/shards/rec/00000.h5 --settings"
        assert main([*store.split(), section.model_dump_json(exclude_unset=True)]) == 0
        measure = (
            f"instants --manifest {RESULTS}/pretraining.csv --shards {RESULTS}/shards --view rec.measures"
        )
        assert main([*measure.split(), "--output", f"{RESULTS}/instants/rec.measures.npz"]) == 0
    return folder


@pytest.fixture
def project(unlabelled: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(unlabelled, tmp_path / "project"))


def next_page(count: int = 3, results: Path = RESULTS) -> Page:
    suggest(results, count, "label.html")
    return json.loads(re.findall(r'id="data">(.*?)</script>', Path("label.html").read_text())[0])


def marks_in(rows: list[dict[str, str]]) -> list[Mark]:
    return sorted((row["video"], float(row["start"])) for row in rows if row["label"] == "shake")


def save(page: Page, places: set[int], path: str) -> list[Mark]:
    """Save as a browser that remembers nothing, with an event in some excerpts; return all marks."""
    rows = list(page["rows"])
    now = time_cell(time.time())
    for place in sorted(places):
        row = {"accepted_at": now} | page["excerpts"][place]["row"]
        middle = f"{float(row['start']) + 1:.3f}"
        rows += [row | {"end": middle, "label": "shake"}, row | {"start": middle, "label": NONE}]
    with open(path, "w", newline="") as file:
        table = csv.DictWriter(file, page["columns"])
        table.writeheader()
        for row in rows:
            copies = {"accepted_label": row["label"], SAVE: f"{page['made']}/{now}/{row['accepted_at']}"}
            table.writerow(row | page["constant"] | copies)
    return marks_in(rows)


class Lab(RuleBasedStateMachine):
    """People save any page, however old, over any table. A mark is safe once a command could see it."""

    pages = Bundle("pages")

    def __init__(self, unlabelled: Path) -> None:
        super().__init__()
        self.cleanup = contextlib.ExitStack()
        folder = self.cleanup.enter_context(tempfile.TemporaryDirectory())
        self.cleanup.enter_context(contextlib.chdir(shutil.copytree(unlabelled, Path(folder, "lab"))))
        self.tables: dict[str, list[Mark]] = {}
        self.seen: set[Mark] = set()

    def teardown(self) -> None:
        with self.cleanup:
            self.suggest(3)

    @initialize(target=pages)
    def first_page(self) -> Page:
        return next_page()

    @rule(target=pages, count=st.integers(3, 5))
    def suggest(self, count: int) -> Page:
        self.seen.update(*self.tables.values())
        page = next_page(count)
        assert marks_in(page["rows"]) == sorted(self.seen)
        return page

    @rule(
        page=pages,
        places=st.sets(st.integers(0, 2), min_size=1, max_size=2),
        name=st.sampled_from(["labels.csv", "labels (1).csv"]),
        then_run=st.booleans(),
    )
    def save(self, page: Page, places: set[int], name: str, then_run: bool) -> None:
        self.tables[name] = save(page, places, name)
        if then_run:
            self.seen.update(*self.tables.values())
            assert start_run(name) == sorted(self.seen)

    @precondition(lambda self: self.tables)
    @rule()
    def run_on_a_folder_of_all_tables(self) -> None:
        Path("all").mkdir(exist_ok=True)
        for name in self.tables:
            shutil.copy(name, "all")
        self.seen.update(*self.tables.values())
        assert start_run("all") == sorted(set().union(*self.tables.values()))


@pytest.mark.thorough
def test_every_page_has_each_saved_mark_once(unlabelled: Path) -> None:
    effort = settings(
        phases=[Phase.generate],
        max_examples=5,
        stateful_step_count=10,
        deadline=None,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(0)(lambda: Lab(unlabelled)), settings=effort)


@pytest.mark.thorough
@pytest.mark.usefixtures("project")
def test_overwritten_marks_count_until_they_are_discarded(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "cocon")
    page = next_page()
    anns = save(page, {0}, "labels.csv")
    start_run("labels.csv")
    bobs = save(page, {1}, "labels.csv")
    saved = Path("labels.csv").read_bytes()
    start_run(dry_run=True)
    assert not JOINED.exists()
    assert start_run() == sorted(anns + bobs)
    assert "labels.csv lacks the answers about 4.0 s" in caplog.text
    written = JOINED.stat().st_mtime_ns
    assert start_run() == start_run("labels.csv") == sorted(anns + bobs)
    assert (JOINED.stat().st_mtime_ns, Path("labels.csv").read_bytes()) == (written, saved)
    JOINED.unlink()
    (RESULTS / ANSWERS).unlink()
    assert start_run("labels.csv") == marks_in(next_page()["rows"]) == bobs


@pytest.mark.usefixtures("project")
def test_a_run_takes_the_latest_marks_or_stops() -> None:
    save(next_page(), {0}, "labels.csv")
    with pytest.raises(DatasetError, match=r"would not use the later answers in labels\.csv, about 4\.0 s"):
        start_run()
    start_run("labels.csv")
    both = save(next_page(), {0}, "labels (1).csv")
    assert start_run("labels.csv") == both


@pytest.mark.usefixtures("project")
def test_a_row_that_is_deleted_before_any_command_sees_its_table_stays_deleted() -> None:
    (first,) = save(next_page(), {0}, "labels.csv")
    start_run("labels.csv")
    both = save(next_page(), {0}, "labels.csv")
    Path("labels.csv").write_text(re.sub(r".*shake.*,yes\n", "", Path("labels.csv").read_text()))
    assert start_run() == marks_in(next_page()["rows"]) == [mark for mark in both if mark != first]
    assert not JOINED.exists()


@pytest.mark.usefixtures("project")
def test_the_marks_that_an_earlier_release_has_kept_count() -> None:
    write_events(RESULTS / "marks/0001.csv", [Event("a", 90, 92, "shake", "train", "a")])
    assert marks_in(next_page()["rows"]) == [("a.csv", 90)]


@pytest.mark.usefixtures("project")
def test_corrections_stay_and_tables_of_other_projects_are_passed_over() -> None:
    save(next_page(), {0, 1}, "labels.csv")
    start_run("labels.csv")
    text = Path("labels.csv").read_text()
    Path("copy.csv").write_text(text)
    Path("other.csv").write_text(text.replace(".csv", "2.csv"))
    without_first = re.sub(r".*shake.*\n", "", text, count=1)
    Path("labels.csv").write_text(without_first.replace("shake", "twitch"))
    assert [row["label"] for row in next_page()["rows"] if row["label"] not in ("", NONE)] == ["twitch"]


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("names_its_project", [True, False])
def test_marks_stay_in_their_project(names_its_project: bool, caplog: pytest.LogCaptureFixture) -> None:
    other = shutil.copytree(RESULTS, Path("results/other"))
    Path("other.yaml").write_text(Path("rec.yaml").read_text().replace("  rec:\n", "  other:\n", 1))
    assert read_settings(other)
    page = next_page()
    if not names_its_project:
        page["columns"].remove(PROJECT)
        page["constant"] = {}
    marks = save(page, {0}, "labels.csv")
    assert marks_in(next_page()["rows"]) == marks
    assert marks_in(next_page(results=other)["rows"]) == []
    assert ("may be of the project rec" in caplog.text) != names_its_project
    assert not KeptAnswers.read(other / ANSWERS).seen


@pytest.mark.usefixtures("project")
def test_marks_that_have_crossed_are_not_kept() -> None:
    page = next_page()
    page["columns"].remove(PROJECT)
    save(page | {"constant": {}}, {0}, "labels.csv")
    assert marks_in(next_page()["rows"])
    shutil.copytree(RESULTS, "results/other")
    assert marks_in(next_page()["rows"]) == []
    Path("labels.csv").unlink()
    assert marks_in(next_page()["rows"]) == []


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(("year", "expected"), [(2010, "twitch"), (1990, "shake")])
def test_an_excerpt_counts_as_it_was_accepted_last(year: int, expected: str) -> None:
    page = next_page()
    accept(page, 0, 2001)
    save(page, {0}, "labels.csv")
    start_run("labels.csv")
    accept(page, 0, year)
    save(page, {0}, "labels (1).csv")
    Path("labels (1).csv").write_text(Path("labels (1).csv").read_text().replace("shake", "twitch"))
    assert sorted(row["label"] for row in next_page()["rows"] if row["label"]) == [NONE, expected]


def accept(page: Page, place: int, year: int) -> None:
    page["excerpts"][place]["row"]["accepted_at"] = f"{year}-01-01T00:00:00.123Z"


@pytest.mark.usefixtures("project")
def test_a_table_that_was_only_touched_does_not_undo_a_correction() -> None:
    page = next_page()
    accept(page, 0, 2002)
    save(page, {0}, "labels (1).csv")
    Path("labels (1).csv").write_text(Path("labels (1).csv").read_text().replace("shake", "twitch"))
    accept(page, 0, 2001)
    save(page, {0}, "labels.csv")
    start_run("labels.csv")
    rows = {(row["label"], row["accepted_at"]) for row in next_page()["rows"] if row["label"]}
    assert rows == {("twitch", "2002-01-01T00:00:00.123Z"), (NONE, "2002-01-01T00:00:00.123Z")}


@pytest.mark.thorough
@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("has_next_round", [True, False])
def test_edits_by_hand_count_in_a_folder_that_has_the_earlier_table(has_next_round: bool) -> None:
    page = next_page()
    for place in range(3):
        accept(page, place, 2001 + place)
    save(page, {0, 1, 2}, "labels.csv")
    start_run("labels.csv")
    table = Path("labels.csv")
    Path("tabs").mkdir()
    shutil.copy(table, "tabs/a.csv")
    for label in ("twitch", ""):
        table.write_text(table.read_text().replace(",shake,train,", f",{label},train,", 1))
    if has_next_round:
        save(next_page(), set(), "labels.csv")
        assert table.read_text().count(",2003-01-01T00:00:00.123Z") == 2
    shutil.copy(table, "tabs/b.csv")
    start_run("tabs")
    events = list_untrimmed(read_settings(RESULTS)).table_events
    assert sorted(event.label for event in events if event.label != NONE) == ["shake", "twitch"]


@pytest.mark.usefixtures("project")
def test_a_later_save_corrects_a_folder_of_tables() -> None:
    page = next_page()
    Path("tabs").mkdir()
    save(page, {0}, "tabs/a.csv")
    start_run("tabs")
    save(page, {0}, "labels.csv")
    Path("labels.csv").write_text(Path("labels.csv").read_text().replace("shake", "twitch"))
    with pytest.raises(DatasetError, match=r"later answers in labels\.csv"):
        start_run()
    assert sorted(row["label"] for row in next_page()["rows"] if row["label"]) == [NONE, "twitch"]


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("saved", SAVED_AGAIN)
def test_a_table_that_libreoffice_has_saved_has_the_same_answers(saved: str) -> None:
    project = RecordingAnswers(RESULTS, read_settings(RESULTS))
    tables = [LIBREOFFICE / "marks.csv", LIBREOFFICE / saved.format("marks")]
    original, again = (project.answers_in(project.saved_rows(table), "label") for table in tables)
    assert len(original) == 4
    assert again == original
    assert start_run(str(tables[1])) == [("a.csv", 84.35), ("a.csv", 88.55), ("b.csv", 36)]


def label_at(mark: Mark, **cells: str) -> Callable[[Row], Row]:
    """Return the change that puts some cells into the row of an event."""
    return lambda row: row | cells if marks_in([row]) == [mark] else row


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("name", "given", "changes"),
    [
        ("labels.csv", "labels.csv", [rearranged]),
        ("labels (1).csv", "labels.csv", [rearranged, with_local_dates]),
        ("labels.xlsx", "labels.xlsx", [as_saved_by_0_21, with_local_dates]),
    ],
)
def test_the_first_page_and_a_spreadsheet_change_two_events_and_keep_the_second_round(
    name: str, given: str, changes: list[Callable[[Row], Row]]
) -> None:
    first_page = next_page()
    for place in range(3):
        accept(first_page, place, 2001 + place)
    withdrawn, edited, _ = save(first_page, {0, 1, 2}, "labels.csv")
    start_run("labels.csv")
    both_rounds = save(next_page(), {0, 1}, "labels.csv")
    assert start_run("labels.csv") == both_rounds
    for place, excerpt in enumerate(first_page["excerpts"]):
        if marks_in([excerpt["row"] | {"label": "shake"}]) == [withdrawn]:
            accept(first_page, place, 2010)
    save(first_page, {0, 1, 2}, ".saved.csv")
    on_the_page = label_at(withdrawn, label="", accepted_label="")
    save_again(".saved.csv", name, on_the_page, label_at(edited, label="twitch"), *changes)
    expected = [mark for mark in both_rounds if mark not in (withdrawn, edited)]
    assert start_run(given) == start_run() == marks_in(next_page()["rows"]) == expected
    assert "twitch" in JOINED.read_text()


@pytest.mark.usefixtures("project")
def test_a_first_table_without_the_columns_of_its_page_deletes_no_later_round() -> None:
    save(next_page(), {0}, "labels.csv")
    first_round = Path("labels.csv").read_text().splitlines()
    start_run("labels.csv")
    both = save(next_page(), {0}, "labels.csv")
    start_run("labels.csv")
    Path("labels.csv").write_text("\n".join(",".join(line.split(",")[:5]) for line in first_round))
    assert marks_in(next_page()["rows"]) == both


@pytest.mark.usefixtures("project")
def test_marks_beyond_the_end_of_their_recording_are_refused_and_not_kept() -> None:
    page = next_page()
    marks = save(page, {0}, "labels.csv")
    save(page, {1}, "labels (1).csv")
    Path("labels (1).csv").write_text(re.sub(r"\.(\d{3}),", r"\1,", Path("labels (1).csv").read_text()))
    with pytest.raises(DatasetError, match=r"labels \(1\)\.csv: \d+000 s is beyond the end"):
        start_run("labels.csv")
    Path("labels (1).csv").unlink()
    assert start_run("labels.csv") == marks


@pytest.mark.browser
@pytest.mark.usefixtures("project")
def test_an_excerpt_that_is_accepted_again_wins_over_an_edit_by_hand(tab: "Tab") -> None:
    next_page()
    tab.set_viewport_size({"width": 390, "height": 800})
    visit(tab, Path("label.html").absolute())
    for key in ("n", *"shake", "Enter", "1", "Enter", "PageUp"):
        tab.keyboard.press(key)
    heads = tab.locator(".head button")
    assert heads.evaluate_all("all => all.every((head) => head.scrollWidth <= head.clientWidth)")
    table = download(tab, Path("labels.csv"))
    (mark,) = start_run("labels.csv")
    save_again(table, table, label_at(mark, label="twitch"))
    assert start_run() == []
    tab.keyboard.press("Enter")
    save_again(download(tab, table), table, with_local_dates)
    assert start_run() == [mark]


@pytest.mark.browser
@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("keys", ["PageUp u Enter", "z"], ids=["cannot tell", "undo"])
def test_an_event_that_is_taken_back_on_its_page_stays_unknown(tab: "Tab", keys: str) -> None:
    def press(some: str) -> None:
        for key in some.split():
            tab.keyboard.press(key)

    next_page()
    visit(tab, Path("label.html").absolute())
    press("n s h a k e Enter 1 Enter 1 Enter")
    download(tab, Path("labels.csv"))
    assert len(start_run("labels.csv")) == 2
    press(keys)
    download(tab, Path("labels.csv"))
    (left,) = marks_in(next_page()["rows"])
    visit(tab, Path("label.html").absolute())
    assert not tab.locator(".notice:visible").count()
    press("- Enter")
    download(tab, Path("labels.csv"))
    assert start_run() == [left]
    assert not JOINED.exists()
