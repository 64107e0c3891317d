"""How a network is compared with a second implementation of it."""

from collections.abc import Callable

import torch
from torch import Tensor, nn


def parameters(module: nn.Module) -> int:
    """How many parameters a module has."""
    return sum(p.numel() for p in module.parameters())


def batch_norm(x: Tensor, layer: nn.Module) -> Tensor:
    """Batch norm (B, C, T, H, W) with the statistics of the batch, written out."""
    mean = x.mean((0, 2, 3, 4), keepdim=True)
    variance = (x - mean).square().mean((0, 2, 3, 4), keepdim=True)
    scaled = (x - mean) / (variance + 1e-5).sqrt()
    return scaled * layer.weight[:, None, None, None] + layer.bias[:, None, None, None]  # type: ignore[index]


def assert_agree(block: nn.Module, reference: Callable[[Tensor], Tensor], x: Tensor) -> Tensor:
    """A block has the values and the gradients, also with respect to ``x``, of a reference; its output."""
    for parameter in block.parameters():
        if parameter.dim() == 1:
            nn.init.uniform_(parameter, 0.5, 1.5)
    actual = block(x)
    assert_same(actual, reference(x), (x, *block.parameters()))
    return actual


def assert_same(ours: Tensor, theirs: Tensor, inputs: tuple[Tensor, ...]) -> None:
    """Equal values, and equal gradients with respect to the inputs."""
    torch.testing.assert_close(ours, theirs)
    direction = torch.randn_like(theirs)
    torch.testing.assert_close(*(torch.autograd.grad(y, inputs, direction) for y in (ours, theirs)))


def assert_same_weights(ours: dict[str, Tensor], theirs: dict[str, Tensor]) -> None:
    """The same names, and exactly the same values."""
    torch.testing.assert_close(ours, theirs, rtol=0, atol=0)
