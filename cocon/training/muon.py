"""Muon: a step of the same size in every direction of a weight matrix. Vectors are left to Adam.

Sources: Jordan et al. 2024, "Muon: an optimizer for hidden layers in neural networks"; the scale that lets it
share Adam's learning rate: Liu et al. 2025, arXiv 2502.16982. ``torch.optim.Muon`` takes no convolutions.
"""

from collections.abc import Iterable
from typing import Any

import torch
from torch import Tensor

from cocon.machine.threads import parallel_map

_MOMENTUM = 0.9
_RMS = 0.2  # of a step, in learning rates
_NOISE = 1e-5  # directions with less of a matrix's squared norm are not raised to full size


def orthogonal(x_OI: Tensor) -> Tensor:
    """The matrix with the same singular vectors, and singular values of 1; those near 0 stay near 0."""
    if len(x_OI) > x_OI.shape[1]:  # the cost grows with the cube of the number of rows
        return orthogonal(x_OI.T).T
    gram_OO = (x_OI @ x_OI.T).double()
    norm = gram_OO.trace().sqrt() + 1e-9
    # What is not finite reaches the weights through x, and the loop reports it; eigh would raise.
    values_O, vectors_OO = torch.linalg.eigh((gram_OO / norm**2).nan_to_num())
    root_OO: Tensor = (vectors_OO * ((values_O.clamp_min(0) + _NOISE).rsqrt() / norm)) @ vectors_OO.T
    return root_OO.to(x_OI.dtype) @ x_OI


class Muon(torch.optim.Adam):
    """Muon for matrices and convolutions, Adam for vectors.

    Args:
        parameters: what is trained.
        lr: the learning rate.
        weight_decay: the factor of a weight that is added to its gradient (an L2 penalty).
        decoupled: instead, each step multiplies the weights by 1 - lr * weight_decay, as in both sources.
    """

    def __init__(
        self,
        parameters: Iterable[Tensor],
        lr: float = 1e-3,
        weight_decay: float = 0.0,
        decoupled: bool = False,
    ) -> None:
        super().__init__(parameters, lr, weight_decay=0.0 if decoupled else weight_decay)
        self.decay = weight_decay if decoupled else 0.0

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        """One step; the gradients of matrices are gone afterwards, so that Adam passes them over."""
        for group in self.param_groups:
            weights = [weight for weight in group["params"] if weight.grad is not None]
            if self.decay:
                for weight in weights:
                    weight.mul_(1 - group["lr"] * self.decay)
            matrices = [weight for weight in weights if weight.dim() > 1]
            for weight in matrices:
                if not self.state[weight]:  # Adam loads no state without a step
                    self.state[weight] = {"step": torch.zeros(()), "exp_avg": torch.zeros_like(weight)}
            matrices.sort(key=Tensor.numel, reverse=True)  # so that the threads finish together
            parallel_map(self._step_matrix, matrices, [group] * len(matrices))
        return super().step(closure)

    def _step_matrix(self, weight: Tensor, group: dict[str, Any]) -> None:
        gradient, weight.grad = weight.grad, None
        assert gradient is not None
        if group["weight_decay"]:
            gradient.add_(weight, alpha=group["weight_decay"])
        gradient.lerp_(self.state[weight]["exp_avg"].lerp_(gradient, 1 - _MOMENTUM), _MOMENTUM)
        if not weight.is_contiguous():  # channels last; the order of the columns does not matter
            weight, gradient = weight.movedim(1, -1), gradient.movedim(1, -1)
        step_OI = orthogonal(gradient.flatten(1))
        weight.sub_(step_OI.view(weight.shape), alpha=group["lr"] * _RMS * max(step_OI.shape) ** 0.5)
