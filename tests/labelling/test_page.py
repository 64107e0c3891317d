"""The page for labelling, in a browser."""

import csv
import re
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from cocon.datasets.manifest import Video
from cocon.labelling.page import write_page
from cocon.labelling.saved_labels import read_with_saved_labels
from cocon.labelling.suggestions import suggest
from cocon.own.answers.clips import ClipAnswers
from cocon.own.tables.label_table import LabelTable
from cocon.own.tables.table_owner import read_settings
from cocon.shards import ShardSet
from cocon.shards.signals import SignalShard, write_signals
from cocon.signals.measures import Measures
from tests.browsers import double_click, reload, save, visit
from tests.labelling.conftest import TRUTH, Results, listed
from tests.signals.animals import wandering

if TYPE_CHECKING:
    from playwright.sync_api import Page

HOSTILE = '=<img src=x onerror="alert(1)"> ü'


def page_of(results: Results, path: Path, shown: slice = slice(7)) -> Path:
    """Of seven clips, of which the second is for the test; two other videos have labels."""
    videos = results.videos
    videos[10].label, videos[11].label = "</script>", "walk"
    videos[12].id = videos[12].group = "caf\udce9"
    suggested = [videos[0], replace(videos[1], splits={"1": "test"}), *videos[2:]][shown]
    shards = ShardSet.of_folder(results.folder / "shards/rgb")
    write_page(path, "<videos>", LabelTable.of(videos, suggested), suggested, shards)
    return path


@pytest.mark.parametrize(("has_skeleton", "frames"), [(True, 40), (False, 2)])
def test_a_clip_without_a_video_is_drawn(tmp_path: Path, has_skeleton: bool, frames: int) -> None:
    signal = wandering(2)
    if not has_skeleton:
        signal = replace(signal, values_NPD=signal.values_NPD[..., :1], confidence_NP=None)
    clips = [Video("a", tmp_path / "a.csv", "", "", {"1": "train"})]
    measures = Measures.fit([signal], 0.1)
    write_signals(
        tmp_path / "arm.signal/00000.h5", "arm.signal", measures, {"a": clips[0].path}, lambda _: signal
    )
    shards = [SignalShard(tmp_path, "arm.signal")]
    write_page(tmp_path / "label.html", "arm", LabelTable.of(clips, clips), clips, shards)
    text = (tmp_path / "label.html").read_text()
    assert text.count('src="data:image/svg') == 1
    assert f"--frames: {frames}; --seconds: 1.950s" in text


def test_the_page_is_one_file_and_labels_stay_text(results: Results, tmp_path: Path) -> None:
    text = page_of(results, tmp_path / "label.html").read_text()
    assert text.count('src="data:image/jpeg') == text.count("src=") == 7
    assert text.count("</script>") == text.count("<script") == 2
    assert "<videos>" not in text


def enter(page: "Page", *names: str) -> None:
    for name in names:
        page.keyboard.type(name)
        page.keyboard.press("Enter")


def digits(page: "Page") -> list[str]:
    return [" ".join(text.split()) for text in page.locator("#classes button").all_text_contents()]


def labels_in(table: Path) -> dict[str, str]:
    return {video.id: video.label for video in listed(table) if video.label}


def next_page(page: "Page", results: Results, count: int = 6) -> list[str]:
    """Write label.html beside the results as a user does, open it, and return the ids of its clips."""
    file = results.folder.parent.parent / "label.html"
    found = suggest(results.folder, count, file)
    visit(page, file)
    return [one.video.removesuffix(".mp4") for one in found]


def run(results: Results, table: Path) -> None:
    """Do what a run with this table does to the manifest."""
    results.rewrite(listed(table))


def edit(table: Path, clip: str, label: str) -> None:
    """Change a label by hand."""
    table.write_text(re.sub(rf"^({clip}\.mp4),[^,]*", rf"\1,{label}", table.read_text(), flags=re.M))


