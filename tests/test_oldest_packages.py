"""A project and a prediction with the oldest packages that pyproject.toml accepts."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.tiny import RECIPE, own_videos
from tests.tiny_published import tiny_model

OLDEST = os.environ.get("COCON_TESTS_OLDEST", "")
PREDICT = "import cocon; print(cocon.load('results/mine/model').predict_proba('videos/10.mp4')[0].tolist())"


@pytest.mark.skipif(not OLDEST, reason="make test-oldest installs them")
def test_their_model_answers_as_under_the_pinned_ones(repository: Path, tmp_path: Path) -> None:
    dataset = own_videos(tmp_path) | {"shards": 1, "published_models": [str(tiny_model(tmp_path / "frozen"))]}
    recipe = RECIPE | {
        "pretraining": RECIPE["pretraining"] | {"optimiser": "muon"},
        "evaluation": {"pretrainings": ["cmc_sync"], "protocols": ["linear"]},
    }
    settings = {"device": "cpu", "datasets": {"mine": dataset}, "recipes": {"tiny": recipe}}
    (tmp_path / "mine.json").write_text(json.dumps(settings))
    run = "-m cocon run eval_mine model_mine export_mine --cores 1 --configfile mine.json"
    environment = os.environ | {"PYTHONPATH": f"{OLDEST}:{repository}"}
    subprocess.run([sys.executable, *run.split()], cwd=tmp_path, env=environment, check=True)
    oldest = subprocess.check_output([sys.executable, "-c", PREDICT], cwd=tmp_path, env=environment)
    pinned = subprocess.check_output([sys.executable, "-c", PREDICT], cwd=tmp_path)
    assert json.loads(oldest) == pytest.approx(json.loads(pinned), abs=0.05)
