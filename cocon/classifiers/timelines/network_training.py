"""Trains the temporal network, on the CPU: it is small, and the same table must give the same model."""

from collections.abc import Mapping, Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.network import TemporalNetwork, layers_of
from cocon.features.steps.tracks import Track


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
    optimiser = torch.optim.AdamW(weights.values(), weight_decay=constants.NETWORK_DECAY, fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, constants.NETWORK_RATE, steps, pct_start=0.1)
    for middles_B1 in random.choice(
        len(weights_N), (steps, constants.NETWORK_BATCH, 1), p=weights_N / weights_N.sum()
    ):
        rows_BT, inside_BT = _windows(middles_B1, length, ends_R, random)
        x_BTD = z_ND[rows_BT].float() * torch.from_numpy(np.float32(scale) * inside_BT[..., None])
        x_BTD *= torch.from_numpy(np.repeat(_kept_views(len(widths_V), random), widths_V, axis=1))[:, None]
        weights_BT = torch.from_numpy(weights_N[rows_BT] * inside_BT).float()
        losses_BTC = F.binary_cross_entropy_with_logits(
            logits(weights, x_BTD, random),
            torch.from_numpy(targets_NC[rows_BT]),
            reduction="none",
        )
        optimiser.zero_grad()
        ((losses_BTC.sum(2) * weights_BT).sum() / weights_BT.sum()).backward()
        optimiser.step()
        schedule.step()
    arrays = {name: weight.detach().numpy() for name, weight in weights.items()}
    return TemporalNetwork(arrays | {"input": np.float32(scale) * arrays["input"]})


def logits(weights: Mapping[str, Tensor], x_BTD: Tensor, random: np.random.Generator | None = None) -> Tensor:
    """The logits (B, T, C); with ``random``, whole channels are dropped out."""

    def dropped(x_BD1T: Tensor) -> Tensor:
        if random is None:
            return x_BD1T
        kept_BD11 = random.random((*x_BD1T.shape[:2], 1, 1)) > constants.NETWORK_DROPOUT
        return x_BD1T * torch.from_numpy(kept_BD11 / (1 - constants.NETWORK_DROPOUT)).float()

    def convolved(x_BD1T: Tensor, weight: Tensor, bias: Tensor, dilation: int = 1) -> Tensor:
        # Only in two dimensions do the channels stay last in memory, which saves reordering them.
        padding = dilation * (weight.shape[2] // 2)
        return F.conv2d(x_BD1T, weight[:, :, None], bias, padding=(0, padding), dilation=(1, dilation))

    h_BW1T = convolved(dropped(x_BTD[:, None].permute(0, 3, 1, 2)), weights["input"], weights["input_bias"])
    for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers_of(weights)):
        y_BW1T = convolved(h_BW1T, dilated, dilated_bias, 2**layer).relu_()
        h_BW1T = h_BW1T + dropped(convolved(y_BW1T, mixing, mixing_bias))
    return convolved(h_BW1T, weights["output"], weights["output_bias"])[:, :, 0].mT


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
