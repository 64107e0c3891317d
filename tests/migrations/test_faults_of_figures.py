"""Stored figures are made again exactly if they have counted what was seen."""

import json
import shutil
from pathlib import Path

import pytest

from cocon.migrations.correction import StoredResult
from cocon.migrations.faults_of_figures import CORRECTIONS
from tests.workflow.conftest import config_with, write_table

RESULTS = Path("results/mine")
NAMES = ["summary.json", "ablation_loss.json", "evaluation/cocon/neighbours_split1.json", "audit.json"]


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
    (correction,) = CORRECTIONS
    return [name for name in NAMES if correction.touches(StoredResult(config, "mine", name, {}, "0.19.0"))]


def test_a_project_without_a_leak_keeps_its_figures() -> None:
    assert touched() == []


def test_a_test_clip_that_is_a_training_file() -> None:
    shutil.copy("videos/a.mp4", "videos/b.mp4")
    assert touched() == NAMES[:3]


def test_a_copy_that_only_the_audit_knows() -> None:
    (RESULTS / "audit.json").write_text(json.dumps({"duplicates": {"1": {"copies": {"b": "a"}}}}))
    assert touched() == NAMES[:2]


def test_an_ablation_without_an_audit_has_not_looked_for_copies() -> None:
    (RESULTS / "audit.json").unlink()
    assert touched() == ["ablation_loss.json"]


def test_a_mean_of_splits_that_were_pretrained_on() -> None:
    (RESULTS / "summary.json").write_text('{"seen": {"2": [3, 3]}}')
    assert touched() == NAMES[:1]
