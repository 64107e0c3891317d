"""A few steps of every recipe that comes with the project."""

from pathlib import Path

import pytest
import torch

from cocon.config.load import load_config
from cocon.planning.costs import Measured, Step
from cocon.planning.rates import measure_steps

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
