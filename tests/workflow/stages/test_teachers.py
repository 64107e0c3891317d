"""Which classifier the jobs of a user's clips fit, and which views teach it."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config.load import load_settings
from cocon.own.commands.run_folder import chosen_keys
from cocon.own.commands.run_guide import Choices
from cocon.workflow.project import Project
from cocon.workflow.stages import evaluation, extraction, model
from cocon.workflow.stages.evaluated import summary_rows


@pytest.fixture(autouse=True)
def in_folder_with_a_rare_class(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("videos").mkdir()
    rows = ["video,label,split"]
    for number in range(20):
        Path(f"videos/{number}.mp4").write_text(str(number))
        rows.append(f"{number}.mp4,{'fall' if number < 4 else 'walk'},{'train' if number % 4 else 'test'}")
    Path("table.csv").write_text("\n".join(rows))
    Path("videos/unlabelled.mp4").write_text("new")


def project_with(**keys: Any) -> Project:
    section = {"kind": "folder", "recipe": "small", "shards": 1, "videos": "videos", "table": "table.csv"}
    section |= {"use_unlabelled": True, "model_views": ["rgb"], "published_models": ["xclip"], **keys}
    return Project(load_settings(changes={"datasets": {"mine": section}}))


def features_read(files: list[str]) -> list[str]:
    return [file.removeprefix("results/mine/features/").removesuffix(".h5") for file in files]


def test_the_model_and_its_row_have_the_same_teachers_and_the_baseline_untrained_ones() -> None:
    project = project_with(views=["rgb", "pose"])
    assert summary_rows(project.config, "mine", "cmc_sync", "linear") == ["rgb", "ensemble"]
    tested = evaluation.ensemble(project, "mine", "", "cmc_sync", "linear", "1").inputs["views"]
    assert features_read(tested) == ["cmc_sync/rgb", "cmc_sync/pose", "cmc_sync/skeleton"]
    assert model.model(project, "mine").inputs["features"] == tested
    baseline = evaluation.ensemble(project, "mine", "", "random", "linear", "1").inputs["views"]
    assert features_read(baseline) == ["random/rgb", "random/pose", "cmc_sync/skeleton"]


@pytest.mark.parametrize("asked", [False, True])
def test_pretrained_models_teach_only_if_asked_for(asked: bool) -> None:
    project = project_with(published_teachers=asked)
    job = model.model(project, "mine")
    assert ("cmc_sync/xclip" in features_read(job.inputs["features"])) == asked
    assert any("xclip" in shard for shard in extraction.target(project, "mine")) == asked
    assert job.depends["views"] == ["rgb"]


def test_without_unlabelled_clips_no_teacher_gets_features() -> None:
    Path("videos/unlabelled.mp4").unlink()
    assert features_read(model.model(project_with(), "mine").inputs["features"]) == ["cmc_sync/rgb"]


@pytest.mark.parametrize(("protocol", "balanced"), [("finetune_probe", True), ("finetune", False)])
def test_only_our_own_fine_tuning_balances_the_classes(protocol: str, balanced: bool) -> None:
    job = evaluation.finetune(project_with(), "mine", "", "cmc_sync", "rgb", protocol, "1")
    assert ('"balance_classes":true' in " ".join(job.options)) == balanced


@pytest.mark.parametrize(
    ("choices", "teach"),
    [
        (Choices(), False),
        (Choices(published_models=["xclip"]), True),
        (Choices(published_models=["xclip"], model_views=["rgb", "xclip"]), False),
    ],
)
def test_naming_a_model_outside_the_models_views_asks_for_it(choices: Choices, teach: bool) -> None:
    assert ("published_teachers" in chosen_keys(project_with().config, "mine", choices)) == teach
