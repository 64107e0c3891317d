"""From a folder to a model that needs only RGB, with frozen and with fine-tuned networks."""

import json
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import yaml

import cocon
from cocon.config import merged
from cocon.errors import ConfigError
from cocon.evaluation.by_class import ByClass, ClassMean
from cocon.evaluation.intervals import Interval
from cocon.evaluation.summary import read_summary
from cocon.export.card import model_card as export_card
from cocon.export.config import EncoderConfig
from cocon.inference.saved_model.card import model_card
from cocon.inference.saved_model.config import read_config
from tests import warm
from tests.inference.saved_model.test_bundle import ABSENT
from tests.tables import read_csv
from tests.tiny import RECIPE, own_videos
from tests.workflow.test_anywhere import ended

STAGE = {"steps": 2, "batch_size": 4}
SMALL = {
    "extraction": {"rgb": {"short_side": 36}, "mask": {"short_side": 40, "backend": "motion"}},
    "clip": RECIPE["clip"] | {"framing": "mask"},
    "network": RECIPE["network"] | {"views": {"rgb": {"width": 4}}},
    "pretraining": {"stage1": STAGE, "stage2": STAGE | {"min_epochs": 1}, "warmup_steps": 1},
    "evaluation": {"protocols": ["linear"]},
}
FINETUNED = {
    "clip": {"framing": "centre"},
    "evaluation": {
        "protocols": ["linear", "finetune"],
        "pretrainings": ["random"],
        "finetune_pretrainings": ["random"],
        "finetune": {"epochs": 2, "batch_size": 4},
        "ensemble": {"rgb": 3},
        "model_protocol": "finetune",
    },
}
RUN = "run videos/ --table table.csv --configfile tiny.yaml --subjects other"


def start(folder: Path, recipe: dict) -> None:
    own_videos(folder)
    (folder / "tiny.yaml").write_text(
        yaml.safe_dump({"views": ["rgb", "mask"], "recipes": {"small": recipe}})
    )


def said(folder: Path, arguments: str, status: int = 0) -> str:
    output = ended(warm.folder() / "cocon", *arguments.split(), folder=folder, status=status)
    return " ".join(output.split())


def assert_card_has_the_interval_of_its_own_split(model: Path) -> None:
    config = read_config(model)
    intervals = {"ci95": [0.2, 0.8], "all_splits": {"low": 0.4, "high": 0.6, "groups": 30}}
    config = config.model_copy(update={"accuracy": [row | intervals for row in config.accuracy]})
    assert "20.0 to 80.0" in model_card(config, [], config.finetuned.shares, None)


def assert_card_has_a_class_mean_only_of_its_own_split(results: Path) -> None:
    config = read_config(results / "model")
    by_class = ByClass([], [], ClassMean(0.5, Interval(0.2, 0.8, 6), chance=0.5))
    summary = replace(read_summary(results / "summary.json"), by_class=by_class)
    assert "**Mean accuracy per class: 50.0 %" in model_card(config, [], config.finetuned.shares, summary)
    rows = [row | {"all_splits": {"low": 0.4, "high": 0.6, "groups": 30}} for row in config.accuracy]
    config = config.model_copy(update={"accuracy": rows})
    assert "Mean accuracy per class" not in model_card(config, [], config.finetuned.shares, summary)


@pytest.mark.e2e
@pytest.mark.thorough
def test_table_model_export_and_cards_have_only_rgb(tmp_path: Path) -> None:
    start(tmp_path, SMALL)
    assert "has no view 'rbg'" in said(tmp_path, f"{RUN} --model-views rbg", status=2)
    assert "rbg" not in (tmp_path / "videos.yaml").read_text()

    output = said(tmp_path, f"{RUN} --model-views rgb")
    assert "uses only rgb. Only in pretraining: mask." in output
    assert "these help to label them: mask. Not used: xclip, mobilenet." in output
    assert "took the accuracy of rgb alone from" in output
    results = tmp_path / "results/videos"
    assert {row["view"] for row in read_csv(results / "summary.csv")} == {"rgb", "ensemble"}
    assert (results / "pretrain/cmc_sync/mask.safetensors").exists()
    assert "with the views rgb. Only in pretraining: mask." in (results / "report.html").read_text()
    assert "| mask | | only in pretraining |" in (results / "model/README.md").read_text()
    assert list(json.loads((results / "model/model.json").read_text())["extraction"]) == ["rgb"]
    assert cocon.load(results / "model").model_views == ["rgb"]

    said(tmp_path, "run export_videos --configfile tiny.yaml")
    exported = json.loads((results / "export/cmc_sync/config.json").read_text())
    assert list(exported["views"]) == ["rgb"]
    assert exported["clip"]["framing"] == "whole"
    assert "Masks and poses" not in (results / "export/cmc_sync/README.md").read_text()
    exported["clip"]["framing"] = "mask"
    assert "Masks and poses" in export_card(EncoderConfig.model_validate(exported), [], "cropped", "")


@pytest.mark.e2e
@pytest.mark.usefixtures("warm_python")
@pytest.mark.thorough
def test_the_estimator_fits_a_model_of_its_model_views(tmp_path: Path) -> None:
    own_videos(tmp_path)
    untrained = merged(SMALL, {"evaluation": {"pretrainings": ["random"]}})
    settings = {"views": ["rgb", "mask"], "recipes": {"small": untrained}}
    with cocon.VideoClassifier(tmp_path / "run", settings=settings, n_jobs=1, model_views=["rgb"]) as model:
        model.fit(tmp_path / "videos", table=tmp_path / "table.csv")
        assert list(read_config(model.folder_).extraction) == ["rgb"]


@pytest.mark.e2e
@pytest.mark.thorough
def test_a_finetuned_model_gives_the_scores_of_its_table_with_and_without_torch(tmp_path: Path) -> None:
    start(tmp_path, merged(SMALL, FINETUNED))
    assert "Fine-tuning, top-1, all views" in said(tmp_path, f"{RUN} --published-models none -v")
    results = tmp_path / "results/videos"
    tested = np.load(results / "evaluation/random/ensemble/finetune_split1.npz")
    videos = [str(tmp_path / "videos" / f"{video}.mp4") for video in tested["ids"]]
    assert "fine-tuned on the 10 training videos" in (results / "model/README.md").read_text()

    assert_card_has_the_interval_of_its_own_split(results / "model")
    assert_card_has_a_class_mean_only_of_its_own_split(results)
    assert "The classifiers of finetune" in (results / "report.html").read_text()

    (tmp_path / "sitecustomize.py").write_text(f"import sys; sys.modules.update(dict.fromkeys({ABSENT}))")
    command = [sys.executable, "-m", "cocon", "predict", *videos, "--model", results, "--output", "p.npz"]
    subprocess.run(command, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(tmp_path)}, check=True)
    scores = [list(result.scores.values()) for result in cocon.Results.load(tmp_path / "p.npz")]
    np.testing.assert_allclose(scores, tested["probabilities"], atol=2e-4)

    (results / "model/onnx.classifier.json").unlink()
    with cocon.load(results / "model") as model:
        np.testing.assert_allclose(model.predict_proba(videos), tested["probabilities"], atol=1e-5)
        with pytest.raises(ConfigError, match="a fine-tuned model cannot be adapted"):
            model.adapt(videos)
