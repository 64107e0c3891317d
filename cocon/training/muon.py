"""Muon: a step of the same size in every direction of a weight matrix. Vectors are left to Adam.

Sources: Jordan et al. 2024, "Muon: an optimizer for hidden layers in neural networks"; the scale that lets it
share Adam's learning rate: Liu et al. 2025, arXiv 2502.16982. ``torch.optim.Muon`` takes no convolutions.
"""

from typing import Any

import torch
from torch import Tensor

_MOMENTUM = 0.9
_RMS = 0.2  # of a step, in learning rates
_NOISE = 1e-5  # directions with less of a matrix's squared norm are not raised to full size


def orthogonal(x_OI: Tensor) -> Tensor:
    """The matrix with the same singular vectors, and singular values of 1; those near 0 stay near 0."""
    x_OI = x_OI / (x_OI.norm() + 1e-9)
    # What is not finite reaches the weights through x, and the loop reports it; eigh would raise.
    values_O, vectors_OO = torch.linalg.eigh((x_OI @ x_OI.T).nan_to_num().double())
    root_OO: Tensor = (vectors_OO * (values_O.clamp_min(0) + _NOISE).rsqrt()) @ vectors_OO.T
    return root_OO.to(x_OI.dtype) @ x_OI


class Muon(torch.optim.Adam):
    """Takes the arguments of Adam, which must not be fused. Weight decay is added to the gradient."""

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        """One step; the gradients of matrices are gone afterwards, so that Adam passes them over."""
        for group in self.param_groups:
            for weight in group["params"]:
                if weight.grad is None or weight.dim() < 2:
                    continue
                gradient, weight.grad = weight.grad.add(weight, alpha=group["weight_decay"]), None
                state = self.state[weight]
                if not state:  # Adam loads no state without a step
                    state |= {"step": torch.zeros(()), "exp_avg": torch.zeros_like(weight)}
                momentum = state["exp_avg"].lerp_(gradient, 1 - _MOMENTUM)
                step_OI = orthogonal(gradient.lerp(momentum, _MOMENTUM).flatten(1))
                weight.sub_(step_OI.view(weight.shape), alpha=group["lr"] * _RMS * max(step_OI.shape) ** 0.5)
        return super().step(closure)
