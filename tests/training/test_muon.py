import copy
from types import SimpleNamespace

import pytest
import torch
from torch import nn

from cocon.training.muon import Muon, orthogonal, orthogonal_by_products


@pytest.mark.parametrize("shape", [(4, 27), (27, 4)])
def test_singular_values_become_one(shape: tuple[int, int]) -> None:
    x = torch.randn(shape, generator=torch.Generator().manual_seed(0))
    u, _, v = torch.linalg.svd(x, full_matrices=False)
    torch.testing.assert_close(orthogonal(1000 * x), u @ v, atol=1e-3, rtol=0)
    assert not orthogonal(0 * x).any()
    assert orthogonal(x / 0).isnan().all()


def test_products_alone_give_the_same_step() -> None:
    generator = torch.Generator().manual_seed(0)
    matrices = [torch.randn(shape, generator=generator) for shape in [(8, 27), (40, 8), (5, 5), (1, 9)]]
    uneven = torch.logspace(0, -6, 8)[:, None] * matrices[0]
    low_rank = torch.rand(256, 2, generator=generator) @ torch.rand(2, 2000, generator=generator)
    matrices += [uneven, low_rank, 1e6 * matrices[1], 1e-6 * matrices[1], torch.zeros(3, 4), torch.ones(8, 8)]
    for x, found in zip(matrices, orthogonal_by_products(matrices), strict=True):
        exact = orthogonal(x.double())
        assert (found - exact).norm() <= 0.005 * exact.norm()
    assert orthogonal_by_products([matrices[0] / 0])[0].isnan().all()


def test_products_leave_the_precision_of_other_products_as_it_was(monkeypatch: pytest.MonkeyPatch) -> None:
    matmul = SimpleNamespace(allow_tf32=True)
    monkeypatch.setattr(torch.backends.cuda, "matmul", matmul)
    allowed = []
    stack = torch.stack
    monkeypatch.setattr(torch, "stack", lambda x: allowed.append(matmul.allow_tf32) or stack(x))
    orthogonal_by_products([torch.eye(2)])
    assert (allowed, matmul.allow_tf32) == ([False], True)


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


@pytest.mark.parametrize("shape", [(6, 20), (20, 6)])
def test_decoupled_decay_shrinks_weights_without_a_gradient_by_its_factor(shape: tuple[int, int]) -> None:
    weights = [nn.Parameter(torch.ones(shape)), nn.Parameter(torch.ones(3))]
    optimiser = Muon(weights, lr=0.1, weight_decay=0.5, decoupled=True)
    for _ in range(3):
        for weight in weights:
            weight.grad = torch.zeros_like(weight)
        optimiser.step()
    for weight in weights:
        torch.testing.assert_close(weight, torch.full_like(weight, 0.95**3))


def test_an_l2_penalty_is_part_of_the_gradient() -> None:
    start = torch.randn(4, 9, generator=torch.Generator().manual_seed(0))
    weight = nn.Parameter(start.clone())
    weight.grad = torch.zeros_like(weight)
    Muon([weight], lr=0.1, weight_decay=0.5).step()
    torch.testing.assert_close(weight, start - 0.1 * 0.2 * 3 * orthogonal(start))


def test_the_memory_layout_changes_no_step() -> None:
    layer = nn.Conv3d(2, 4, 3)
    other = copy.deepcopy(layer).to(memory_format=torch.channels_last_3d)
    for each in (layer, other):
        step(each, Muon(each.parameters(), lr=0.01), 0)
    torch.testing.assert_close(layer.state_dict(), other.state_dict())


