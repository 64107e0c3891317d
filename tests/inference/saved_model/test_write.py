"""A model of few labels: self-training, the fast classifier, and what its card says of both."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from cocon import load
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.config.schema import Clip
from cocon.datasets.manifest import write_manifest
from cocon.features.clips.table import Features, read_features, write_features
from cocon.files import read_json
from cocon.inference.saved_model.config import CLASSIFIER, FAST_CLASSIFIER, read_config
from cocon.inference.saved_model.ingredients import Ingredients
from tests.inference.project import Project, cocon


@pytest.mark.thorough
def test_the_model_has_the_views_and_the_costs_that_were_reported(
    project: Project, tmp_path: Path, capsys: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture
) -> None:
    manifest, features = tmp_path / "manifest.csv", project.features(["rgb", "flow", "tiny"])
    write_manifest(manifest, [replace(v, label="") if v.id[-1] in "23" else v for v in project.videos])
    table = manifest.read_bytes()
    settings = "{ensemble_views: weighted, self_training: true, cheapest_views: true}"
    row, summary, model = tmp_path / "row.json", tmp_path / "summary.json", tmp_path / "model"
    common = "--manifest", manifest, "--split", 1, "--settings", settings
    assert cocon("ensemble", "--protocol", "linear", "--inputs", *features, *common, "--output", row) == 0
    summary.write_text(f'{{"rows": [{row.read_text()}]}}')
    encoders = [project.folder / f"{view}.safetensors" for view in ("rgb", "flow")]
    inputs = "--shards", project.folder / "shards", "--encoders", *encoders, "--frozen", "tiny"
    assert (
        cocon("model", *inputs, "--features", *features, *common, "--summary", summary, "--output", model)
        == 0
    )

    reported, config, card = (
        read_json(row)["tradeoffs"],
        read_config(model),
        (model / "README.md").read_text(),
    )
    for name, file, title in (("delivered", CLASSIFIER, ""), ("fast", FAST_CLASSIFIER, " with --fast")):
        views, cost, top1 = reported[name].values()
        assert list(LinearEnsemble.from_arrays(dict(np.load(model / file))).weights) == views
        assert f"| the model{title} | {', '.join(views)} | {cost:.2f} | {100 * top1:.1f} % |" in card
    assert (config.labelled_videos, config.pseudo_labelled_videos) == (12, 6)
    assert (
        "all 12 labelled videos. Their labels are those of your table; the model itself labelled 6 further"
        in card
    )
    assert manifest.read_bytes() == table

    clips = [video.path for video in project.videos[:3]]
    assert cocon("predict", *clips, "--model", model) == 0
    assert "its own guesses for 1 of the 3 videos, so their scores are too high" in capsys.readouterr().err
    caplog.clear()
    with load(model) as classifier:
        classifier.predict(clips)
    assert "its own guesses for 1 of the 3 videos" in caplog.text


def test_a_large_file_of_features_is_completed_from_the_shards(
    project: Project, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cocon.features.clips.rows.MAX_HELD_BYTES", 0)
    features = read_features(project.folder / "tiny.h5")
    stored_ids = features.ids[::2]
    expected_ND = features.vectors(features.ids)
    expected_ND[::2] += 1  # what the file has must not be computed again
    stored = Features.of_vectors(stored_ids, expected_ND[::2], "tiny", features.pretraining)
    write_features(tmp_path / "half.h5", stored)
    clip = Clip.model_validate(features.settings["clip"])
    shards = project.folder / "shards"
    ingredients = Ingredients([], ["tiny"], shards, None, clip, True, None, features.pretraining)
    completed = ingredients.features("tiny", features.ids, tmp_path / "half.h5")
    np.testing.assert_allclose(completed.vectors(features.ids), expected_ND, atol=1e-4)
