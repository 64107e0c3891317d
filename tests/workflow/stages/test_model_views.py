"""What the jobs of a data set read when its model may use only some views, or borrows its encoders."""

import json
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError
from safetensors.numpy import save_file

from cocon.config.keys_read import defaults_of, differences
from cocon.config.schema import Config
from cocon.errors import CheckpointError
from cocon.workflow.checks.trial import goals_of
from cocon.workflow.checks.used_encoders import warnings_of_pretrain_on
from cocon.workflow.project import Project
from cocon.workflow.stages import ablations, distillation, encoders, export, extraction, model, tables
from cocon.workflow.stages.evaluated import setting_of, summary_rows
from tests.workflow.conftest import DEMO, config_with

CROPPED = {"clip": {"framing": "persons"}, "evaluation": {"skeleton": True}}
SENSOR = {"files": "imu", "content": "signals"}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def demo_with(recipe: Any = CROPPED, **keys: Any) -> Config:
    return config_with(recipe, datasets={"demo": DEMO | keys})


def borrowing(source: Any = None, **keys: Any) -> Config:
    other = DEMO | {"shards_of": "demo", "pretrain_on": "demo"} | keys
    return config_with(CROPPED, datasets={"demo": DEMO | (source or {}), "other": other})


def warnings_of(config: Config, target: str) -> str:
    (goal,) = goals_of(config, [target])
    return "\n".join(warnings_of_pretrain_on(config, goal))


def test_borrowed_encoders_name_the_settings_that_they_did_not_learn_with() -> None:
    other = {
        "extraction": {"fps": 5, "flow": {"bound": 4}},
        "clip": {"crop": {"rgb": 64}, "stride": 1},
        "network": {"width": 8},
    }
    datasets = {"demo": DEMO, "other": DEMO | {"recipe": "other", "pretrain_on": "demo"}}
    config = config_with(datasets=datasets, recipes={"r": {}, "other": other}, views=["rgb", "flow"])
    said = warnings_of(config, "eval_other")
    for difference in ("flow.bound 20.0 (here 4.0)", "clip.crop.rgb 128 (here 64)", "width 64 (here 8)"):
        assert difference in said
    assert "stride" not in said, "every third frame may well be 5 frames per second"
    recipes = {"r": {"extraction": {"fps": 5}}, "other": other}
    assert "clip.stride 3 (here 1)" in warnings_of(
        config_with(datasets=datasets, recipes=recipes), "eval_other"
    )


def test_the_report_shows_how_borrowed_encoders_were_built_and_trained() -> None:
    recipes = {
        "r": {"network": {"width": 8}, "pretraining": {"stage1": {"epochs": 7}}},
        "other": {"network": {"width": 16}, "clip": {"stride": 1}},
    }
    datasets = {"demo": DEMO, "other": DEMO | {"recipe": "other", "pretrain_on": "demo"}}
    shown = tables.page(Project(config_with(datasets=datasets, recipes=recipes)), "other").depends["recipe"]
    assert shown["network"] == {"width": 8}
    assert shown["pretraining"]["stage1"]["epochs"] == 7
    assert shown["clip"]["stride"] == 1


def test_given_encoders_need_the_network_of_the_recipe_but_not_its_training() -> None:
    def check(**network: Any) -> None:
        config = demo_with({"network": network}, views=["rgb"], encoders="theirs")
        encoders.check_training(Project(config), "demo", ["cocon"])

    theirs: dict[str, Any] = {"kind": "encoder", "pretraining": "cocon", "view": "rgb"}
    theirs |= {"network": {"width": 8, "dropout": 0.3, "weights": "kinetics400"}}
    Path("theirs/cocon").mkdir(parents=True)
    save_file({}, "theirs/cocon/rgb.safetensors", {"cocon": json.dumps(theirs)})
    check(width=8)
    with pytest.raises(CheckpointError, match=r"different network: network\.width 8 \(here 16\)"):
        check(width=16)


def test_all_views_teach_on_the_framing_of_the_model() -> None:
    project = Project(demo_with(model_views=["rgb"], published_models=["xclip"]))
    training = encoders.pretrain_stage2(project, "demo", "", "cocon").depends
    assert training["views"] == ["flow", "mask", "pose", "rgb"]
    assert training["clip"]["framing"] == "whole"
    assert setting_of(project.config, "demo").views == 4
    assert not any("xclip" in shard for shard in extraction.target(project, "demo"))
    assert model.model(project, "demo").inputs["shards"] == ["results/demo/shards/rgb/00000.h5"]


@pytest.mark.parametrize(
    ("named", "evaluated", "framing"),
    [
        (["rgb"], ["rgb"], "whole"),
        (["rgb", "xclip"], ["rgb", "xclip"], "whole"),
        (["pose", "rgb"], ["rgb", "pose", "skeleton"], "persons"),
        (["flow", "imu"], ["flow", "imu.signal", "imu.statistics"], "whole"),
    ],
)
def test_the_table_has_the_named_views_and_their_handcrafted_features(
    named: list[str], evaluated: list[str], framing: str
) -> None:
    config = demo_with(model_views=named, published_models=["xclip", "dinov2"], observed={"imu": SENSOR})
    rows = summary_rows(config, "demo", "cocon", "linear")
    assert [row for row in rows if not row.startswith("ensemble")] == evaluated
    assert config.recipe_of("demo").clip.framing == framing


