import math
from typing import Any

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves

from cocon.config.schema import Loss
from cocon.losses import cpc
from cocon.losses.cpc import cpc_term, location_rows, matching_cross_entropy
from tests.losses.vectors import dot, unit

SHAPE = (2, 3, 4, 2, 2)


def cpc_loss(p: torch.Tensor, z: torch.Tensor, temperature: float) -> tuple[torch.Tensor, torch.Tensor]:
    """L_cpc and its accuracy in one process, from maps (B, P, D, S, S)."""
    return cpc_term(*location_rows(p, z), Loss(temperature=temperature))


def reference(p: Tensor, z: Tensor, temperature: float) -> tuple[float, float]:
    """Equation by equation: a loop over rows and candidates."""
    batch, steps, _, height, width = p.shape
    keys = [
        (b, k, i, j) for b in range(batch) for k in range(steps) for i in range(height) for j in range(width)
    ]
    losses, hits = [], []
    for b, k, i, j in keys:
        scores = [float(p[b, k, :, i, j] @ z[c, m, :, s, t]) / temperature for c, m, s, t in keys]
        own = scores[keys.index((b, k, i, j))]
        highest = max(scores)
        losses.append(highest + math.log(sum(math.exp(score - highest) for score in scores)) - own)
        hits.append(own == highest)
    return sum(losses) / len(losses), sum(hits) / len(hits)


@pytest.mark.parametrize("temperature", [1.0, 0.07, 0.005])
def test_equals_the_slow_reference(temperature: float) -> None:
    torch.manual_seed(0)
    p, z = unit(*SHAPE), unit(*SHAPE)
    z = F.normalize(z + 0.7 * p, dim=2)
    loss, accuracy = cpc_loss(p, z, temperature)
    expected_loss, expected_accuracy = reference(p, z, temperature)
    assert loss.item() == pytest.approx(expected_loss, rel=1e-12)
    assert 0 < expected_accuracy < 1
    assert accuracy.item() == pytest.approx(expected_accuracy)


def test_uniform_scores_give_the_logarithm_of_the_rows() -> None:
    ones = F.normalize(torch.ones(4, 3, 8, 2, 2), dim=2)
    loss, _ = cpc_loss(ones, ones, 0.005)
    assert loss.item() == pytest.approx(math.log(4 * 3 * 2 * 2))


def test_perfect_prediction_at_low_temperature_costs_nothing() -> None:
    z = F.normalize(torch.eye(24).view(2, 3, 2, 2, 24).permute(0, 1, 4, 2, 3), dim=2)
    loss, accuracy = cpc_loss(z, z, 0.005)
    assert loss.item() == pytest.approx(0, abs=1e-6)
    assert accuracy.item() == 1


def test_chance_is_far_above_the_logarithm_at_the_low_temperature() -> None:
    torch.manual_seed(0)
    p, z = unit(4, 3, 256, 2, 2), unit(4, 3, 256, 2, 2)
    loss, _ = cpc_loss(p, z, 0.005)
    assert loss.item() > 2 * math.log(48)


def test_gradient_of_predictions_and_targets() -> None:
    torch.manual_seed(0)
    p, z = unit(2, 2, 3, 1, 2).requires_grad_(), unit(2, 2, 3, 1, 2).requires_grad_()
    assert torch.autograd.gradcheck(lambda p, z: cpc_loss(p, z, 0.3)[0], (p, z))


def test_rejects_shapes_that_differ() -> None:
    with pytest.raises(ValueError, match="one shape"):
        cpc_loss(unit(2, 3, 4, 2, 2), unit(2, 2, 4, 2, 2), 0.1)
    with pytest.raises(ValueError, match="one shape"):
        cpc_loss(unit(2, 3, 4, 2), unit(2, 3, 4, 2), 0.1)


def test_rejects_a_temperature_of_zero() -> None:
    with pytest.raises(ValueError, match="greater than 0"):
        cpc_loss(unit(*SHAPE), unit(*SHAPE), 0)


def reference_of_rows(
    queries: Tensor, candidates: Tensor, temperature: float, first: int
) -> tuple[float, float]:
    """One query and one candidate at a time."""
    losses, hits = [], 0
    for i, query in enumerate(queries.tolist()):
        scores = [dot(query, other) / temperature for other in candidates.tolist()]
        highest = max(scores)
        log_sum = highest + math.log(math.fsum(math.exp(score - highest) for score in scores))
        losses.append(log_sum - scores[first + i])
        hits += scores[first + i] == highest
    return math.fsum(losses) / len(losses), hits / len(losses)


