"""Stored figures are made again exactly if they have counted what was seen."""

import json
import shutil
from pathlib import Path

import pytest

from cocon.corrections.correction import StoredResult
from cocon.corrections.faults_of_figures import CORRECTIONS
from cocon.datasets.manifest import Video, write_manifest
from cocon.evaluation.audit import Audit, LabelIssue, write_audit
from tests.datasets.cases import film
from tests.workflow.conftest import config_with, write_table

RESULTS = Path("results/mine")
NAMES = ["summary.json", "ablation_loss.json", "evaluation/cocon/neighbours_split1.json", "audit.json"]
NAMES.append("events/events.json")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_table(tmp_path, ["a,x,train", "b,x,test"])
    RESULTS.mkdir(parents=True)
    for name in NAMES[:2]:
        (RESULTS / name).write_text('{"rows": []}')
    (RESULTS / "audit.json").write_text('{"duplicates": {}}')


def touched() -> list[str]:
    config = config_with()
    results = [StoredResult(config, "mine", name, {}, "0.19.0") for name in NAMES]
    return [
        result.name for result in results if any(correction.touches(result) for correction in CORRECTIONS)
    ]


def test_a_project_without_a_leak_keeps_its_figures() -> None:
    assert touched() == []


def test_a_test_clip_that_is_a_training_file() -> None:
    shutil.copy(film(Path("videos/a.mp4"), "a"), "videos/b.mp4")
    assert touched() == NAMES[:3]


def test_a_copy_that_only_the_audit_knows() -> None:
    (RESULTS / "audit.json").write_text(json.dumps({"duplicates": {"1": {"copies": {"b": "a"}}}}))
    assert touched() == NAMES[:2]


def test_an_ablation_without_an_audit_has_not_looked_for_copies() -> None:
    (RESULTS / "audit.json").unlink()
    assert touched() == ["ablation_loss.json"]


@pytest.mark.parametrize(
    ("held_out", "shared", "is_wrong"), [("test", 0, False), ("test", 1, True), ("groups", 0, True)]
)
def test_timelines_of_time_that_was_pretrained_on(held_out: str, shared: int, is_wrong: bool) -> None:
    (RESULTS / "events").mkdir()
    (RESULTS / NAMES[-1]).write_text(json.dumps({"held_out": held_out, "shared_recordings": shared}))
    assert touched() == NAMES[-1:] * is_wrong


@pytest.mark.parametrize("label", ["", "x"])
def test_an_audit_has_not_compared_unlabelled_clips(label: str) -> None:
    videos = [Video("a", "a.mp4", label, "", {"1": "train"}), Video("b", "b.mp4", "x", "", {"1": "test"})]
    write_manifest(RESULTS / "manifest.csv", videos)
    assert touched() == ([] if label else ["audit.json"])


def test_an_audit_that_doubts_a_label() -> None:
    write_audit(Audit({}, [LabelIssue("a", "x", 0.2, "y", 0.8)]), RESULTS / "audit.json")
    assert touched() == ["audit.json"]


@pytest.mark.parametrize("is_starred", [False, True])
def test_a_class_that_was_judged_by_its_training_clips(is_starred: bool) -> None:
    (RESULTS / "summary.json").write_text(
        json.dumps({"by_class": {"classes": [{"with_training": is_starred}]}})
    )
    assert touched() == NAMES[:1] * is_starred


def test_a_mean_of_splits_that_were_pretrained_on() -> None:
    (RESULTS / "summary.json").write_text('{"seen": {"2": [3, 3]}}')
    assert touched() == NAMES[:1]
