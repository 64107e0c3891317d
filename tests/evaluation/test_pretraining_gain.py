import json
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon.datasets.manifest import write_manifest
from cocon.evaluation.summary import read_summary
from cocon.features.clips.table import write_features
from tests.evaluation.conftest import make_features, make_videos, run

#: The skeleton tells only the first class from the others. Only the pretrained rgb tells all apart.
CLASS_MEANS = {
    ("random", "rgb"): np.zeros((3, 3)),
    ("cocon", "rgb"): np.eye(3),
    ("cocon", "skeleton"): np.eye(3)[[0, 1, 1]],
}


@pytest.mark.parametrize(("method", "suffix"), [("weighted", "h5"), ("all", "npz")])
def test_all_views_are_compared_with_all_views_of_untrained_encoders(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    method: str,
    suffix: str,
) -> None:
    monkeypatch.chdir(tmp_path)
    videos = make_videos(train=6, test=10)
    write_manifest(Path("manifest.csv"), videos)
    linear = ["--protocol", "linear", "--manifest", "manifest.csv", "--split", 1]
    for (pretraining, view), means_CD in CLASS_MEANS.items():
        name = f"{pretraining}_{view}"
        features = replace(make_features(videos, means_CD, noise=0, view=view), pretraining=pretraining)
        write_features(Path(f"{name}.h5"), features)
        assert run("evaluate", *linear, "--features", f"{name}.h5", "--output", f"{name}.json") == 0
    for pretraining, view in (("random", "ensemble_untrained"), ("cocon", "ensemble")):
        inputs = ["--inputs", f"skeleton=cocon_skeleton.{suffix}", f"rgb={pretraining}_rgb.{suffix}"]
        settings = ["--settings", json.dumps({"ensemble_views": method})]
        assert run("ensemble", *linear, *inputs, *settings, "--view", view, "--output", f"{view}.json") == 0
    outputs = ["--output", "summary.json", "--csv", "summary.csv"]
    assert run("summary", "--metrics", *Path().glob("*.json"), "--manifest", "manifest.csv", *outputs) == 0

    words = " ".join(capsys.readouterr().out.split())
    assert "All views together ensemble 66.7" in words
    assert "changed the whole model by +33.3 points (paired 95 % interval +" in words
    gain = read_summary(Path("summary.json")).gains["linear"]["cocon"]
    assert (gain.n, gain.groups) == (30, 10)
    assert (gain.low, gain.high, gain.clear) == pytest.approx((0.13, 0.49, True), abs=0.01)
