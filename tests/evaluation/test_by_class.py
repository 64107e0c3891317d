"""Recall, precision and thresholds, against answers that can be counted by hand."""

import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.audit import Audit, write_audit
from cocon.evaluation.by_class import judge_classes
from cocon.evaluation.class_tables import class_table, class_warnings, threshold_table
from cocon.evaluation.ending import read_ending
from cocon.evaluation.scores import ClassScores, write_result
from cocon.report.build import render_section
from cocon.report.inputs import Inputs
from cocon.report.sections import accuracy, classes
from tests.evaluation.conftest import TASK, run

TRAINED = ["fall"] * 6 + ["normal"] * 30
SIZES = {"fall": 8, "normal": 48}
#: One of two falls is found, and one of 18 other clips raises an alarm.
FALL_SCORES_N = np.array([0.95, 0.25, 0.65, *[0.05] * 17])
TESTED = ClassScores(
    TASK,
    ids=[f"test{number}" for number in range(20)],
    classes=("fall", "normal"),
    labels=np.array([0] * 2 + [1] * 18),
    probabilities=np.c_[FALL_SCORES_N, 1 - FALL_SCORES_N],
    listed=20,
    chance=0.9,
)


def test_a_class_with_few_test_clips_is_judged_by_these_alone() -> None:
    result = judge_classes([TESTED], SIZES, {})
    assert class_table(result)[1:] == [["fall", "2", "50.0", "50.0"], ["normal", "18", "94.4", "94.4"]]
    assert result.mean.value == pytest.approx((1 / 2 + 17 / 18) / 2)
    assert result.mean.interval.low < 0.5, "two falls prove little"


def test_two_falls_that_are_both_found_prove_little_too() -> None:
    labels_N = np.repeat([0, 1], [2, 100])
    lows = []
    for errors in (0, 3):
        probabilities_NC = np.eye(2)[np.repeat([0, 1], [2 + errors, 100 - errors])]
        scores = replace(
            TESTED, ids=list(map(str, range(102))), labels=labels_N, probabilities=probabilities_NC
        )
        lows.append(judge_classes([scores], SIZES, {}).mean.interval.low)
    assert lows[1] < lows[0] < 0.7


def test_the_mean_names_a_class_that_it_lacks() -> None:
    result = judge_classes([TESTED], SIZES | {"trip": 3}, {})
    assert result.mean.title == "Mean accuracy per class, without 'trip'"


def answered(*answers: tuple[str, str, float, int]) -> ClassScores:
    """Return the scores of clips of three classes, given each label, answer and score, and their number."""
    names = ("fall", "normal", "sit")
    rows = [
        (names.index(label), names.index(answer), score)
        for label, answer, score, n in answers
        for _ in range(n)
    ]
    labels_N, predicted_N, scores_N = map(np.array, zip(*rows, strict=True))
    p_NC = np.where(np.eye(3)[predicted_N], scores_N[:, None], (1 - scores_N[:, None]) / 2)
    return replace(
        TESTED, ids=list(map(str, range(len(rows)))), classes=names, labels=labels_N, probabilities=p_NC
    )


def test_the_rarest_of_three_classes_is_followed_through_thresholds_and_named() -> None:
    falls = ("fall", "fall", 0.75, 2), ("fall", "normal", 0.55, 4)
    scores = answered(*falls, ("normal", "normal", 0.85, 30), ("sit", "sit", 0.95, 30))
    result = judge_classes([scores], {"fall": 6, "normal": 30, "sit": 30}, {})
    table = threshold_table(result)
    assert table[0][3:5] == ["mean recall %", "fall: found"]
    assert table[1][3:5] == ["77.8", "2 of 6"]
    assert table[-1][3:5] == ["33.3", "0 of 6"]
    assert next(class_warnings(result)).startswith("'fall' (2 of 6) is seldom found")


def test_one_miss_does_not_make_a_class_seldom_found() -> None:
    assert not list(class_warnings(judge_classes([TESTED], SIZES, {})))


