"""A few steps of every recipe that comes with the project."""

from pathlib import Path

import pytest
import torch

from cocon.config.load import load_config
from cocon.planning import rates

REPOSITORY = Path(__file__).parent.parent.parent
CONFIG = load_config(REPOSITORY / "config.yaml", REPOSITORY / "config" / "ut_interaction.yaml")


@pytest.mark.parametrize("name", CONFIG.recipes)
def test_every_recipe_can_be_measured(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """With its own pretraining; its network has few channels, and its frames are small."""
    monkeypatch.setattr(rates, "_PATIENCE", 0.0)
    monkeypatch.setattr(rates, "_ROWS", 200)
    views, recipe = ["flow", "mask"], CONFIG.recipes[name]
    small = {
        "clip": recipe.clip.model_copy(update={"crop": dict.fromkeys(views, 32)}),
        "network": recipe.network.model_copy(update={"layers": (1, 1, 1, 1), "width": 8, "features": 16}),
    }
    if recipe.network.encoder != "resnet2d3d":  # beside so cheap a network, the products of Muon would count
        small["pretraining"] = recipe.pretraining.model_copy(update={"optimiser": "adam"})
    found = rates.measure_rates(recipe.model_copy(update=small), views, 0, torch.device("cpu"), 1)
    assert list(found.alone) == list(found.evaluated) == list(found.parameters) == views
    for view in views:
        # forth and back are about three times as much as forth alone
        assert 2 < found.alone[view].flops / found.evaluated[view].flops < 4
    assert found.together.flops > sum(rate.flops for rate in found.alone.values())
