import copy

import pytest
import torch
from torch import nn

from cocon.training.muon import Muon, orthogonal


@pytest.mark.parametrize("shape", [(4, 27), (27, 4)])
def test_singular_values_become_one(shape: tuple[int, int]) -> None:
    x = torch.randn(shape, generator=torch.Generator().manual_seed(0))
    u, _, v = torch.linalg.svd(x, full_matrices=False)
    torch.testing.assert_close(orthogonal(1000 * x), u @ v, atol=1e-3, rtol=0)
    assert not orthogonal(0 * x).any()
    assert orthogonal(x / 0).isnan().all()


def step(layer: nn.Module, optimiser: Muon, seed: int) -> None:
    optimiser.zero_grad()
    x = torch.randn(8, 2, 5, 5, 5, generator=torch.Generator().manual_seed(seed))
    (layer(x) - 1).square().mean().backward()
    optimiser.step()


def test_steps_have_their_size_and_resume_bit_for_bit() -> None:
    layer = nn.Conv3d(2, 4, 3)
    other, optimiser = copy.deepcopy(layer), Muon(layer.parameters(), lr=0.01)
    step(layer, optimiser, 0)
    assert (layer.weight - other.weight).square().mean().sqrt().item() == pytest.approx(0.002, rel=0.01)
    assert (layer.bias - other.bias).tolist() == pytest.approx([0.01] * 4, rel=0.01)
    resumed = Muon(other.parameters())
    other.load_state_dict(layer.state_dict())
    resumed.load_state_dict(copy.deepcopy(optimiser.state_dict()))
    step(layer, optimiser, 1)
    step(other, resumed, 1)
    torch.testing.assert_close(layer.state_dict(), other.state_dict(), atol=0, rtol=0)
