"""Every benchmark runs at its smallest size, and its figures fit together. No test asserts a time."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from cocon.features.clips.table import read_features
from tests import warm
from tests.conftest import REPOSITORY

pytestmark = pytest.mark.thorough


def smoke(name: str, *options: str) -> dict[str, Any]:
    """The last line of a benchmark."""
    measures_processes = name in ("scaling", "schedule")
    python = [sys.executable] if measures_processes else warm.python()
    command = [*python, "-m", f"benchmarks.{name}", *(options or ["--smoke"])]
    as_users_run_it = os.environ | {"COCON_PRELOAD": ""}
    done = subprocess.run(command, cwd=REPOSITORY, env=as_users_run_it, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.splitlines()[-1])


def test_decode_reports_its_worst_ratio_and_hides_less_damage() -> None:
    found = smoke("decode")
    ratios = [speed["ours"] / speed["cv2"] for speed in found["frames_per_s"].values()]
    assert found["ratio"] == pytest.approx(min(ratios), abs=0.001)
    ours, theirs = (found["damage"][decoder] for decoder in ("ours", "cv2"))
    assert ours["files"] == theirs["files"] == 4
    assert ours["files_with_wrong_frames_unreported"] < theirs["files_with_wrong_frames_unreported"]


def test_flow_compares_methods_that_find_the_same_flow() -> None:
    found = smoke("flow")
    methods = found["rendered_320x240"]
    assert found["ratio"] == pytest.approx(methods["opencv"]["ms"] / methods["exact"]["ms"], abs=0.06)
    assert methods["opencv"]["apart"] == 0
    assert methods["exact"]["apart"] < methods["farneback"]["apart"]
    assert methods["exact"]["error"] < 1.05 * methods["opencv"]["error"]


def test_shards_are_compared_with_the_best_other_store() -> None:
    found = smoke("shards")
    stores = {name: row for name, row in found.items() if isinstance(row, dict) and "bytes_per_frame" in row}
    for workers, ratio in found["ratio_by_workers"].items():
        speeds = {name: row[f"clips_per_second_{workers}"] for name, row in stores.items()}
        best = max(speed for name, speed in speeds.items() if not name.startswith("shards"))
        assert ratio == pytest.approx(speeds["shards"] / best, rel=0.05)
    assert found["ratio"] == min(found["ratio_by_workers"].values())


def test_both_training_steps_have_the_same_loss() -> None:
    found = smoke("train_step")
    assert found["ratio"] == pytest.approx(found["plain"]["seconds"] / found["trainer"]["seconds"], abs=0.001)
    assert found["trainer"]["loss"] == pytest.approx(found["plain"]["loss"], rel=1e-3)


def test_a_worker_is_compared_with_the_bare_decoding() -> None:
    found = smoke("loader")
    assert found["ratio"] == pytest.approx(found["decoding"] / found["worker"], abs=0.001)


def test_gradient_caching_needs_less_memory_than_one_batch_of_all_views() -> None:
    found = smoke("global_batch")
    assert found["stage2"]["memory"] < 1
    assert found["ratio"] == pytest.approx(1 / found["stage2"]["time"], abs=0.001)


def test_the_schedule_has_the_work_that_its_estimate_counts() -> None:
    run = smoke("schedule", "--gpus", "1", "--shards", "1", "--seconds", "0.1")["runs"]["1"]
    assert run["chain"] < run["GPU work"] == pytest.approx(run["estimate"], rel=0.1)


def test_scaling_finds_no_rule_that_takes_more_memory_than_it_asks_for() -> None:
    costs = smoke("scaling", "--clips", "24", "48", "--classes", "2", "--width", "300")["costs"]["48"]
    for rule in ("extract_in_one_pass", "pretrain_stage2", "features", "ensemble", "audit", "model", "page"):
        assert 0 < costs[rule]["peak_mb"] < costs[rule]["asked_mb"], rule


def test_scaling_repeats_the_jobs_on_more_clips_than_it_extracts(tmp_path: Path) -> None:
    options = ["--stored", "90", "--classes", "3", "--width", "300", "--keep", str(tmp_path)]
    costs = smoke("scaling", *options)["costs"]["90"]
    assert {"model", "audit", "evaluation/linear_cmc_sync_ensemble_split1", "report"} <= costs.keys()
    results = tmp_path / "90/results/videos"
    assert len(list((tmp_path / "90/videos").rglob("*.mp4"))) == 15
    assert json.loads((results / "model/model.json").read_text())["labelled_videos"] == 90
    assert len(read_features(results / "features/cmc_sync/rgb.h5").ids) == 90
