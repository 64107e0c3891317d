import math

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.config.schema import Loss
from cocon.losses.infonce import infonce_loss
from cocon.losses.sync import sync_loss, sync_term
from tests.losses.vectors import unit


def reference(a: Tensor, b: Tensor, kind: str) -> float:
    total = 0.0
    for i in range(len(a)):
        for j in range(len(a)):
            difference = float(a[i] @ a[j]) - float(b[i] @ b[j])
            total += abs(difference) if kind == "l1" else difference**2
    return total / len(a) ** 2


@pytest.mark.parametrize("kind", ["l1", "squared"])
def test_equals_the_slow_reference(kind: str) -> None:
    torch.manual_seed(0)
    a, b = unit(7, 4), unit(7, 6)
    assert sync_loss(a, b, kind).item() == pytest.approx(reference(a, b, kind), rel=1e-12)


@pytest.mark.parametrize("kind", ["l1", "squared"])
def test_is_zero_for_equal_views_and_for_collapsed_ones(kind: str) -> None:
    a = unit(6, 4)
    assert sync_loss(a, a.clone(), kind).item() == 0
    collapsed_a, collapsed_b = unit(1, 4).expand(6, 4), unit(1, 5).expand(6, 5)
    assert sync_loss(collapsed_a, collapsed_b, kind).item() == pytest.approx(0, abs=1e-15)


def test_known_value() -> None:
    """Orthogonal instances against identical ones: every off-diagonal cosine differs by 1."""
    a, b = torch.eye(4), F.normalize(torch.ones(4, 4), dim=1)
    assert sync_loss(a, b, "l1").item() == pytest.approx(12 / 16)
    assert sync_loss(a, b, "squared").item() == pytest.approx(12 / 16)


@pytest.mark.parametrize("kind", ["l1", "squared"])
def test_gradient_flows_to_both_views(kind: str) -> None:
    torch.manual_seed(0)
    a, b = unit(4, 3).requires_grad_(), unit(4, 3).requires_grad_()

    def loss(a: Tensor, b: Tensor) -> Tensor:
        # |0| on the diagonal has no derivative until the rows are normalised inside
        return sync_loss(F.normalize(a, dim=1), F.normalize(b, dim=1), kind)

    assert torch.autograd.gradcheck(loss, (a, b))
    assert all(g.abs().sum() > 0 for g in torch.autograd.grad(loss(a, b), (a, b)))


def test_it_is_earned_by_views_that_find_each_other() -> None:
    """Their contrast gives the weight, and gets no gradient by it."""
    torch.manual_seed(0)
    a, other = unit(32, 8).requires_grad_(), unit(32, 8)
    assert sync_term(a, other, Loss(earned=20)) == 0 < sync_term(a, other, Loss())
    near = F.normalize(a.detach() + 0.5 * other, dim=1)
    learned = 1 - infonce_loss(a, near, 0.07).item() / math.log(32)
    assert 0.5 < learned < 1
    values = sync_term(a, near, Loss(earned=20)), 20 * learned * sync_loss(a, near)
    torch.testing.assert_close(*values)
    torch.testing.assert_close(*(torch.autograd.grad(value, a) for value in values))
