"""``cocon evaluate`` and ``cocon ensemble``."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cocon.datasets.manifest import write_manifest
from cocon.features.clips.table import read_features, write_features
from cocon.files import read_json
from tests.evaluation.conftest import make_features, make_videos, run

LINEAR = "evaluate --protocol linear --manifest manifest.csv --split 1"
RETRIEVAL = LINEAR.replace("linear", "retrieval")
FUSE_SCORES = "ensemble --protocol linear --inputs"
FUSE_FEATURES = "ensemble --protocol retrieval --manifest manifest.csv --split 1 --inputs"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The working folder ``demo``, with a manifest and features of two views; flow lacks one test video."""
    videos = make_videos(6, 4)
    write_manifest(tmp_path / "demo" / "manifest.csv", videos)
    monkeypatch.chdir(tmp_path / "demo")
    write_features(Path("rgb.h5"), make_features(videos, 5 * np.eye(3, 8), 0.3))
    present = [video for video in videos if video.id != "run/test2"]
    write_features(Path("flow.h5"), make_features(present, 5 * np.eye(3, 8), 0.3, view="flow"))


def row(command: str, output: str, settings: str = "{}") -> dict[str, Any]:
    """The row of metrics that a command writes."""
    assert run(*command.split(), "--output", output, "--settings", settings) == 0
    return read_json(Path(output))


def test_linear_and_its_ensemble() -> None:
    settings = '{"linear": {"inverse_regularisation": 1}}'
    rgb = row(f"{LINEAR} --features rgb.h5 --seed 4", "rgb.json", settings)
    row(f"{LINEAR} --features flow.h5 --seed 4", "flow.json", settings)
    fused = row(f"{FUSE_SCORES} rgb=rgb.npz flow=flow.npz", "fused.json", "{}")
    assert (rgb["dataset"], rgb["pretraining"], rgb["view"], rgb["seed"]) == ("demo", "cocon", "rgb", 4)
    assert (rgb["coverage"], fused["coverage"]) == (1.0, pytest.approx(11 / 12))
    assert (fused["view"], fused["top1"], fused["seed"]) == ("ensemble", 1.0, 4)


def test_retrieval_and_its_ensemble_under_a_name_of_their_own() -> None:
    rgb = row(f"{RETRIEVAL} --features rgb.h5 --name near", "rgb.json", '{"retrieval": {"ranks": [1, 2]}}')
    fused = row(f"{FUSE_FEATURES} rgb=rgb.h5 flow=flow.h5 --name near", "fused.json")
    assert set(rgb) - set(fused) == {"r2"}
    assert (rgb["protocol"], fused["protocol"], fused["pretraining"]) == ("near", "near", "cocon")
    assert (fused["view"], fused["top1"], fused["r10"], fused["n"]) == ("ensemble", 1.0, 1.0, 11)


@pytest.mark.parametrize("protocol", ["linear", "retrieval"])
def test_a_view_that_knows_nothing_does_not_drag_the_others(
    protocol: str, capsys: pytest.CaptureFixture[str]
) -> None:
    write_features(Path("mask.h5"), make_features(make_videos(6, 4), np.zeros((3, 8)), 9.0, 7, "mask"))
    command = f"{FUSE_FEATURES} rgb=rgb.h5 flow=flow.h5 mask=mask.h5 --protocol {protocol}"
    found = row(command, "fused.json", "{ensemble_views: best, ensemble: {rgb: 1, flow: 1, mask: 9}}")
    assert (found["top1"], found["weights"]) == (1.0, {"rgb": 1.0, "flow": 1.0})
    assert f"{protocol} of cocon, on training videos: 100.0 % with rgb, flow" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("command", "message"),
    [
        (LINEAR + ' --features rgb.h5 --settings {"linear":{"iterations":3}}', "mean 'max_iterations'?"),
        (f"{LINEAR} --features pose.h5", "there is no file of features"),
        (f"{LINEAR} --features more.h5", "more.h5 has features of 3 videos that are not in the manifest"),
        (f"{FUSE_FEATURES} rgb=more.h5", "that are not in the manifest"),
        (f"{FUSE_FEATURES} rgb=rgb.h5 flow=random.h5", "come from different pretrainings: cocon, random"),
        (f"{FUSE_FEATURES} flow=rgb.h5", "the file given for the view flow holds the view rgb"),
        ("ensemble --protocol retrieval --inputs rgb=rgb.h5", "give --manifest and --split"),
        (f"{FUSE_SCORES} pose=pose.npz", "there is no file of scores"),
        (f"{FUSE_SCORES} rgb=rgb.h5", "is not a file of scores"),
        (f"{FUSE_SCORES} flow=rgb.npz", "the file given for the view flow holds the view rgb"),
        (f"{FUSE_SCORES} rgb", "not of the form"),
        (f"{FUSE_SCORES} rgb=a rgb=b", "rgb is given twice"),
        (FUSE_SCORES + ' rgb=rgb.npz --settings {"ensemble":{"rgb":0}}', "at least one must be above 0"),
        (FUSE_SCORES + ' rgb=rgb.npz --settings {"ensemble":{"rgb":NaN}}', "ensemble.rgb"),
    ],
)
def test_mistakes_get_a_sentence(command: str, message: str, capsys: pytest.CaptureFixture[str]) -> None:
    row(f"{LINEAR} --features rgb.h5", "rgb.json")
    write_features(Path("more.h5"), make_features(make_videos(7, 4), np.eye(3, 8), 0.3))
    write_features(Path("random.h5"), replace(read_features(Path("flow.h5")), pretraining="random"))
    assert run(*command.split(), "--output", "x.json") == 2
    assert message in capsys.readouterr().err
    assert not list(Path().glob("x.*"))


def test_protocols_on_features_do_not_load_torch() -> None:
    code = (
        "import sys; from cocon.evaluation import ablation, linear, relations, retrieval;"
        "assert 'torch' not in sys.modules and 'cv2' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
