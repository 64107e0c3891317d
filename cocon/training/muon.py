"""Muon: a step of the same size in every direction of a weight matrix. Vectors are left to Adam.

Sources: Jordan et al. 2024, "Muon: an optimizer for hidden layers in neural networks"; the scale that lets it
share Adam's learning rate: Liu et al. 2025, arXiv 2502.16982. ``torch.optim.Muon`` takes no convolutions.

Ours differs from the published Muon in ways whose effect we have not measured. It trains every matrix, also
the first convolution and a fine-tuned classifier, which Jordan et al. leave to AdamW. Its momentum is 0.9
instead of 0.95. It orthogonalises almost exactly instead of by five rounds of Newton-Schulz. In fine-tuning,
its weight decay is an L2 penalty and not decoupled.
"""

import contextlib
import math
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import torch
from torch import Tensor

from cocon.machine.threads import parallel_map

_MOMENTUM = 0.9
_RMS = 0.2  # root mean square of a step, in units of the learning rate
_NOISE = 1e-5  # directions with less of a matrix's squared norm are not raised to full size
_EXACT = 1e-6  # relative error at which the iteration ends: after 10 rounds
_TF32_OFF = {"allow_tf32": False, "fp32_precision": "ieee"}


def orthogonal(x_OI: Tensor) -> Tensor:
    """Return the matrix with the same singular vectors and singular values of 1; tiny ones stay tiny."""
    if len(x_OI) > x_OI.shape[1]:  # the cost grows with the cube of the number of rows
        return orthogonal(x_OI.T).T
    gram_OO = x_OI @ x_OI.T
    norm = gram_OO.trace().sqrt() + 1e-9
    # What is not finite reaches the weights through x, and the loop reports it; eigh would raise.
    gram_OO = (gram_OO / norm**2).nan_to_num()
    values_O, vectors_OO = _eigenpairs(gram_OO)
    root_OO: Tensor = (vectors_OO * ((values_O.clamp_min(0) + _NOISE).rsqrt() / norm)) @ vectors_OO.T
    return root_OO.to(x_OI.dtype) @ x_OI


def _eigenpairs(gram_OO: Tensor) -> tuple[Tensor, Tensor]:
    """Return the eigenvalues and eigenvectors of a symmetric matrix, in float64 if float32 fails.

    Where many eigenvalues are zero, LAPACK may not converge, or silently return what is not finite.
    """
    with contextlib.suppress(RuntimeError):
        values_O, vectors_OO = torch.linalg.eigh(gram_OO)
        if (values_O.sum() + vectors_OO.sum()).isfinite():
            return values_O, vectors_OO
    values_O, vectors_OO = torch.linalg.eigh(gram_OO.double())
    return values_O, vectors_OO


@contextlib.contextmanager
def _without_tf32() -> Iterator[None]:
    """Multiply in whole float32. With TF32's rounding an eigenvalue could be negative, and diverge."""
    matmul = torch.backends.cuda.matmul
    try:
        before = matmul.allow_tf32
        switch = "allow_tf32"
    except RuntimeError:  # torch has two switches, and refuses to read the first once the second is in use
        before = matmul.fp32_precision
        switch = "fp32_precision"
    setattr(matmul, switch, _TF32_OFF[switch])
    try:
        yield
    finally:
        setattr(matmul, switch, before)


@_without_tf32()
def orthogonal_by_products(matrices: Sequence[Tensor]) -> list[Tensor]:
    """Return :func:`orthogonal` of each matrix by products alone; ``eigh`` would make the host wait.

    The inverse root of the Gram matrix comes from the coupled Newton-Schulz iteration, for all matrices of
    one size at once. Each round is scaled to lift the smallest possible singular value as far as it can.
    It needs no float64, which most GPUs for desktops compute 32 or 64 times more slowly.
    """
    wide = [x.T if len(x) > x.shape[1] else x for x in matrices]
    steps = list(wide)
    for size in {len(x_OI) for x_OI in wide}:
        indices = [index for index, x_OI in enumerate(wide) if len(x_OI) == size]
        gram_BOO = torch.stack([wide[index] @ wide[index].T for index in indices])
        norm_B11 = gram_BOO.diagonal(dim1=1, dim2=2).sum(1).sqrt().view(-1, 1, 1) + 1e-9
        identity_OO = torch.eye(size, dtype=gram_BOO.dtype, device=gram_BOO.device)
        y_BOO = (gram_BOO / norm_B11**2 + _NOISE * identity_OO) / (1 + _NOISE)
        z_BOO = identity_OO.expand_as(y_BOO)
        least = (_NOISE / (1 + _NOISE)) ** 0.5
        while least < 1 - _EXACT:
            scale = (3 / (1 + least + least**2)) ** 0.5
            t_BOO = torch.baddbmm(identity_OO, z_BOO, y_BOO, beta=1.5 * scale, alpha=-0.5 * scale**3)
            y_BOO = y_BOO @ t_BOO
            z_BOO = t_BOO @ z_BOO
            least = 1.5 * scale * least - 0.5 * (scale * least) ** 3
        roots_BOO = z_BOO / (norm_B11 * (1 + _NOISE) ** 0.5)
        for index, root_OO in zip(indices, roots_BOO, strict=True):
            steps[index] = root_OO @ wide[index]
    return [step.T if len(x) > x.shape[1] else step for x, step in zip(matrices, steps, strict=True)]