@pytest.fixture(params=[1, 7, 10**6])
def _slices(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """A row at a time, a row at a time because a row is longer, all at once."""
    monkeypatch.setattr(cpc, "SLICE", request.param)


@pytest.mark.usefixtures("_slices")
@pytest.mark.parametrize("temperature", [1.0, 0.07, 0.005])
@pytest.mark.parametrize(("rows", "candidates", "first"), [(6, 6, 0), (4, 12, 0), (4, 12, 4), (4, 12, 8)])
def test_a_part_of_the_rows_equals_the_slow_reference(
    rows: int, candidates: int, first: int, temperature: float
) -> None:
    torch.manual_seed(0)
    c = unit(candidates, 5)
    q = F.normalize(unit(rows, 5) + 0.5 * c[first : first + rows], dim=1)
    loss, accuracy = matching_cross_entropy(q, c, temperature, first)
    expected_loss, expected_accuracy = reference_of_rows(q, c, temperature, first)
    assert loss.item() == pytest.approx(expected_loss, rel=1e-12)
    assert accuracy.item() == pytest.approx(expected_accuracy)


@pytest.mark.usefixtures("_slices")
@pytest.mark.parametrize("first", [0, 3])
def test_gradients_are_those_of_finite_differences_and_of_the_library(first: int) -> None:
    torch.manual_seed(0)
    q, c = unit(3, 4).requires_grad_(), unit(7, 4).requires_grad_()
    assert torch.autograd.gradcheck(lambda q, c: matching_cross_entropy(q, c, 0.3, first)[0], (q, c))
    ours = torch.autograd.grad(matching_cross_entropy(q, c, 0.02, first)[0], (q, c))
    targets = torch.arange(first, first + 3)
    theirs = torch.autograd.grad(F.cross_entropy(q @ c.t() / 0.02, targets), (q, c))
    torch.testing.assert_close(ours, theirs)


def test_one_operand_may_be_fixed_and_none_is_changed() -> None:
    q, c = unit(4, 3).requires_grad_(), unit(4, 3)
    before = q.clone(), c.clone()
    assert torch.autograd.gradcheck(lambda q: 3 * matching_cross_entropy(q, c, 0.1)[0], q)
    torch.testing.assert_close((q, c), before, rtol=0, atol=0)


def test_without_gradient_there_is_none() -> None:
    q, c = unit(4, 3).requires_grad_(), unit(4, 3).requires_grad_()
    with torch.no_grad():
        loss, accuracy = matching_cross_entropy(q, c, 0.1)
    assert not loss.requires_grad
    assert not matching_cross_entropy(q, c, 0.1)[1].requires_grad
    assert 0 <= accuracy.item() <= 1


def test_large_scores_do_not_overflow_and_what_is_not_a_number_shows() -> None:
    q = 1e4 * unit(4, 3).float()
    assert torch.isfinite(matching_cross_entropy(q, q.roll(1, 0), 0.005)[0])
    q[2, 1] = torch.nan
    assert torch.isnan(matching_cross_entropy(q, q, 0.005)[0])


class Largest(TorchDispatchMode):
    """Notes the size of the largest tensor that any operation makes."""

    elements = 0

    def __torch_dispatch__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        result = func(*args, **(kwargs or {}))
        sizes = [x.numel() for x in tree_leaves(result) if isinstance(x, Tensor)]
        self.elements = max([self.elements, *sizes])
        return result


def test_no_matrix_of_scores_at_the_size_of_several_gpus() -> None:
    """64 clips, 3 predicted blocks, 4 x 4 locations: 3072 rows, whose scores would be 9.4 million."""
    p, z = (F.normalize(torch.randn(64, 3, 32, 4, 4), dim=2).requires_grad_() for _ in range(2))
    with Largest() as largest:
        cpc_loss(p, z, 0.005)[0].backward()
    assert largest.elements <= cpc.SLICE < 3072**2 / 8
    with Largest() as usual:
        F.cross_entropy(torch.randn(3072, 32) @ torch.randn(32, 3072), torch.arange(3072))
    assert usual.elements == 3072**2
