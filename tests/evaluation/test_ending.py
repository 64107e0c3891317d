"""The last lines of a run are few, and say what a newcomer needs."""

import logging
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.audit import Audit, Duplicates, LabelIssue, write_audit
from cocon.evaluation.ending import Ending, first_remarks, read_ending
from cocon.evaluation.metrics import Task
from cocon.evaluation.multi_label import MultiLabelResult
from cocon.evaluation.multi_label_metrics import MultiLabelMetrics
from cocon.evaluation.paper import Setting
from cocon.evaluation.scores import ClassScores, write_result
from cocon.evaluation.summary import Summary, write_summary
from tests.evaluation.conftest import run

CLASSES = ("bow", "run")
#: The test clips that are wrong. Those with odd numbers show "run".
MISTAKES = {("random", "rgb"): range(10), ("cocon", "rgb"): [1, 3, 5], ("cocon", "ensemble"): [1, 3]}
MISTAKES["random", "ensemble"] = [1, 3, 5]
CLEAN = Audit({})


def ending_of(folder: Path, kind: str = "folder", audit: Audit = CLEAN) -> Ending:
    videos = [Video(f"v{n}", Path("x"), CLASSES[n % 2], f"p{n // 4}", {"1": "test"}) for n in range(20)]
    write_manifest(folder / "manifest.csv", videos)
    write_audit(audit, folder / "audit.json")
    labels_N = np.arange(20) % 2
    ids = [video.id for video in videos]
    for (pretraining, view), wrong in MISTAKES.items():
        p_NC = np.eye(2)[labels_N ^ np.isin(np.arange(20), wrong)]
        task = Task("a", pretraining, view, "linear", "1")
        scores = ClassScores(task, ids, CLASSES, labels_N, p_NC, 20, 0.5)
        write_result(scores, folder / f"m_{pretraining}_{view}.json", {})
    setting = f"{{kind: {kind}, pretrained_on: {kind}, layers: [1, 1, 1, 1], pixels: 44, views: 2}}"
    inputs = ["--manifest", folder / "manifest.csv", "--audit", folder / "audit.json", "--setting", setting]
    outputs = ["--output", folder / "summary.json", "--csv", folder / "summary.csv"]
    assert run("summary", "--metrics", *folder.glob("m_*.json"), *inputs, *outputs) == 0
    return read_ending(folder)


@pytest.mark.parametrize("kind", ["folder", "demo"])
def test_it_has_the_accuracy_the_gain_and_the_weakest_class(kind: str, tmp_path: Path) -> None:
    accuracy, *others = " ".join(ending_of(tmp_path, kind).format().split()).split(". ")
    assert accuracy.startswith("Accuracy: 90.0 % on 20 held-out clips of 5 groups (95 % interval ")
    assert accuracy.endswith("; chance 50.0 %)")
    assert others == [
        "Pretraining, which needs no labels, took the accuracy of rgb alone from 50.0 to 85.0 %, and changed "
        "the whole model by +5.0 points, which may be chance",
        "The weakest of the 2 classes is 'run', found in 8 of its 10 clips",
        "To look at: - The test set is too small to show that 90.0 % is better than chance (50.0 %).",
    ]


def test_remarks_name_their_videos(tmp_path: Path) -> None:
    duplicates = {"1": Duplicates(same_scene={"v0": "a", "v2": "b", "v4": "c"})}
    audit = Audit(duplicates, [LabelIssue("v3", "run", 0.01, "bow", 0.99)])
    scenes, label, _ = filter(None, ending_of(tmp_path, audit=audit).remarks)
    assert scenes.startswith("3 of 20 test videos probably show the same scene")
    assert scenes.endswith("The report shows 'v0', 'v2', 'v4'.")
    assert label == "1 label may be wrong: watch 'v3' in the report."


def test_the_findings_on_a_pretraining_are_one_remark_after_the_leaks() -> None:
    notes = ["cmc: L_cmc ends at 6.97", "cmc: try more steps", "The files have a shortcut: their length."]
    notes.append("cmc: L_cmc ends at 17.38")  # in another fold
    assert list(filter(None, first_remarks(Summary([], notes=notes)))) == [
        "The files have a shortcut: their length.",
        "The pretraining cmc went badly: L_cmc ends at 6.97; try more steps.",
    ]


@pytest.mark.parametrize(("words", "shown"), [(1, 3), (60, 2), (120, 1)])
def test_remarks_give_way_to_15_lines(words: int, shown: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    remarks = [f"{number}" + " word" * words for number in range(5)]
    lines = Ending("tables", ["a figure"] * 3, remarks, ["a step"] * 3).format().splitlines()
    assert len(lines) <= 15
    assert [line[2] for line in lines if line.startswith("- ")] == list("012"[:shown])
    assert f"To look at (`cocon run` with -v shows {5 - shown} more):" in lines
    assert "tables" not in lines


def test_a_command_that_does_not_fit_gets_a_line_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    command = "cocon predict NEW_FOLDER --timeline --model results/rec/model"
    ending = Ending(figures=["a figure"], steps=[f"Next, draw new timelines: {command}", "Or: cocon suggest"])
    assert ending.format() == f"a figure\nNext, draw new timelines:\n  {command}\nOr: cocon suggest"


@pytest.mark.parametrize("missed", [0, 1])
def test_of_several_labels_it_names_one_only_if_it_has_mistakes(missed: int, tmp_path: Path) -> None:
    true_NC = np.array([[True, False], [False, True], [True, True], [False, True]])
    given_NC = true_NC.copy()
    given_NC[:missed] = False
    metrics = MultiLabelMetrics.of(CLASSES, true_NC, 1.0 * true_NC, given_NC, list("abcd"))
    setting = Setting(kind="folder", pretrained_on="folder", layers=(1, 1, 1, 1), pixels=44, views=2)
    summary = Summary([], setting=setting, multi_label=MultiLabelResult(metrics, {}))
    write_summary(summary, tmp_path / "summary.json", tmp_path / "summary.csv")
    figure, *weakest = read_ending(tmp_path).figures
    assert figure.startswith("Mean average precision (mAP): 100.0 % on 4 held-out clips (")
    sentence = "The weakest label is 'bow', with an F1 of 66.7 %; the mean of the labels is 83.3 %."
    assert weakest == [sentence] * missed


def test_a_verbose_one_has_the_tables_and_all_remarks(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.DEBUG, "cocon"):
        text = Ending("tables", ["a figure"], list("abcd")).format()
    assert text == "tables\n\na figure\nTo look at:\n- a\n- b\n- c\n- d"
