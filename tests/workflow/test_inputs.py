"""What jobs read and are told, without Snakemake."""

import json
from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import Config, RgbExtraction
from cocon.errors import CoConError
from cocon.evaluation.settings import FinetuneSettings
from cocon.training.pretrain_job import PretrainSettings
from cocon.workflow import encoders, evaluation, extraction
from cocon.workflow.extraction import environment, python, settings_of_extraction
from cocon.workflow.paths import Paths
from cocon.workflow.project import Project
from tests.workflow.conftest import DEMO, FEW_VIDEOS, MINE, config_with, write_table


@pytest.fixture(autouse=True)
def two_splits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`mine` has two splits with encoders of their own."""
    monkeypatch.chdir(tmp_path)
    rows = [f"{n},{'xy'[n % 2]},{'train,test' if n < 4 else 'test,train'}" for n in range(8)]
    write_table(tmp_path, rows, "label,split_1,split_2")


def mine(recipe: Any = None, **keys: Any) -> Config:
    datasets = {"mine": MINE | {"shards": 2, **keys}, "demo": DEMO | {"shards": 2}}
    return config_with(recipe, views=["rgb", "flow"], datasets=datasets)


def test_only_rendered_videos_are_made_by_a_job() -> None:
    found = Project(mine())
    assert extraction.rendered(found, "mine") == []
    everything = extraction.rendered(found, "demo")
    shards = [extraction.rendered(found, "demo", f"{number:05d}") for number in range(2)]
    assert everything == [*shards[0], *shards[1]]
    assert all(shards)


def test_tables_are_of_a_split_where_splits_stand_apart() -> None:
    found = Project(mine(FEW_VIDEOS))
    assert found.manifest("mine") == "results/mine/manifest_any.csv"
    assert found.manifest("mine", "2") == "results/mine/manifest_split2.csv"
    job = encoders.pretrain_stage1(found, "mine", "split2/", "rgb")
    assert job.inputs["videos"] == "results/mine/pretraining_split2.csv"
    assert found.manifest("demo", "1") == "results/demo/manifest.csv"


def test_too_few_videos_for_a_batch_are_an_error_of_the_plan() -> None:
    project = Project(mine({"pretraining": {"stage1": {"batch_size": 64}}}))
    with pytest.raises(CoConError, match="data set 'mine'"):
        encoders.pretrain_stage1(project, "mine", "", "rgb")
    with pytest.raises(CoConError, match="data set 'mine'"):
        encoders.target(project, "mine")


def test_an_ensemble_is_of_scores_or_of_joined_features() -> None:
    found = Project(mine({"evaluation": {"own": {"near": {"like": "retrieval"}}}}))
    where = ("mine", "split2/", "cocon")
    folder = "results/mine/split2"
    scores = [f"{folder}/evaluation/cocon/{view}/linear_split2.npz" for view in ("rgb", "flow")]
    assert evaluation.ensemble(found, *where, "linear", "2").inputs == {"views": scores, "manifest": []}
    features = [f"{folder}/features/cocon/{view}.h5" for view in ("rgb", "flow")]
    for protocol in ("retrieval", "near"):
        inputs = evaluation.ensemble(found, *where, protocol, "2").inputs
        assert inputs == {"views": features, "manifest": ["results/mine/manifest_split2.csv"]}


@pytest.mark.parametrize(
    ("keys", "pretraining", "has_summary"),
    [
        ({}, "cocon", False),
        ({"card_accuracies": True}, "cocon", True),
        ({"card_accuracies": True}, "cmc", False),
        ({"card_accuracies": True, "pretrain_on": "demo"}, "cocon", False),
    ],
)
def test_a_model_card_waits_for_accuracies_that_there_are(
    keys: Any, pretraining: str, has_summary: bool
) -> None:
    found = encoders.export(Project(mine(**keys)), "mine", pretraining).inputs["summary"]
    assert found == ["results/mine/summary.json"] * has_summary


def test_random_encoders_are_exported_with_their_shards() -> None:
    found = Project(mine())
    assert encoders.export(found, "mine", "cocon").inputs["shards"] == []
    assert encoders.export(found, "mine", "random").inputs["shards"] == found.paths.all_shards("mine")
    assert len(found.paths.all_shards("mine")) == 4


def test_a_report_compares_a_demo_with_the_truth() -> None:
    config = mine()
    assert Paths(config).truth_figures("mine") == []
    assert Paths(config).truth_figures("demo") == ["results/demo/scores.json"]
    alone = config.model_copy(update={"views": ("rgb",)})
    assert Paths(alone).truth_figures("demo") == []
    compared = Paths(config_with(datasets={"demo": DEMO | {"compare_backends": True}}))
    assert compared.truth_figures("demo") == ["results/demo/scores.json", "results/demo/backends.json"]


@pytest.mark.parametrize("rgb", [{}, {"codec": "dct"}, {"codec": "jpeg", "short_side": 200}])
def test_an_extraction_gets_the_section_of_the_recipe(rgb: Any) -> None:
    """Whatever documents leave out for the sake of older results."""
    config = mine({"extraction": {"rgb": rgb}})
    settings = settings_of_extraction(config, "mine", "rgb")
    assert RgbExtraction.model_validate(json.loads(settings)) == config.recipes["r"].extraction.rgb


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"amp": "off"},
        {"channels_last_3d": False},
        {"amp": "bf16", "channels_last_3d": True},
        {"tf32": False},
    ],
)
def test_a_training_computes_as_the_recipe_says(keys: Any) -> None:
    """Also where a value is left out of documents, because it was the default once."""
    config = mine({"pretraining": keys, "evaluation": {"finetune": keys, "protocols": ["finetune"]}})
    project = Project(config)
    trained = encoders.pretrain_stage1(project, "demo", "", "rgb").options
    tuned = evaluation.finetune(project, "mine", "", "random", "rgb", "finetune", "1").options
    for found in (
        PretrainSettings.model_validate_json(trained[trained.index("--settings") + 1]).pretraining,
        FinetuneSettings.model_validate_json(tuned[tuned.index("--settings") + 1]).finetune,
    ):
        assert {key: getattr(found, key) for key in keys} == keys


def test_the_python_and_the_environment_of_a_backend() -> None:
    config = mine({"extraction": {"flow": {"backend": "raft"}, "pose": {"backend": "mmpose"}}})
    config = config.model_copy(update={"interpreters": {"mmpose": "/opt/python"}})
    views = ("rgb", "flow", "pose")
    assert [python(config, "mine", view) for view in views] == ["python", "python", "/opt/python"]
    environments = [None, "../envs/torchvision.yml", "../envs/mmpose.yml"]
    assert [environment(config, "mine", view) for view in views] == environments
    assert environment(config, "mine") == "../envs/mmpose.yml", "of the pass that has no view"
