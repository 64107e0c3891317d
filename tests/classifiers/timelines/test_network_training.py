"""Torch is the reference for the network, its gradients and its optimiser."""

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.network import TemporalNetwork, layers_of
from cocon.classifiers.timelines.network_training import AdamW, _initial, gradients

LAYERS, WIDTH = 4, constants.NETWORK_WIDTH


@pytest.fixture
def weights() -> dict[str, np.ndarray]:
    """In float64, and with biases."""
    random = np.random.default_rng(0)
    initial = _initial(5, LAYERS, np.array([0.2, 0.6]), random)
    return {name: array + random.normal(0, 0.05, array.shape) for name, array in initial.items()}


def as_tensors(weights: dict[str, np.ndarray]) -> dict[str, torch.Tensor]:
    return {name: torch.tensor(array, requires_grad=True) for name, array in weights.items()}


def logits(weights: dict[str, torch.Tensor], x_TBD: np.ndarray, kept_LBW: np.ndarray) -> torch.Tensor:
    h_BWT = F.conv1d(torch.tensor(x_TBD).permute(1, 2, 0), weights["input"], weights["input_bias"])
    for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers_of(weights)):
        y_BWT = F.conv1d(h_BWT, dilated, dilated_bias, padding="same", dilation=2**layer).relu()
        h_BWT = h_BWT + F.conv1d(y_BWT, mixing, mixing_bias) * torch.tensor(kept_LBW[layer, ..., None])
    return F.conv1d(h_BWT, weights["output"], weights["output_bias"]).permute(2, 0, 1)


@pytest.mark.parametrize("steps", [1, 5, 150])
def test_the_scores(weights: dict[str, np.ndarray], steps: int) -> None:
    z_TD = np.random.default_rng(1).normal(size=(steps, 5))
    expected_T1C = logits(as_tensors(weights), z_TD[:, None], np.ones((LAYERS, 1, WIDTH))).sigmoid()
    np.testing.assert_allclose(TemporalNetwork(weights)(z_TD), expected_T1C[:, 0].detach(), atol=1e-6)


def test_the_gradients_and_the_steps(weights: dict[str, np.ndarray]) -> None:
    random, tensors, ours = np.random.default_rng(1), as_tensors(weights), AdamW(weights)
    theirs = torch.optim.AdamW(tensors.values(), 0.01, (0.9, 0.95), weight_decay=constants.NETWORK_DECAY)
    for _ in range(5):
        x_TBD, targets_TBC, weights_TB = (random.random((16, 3, *last)) for last in ([5], [2], []))
        kept_LBW = random.choice([0, 1.5], (LAYERS, 3, WIDTH))
        shares_TB1 = torch.tensor(weights_TB[..., None] / weights_TB.sum())
        theirs.zero_grad()
        F.binary_cross_entropy_with_logits(
            logits(tensors, x_TBD, kept_LBW), torch.tensor(targets_TBC), shares_TB1, reduction="sum"
        ).backward()
        found = gradients(weights, x_TBD, targets_TBC, weights_TB, kept_LBW)
        ours.step(found, 0.01)
        theirs.step()
        for name, tensor in tensors.items():
            np.testing.assert_allclose(found[name], tensor.grad, atol=1e-9)
            np.testing.assert_allclose(weights[name], tensor.detach(), atol=1e-8)
