"""``benchmarks/rare_classes.py`` on made-up features."""

import json
from pathlib import Path

import numpy as np
import pytest

from benchmarks.rare_classes import CASES, Answers, main, worst_label
from cocon.datasets.manifest import write_manifest
from tests.evaluation.conftest import make_features, make_videos


def test_it_measures_every_case_without_any_test_video(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    videos = make_videos(train=60, test=0)
    features = {
        view: make_features(videos, np.eye(3, 30), noise=0.6, seed=seed, view=view)
        for seed, view in enumerate(["rgb", "flow"])
    }
    write_manifest(tmp_path / "manifest.csv", videos)
    monkeypatch.setattr("logging.disable", lambda level: None)  # it would silence later tests
    monkeypatch.setattr("benchmarks.rare_classes.read_views", lambda results: features)
    main([str(tmp_path), "--draws", "3", "--students", "rgb"])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert list(figures) == [*CASES, "two_labels, rgb"]
    assert figures["rare_event"]["events found"] > 50


def test_the_worst_label_is_judged_by_all_draws_together() -> None:
    predicted_N = np.array([0, 1])
    scores_N = np.array([0.6, 0.7])
    draws = [Answers(np.array(labels), predicted_N, scores_N, np.ones(2), {}) for labels in ([0, 1], [1, 1])]
    assert worst_label(draws) == pytest.approx(0.7 - 1)
