"""Trains the temporal network, on the CPU: it is small, and the same table must give the same model."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor
from torch.optim.adamw import adamw

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.network import TemporalNetwork, layers_of
from cocon.features.steps.tracks import Track

_USUAL: dict[str, Any] = {"beta1": 0.9, "beta2": 0.95, "eps": 1e-8, "amsgrad": False, "maximize": False}


def train_network(
    tracks: Sequence[Track], views: Sequence[str], targets_NC: np.ndarray, weights_N: np.ndarray, stride: int
) -> TemporalNetwork:
    """Train on windows around annotated time steps, played at random speeds.

    Args:
        tracks: to learn from.
        views: that it reads.
        targets_NC: of the time steps of all tracks.
        weights_N: of these; 0 for unknown time.
        stride: time steps that the tracks pool into one, a power of 2; the network spans the same seconds.
    """
    random, length = np.random.default_rng(0), constants.NETWORK_WINDOW // stride
    z_ND = torch.from_numpy(np.concatenate([track.joined(views) for track in tracks]))
    ends_R = np.cumsum([0, *(len(track.times_T) for track in tracks)])
    widths_V = [tracks[0].components[view].shape[1] for view in views]
    known_L = np.flatnonzero(weights_N)
    batches = len(known_L) / (constants.NETWORK_BATCH * length)
    steps = int(np.clip(constants.NETWORK_EPOCHS * batches, *constants.NETWORK_STEPS))
    scale = 1 / max(float(z_ND[random.choice(known_L, 4096)].float().std()), 1e-3)
    weights = _initial(z_ND.shape[1], int(np.log2(length)), targets_NC[known_L].mean(0), random)
    optimiser = _AdamW(list(weights.values()))
    rates_S = (
        np.interp(np.arange(steps), [-1, steps / 10, steps / 2, steps], [0, 1, 1, 0]) * constants.NETWORK_RATE
    )
    middles_SB1 = random.choice(
        len(weights_N), (steps, constants.NETWORK_BATCH, 1), p=weights_N / weights_N.sum()
    )
    for rate, middles_B1 in zip(rates_S.tolist(), middles_SB1, strict=True):
        rows_BT, inside_BT = _windows(middles_B1, length, ends_R, random)
        x_BTD = z_ND[rows_BT].float() * torch.from_numpy(np.float32(scale) * inside_BT[..., None])
        x_BTD *= torch.from_numpy(np.repeat(_kept_views(len(widths_V), random), widths_V, axis=1))[:, None]
        weights_BT = torch.from_numpy(weights_N[rows_BT] * inside_BT).float()
        losses_BTC = F.binary_cross_entropy_with_logits(
            logits(weights, x_BTD, random),
            torch.from_numpy(targets_NC[rows_BT]),
            reduction="none",
        )
        optimiser.step((losses_BTC.sum(2) * weights_BT).sum() / weights_BT.sum(), rate)
    arrays = {name: weight.detach().numpy() for name, weight in weights.items()}
    return TemporalNetwork(arrays | {"input": np.float32(scale) * arrays["input"]})


def logits(weights: Mapping[str, Tensor], x_BTD: Tensor, random: np.random.Generator | None = None) -> Tensor:
    """The logits (B, T, C); with ``random``, whole channels are dropped out."""

    def dropped(x_BTD: Tensor) -> Tensor:
        if random is None:
            return x_BTD
        kept_B1D = random.random((len(x_BTD), 1, x_BTD.shape[2])) > constants.NETWORK_DROPOUT
        return x_BTD * torch.from_numpy(kept_B1D / np.float32(1 - constants.NETWORK_DROPOUT))

    # At this size, matrix products take a quarter less time than torch's convolutions.
    flat = {name: weight.mT.flatten(-2) if weight.dim() > 2 else weight for name, weight in weights.items()}
    h_BTW = F.linear(dropped(x_BTD), flat["input"], flat["input_bias"])
    for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers_of(flat)):
        before_BTW, after_BTW = (F.pad(h_BTW, (0, 0, shift, -shift)) for shift in (2**layer, -(2**layer)))
        y_BTW = F.linear(torch.cat([before_BTW, h_BTW, after_BTW], 2), dilated, dilated_bias).relu()
        h_BTW = h_BTW + dropped(F.linear(y_BTW, mixing, mixing_bias))
    return F.linear(h_BTW, flat["output"], flat["output_bias"])


class _AdamW:
    """Torch's function. Its class imports the compiler, which takes as long as a training."""

    def __init__(self, weights: list[Tensor]) -> None:
        self.weights, self.steps = weights, [torch.zeros(()) for _ in weights]
        self.means, self.squares = ([torch.zeros_like(weight) for weight in weights] for _ in range(2))

    @torch.no_grad()
    def step(self, loss: Tensor, rate: float) -> None:
        state = self.weights, list(torch.autograd.grad(loss, self.weights)), self.means, self.squares
        adamw(*state, [], self.steps, fused=True, lr=rate, weight_decay=constants.NETWORK_DECAY, **_USUAL)


def _initial(
    inputs: int, layers: int, shares_C: np.ndarray, random: np.random.Generator
) -> dict[str, Tensor]:
    """Uniform weights as of torch's convolutions; the output starts at each class's share of the time."""
    width = constants.NETWORK_WIDTH
    shapes = {
        "input": (width, inputs, 1),
        "dilated": (layers, width, width, 3),
        "mixing": (layers, width, width, 1),
        "output": (len(shares_C), width, 1),
    }
    arrays = {
        name: random.uniform(-1, 1, shape) / (shape[-2] * shape[-1]) ** 0.5 for name, shape in shapes.items()
    }
    arrays |= {f"{name}_bias": np.zeros(shape[:-2]) for name, shape in shapes.items()}
    arrays["output_bias"] = np.log((shares_C + 1e-3) / (1 - shares_C + 1e-3))
    return {
        name: torch.tensor(array, dtype=torch.float32, requires_grad=True) for name, array in arrays.items()
    }


def _kept_views(views: int, random: np.random.Generator) -> np.ndarray:
    """Factors that drop whole views of each window, but never all, float32 (B, V); their mean is 1."""
    draws_BV = random.random((constants.NETWORK_BATCH, views))
    kept_BV = draws_BV >= draws_BV.max(1, keepdims=True).clip(None, constants.VIEW_DROPOUT)
    return np.asarray(kept_BV / kept_BV.mean(1, keepdims=True), np.float32)


def _windows(
    middles_B1: np.ndarray, length: int, ends_R: np.ndarray, random: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """The rows of a batch among those of all tracks, (B, T), and whether they lie in their window's track."""
    speeds_B1 = constants.NETWORK_SPEED ** random.uniform(-1, 1, middles_B1.shape)
    rows_BT = np.rint(middles_B1 + speeds_B1 * (np.arange(length) - length // 2)).astype(int)
    track_B1 = np.searchsorted(ends_R, middles_B1, "right")
    clipped_BT = rows_BT.clip(ends_R[track_B1 - 1], ends_R[track_B1] - 1)
    return clipped_BT, clipped_BT == rows_BT
