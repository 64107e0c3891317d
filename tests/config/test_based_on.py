"""A dataset that takes the keys, the recipe and the shards of another."""

from pathlib import Path
from typing import Any

import pytest

from cocon.config import PROGRAM
from cocon.config.ignored import notices
from cocon.config.load import load_settings
from cocon.config.schema import Config
from cocon.errors import ConfigError
from cocon.workflow.checks.trial import goals_of
from cocon.workflow.checks.used_encoders import warnings_of_pretrain_on
from cocon.workflow.project import Paths
from cocon.workflow.stages.evaluated import cells_of
from tests.releases.archives import begin_with
from tests.workflow.conftest import with_keys

MINIATURE = PROGRAM / "config" / "miniature.yaml"


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def settings(*files: Path, lenient: bool = False, **keys: Any) -> Config:
    changes = with_keys({}, {key.replace("__", "."): value for key, value in keys.items()})
    return load_settings(files=files, changes=changes, lenient=lenient)


@pytest.mark.parametrize("files", [(), (MINIATURE,)])
@pytest.mark.parametrize("name", ["ucf101", "hmdb51"])
def test_our_recipe_has_the_papers_frames_timing_networks_and_epochs(files: tuple[Path], name: str) -> None:
    config = settings(*files)
    paper = config.recipe_of(name)
    ours = config.recipe_of(f"{name}_improved")
    assert ours.extraction == paper.extraction
    for view in ("rgb", "flow", "mask", "pose"):
        assert ours.network.of(view) == paper.network.of(view).model_copy(
            update={"differences": view == "rgb"}
        )
    assert ours.clip == paper.clip.model_copy(update={"blocks": 4, "framing": "persons", "pooling": "inner"})
    assert ours.pretraining.whole_epochs("stage2", "cmc_sync", steps=10) == (
        paper.pretraining.stage1.epochs + paper.pretraining.stage2.epochs
    )
    assert ours.pretraining.stage2.global_batch_size == paper.pretraining.stage2.global_batch_size
    assert (ours.pretraining.optimiser, paper.pretraining.optimiser) == ("muon", "adam")
    assert config.owner_of_shards(f"{name}_improved") == name
    assert config.trained_on(f"{name}_improved") == "ucf101_improved"
    assert list(notices(config)) == []
    goals = goals_of(config, [f"eval_{name}", f"eval_{name}_improved"])
    assert [line for goal in goals for line in warnings_of_pretrain_on(config, goal)] == []


def test_both_stages_have_one_learning_rate_so_that_losses_can_be_compared() -> None:
    config = settings()
    for recipe in (config.recipe_of("ucf101_improved"), *config.recipes.values()):
        assert recipe.pretraining.stage1.learning_rate == recipe.pretraining.stage2.learning_rate


def test_it_follows_the_folders_and_the_recipe_of_its_base_but_not_its_encoders() -> None:
    config = settings(
        datasets__ucf101={"videos": "/mine", "recipe": "r34_224", "encoders": "theirs"},
        recipes__r34_224__pretraining={"stage1": {"steps": 5}, "stage2": {"steps": 7}, "warmup_steps": 2},
    )
    section = config.datasets["ucf101_improved"]
    assert (section.videos, section.encoders) == (Path("/mine"), None)
    recipe = config.recipe_of("ucf101_improved")
    assert (recipe.clip.crop["rgb"], recipe.pretraining.stage2.steps) == (224, 7)


def test_a_fault_of_the_base_is_named_once() -> None:
    with pytest.raises(ConfigError, match=r"has 1 problem:\n.*datasets\.hmdb51\.shards"):
        settings(datasets__hmdb51__shards=0)


@pytest.mark.parametrize("base", ["nothing", "ucf101_improved"])
def test_the_base_must_stand_by_itself(base: str) -> None:
    with pytest.raises(ConfigError, match=f"there is no dataset '{base}' that stands by itself"):
        settings(datasets__hmdb51_improved__based_on=base)


def test_recipes_that_contradict_each_other_stop_only_the_derived_dataset() -> None:
    other = {"kind": "ucf101", "based_on": "ucf101", "recipe": "warm"}
    config = settings(
        lenient=True,
        datasets__other=other,
        recipes__warm__pretraining__warmup_steps=3,
        recipes__r18_128__pretraining__warmup_epochs=1,
    )
    assert config.faulty("datasets") == ["other"]
    with pytest.raises(ConfigError, match=r"recipes\.warm does not fit the recipe of ucf101: warmup_epochs"):
        config.check("datasets.other")


def evaluated(config: Config, dataset: str) -> set[tuple[str, str, str]]:
    cells = cells_of(Paths(config), dataset, config.datasets[dataset].splits)
    return {(cell.protocol, cell.pretraining, cell.split) for cell in cells}


def test_the_miniature_tests_frozen_encoders_on_three_splits_and_fine_tunes_on_one() -> None:
    frozen = {
        (protocol, pretraining, split)
        for protocol in ("linear", "retrieval")
        for pretraining in ("random", "cpc", "cocon")
        for split in "123"
    }
    finetuned = {("finetune", "random", "1"), ("finetune", "cocon", "1")}
    assert evaluated(settings(MINIATURE), "hmdb51") == frozen | finetuned


def test_a_miniature_of_the_last_release_keeps_its_trainings_and_gets_our_recipe() -> None:
    for name in ("ucf101", "hmdb51"):
        begin_with(Path("results/miniature", name), "0.18.0")
    config = settings(MINIATURE)
    evaluation = config.recipe_of("hmdb51").evaluation
    assert evaluation.pretrainings == ("random", "stage1", "cocon")
    assert (evaluation.finetune.epochs, evaluation.finetune.dropout) == (10, 0.7)
    ours = config.recipe_of("ucf101_improved")
    assert (ours.pretraining.optimiser, ours.network.width) == ("muon", 16)


def test_fine_tuning_needs_a_split_that_is_evaluated() -> None:
    with pytest.raises(ConfigError, match="finetune_splits: '4' is not among its splits"):
        settings(datasets__hmdb51__finetune_splits=["4"])
