"""A few steps of every recipe can be measured, and the trial of a training fails if the training would."""

from itertools import accumulate
from pathlib import Path

import numpy as np
import pytest
import torch

from cocon.config.load import load_config
from cocon.config.schema import Recipe
from cocon.planning import training_steps
from cocon.planning.costs import Measured, Step
from cocon.planning.training_steps import StepSettings, measure_steps, measure_training
from cocon.shards import ShardSet
from cocon.training.devices import World
from cocon.training.step_values import TrainingDivergedError
from tests.shards.written import write_shard

REPOSITORY = Path(__file__).parent.parent.parent
CONFIG = load_config(REPOSITORY / "config.yaml", REPOSITORY / "config" / "ut_interaction.yaml")


@pytest.mark.parametrize("name", CONFIG.recipes)
@pytest.mark.thorough
def test_every_recipe_can_be_measured(name: str) -> None:
    """With its own pretraining; its network has few channels, and its frames are small."""
    views, recipe = ["flow", "mask"], CONFIG.recipes[name]
    small = {
        "clip": recipe.clip.model_copy(update={"crop": dict.fromkeys(views, 32)}),
        "network": recipe.network.model_copy(update={"layers": (1, 1, 1, 1), "width": 8, "features": 16}),
    }
    if recipe.network.encoder != "resnet2d3d":  # beside so cheap a network, the products of Muon would count
        small["pretraining"] = recipe.pretraining.model_copy(update={"optimiser": "adam"})
    measured = Measured()
    measure_steps(measured, recipe.model_copy(update=small), views, torch.device("cpu"), is_timed=False)
    assert list(measured.footprints) == views
    alone = {view: measured.step_flops[Step((view,), trains=True)] for view in views}
    for view in views:
        # forth and back are about three times as much as forth alone
        assert 2 < alone[view] / measured.step_flops[Step((view,), trains=False)] < 4
    assert measured.step_flops[Step(tuple(views), trains=True)] > sum(alone.values())


def test_the_fastest_of_three_steps_on_noise_counts_per_clip(monkeypatch: pytest.MonkeyPatch) -> None:
    """The clock is read before and after each of three steps, and of three passes; a batch has two clips."""
    clock = accumulate([0, 9, 0, 4, 0, 6, 0, 3, 0, 2, 0, 1])
    monkeypatch.setattr(training_steps, "perf_counter", lambda: next(clock))
    clip = {"blocks": 2, "frames_per_block": 2, "predicted_blocks": 1, "crop": {"mask": 32}}
    recipe = Recipe.model_validate({"clip": clip, "network": {"width": 4, "features": 8}})
    measured = Measured()
    measure_steps(measured, recipe, ["mask"], torch.device("cpu"), is_timed=True)
    assert measured.step_seconds == {Step(("mask",), trains=True): 2, Step(("mask",), trains=False): 0.5}


def try_training(folder: Path, name: str, persons: int, learning_rate: float) -> dict[str, float]:
    poses = list(np.random.default_rng(0).random((6, persons, 17, 3), np.float32))
    shard = write_shard(folder / "00000.h5", "pose", "keypoints", dict.fromkeys("ab", poses), (36, 36))
    training = {"batch_size": 2, "learning_rate": learning_rate}
    settings = {
        "clip": {"blocks": 2, "frames_per_block": 2, "predicted_blocks": 1, "crop": {"pose": 32}},
        "network": {"width": 4, "features": 8},
        "pretraining": {"stage1": training},
        "finetune": training if name == "finetune" else None,
    }
    shards = {"pose": ShardSet([shard])}
    return measure_training(name, shards, StepSettings.model_validate(settings), World(torch.device("cpu")))


@pytest.mark.parametrize("name", ["stage1", "finetune"])
def test_a_loss_that_is_not_finite_stops_it(tmp_path: Path, name: str) -> None:
    with pytest.raises(TrainingDivergedError, match="is not finite"):
        try_training(tmp_path, name, persons=1, learning_rate=1e30)


@pytest.mark.parametrize("name", ["stage1", "finetune"])
def test_a_sample_that_shows_nobody_passes(tmp_path: Path, name: str) -> None:
    assert list(try_training(tmp_path, name, persons=0, learning_rate=1e-3)) == [
        f"{name} pose",
        "features pose",
    ]
