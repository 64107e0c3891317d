"""L_measures against a ridge regression per left-out instance."""

import pytest
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.losses.measures import PENALTY, measures_loss


def reference(h_MD: Tensor, measures_MC: Tensor) -> Tensor:
    y_MC = measures_MC - measures_MC.mean(0)
    errors = []
    for row in range(len(h_MD)):
        others = torch.arange(len(h_MD)) != row
        gram_DD = h_MD[others].T @ h_MD[others] + PENALTY * torch.eye(h_MD.shape[1])
        errors.append(h_MD[row] @ gram_DD.inverse() @ h_MD[others].T @ y_MC[others] - y_MC[row])
    return torch.stack(errors).square().sum() / y_MC.square().sum()


@pytest.mark.parametrize("instances", [5, 30])
def test_value_and_gradient_are_those_of_leaving_each_instance_out(instances: int) -> None:
    h_MD = F.normalize(torch.randn(instances, 8).double(), dim=1).requires_grad_()
    measures_MC = 100 * torch.randn(instances, 6).double()
    value = measures_loss(h_MD, measures_MC)
    expected = reference(h_MD, measures_MC)
    torch.testing.assert_close(value, expected)
    torch.testing.assert_close(torch.autograd.grad(value, h_MD), torch.autograd.grad(expected, h_MD))


def test_a_sensor_that_lies_still_teaches_nothing() -> None:
    h_MD = torch.full((12, 4), 0.5, requires_grad=True)
    value = measures_loss(h_MD, torch.ones(12, 3))
    value.backward()
    assert value == 0
    assert not h_MD.grad.any()
