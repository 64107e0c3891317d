import re
from pathlib import Path

import pytest
import torch

from cocon.config.load import load_config
from cocon.config.schema import Clip, Jobs, Network, Recipe
from cocon.models.network import build_network
from cocon.training.memory import Footprint, footprint_of, need_of


def test_the_count_is_what_a_real_forward_pass_holds() -> None:
    clip = Clip(blocks=2, frames_per_block=3, predicted_blocks=1, crop={"rgb": 48})
    settings = Network(layers=(1, 1, 1, 1), width=8, features=16)
    network, x_BNCKHW = build_network("rgb", settings), torch.rand(2, 2, 3, 3, 48, 48)
    with torch.profiler.profile(profile_memory=True) as profile:
        z_BNDSS = network.encode(x_BNCKHW)
    assert z_BNDSS.requires_grad
    held = sum(event.self_cpu_memory_usage for event in profile.events()) / len(x_BNCKHW)
    counted = footprint_of("rgb", clip, settings)
    assert counted.per_clip == pytest.approx(held, rel=0.05)
    assert 0.5 < counted.per_clip_in_half / counted.per_clip < 0.7, "indices of pooling do not shrink"


@pytest.mark.parametrize(
    ("settings", "bf16", "expected"),
    [
        ({}, True, 2 * (5 + 16 * 60)),
        ({}, False, 2 * (5 + 16 * 100)),
        ({"amp": "off"}, True, 2 * (5 + 16 * 100)),
        ({"amp": "fp16"}, False, 2 * (5 + 16 * 60)),
        ({"compile": True}, True, None),
    ],
)
def test_the_precision_is_that_of_the_card(settings: dict, bf16: bool, expected: int | None) -> None:
    recipe = Recipe.model_validate({"pretraining": settings})
    need = need_of(recipe, "stage2", [Footprint(5, 100, 60)] * 2, bf16=bf16, labelled=0)
    assert (need and need.bytes) == expected


@pytest.mark.parametrize("gpus", [1, 2, 4, 8])
def test_gradient_caching_holds_one_view_at_a_time(gpus: int) -> None:
    footprints = [Footprint(5, 100, 60), Footprint(5, 30, 20)]
    need = need_of(
        Recipe(), "stage2", footprints, bf16=True, labelled=0, jobs=Jobs(pretrain_stage2={"gpus": gpus})
    )
    assert need.bytes == 10 + 16 * 60


def test_a_frozen_encoder_keeps_nothing() -> None:
    assert need_of(Recipe(), "linear_sgd", [Footprint(5, 100, 60)], bf16=True, labelled=99) is None


def test_the_manual_has_the_need_of_the_papers_recipe(repository: Path) -> None:
    config = load_config(repository / "config.yaml")
    recipe = config.recipes["r18_128"]
    each = [footprint_of(view, recipe.clip, recipe.network) for view in config.views]
    needs = [
        need_of(recipe, "stage2", each, bf16=bf16, labelled=0, jobs=config.jobs) for bf16 in (True, False)
    ]
    page = (repository / "docs" / "training.md").read_text()
    row = re.search(r"^\| `r18_128` \| 16 \| (.*) \|$", page, re.M)
    assert row[1] == " | ".join(f"{need.bytes / 2**30:.1f} GiB" for need in needs)
