from pathlib import Path
from typing import Any

import pytest

from cocon.config.schema import Pretraining
from cocon.errors import ConfigError, DatasetError
from cocon.workflow.checks.trainings import check_finetuning, check_pretraining
from cocon.workflow.project import Project
from tests.workflow.conftest import FEW_VIDEOS, Workflow, config_with, document_with, with_keys, write_table


def project_with(keys: dict[str, Any], views: tuple[str, ...] = ("rgb", "flow")) -> Project:
    write_table(Path(), [f"v{number},{'ab'[number % 2]},train" for number in range(4)])
    return Project(config_with(with_keys(FEW_VIDEOS, keys), views=views))


@pytest.mark.parametrize(
    ("keys", "pretraining", "fault"),
    [
        ({"stage2.epochs": 2, "warmup_steps": 9}, "cocon", "warm-up of 9 steps is longer than the 8 of"),
        ({"stage1.epochs": 2, "warmup_epochs": 3}, "stage1", "warm-up of 3 epochs is longer than the 2 of"),
        ({"stage1.epochs": 1, "stage2.epochs": 2, "warmup_steps": 12}, "cmc", ""),
        ({}, "nce", "2 clips of each video, which do not fill a batch of 1"),
        ({"stage1.steps": 5}, "cmc", "one has epochs, the other steps"),
    ],
)
def test_a_pretraining_that_would_fail_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, keys: dict[str, Any], pretraining: str, fault: str
) -> None:
    monkeypatch.chdir(tmp_path)
    project = project_with({f"pretraining.{key}": value for key, value in keys.items()})
    said = ""
    try:
        check_pretraining(project, "mine", "", pretraining)
    except ConfigError as error:
        said = error.message
    assert fault in said
    assert bool(said) == bool(fault)


def test_too_long_a_warm_up_of_fine_tuning_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    project = project_with({"evaluation.finetune": {"epochs": 2, "warmup_steps": 3}})
    with pytest.raises(ConfigError, match=r"lower recipes\.r\.evaluation\.finetune\.warmup_steps"):
        check_finetuning(project, "mine", "finetune", "1")


def test_a_dry_run_refuses_to_compare_a_single_view(two_videos: Workflow) -> None:
    recipe = FEW_VIDEOS | {"evaluation": {"pretrainings": ["cmc_sync"]}}
    two_videos.configure(document_with(recipe, views=["rgb"]))
    assert "cmc_sync compares views, and mine has only rgb" in two_videos.fail("-n", "pretrain_mine")
    assert "extract" in two_videos.plan("pretrain_mine", "--until", "extract"), "no training is planned"


@pytest.mark.parametrize(
    ("videos", "preset", "processes", "batch"),
    [(9, "cmc", 1, 8), (5, "cmc", 1, 5), (5, "nce", 1, 4), (7, "cmc", 2, 3), (1, "nce", 1, 2)],
)
def test_a_batch_follows_the_videos(videos: int, preset: str, processes: int, batch: int) -> None:
    settings = Pretraining.model_validate({"stage2": {"batch_size": 8}})
    assert settings.with_batch_for(videos, "stage2", preset, processes).stage2.batch_size == batch


def test_only_the_batch_of_the_planned_stage_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.chdir(tmp_path)
    caplog.set_level("INFO", "cocon")
    project = project_with({"pretraining.stage1.global_batch_size": 8, "pretraining.stage2.batch_size": 6})
    check_pretraining(project, "mine", "", "cmc")
    assert "cmc takes batches of 4 clips, since the training videos do not fill one of 6" in caplog.text
    with pytest.raises(DatasetError, match=r"stage1\.global_batch_size of the recipe to null"):
        check_pretraining(project, "mine", "", "stage1")
    check_pretraining(project_with({"pretraining.stage1.global_batch_size": None}), "mine", "", "stage1")