def put_taps_before_channels(network: torch.nn.Module) -> None:
    """Give the weights of 3D convolutions the layout in which :class:`Muon` skips unused taps on a CPU."""
    for weight in network.parameters():
        if weight.dim() == 5:
            weight.data = weight.data.contiguous(memory_format=torch.channels_last_3d)


class Muon(torch.optim.Adam):
    """Muon for matrices and convolutions, Adam for vectors.

    Args:
        parameters: what is trained, or groups of it.
        lr: the learning rate.
        weight_decay: the factor of a weight that is added to its gradient (an L2 penalty).
        decoupled: instead, each step multiplies the weights by 1 - lr * weight_decay, as in both sources.
    """

    def __init__(
        self,
        parameters: Iterable[Tensor] | Iterable[dict[str, Any]],
        lr: float = 1e-3,
        weight_decay: float = 0.0,
        decoupled: bool = False,
    ) -> None:
        super().__init__(parameters, lr, weight_decay=0.0 if decoupled else weight_decay)
        self.decay = weight_decay if decoupled else 0.0

    def __getstate__(self) -> dict[str, Any]:
        """Return what a copy gets; torch would leave out ``decay``."""
        return super().__getstate__() | {"decay": self.decay}

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        """Take one step, and return the loss of ``closure``, which computes the gradients if it is given.

        The gradients of matrices are removed, so that Adam skips them.
        """
        with torch.enable_grad():
            loss = closure() if closure else None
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
            if all(weight.is_cpu for weight in matrices):
                parallel_map(self._step_matrix, matrices, [group] * len(matrices))
            else:
                steps = orthogonal_by_products([self._direction(weight, group) for weight in matrices])
                for weight, step_OI in zip(matrices, steps, strict=True):
                    _move(weight, step_OI, group["lr"])
        super().step()
        return loss

    def _step_matrix(self, weight: Tensor, group: dict[str, Any]) -> None:
        direction_OI = self._direction(weight, group)
        if weight.is_contiguous(memory_format=torch.channels_last_3d) and not weight.is_contiguous():
            _move_used_taps(weight, direction_OI, group["lr"])
        else:
            _move(weight, orthogonal(direction_OI), group["lr"])

    def _direction(self, weight: Tensor, group: dict[str, Any]) -> Tensor:
        """Return the gradient with Nesterov's momentum, as a matrix (O, I)."""
        gradient = weight.grad
        weight.grad = None
        assert gradient is not None
        if group["weight_decay"]:
            gradient.add_(weight, alpha=group["weight_decay"])
        average = self.state[weight]["exp_avg"]
        average.lerp_(gradient, 1 - _MOMENTUM)
        gradient.lerp_(average, _MOMENTUM)
        # With the channels last the columns have another order, which does not matter.
        return (gradient if weight.is_contiguous() else gradient.movedim(1, -1)).flatten(1)


def _move(weight: Tensor, step_OI: Tensor, rate: float) -> None:
    if not weight.is_contiguous():
        weight = weight.movedim(1, -1)
    weight.sub_(step_OI.view(weight.shape), alpha=_step_size(step_OI, rate))


def _move_used_taps(weight_OCKHW: Tensor, direction_OI: Tensor, rate: float) -> None:
    """Take the step of a 3D convolution that has its channels last.

    On a small map, up to 26 of 27 taps meet only padding. Their columns of the direction are zero, and stay
    zero in :func:`orthogonal`, so they are left out of it.
    """
    outputs, channels = weight_OCKHW.shape[:2]
    weight_OTC = weight_OCKHW.movedim(1, -1).view(outputs, -1, channels)
    direction_OTC = direction_OI.view_as(weight_OTC)
    is_used_T = torch.linalg.vector_norm(direction_OTC, dim=2).any(dim=0)
    if is_used_T.all():
        _move(weight_OCKHW, orthogonal(direction_OI), rate)
        return
    taps_U = is_used_T.nonzero().flatten()
    direction_OUC = direction_OTC.index_select(1, taps_U)
    step_OUC = orthogonal(direction_OUC.flatten(1)).reshape_as(direction_OUC)
    weight_OTC.index_add_(1, taps_U, step_OUC, alpha=-_step_size(direction_OI, rate))


def _step_size(matrix_OI: Tensor, rate: float) -> float:
    """Return the factor that gives an orthogonal matrix of this shape the root mean square of a step."""
    return rate * _RMS * math.sqrt(max(matrix_OI.shape))
