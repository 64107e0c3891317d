"""From a folder to the taught model of RGB alone, and what its teaching depends on."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import cocon
from cocon.config import merged
from cocon.errors import CheckpointError, ConfigError
from cocon.inference import in_memory
from cocon.student.runtime import Network
from cocon.video import decode
from tests.inference.saved_model.test_bundle import ABSENT
from tests.student.conftest import put_mobilenet_into_cache
from tests.tables import read_csv
from tests.tiny_published import tiny_model
from tests.workflow.test_rgb_alone import RUN, SMALL, said, start

UNTRAINED = merged(SMALL, {"evaluation": {"pretrainings": ["random"]}})


@pytest.fixture(autouse=True)
def with_stand_in(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COCON_CACHE", str(tmp_path / "cache"))
    put_mobilenet_into_cache(tmp_path / "weights")


def tradeoffs_of(results: Path) -> dict[str, Any]:
    rows = json.loads((results / "summary.json").read_text())["rows"]
    (tradeoffs,) = [row["tradeoffs"] for row in rows if "tradeoffs" in row]
    return tradeoffs


@pytest.mark.e2e
@pytest.mark.thorough
def test_one_option_gives_a_taught_model_that_needs_neither_files_nor_torch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    start(tmp_path, SMALL)
    output = said(tmp_path, f"{RUN} --model-views mobilenet")
    results = tmp_path / "results/videos"
    assert "The view mask is distilled into mobilenet." in output
    assert "Distillation, which needs no labels, changed the whole model by" in output
    assert "All views together give" in output
    for view in ("mobilenet", "mobilenet.parts", "mobilenet.movement"):
        (log,) = results.glob(f"logs/features/*_{view}.log")
        assert ("running MobileNet" in log.read_text()) == (view == "mobilenet.movement")
    views = {row["view"] for row in read_csv(results / "summary.csv")}
    assert views == {"mobilenet", "mobilenet.parts", "mobilenet.movement", "ensemble", "ensemble_untrained"}
    tradeoffs = tradeoffs_of(results)
    assert tradeoffs["untaught"]["views"] == ["mobilenet"]
    assert tradeoffs["all"]["cost"] >= tradeoffs["delivered"]["cost"]
    report = (results / "report.html").read_text()
    assert "the model without distillation" in report
    assert "Distillation: training MobileNet" in report
    assert not list((results / "model").glob("*.safetensors"))

    video = tmp_path / "videos/11.mp4"
    with cocon.load(results / "model") as model:
        assert not model._model.config.mirror  # the classes are left and right
        of_file = model.predict_proba(video), model.embed(video)
        assert model.timeline(video, threshold=0)[0].label == "right"
        monkeypatch.delattr(in_memory, "write_losslessly")
        frames = list(decode(video))
        np.testing.assert_allclose(model.predict_proba(frames, rate=25), of_file[0], atol=1e-3)
        np.testing.assert_allclose(model.embed(np.array(frames), rate=25), of_file[1], atol=1e-3)
        assert list(model.watch(video))[-1].label == "right"
        (of_covered_lens,) = model.annotate(np.zeros_like(frames), rate=25)
        assert (of_covered_lens.label, of_covered_lens.reason) == (None, "the picture is blank")
        with pytest.raises(ConfigError, match="must be RGB as uint8"):
            model.predict(np.array(frames) / 255, rate=25)

    said(tmp_path, "model --bundle results/videos/model --output bundle")
    assert "MobileNetV3 | Apache-2.0" in (tmp_path / "bundle/networks/LICENCES.md").read_text()
    (tmp_path / "absent").mkdir()
    without_packages = f"import sys; sys.modules.update(dict.fromkeys({ABSENT}))"
    (tmp_path / "absent/sitecustomize.py").write_text(without_packages)
    offline = os.environ | {"PYTHONPATH": str(tmp_path / "absent"), "COCON_CACHE": str(tmp_path / "empty")}
    predict = [sys.executable, "-m", "cocon", "predict", str(video), "--model", str(tmp_path / "bundle")]
    assert "right" in subprocess.run(predict, env=offline, capture_output=True, text=True, check=True).stdout


@pytest.mark.e2e
@pytest.mark.thorough
def test_the_teaching_is_kept_or_repeated_as_a_pretraining_is(tmp_path: Path) -> None:
    start(tmp_path, UNTRAINED)
    said(tmp_path, f"{RUN} --model-views mobilenet")
    table = tmp_path / "table.csv"

    def is_taught_again(options: str = "") -> bool:
        return "Training MobileNet's keypoint head" in said(tmp_path, f"{RUN} -n -v {options}")

    table.write_text(table.read_text().replace("0.mp4,left,train", "0.mp4,right,train"))
    assert not is_taught_again()
    shutil.copyfile(tmp_path / "videos/12.mp4", tmp_path / "videos/new.mp4")
    with (tmp_path / "videos/new.mp4").open("ab") as file:
        file.write(b"another content")
    table.write_text(table.read_text() + "\nnew.mp4,left,test")
    assert not is_taught_again()
    assert is_taught_again("--forcerun teach")
    assert is_taught_again("--config seed=1")
    table.write_text(table.read_text().replace("\n2.mp4,left,train", "\n2.mp4,left,test"))
    assert is_taught_again(), "it has seen what is a test clip now"


@pytest.mark.e2e
@pytest.mark.thorough
def test_any_pretrained_model_may_be_alone_even_an_own_one_called_mobilenet(tmp_path: Path) -> None:
    start(tmp_path, UNTRAINED)
    tiny_model(tmp_path / "mobilenet", "dinov2")
    output = said(tmp_path, f"{RUN} --published-models mobilenet --model-views mobilenet")
    results = tmp_path / "results/videos"
    assert "is distilled" not in output
    assert tradeoffs_of(results).keys() == {"all", "delivered"}
    with cocon.load(results / "model") as model:
        assert not model._model.config.has_student
        assert model.predict_proba(tmp_path / "videos/11.mp4").shape == (1, 2)
    refusal = said(tmp_path, "run export_videos --configfile videos.yaml tiny.yaml", status=2)
    assert "uses only mobilenet, so it has no encoder to export" in refusal


@pytest.mark.e2e
@pytest.mark.thorough
def test_a_damaged_network_is_distilled_again_as_its_hint_says(tmp_path: Path) -> None:
    start(tmp_path, UNTRAINED)
    said(tmp_path, f"{RUN} --model-views mobilenet")
    file = tmp_path / "results/videos/pretrain/taught/mobilenet.onnx"
    os.truncate(file, 1000)
    with pytest.raises(CheckpointError) as error:
        Network(file)
    _, options = error.value.hint.split("repeat your `cocon run` with ")
    said(tmp_path, f"{RUN} {options}")
    assert Network(file).has_head
    assert "Nothing to be done" in said(tmp_path, f"{RUN} -n")