def test_every_pretraining_of_a_target_renews_the_encoders_of_the_training_views() -> None:
    compared = {"pretrainings": ["random", "cmc", "cocon"]}
    config = config_with(
        {"evaluation": compared},
        datasets={"demo": DEMO | {"model_views": ["rgb"]}},
        ablations={"losses": {"dataset": "demo", "seeds": 2, **compared}},
    )
    project = Project(config)

    def folders_with_flow(files: list[str]) -> set[str]:
        encoders = [Path(file) for file in files if file.endswith("flow.safetensors")]
        return {encoder.parent.relative_to("results/demo").as_posix() for encoder in encoders}

    first_seed = {"pretrain/cmc", "pretrain/cocon"}
    second_seed = {"seed1/pretrain/cmc", "seed1/pretrain/cocon"}
    assert folders_with_flow(tables.target(project, "demo")) == first_seed
    assert folders_with_flow(ablations.target(project, "losses")) == first_seed | second_seed


def test_with_the_papers_crops_only_what_follows_the_pretraining_reruns() -> None:
    projects = Project(demo_with({})), Project(demo_with({}, model_views=["rgb", "flow"]))

    def reruns(make_job: Any, *wildcards: str) -> bool:
        before, after = (make_job(project, "demo", *wildcards).depends for project in projects)
        return bool(differences(before, after, defaults_of()) and differences(after, before, defaults_of()))

    assert not reruns(encoders.pretrain_stage2, "", "cocon")
    assert all(map(reruns, [model.model, tables.summary, tables.page]))
    assert reruns(export.export, "cocon")
    assert reruns(ablations.relations, "", "cocon", "1")
    assert reruns(ablations.neighbours, "", "cocon", "1")


@pytest.mark.parametrize(
    ("named", "fault"),
    [
        (["rbg"], "no view 'rbg' .there are: rgb, flow, mask, pose, imu, xclip"),
        (["rgb", "skeleton"], "skeleton is computed from pose"),
        (["rgb", "imu"], "imu is a training view"),
        (["mobilenet.parts", "mobilenet"], "mobilenet.parts is computed from mobilenet"),
    ],
)
def test_views_that_give_no_model_are_refused(named: list[str], fault: str) -> None:
    observed = {"imu": SENSOR | {"training_only": True}}
    with pytest.raises(ValidationError, match=fault):
        demo_with(model_views=named, published_models=["xclip"], observed=observed)


@pytest.mark.parametrize(
    ("keys", "fault"),
    [
        ({"model_protocol": "retrieval"}, "write linear or one of"),
        ({"model_protocol": "finetune_probe"}, "add finetune_probe to protocols"),
        ({"model_protocol": "finetune", "pretrainings": ["cmc"]}, "encoders of cmc; add that"),
    ],
)
def test_a_finetuned_model_must_be_in_the_table(keys: Any, fault: str) -> None:
    with pytest.raises(ValidationError, match=fault):
        demo_with({"evaluation": keys})


def test_a_finetuned_model_refuses_a_pretrained_one_that_it_would_not_use() -> None:
    recipe = {"evaluation": {"model_protocol": "finetune"}}
    with pytest.raises(ValidationError, match="cannot use xclip"):
        demo_with(recipe, model_views=["rgb", "xclip"], published_models=["xclip"])


def test_borrowed_encoders_never_get_other_crops_silently() -> None:
    with pytest.raises(ValidationError, match="give 'demo' the same model_views"):
        borrowing(model_views=["rgb"])
    assert "'persons', but other uses them with 'whole'" in warnings_of(
        borrowing(views=["rgb"]), "model_other"
    )
    alone = {"model_views": ["rgb"]}
    assert "'whole', but other uses them with 'persons'" in warnings_of(borrowing(alone), "eval_other")
    assert not warnings_of(borrowing(alone, **alone), "eval_other")
    assert "pretrain_demo trains those" in warnings_of(borrowing(), "pretrain_other")


def test_an_export_has_the_evaluated_encoders() -> None:
    config = borrowing(views=["rgb"])
    inputs = export.export(Project(config), "other", "cocon").inputs
    assert inputs["encoders"] == ["results/demo/pretrain/cocon/rgb.safetensors"]
    assert "results/demo/shards/pose/00000.h5" in inputs["shards"]
    assert not warnings_of(config, "export_other")


def test_a_model_of_mobilenet_keeps_the_encoders_and_is_compared_with_them() -> None:
    usual = Project(demo_with(published_models=["xclip"]))
    project = Project(demo_with(published_models=["xclip"], model_views=["mobilenet"]))
    trainings = [encoders.pretrain_stage2(each, "demo", "", "cocon").depends for each in (usual, project)]
    assert trainings[0] == trainings[1]
    assert model.model(project, "demo").inputs["encoders"] == ["results/demo/pretrain/taught/mobilenet.onnx"]
    assert summary_rows(project.config, "demo", "random", "linear") == ["ensemble_untrained"]


@pytest.mark.parametrize(
    ("views", "teacher"),
    [(["rgb", "mask", "pose"], "pose"), (["rgb", "mask"], "mask"), (["rgb", "flow"], "")],
)
def test_poses_teach_the_student_or_else_masks(views: list[str], teacher: str) -> None:
    config = demo_with({}, views=views, model_views=["mobilenet"])
    assert config.views_of("demo").teacher_of_student == teacher
    assert ("mobilenet.parts" in config.views_of("demo").frozen) == bool(teacher)


def test_with_borrowed_encoders_the_student_learns_from_videos_that_no_split_tests() -> None:
    project = Project(borrowing({"published_models": ["mobilenet"]}, model_views=["mobilenet"]))
    assert distillation.teach(project, "other", "").depends["split"] == "common"
    assert distillation.teach(project, "demo", "").depends["split"] == "1"