def test_thresholds_count_refusals_events_and_false_alarms() -> None:
    assert threshold_table(judge_classes([TESTED], SIZES, {})) == [
        ["threshold", "refused", "top-1 of the rest %", "fall: found", "fall: false alarms"],
        ["none", "0 of 20", "90.0", "1 of 2", "1 of 18"],
        ["0.6", "0 of 20", "90.0", "1 of 2", "1 of 18"],
        ["0.7", "1 of 20", "94.7", "1 of 2", "0 of 18"],
        ["0.8", "2 of 20", "100.0", "1 of 2", "0 of 18"],
        ["0.9", "2 of 20", "100.0", "1 of 2", "0 of 18"],
    ]


def test_a_clip_counts_once_over_splits() -> None:
    result = judge_classes([TESTED, TESTED], SIZES, {})
    assert class_table(result)[1] == ["fall", "2", "50.0", "50.0"]


def test_a_class_that_cannot_be_held_out_is_not_called_seldom_found() -> None:
    result = judge_classes([answered(("normal", "normal", 0.9, 1))], SIZES, {})
    (warning,) = class_warnings(result)
    assert warning.startswith("It is unknown how often the model finds 'fall'")


def test_equal_classes_have_no_mean_of_their_own_and_the_worst_come_first() -> None:
    names = tuple("abcdefghijkl")
    probabilities_NC = np.eye(12)[[*range(11), 3]]
    scores = replace(
        TESTED, ids=list(names), classes=names, labels=np.arange(12), probabilities=probabilities_NC
    )
    result = judge_classes([scores], dict.fromkeys(names, 4), {})
    assert result.mean is None
    assert "".join(row[0] for row in class_table(result)[1:]) == "ldabcefghijk"


def summarise(folder: Path, kind: str, *source: object) -> str:
    """Run ``cocon summary`` on the answers above, and return what a run would print."""
    videos = [Video(f"train{n}", f"{n}.mp4", label, "", {"1": "train"}) for n, label in enumerate(TRAINED)]
    for clip, label in zip(TESTED.ids, TESTED.labels, strict=True):
        videos.append(Video(clip, clip, TESTED.classes[label], "", {"1": "test"}))
    write_manifest(folder / "manifest.csv", videos)
    write_result(TESTED, folder / "linear.json", {})
    write_audit(Audit({}), folder / "audit.json")
    setting = {"kind": kind, "pretrained_on": kind, "layers": [1, 1, 1, 1], "pixels": 44, "views": 1}
    inputs = ["--manifest", folder / "manifest.csv", "--audit", folder / "audit.json"]
    outputs = ["--output", folder / "summary.json", "--csv", folder / "summary.csv"]
    assert run("summary", *source, "--setting", json.dumps(setting), *inputs, *outputs) == 0
    return read_ending(folder).format()


def test_a_users_unequal_classes_lead_with_their_mean(tmp_path: Path) -> None:
    text = summarise(tmp_path, "folder", "--metrics", tmp_path / "linear.json")
    assert text.startswith("Mean accuracy per class: 72.2 %")
    assert "always predicting" not in text
    assert len(text.splitlines()) < 16
    inputs = Inputs(tmp_path)
    head = render_section(accuracy, inputs).partition("<h3>")[0]
    assert '<p class="big">72.2' in head
    assert "90.0" not in head, "top-1 comes later"
    assert "no guarantee" in render_section(classes, inputs)


def test_a_benchmark_keeps_its_tables_and_its_top_1(tmp_path: Path) -> None:
    text = summarise(tmp_path, "hmdb51", "--metrics", tmp_path / "linear.json")
    assert text.startswith("demo: Linear probe")
    assert "recall" not in text


def test_without_an_accuracy_no_class_has_a_figure(tmp_path: Path) -> None:
    text = summarise(tmp_path, "folder", "--no-accuracy", "All test videos belong to one class.")
    assert "recall" not in text
    assert "by_class" not in (tmp_path / "summary.json").read_text()
