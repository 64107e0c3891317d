"""The pipeline works in a copy of the project without own data, timelines and the use of models."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.tiny import HMDB51, RECIPE
from tests.workflow.conftest import FEW_VIDEOS, MINE, with_keys
from tests.workflow.test_hmdb51 import archives

pytestmark = [pytest.mark.e2e, pytest.mark.thorough]


@pytest.fixture(scope="module")
def copy(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("pipeline")
    half_written = shutil.ignore_patterns("*.pyc.*", "*.tmp.*")  # compiled modules and kernels come along
    for package in ("cocon", "view_extractors"):
        shutil.copytree(repository / package, folder / package, ignore=half_written)
    for package in ("own", "timelines", "inference", "labelling"):
        shutil.rmtree(folder / "cocon" / package)
    (folder / "cocon" / "api.py").unlink()
    (folder / "cocon" / "timelines" / "__pycache__").mkdir(parents=True)  # as `git rm` leaves it
    return folder


def cocon(copy: Path, folder: Path, *arguments: str, status: int = 0) -> str:
    """Run a command of the copy in a folder, and return its output."""
    result = subprocess.run(
        [sys.executable, "-m", "cocon", *arguments],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(copy), "COCON_PRELOAD": ""},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert result.returncode == status, result.stdout[-6000:]
    return result.stdout


def test_the_deleted_parts_are_out_of_reach(copy: Path, tmp_path: Path) -> None:
    commands = cocon(copy, tmp_path, "--help")
    assert " pretrain," in commands
    assert "\n  predict " not in commands
    settings = json.dumps(MINE | {"untrimmed": True})
    refusal = cocon(copy, tmp_path, "index", "--settings", settings, "--output", "videos.csv", status=2)
    assert "lacks the code for recordings" in refusal
    refusal = cocon(copy, tmp_path, "index", "--settings", json.dumps(MINE), "--output", "a.csv", status=2)
    assert "lacks the code for your own data" in refusal


def test_the_demo_is_planned(copy: Path, tmp_path: Path) -> None:
    assert "pretrain_stage" in cocon(copy, tmp_path, "run", "eval_demo", "--dry-run", "-p")


def test_hmdb51_from_archives_to_the_report(copy: Path, tmp_path: Path) -> None:
    for name, content in zip(HMDB51["from_archives"], archives(tmp_path), strict=True):
        (tmp_path / name).write_bytes(content)
    dataset = HMDB51 | {"videos": "data/hmdb51/videos", "lists": "data/hmdb51/lists", "splits": ["1"]}
    recipe = with_keys(RECIPE, FEW_VIDEOS) | {"extraction": {"rgb": {"short_side": 36}}}
    recipe["extraction"]["flow"] = {"short_side": 36, "backend": "dis"}  # which compiles nothing
    settings = {"views": ["rgb", "flow"], "datasets": {"hmdb51": dataset}, "recipes": {"tiny": recipe}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(settings))
    output = cocon(copy, tmp_path, "run", "eval_hmdb51", "--cores", "2")
    results = tmp_path / "results" / "hmdb51"
    rows = json.loads((results / "summary.json").read_text())["rows"]
    assert {(row["pretraining"], row["view"]) for row in rows} >= {("cocon", "rgb"), ("cocon", "flow")}
    assert f"report: {results / 'report.html'}" in output
    report = (results / "report.html").read_text()
    assert '<section id="headline">' in report
    assert "cartwheel" in report
