"""The variants of the recipe that docs/results.md compares."""

import math

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from benchmarks import rendered_start
from benchmarks.recipes import BLOCKS, centred, taught
from cocon.config.load import load_config
from cocon.config.schema import Loss
from cocon.losses.sync import sync_loss
from cocon.shards import ShardSet


def views(spread: float) -> torch.Tensor:
    """Unrelated instances of four clips in two views, around one direction."""
    noise = torch.randn(2, 4 * BLOCKS, 16, generator=torch.Generator().manual_seed(0), dtype=torch.float64)
    return F.normalize(1 + spread * noise, dim=2)


def test_making_all_alike_wins_sync_and_neither_of_the_others() -> None:
    alike, (apart, _) = views(0.001), views(10)
    assert sync_loss(*alike) < 1e-5
    assert centred(*alike, Loss()) > 0.7
    assert centred(apart, apart, Loss()) == pytest.approx(0, abs=1e-9)
    assert taught(*alike, Loss()) == pytest.approx(math.log(3 * BLOCKS))
    assert taught(apart, apart, Loss()) < 0.6 * math.log(3 * BLOCKS)


def test_rendered_joints_lie_on_the_rendered_mask(repository, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(rendered_start, "PER_SHARD", 1)
    extraction = load_config(repository / "config.yaml").recipes["small"].extraction
    rendered_start.render_shard((tmp_path, 0, extraction))
    rgb, flow, mask, pose = (
        ShardSet.of_folder(tmp_path / v).read("0", range(24)) for v in rendered_start.CODECS
    )
    assert (rgb.shape, flow.shape) == ((24, 52, 52, 3), (24, 52, 52, 2))
    assert np.average(mask[..., 0], weights=pose.max(-1)) > 4 * mask.mean()