@pytest.mark.parametrize("size", [(1, 1, 1), (1, 2, 2), (3, 3, 3)])
@pytest.mark.parametrize("scale", [1.0, 0.0])
def test_leaving_out_taps_that_meet_only_padding_changes_no_step(size: tuple[int, ...], scale: float) -> None:
    torch.manual_seed(0)
    layer = nn.Conv3d(3, 4, 3, padding=1, bias=False).to(memory_format=torch.channels_last_3d)
    layer(scale * torch.randn(8, 3, *size)).square().sum().backward()
    whole_step = orthogonal(layer.weight.grad.flatten(1).double()).float().reshape(layer.weight.shape)
    expected = layer.weight - 0.01 * 0.2 * 9 * whole_step
    Muon(layer.parameters(), lr=0.01).step()
    torch.testing.assert_close(layer.weight, expected)


def test_float32_is_near_float64_on_a_gradient_of_low_rank() -> None:
    torch.manual_seed(0)
    x = (torch.randn(128, 32) * torch.logspace(0, -3, 32)) @ torch.randn(32, 512)
    exact = orthogonal(x.double())
    assert (orthogonal(x) - exact).norm() < 0.01 * exact.norm()


def test_float64_takes_over_where_float32_does_not_converge(monkeypatch: pytest.MonkeyPatch) -> None:
    x = torch.randn(4, 27)
    expected = orthogonal(x)
    eigh = torch.linalg.eigh

    def only_in_float64(gram: torch.Tensor) -> object:
        if gram.dtype != torch.float64:
            raise torch.linalg.LinAlgError("the algorithm failed to converge")
        return eigh(gram)

    monkeypatch.setattr(torch.linalg, "eigh", only_in_float64)
    torch.testing.assert_close(orthogonal(x), expected)


@pytest.mark.parametrize("spoilt", ["eigenvalues", "eigenvectors"])
def test_float64_takes_over_where_float32_is_not_finite(spoilt: str, monkeypatch: pytest.MonkeyPatch) -> None:
    x = torch.randn(4, 27)
    expected = orthogonal(x)
    eigh = torch.linalg.eigh

    def finite_only_in_float64(gram: torch.Tensor) -> object:
        pairs = eigh(gram)
        if gram.dtype != torch.float64:
            getattr(pairs, spoilt)[0] = torch.nan
        return pairs

    monkeypatch.setattr(torch.linalg, "eigh", finite_only_in_float64)
    torch.testing.assert_close(orthogonal(x), expected)


def test_a_closure_gives_the_step_of_its_gradients() -> None:
    layer = nn.Linear(3, 2)
    other = copy.deepcopy(layer)

    def loss_of(network: nn.Module) -> torch.Tensor:
        loss = (network(torch.eye(3)) - 1).square().mean()
        loss.backward()
        return loss

    expected = loss_of(other)
    Muon(other.parameters(), lr=0.1).step()
    assert Muon(layer.parameters(), lr=0.1).step(lambda: loss_of(layer)) == expected
    torch.testing.assert_close(layer.state_dict(), other.state_dict())


def test_a_deep_copy_keeps_the_decoupled_decay() -> None:
    optimiser = Muon([nn.Parameter(torch.ones(2, 2))], lr=0.1, weight_decay=0.5, decoupled=True)
    copied = copy.deepcopy(optimiser)
    (weight,) = copied.param_groups[0]["params"]
    weight.grad = torch.zeros(2, 2)
    copied.step()
    torch.testing.assert_close(weight.detach(), torch.full((2, 2), 0.95))


@pytest.mark.skipif(not hasattr(torch.backends, "fp32_precision"), reason="needs a newer torch")
def test_products_work_with_torchs_other_switch_of_precision() -> None:
    matmul = torch.backends.cuda.matmul
    was_allowed = matmul.allow_tf32
    try:
        matmul.allow_tf32 = False
        matmul.fp32_precision = "tf32"
        (step_OI,) = orthogonal_by_products([2 * torch.eye(2)])
        assert matmul.fp32_precision == "tf32"
    finally:
        matmul.allow_tf32 = was_allowed
    torch.testing.assert_close(step_OI, torch.eye(2), atol=1e-3, rtol=0)
