import json
import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from benchmarks.four_views import main
from cocon.datasets.labelled_split import labelled_split
from cocon.datasets.manifest import write_manifest
from cocon.evaluation.scores import ClassScores, write_result
from tests.evaluation.conftest import TASK, make_videos


def write_run(results: Path, pretraining: str, seed: int, right: int, tested: int = 4) -> None:
    """Write scores of rgb in which the first test videos are right."""
    videos = make_videos(train=1, test=tested)
    write_manifest(results / "manifest.csv", videos)
    split = labelled_split(videos, "1")
    labels_N = np.array(list(split.test.values()))
    predicted_N = np.where(np.arange(len(labels_N)) < right, labels_N, (labels_N + 1) % 3)
    task = replace(TASK, pretraining=pretraining, seed=seed)
    scores = ClassScores.of(task, split, list(split.test), np.eye(3)[predicted_N])
    write_result(scores, results / f"seed{seed}/evaluation/{pretraining}/rgb/linear_split1.json", {})


def test_runs_of_several_machines_are_kept_averaged_and_paired(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_run(tmp_path / "one/hmdb51", "cocon", seed=0, right=3)
    write_run(tmp_path / "two/hmdb51", "cocon", seed=1, right=6)
    write_run(tmp_path / "two/hmdb51_improved", "cmc_sync", seed=0, right=9)
    write_run(tmp_path / "two/hmdb51", "random", seed=0, right=3)
    write_run(tmp_path / "two/hmdb51_improved", "random", seed=0, right=6)
    table = ["--table", str(tmp_path / "table.csv")]
    for machine in ("one", "two"):
        main([*table, "--add", str(tmp_path / machine)])
    capsys.readouterr()
    main(table)
    *lines, figures = capsys.readouterr().out.splitlines()
    accuracies = {"cmc_sync": 75.0, "cocon": 37.5, "random": 25.0, "random_framed": 50.0}
    assert json.loads(figures) == {f"hmdb51 linear {name} rgb": x for name, x in accuracies.items()}
    assert re.search(r"cmc_sync - cocon +\+37\.5 \[", "\n".join(lines))

    write_run(tmp_path / "other/hmdb51", "cpc", seed=0, right=3, tested=5)
    with pytest.raises(SystemExit, match="has other test videos in split 1 of hmdb51"):
        main([*table, "--add", str(tmp_path / "other")])