@pytest.mark.browser
def test_clips_move_and_keys_label_them_across_a_reload(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    visit(tab, page_of(results, tmp_path / "label.html"))
    tab.wait_for_function(
        "getComputedStyle(document.querySelector('#stage img')).objectPosition.includes('100%')"
    )
    keyboard = tab.keyboard
    tab.dispatch_event("body", "keydown", {"key": "&", "code": "Digit1"})  # of a French keyboard
    tab.dispatch_event("body", "keydown", {"key": "-", "code": "Digit6"})  # there is no sixth class
    keyboard.press("Escape")
    enter(tab, HOSTILE)
    keyboard.press("ArrowRight")
    enter(tab, "run; jump")
    assert "several labels" in tab.inner_text("#refused")
    keyboard.press("Escape")
    enter(tab, "Walk ")
    reload(tab)
    assert tab.inner_text("#progress") == "Clip 5 of 7; 3 labelled"
    keyboard.press("Enter")
    enter(tab, "007")
    keyboard.press("ArrowRight")
    keyboard.type("wa")
    keyboard.press("Tab")
    assert digits(tab) == ["1 </script>", "2 walk", f"3 {HOSTILE}", "4 007"]
    # Another page, which shows none of these clips, saves their labels too.
    visit(tab, page_of(results, tmp_path / "label.html", slice(8, 9)))
    assert f"0_1.mp4: {HOSTILE}" in tab.inner_text("#others")
    saved = listed(save(tab, tmp_path / "labels.csv"))
    assert [video.label for video in saved[:12]] == [
        *("</script>", HOSTILE, "", "walk", "007", "", "walk"),
        *("", "", "", "</script>", "walk"),
    ]
    assert [video.splits["1"] for video in saved] == ["train", "test", *["train"] * 78]
    assert saved[12].id == "caf\udce9"


@pytest.mark.browser
@pytest.mark.parametrize("name", ["labels.csv", "labels (1).csv"])
def test_what_is_corrected_or_removed_on_the_page_after_a_run_stays_so(
    tab: "Page", results: Results, tmp_path: Path, name: str
) -> None:
    ids = next_page(tab, results)
    enter(tab, "walk", "run", "walk", "run")
    run(results, save(tab, tmp_path / "labels.csv"))
    tab.locator("#clips button").first.click()
    tab.keyboard.press("2")
    tab.locator("#clips button").nth(3).click()
    tab.keyboard.press("Delete")
    save(tab, tmp_path / name)
    next_page(tab, results)
    assert not tab.locator(".notice:visible").count()
    assert labels_in(save(tab, tmp_path / "next.csv")) == {ids[0]: "run", ids[1]: "run", ids[2]: "walk"}
    assert tab.evaluate("remembered().size") == 0, "the browser holds nothing that is saved"


@pytest.mark.browser
@pytest.mark.parametrize("runs_again", [True, False])
def test_what_is_corrected_or_removed_by_hand_stays_so(
    tab: "Page", results: Results, tmp_path: Path, runs_again: bool
) -> None:
    ids = next_page(tab, results)
    enter(tab, "walk", "run", "walk")
    table = save(tab, tmp_path / "labels.csv")
    run(results, table)
    edit(table, ids[0], "jump")
    edit(table, ids[2], "")
    if runs_again:
        run(results, table)
    next_page(tab, results)
    assert not tab.locator(".notice:visible").count()
    assert labels_in(save(tab, table)) == {ids[0]: "jump", ids[1]: "run"}


@pytest.mark.browser
def test_answers_keep_their_times_from_round_to_round(tab: "Page", results: Results, tmp_path: Path) -> None:
    def times(table: Path) -> dict[str, str]:
        return {row["video"]: row["accepted_at"] for row in csv.DictReader(table.read_text().splitlines())}

    ids = next_page(tab, results)
    enter(tab, "walk", "run")
    first = save(tab, tmp_path / "labels.csv")
    tab.locator("#clips button").first.click()
    tab.keyboard.press("Delete")
    second = save(tab, tmp_path / "labels (1).csv")
    first.touch()
    next_page(tab, results)
    third = save(tab, tmp_path / "next.csv")
    assert labels_in(third) == {ids[1]: "run"}
    assert times(third) == times(second)


@pytest.mark.browser
def test_a_label_that_is_typed_again_wins_over_an_edit_by_hand(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    def last_label() -> str:
        return next(
            video.label for video in read_with_saved_labels(results.folder, None)[0] if video.id == clip
        )

    clip, *_ = next_page(tab, results)
    enter(tab, "golf")
    edit(save(tab, tmp_path / "labels.csv"), clip, "pour")
    assert last_label() == "pour"
    save(tab, tmp_path / "labels.csv")
    assert last_label() == "pour", "to save again is no answer"
    tab.locator("#clips button").first.click()
    enter(tab, "golf")
    save(tab, tmp_path / "labels.csv")
    assert last_label() == "golf"


@pytest.mark.browser
def test_a_correction_on_an_earlier_page_changes_one_label(
    tab: "Page", results: Results, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run_with_last_answers() -> dict[str, tuple[str, str]]:
        table = save(tab, tmp_path / "labels.csv")
        joined = ClipAnswers(results.folder, read_settings(results.folder)).for_run(dry_run=False)
        run(results, joined.absolute() if joined else table)
        return {video.id: (video.label, video.splits["1"]) for video in results.videos if video.label}

    monkeypatch.chdir(tmp_path)
    for name in TRUTH:
        Path(f"{name}.mp4").write_text(name)
    section = "kind: folder, recipe: small, shards: 1, videos: ., table: labels.csv, use_unlabelled: true"
    Path("videos.yaml").write_text(f"datasets: {{videos: {{{section}}}}}")
    ids = next_page(tab, results)
    first_page = Path("label.html").read_text()
    enter(tab, *["walk", "run"] * 3)
    run_with_last_answers()
    next_page(tab, results)
    enter(tab, *["walk", "run"] * 3)
    both_rounds = run_with_last_answers()
    assert len(both_rounds) == 12
    next_page(tab, results)
    Path("label.html").write_text(first_page)
    visit(tab, tmp_path / "label.html")
    tab.locator("#clips button").first.click()
    enter(tab, "jump")
    assert run_with_last_answers() == both_rounds | {ids[0]: ("jump", "train")}

    edit(tmp_path / "videos.answers.csv", ids[3], "")
    assert ids[3] in next_page(tab, results, 80), "the test clip has lost its label, and is suggested again"


@pytest.mark.browser
def test_a_save_that_no_command_has_seen_is_offered_and_not_applied(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    """It looks just like a save from which every label has been removed."""
    ids = next_page(tab, results)
    enter(tab, "walk")
    save(tab, tmp_path / "downloads" / "labels.csv")
    assert next_page(tab, results) == ids
    assert f"{ids[0]}.mp4: walk" in tab.inner_text("#offered")
    assert labels_in(save(tab, tmp_path / "labels.csv")) == {}
    tab.locator("#add-offered").click()
    assert labels_in(save(tab, tmp_path / "labels.csv")) == {ids[0]: "walk"}


@pytest.mark.browser
def test_unsaved_changes_reach_the_next_page_unless_the_table_has_changed_too(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    ids = next_page(tab, results)
    enter(tab, "walk", "walk", "walk", "walk")
    table = save(tab, tmp_path / "labels.csv")
    tab.locator("#clips button").nth(1).click()
    enter(tab, "run", "run")
    tab.keyboard.press("Delete")
    edit(table, ids[2], "jump")
    run(results, table)
    next_page(tab, results)
    assert tab.locator("#offered li").all_inner_texts() == [f"{ids[2]}.mp4: run"]
    assert labels_in(save(tab, table)) == {ids[0]: "walk", ids[1]: "run", ids[2]: "jump"}
    assert {video.splits["1"] for video in listed(table)} == {"train"}, "the fourth was for the test"


@pytest.mark.browser
def test_a_double_click_answers_once_and_undo_goes_back(
    tab: "Page", results: Results, tmp_path: Path
) -> None:
    ids = next_page(tab, results)
    enter(tab, "walk")
    double_click(tab, "#classes button")
    assert tab.inner_text("#progress") == "Clip 3 of 6; 2 labelled"
    tab.keyboard.press("ArrowLeft")
    enter(tab, "run", "jump")
    reload(tab)
    tab.keyboard.press("Control+z")
    tab.locator("#undo").click()
    assert tab.inner_text("#progress") == "Clip 2 of 6; 2 labelled"
    assert labels_in(save(tab, tmp_path / "labels.csv")) == dict.fromkeys(ids[:2], "walk")


@pytest.mark.browser
def test_a_name_in_the_field_is_saved_or_asked_about(tab: "Page", results: Results, tmp_path: Path) -> None:
    ids = next_page(tab, results)
    tab.keyboard.type("walk")
    assert labels_in(save(tab, tmp_path / "labels.csv")) == {ids[0]: "walk"}
    tab.keyboard.type("wa")
    tab.locator("#save").click()
    assert 'Do you mean "walk"?' in tab.inner_text("#refused")
    tab.keyboard.press("Tab")
    assert labels_in(save(tab, tmp_path / "labels.csv")) == dict.fromkeys(ids[:2], "walk")


@pytest.mark.browser
def test_no_slip_of_the_keys_loses_a_label(tab: "Page", results: Results, tmp_path: Path) -> None:
    ids = next_page(tab, results)
    enter(tab, "walk", "run", "2 hands", "10 steps")
    tab.keyboard.type("jump")
    tab.locator("#skip").click()
    tab.keyboard.type("12")
    assert "That was the last clip" in tab.inner_text("#refused")
    names = ["walk", "run", "2 hands", "10 steps", "jump", "walk"]
    assert labels_in(save(tab, tmp_path / "labels.csv")) == dict(zip(ids, names, strict=True))


@pytest.mark.browser
def test_each_class_keeps_its_digit(tab: "Page", results: Results, tmp_path: Path) -> None:
    next_page(tab, results)
    enter(tab, "wlak", "Run", "jump", "sit")
    tab.locator("#clips button").first.click()
    enter(tab, "walk", "run")
    tab.keyboard.press("Delete")
    assert digits(tab) == ["1 walk", "2 run", "4 sit"]
    tab.keyboard.press("4")
    run(results, save(tab, tmp_path / "labels.csv"))
    next_page(tab, results)
    assert digits(tab) == ["1 walk", "2 run", "4 sit"]


@pytest.mark.browser
def test_the_page_refuses_every_class_that_a_run_would(tab: "Page", results: Results, tmp_path: Path) -> None:
    next_page(tab, results, 8)
    taken = ["walk", "talk", "I/O", "sit & eat", "sit"]
    refused = ["walk, talk", "walk+talk", "O/I", "eat", "a|b", "[a]", "(1 2)", "nan"]
    for name in (*taken, *refused):
        tab.fill("#name", name)
        tab.keyboard.press("Enter")
        assert tab.is_visible("#refused") == (name in refused), name
    tab.keyboard.press("Escape")
    assert sorted(labels_in(save(tab, tmp_path / "labels.csv")).values()) == sorted(taken)
