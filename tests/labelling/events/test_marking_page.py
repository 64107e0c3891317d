"""The page for marking events, in a browser: from keys and drags to the events that a run reads."""

import json
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
import pytest

import cocon
from cocon.cli import main
from cocon.config.schema import FolderDataset
from cocon.labelling.events.excerpts import Excerpt
from cocon.labelling.events.marking_page import write_marking_page
from cocon.timelines.annotations import NONE
from cocon.timelines.evaluation.agreement import agreement_of
from cocon.timelines.marking.recordings import Recordings
from cocon.timelines.recordings.events import Event
from cocon.timelines.recordings.listing import annotated_time
from cocon.video import Span
from tests.browsers import double_click, reload, save, visit
from tests.labelling.test_page import HOSTILE
from tests.video_files import write
from tests.workflow.test_observed import SETTINGS, write_tracks

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.browser

RATE = 25
EARLIER = [(20, 21, "007"), (21, 22, "walk")]


def events(rows: Sequence[tuple[float, float, str]], split: str = "train") -> list[Event]:
    return [Event("a", *row, split, "a") for row in rows]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A recording whose brightness counts its frames, and a page of three excerpts of it."""
    folder = tmp_path_factory.mktemp("marking")
    frames = [np.full((32, 48, 3), 60 + 20 * (number % 8), np.uint8) for number in range(24 * RATE)]
    video = write(folder / "a.mp4", frames, times=[40 * number for number in range(len(frames))])
    excerpts = [
        Excerpt("a", Span(4, 8), "unsure", events([(4, 6.01, "007"), (6.01, 8, "walk")])),
        Excerpt("a", Span(12, 16), "random"),
        Excerpt("a", Span(0, 4), "typical", events([(1, 2, "walk")])),
    ]
    recordings = Recordings({"a": video}, {"a": "a"}, frozenset(), events(EARLIER), {})
    write_marking_page(folder / "label.html", "<a>", recordings, excerpts, folder / "shards")
    return folder


@pytest.fixture
def page(tab: "Page", folder: Path) -> "Page":
    visit(tab, folder / "label.html")
    return tab


def press(page: "Page", keys: str) -> None:
    """Press keys in turn; ``>`` stands for ten frames forward."""
    for key in keys.split():
        page.keyboard.press("Shift+ArrowRight" if key == ">" else key)


def drag(page: "Page", lane: int, start: float, end: float) -> None:
    """Drag between two times of the first excerpt, whose timeline goes from 3 to 9 s."""
    box = page.locator("#lanes .track").nth(lane).bounding_box()
    assert box
    page.mouse.move(box["x"] + box["width"] * (start - 3) / 6, box["y"] + 8)
    page.mouse.down()
    page.mouse.move(box["x"] + box["width"] * (end - 3) / 6, box["y"] + 8, steps=2)
    page.mouse.up()


def saved(page: "Page", folder: Path) -> list[Event]:
    """Save, and return the new annotated time as a run reads it without any option."""
    (found,) = annotated_time(folder, save(page, folder / "labels.csv")).values()
    assert found[-2:] == events(EARLIER)
    return found[:-2]


def test_only_accepted_excerpts_are_saved_and_those_of_the_test_start_empty(
    page: "Page", folder: Path
) -> None:
    press(page, "Enter Enter 1")
    assert saved(page, folder) == events([(4, 6, "007"), (6, 8, "walk")]) + events([(12, 16, NONE)], "test")
    assert "not saved: excerpt 3." in page.inner_text("#saved")
    press(page, "Enter PageUp u Enter PageUp PageUp - Enter")
    assert saved(page, folder) == events([(0, 4, "007"), (4, 8, NONE)])


def test_keys_mark_to_the_frame_and_a_reload_loses_nothing(page: "Page", folder: Path) -> None:
    press(page, "Home > ArrowRight m > Shift+Digit2 > Shift+Digit1 n")
    page.keyboard.type(HOSTILE)
    press(page, "Enter > p > Shift+U 2")
    reload(page)
    press(page, "z Enter")
    expected = [(4, 4.44, "007"), (4.44, 4.84, "walk"), (4.84, 5.24, NONE), (5.24, 6.04, "007")]
    assert saved(page, folder) == events([*expected, (5.64, 5.64, HOSTILE)])
    assert not page.locator("img").count()


def test_dragging_moves_boundaries_and_marks_overlaps(page: "Page", folder: Path) -> None:
    drag(page, 0, 6, 5)
    drag(page, 2, 7.6, 8.5)
    press(page, "o")
    drag(page, 0, 7, 6.4)
    press(page, "Enter")
    assert saved(page, folder) == events([(4, 5, "007"), (5, 7.6, "walk"), (6.4, 7, "007"), (7.6, 8, NONE)])


def open_page(page: "Page", folder: Path, starts: Sequence[int], marked: Sequence[Event] = ()) -> None:
    """Write and open a page of the same project, with empty excerpts. In Firefox, it needs the same name."""
    recordings = Recordings({"a": folder / "a.mp4"}, {"a": "a"}, frozenset(), [*marked, *events(EARLIER)], {})
    excerpts = [Excerpt("a", Span(start, start + 4), "typical") for start in starts]
    write_marking_page(folder / "next.html", "<a>", recordings, excerpts, folder / "shards")
    visit(page, folder / "next.html")


def test_a_page_saves_the_unsaved_answers_of_other_pages(tab: "Page", folder: Path) -> None:
    open_page(tab, folder, [4, 12, 0])
    press(tab, "1 Enter 1 PageDown 2 Enter 1")
    open_page(tab, folder, [8, 4, 12])
    press(tab, "Enter")
    assert tab.locator("#others li").all_inner_texts() == ["a.mp4, 0.0 to 4.0 s"]
    marked = events([(0, 4, "walk"), (4, 8, "007"), (8, 12, NONE)])
    assert saved(tab, folder) == marked, "a change that is not accepted leaves the former answer"
    assert "not saved: excerpt 3." in tab.inner_text("#saved")
    tab.on("dialog", lambda dialog: dialog.accept())
    tab.locator("#others .forget").click()
    assert saved(tab, folder) == marked[1:]


@pytest.mark.parametrize(("in_table", "expected"), [("007", "walk"), ("renamed", "renamed")])
def test_an_unsaved_correction_counts_unless_the_table_was_corrected_too(
    tab: "Page", folder: Path, in_table: str, expected: str
) -> None:
    open_page(tab, folder, [4])
    press(tab, "1 Enter")
    saved(tab, folder)
    press(tab, "2 Enter")
    open_page(tab, folder, [12], events([(2, 10, in_table)]))
    press(tab, "Enter")
    at_six = [event.label for event in saved(tab, folder) if event.start <= 6 < event.end]
    assert at_six == [expected]
    assert sum(event.end - event.start for event in saved(tab, folder)) == 8 + 4


def test_an_excerpt_that_was_deleted_from_the_table_does_not_come_back(tab: "Page", folder: Path) -> None:
    open_page(tab, folder, [0, 4])
    press(tab, "1 Enter 2 Enter")
    first, _ = saved(tab, folder)
    open_page(tab, folder, [8, 4], [first])
    press(tab, "Enter")
    assert saved(tab, folder) == [first, *events([(8, 12, NONE)])]
    assert not tab.locator(".notice:visible").count()


def test_a_double_click_or_a_held_key_accepts_once(page: "Page") -> None:
    double_click(page, "[data-key='enter']")
    assert page.inner_text("#progress") == "Excerpt 2 of 3; 1 accepted"
    page.focus("[data-key='enter']")
    page.keyboard.down("Enter")
    page.keyboard.down("Enter")
    assert page.inner_text("#progress") == "Excerpt 3 of 3; 2 accepted"


@pytest.mark.parametrize(
    ("gestures", "left"),
    [
        ([(4.4, 5)], []),
        ([(5, 4.4)], []),
        ([(7, 8.5)], []),
        ([(4.4, 5), (5, 5.6)], []),
        ([(5, 5.04), (7, 7), (5.035, 5.035)], []),
        ([(4, 5), (3.5, 3.5)], [(4, 5, "007")]),
        ([(7, 8), (8.3, 8.8)], [(7, 8, "007")]),
    ],
    ids=["rightwards", "leftwards", "to the end", "an edge", "one frame", "click outside", "drag outside"],
)
def test_del_removes_the_event_that_was_dragged_or_clicked(
    page: "Page", folder: Path, gestures: list[tuple[float, float]], left: list[tuple[float, float, str]]
) -> None:
    press(page, "-")
    for start, end in gestures:
        drag(page, 0, start, end)
    assert page.locator("#lanes .track").first.locator(".bar").count() == 1
    press(page, "Delete Enter")
    assert [event for event in saved(page, folder) if event.label != NONE] == events(left)


def test_a_class_keeps_its_digit_when_another_is_removed(page: "Page", folder: Path) -> None:
    press(page, "n x Enter n y Enter")
    page.get_by_title("Remove this class").first.click()
    press(page, "4 Enter")
    assert saved(page, folder) == events([(4, 8, "y")])


def test_two_people_share_a_page(browser: "Browser", folder: Path, tmp_path: Path) -> None:
    for observer, keys in (("observer_1", "Enter 1 Enter"), ("observer_2", "1 Enter PageDown 2 Enter")):
        with browser.new_page() as page:
            visit(page, folder / "label.html")
            press(page, keys)
            reload(page)
            save(page, tmp_path / observer / "labels.csv")
    (found,) = annotated_time(folder, tmp_path).values()
    new = [(0, 4, "walk"), (4, 6, "007"), (6, 8, "walk"), (12, 16, "007")]
    assert [event[1:4] for event in found] == new + EARLIER
    settings = FolderDataset(
        kind="folder", recipe="", shards=1, videos=folder, table=tmp_path, untrimmed=True
    )
    assert agreement_of(settings, 1 / RATE).kappa == (0, 0), "they share only the first excerpt"


def test_the_picture_is_the_frame_that_the_clock_names(page: "Page") -> None:
    shows = """([clock, brightness]) => {
        const pen = document.createElement("canvas").getContext("2d");
        pen.drawImage(document.querySelector("video"), 0, 0);
        const isRight = Math.abs(pen.getImageData(9, 9, 1, 1).data[1] - brightness) < 8;
        return isRight && document.getElementById("clock").textContent === clock;
    }"""
    press(page, "s")
    page.wait_for_function("player.element.playbackRate === 0.25 && player.frame > 0")
    for key, frame in (("Home", 100), ("ArrowRight", 101), (">", 111), ("ArrowLeft", 110)):
        press(page, key)
        page.wait_for_function(shows, arg=[f"{frame / RATE:.3f} s", 60 + 20 * (frame % 8)])


def mark_shaking(page: "Page", starts: Sequence[int]) -> None:
    """Drag over the 3 s from each of the starts in every excerpt of a page without classes, and accept it."""
    press(page, "n s h a k e Enter")
    for excerpt in json.loads(page.inner_text("#data"))["excerpts"]:
        press(page, "-")
        edges = excerpt["edges"]
        for onset in starts:
            start = max(onset, edges[excerpt["first"]])
            end = min(onset + 3, edges[excerpt["stop"]])
            if end - start > 0.3:
                drag(page, 0, *np.interp([start, end], [edges[0], edges[-1]], [3, 9]))
        press(page, "Enter")


@pytest.mark.usefixtures("warm_python")
def test_a_whole_round_gives_a_model_and_a_prefilled_page(
    browser: "Browser", tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("short.yaml").write_text(SETTINGS.replace("[cocon]", "[cmc]"))
    Path("rec").mkdir()
    starts = [4, 13, 20, 30, 37]
    # Equal files would count as one recording.
    for seconds, name in enumerate(("rec/a", "rec/b", "rec/c", "new"), start=44):
        write_tracks(f"{name}.csv", starts, seconds=seconds)
    # Snakemake cannot run inside the browser driver's event loop.
    run = [sys.executable, "-m", "cocon", "run", "rec/", "--rate", "20", "--configfile", "short.yaml"]
    suggest = ["suggest", "results/rec", "-n", "12", "--output", "label.html"]

    subprocess.run(run, check=True)
    assert main(suggest) == 0
    with browser.new_page() as page:
        visit(page, tmp_path / "label.html")
        mark_shaking(page, starts)
        save(page, tmp_path / "labels.csv")
        subprocess.run([*run, "--table", "labels.csv"], check=True)
        assert main(suggest) == 0
        reload(page)
        excerpts = json.loads(page.inner_text("#data"))["excerpts"]

    assert {mark["name"] for excerpt in excerpts for mark in excerpt["marks"]} == {"shake"}
    timeline = cocon.load("results/rec").timeline("new.csv")
    assert [event.start for event in timeline if event.label == "shake"] == pytest.approx(starts, abs=0.5)
