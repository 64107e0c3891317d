"""A temporal convolutional network on the components of time steps: 25 s of context to either side.

It is one stage of MS-TCN (Abu Farha and Gall 2019, arXiv 1903.01945), with a sigmoid per class.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple, Self

import numpy as np

from cocon.classifiers.timelines import constants

if TYPE_CHECKING:
    from torch import Tensor

#: time steps that are scored together: memory does not grow with a recording
_BATCH = 4096
_PREFIX = "network."


class Labelled(NamedTuple):
    """A track to learn from: its components, the targets, and weights that are 0 for unknown time."""

    z_TD: np.ndarray
    targets_TC: np.ndarray
    weights_T: np.ndarray


@dataclass(frozen=True)
class TemporalNetwork:
    """The weights by name; their shapes say how many layers there are, with dilations of 1, 2, 4, ..."""

    weights: Mapping[str, np.ndarray]

    def __call__(self, z_TD: np.ndarray, rows: slice) -> np.ndarray:
        """The scores of some time steps of a track, float32 (B, C), between 0 and 1."""
        import torch

        weights = {name: torch.from_numpy(array) for name, array in self.weights.items()}
        reach, parts = 2 ** len(weights["dilated"]), []
        for first in range(rows.start, rows.stop, _BATCH):
            begin, stop = max(0, first - reach), min(first + _BATCH, rows.stop)
            x_1DT = torch.from_numpy(z_TD[begin : stop + reach].astype(np.float32)).T[None]
            parts.append(_logits(weights, x_1DT)[0].T[first - begin : stop - begin].sigmoid().numpy())
        return np.concatenate(parts)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        return {_PREFIX + name: array for name, array in self.weights.items()}

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self | None:
        """The inverse of :meth:`arrays`; None if they have no network."""
        weights = {name.removeprefix(_PREFIX): a for name, a in arrays.items() if name.startswith(_PREFIX)}
        return cls(weights) if weights else None

    @classmethod
    def fit(cls, tracks: Sequence[Labelled]) -> Self:
        """Train on windows around annotated time steps, played at random speeds; on the CPU."""
        import torch
        import torch.nn.functional as F

        random, steps = np.random.default_rng(0), constants.NETWORK_STEPS
        whole = Labelled(*map(np.concatenate, zip(*tracks, strict=True)))
        ends_R = np.cumsum([0, *(len(track.z_TD) for track in tracks)])
        known_L = np.flatnonzero(whole.weights_T)
        scale = 1 / max(float(whole.z_TD[known_L].astype(np.float32).std()), 1e-3)
        weights = _initial(whole.z_TD.shape[1], whole.targets_TC[known_L].mean(0), random)
        optimiser = torch.optim.AdamW(weights.values(), weight_decay=constants.NETWORK_DECAY)
        schedule = torch.optim.lr_scheduler.OneCycleLR(
            optimiser, constants.NETWORK_RATE, steps, pct_start=0.1
        )
        for _ in range(steps):
            rows_BT, inside_BT = _windows(known_L, ends_R, random)
            x_BTD = scale * whole.z_TD[rows_BT].astype(np.float32) * inside_BT[..., None]
            weights_BT = torch.from_numpy(whole.weights_T[rows_BT] * inside_BT).float()
            losses_BTC = F.binary_cross_entropy_with_logits(
                _logits(weights, torch.from_numpy(x_BTD).mT, random).mT,
                torch.from_numpy(whole.targets_TC[rows_BT]),
                reduction="none",
            )
            optimiser.zero_grad()
            ((losses_BTC.sum(2) * weights_BT).sum() / weights_BT.sum().clamp_min(1e-9)).backward()
            optimiser.step()
            schedule.step()
        arrays = {name: weight.detach().numpy() for name, weight in weights.items()}
        return cls(arrays | {"input": np.float32(scale) * arrays["input"]})


def _logits(
    weights: Mapping[str, Tensor], x_BDT: Tensor, random: np.random.Generator | None = None
) -> Tensor:
    """The logits (B, C, T); with ``random``, whole channels are dropped out."""
    import torch
    import torch.nn.functional as F

    def dropped(x_BDT: Tensor) -> Tensor:
        if random is None:
            return x_BDT
        kept_BD1 = random.random((*x_BDT.shape[:2], 1)) > constants.NETWORK_DROPOUT
        return x_BDT * torch.from_numpy(kept_BD1 / (1 - constants.NETWORK_DROPOUT)).float()

    h_BWT = F.conv1d(dropped(x_BDT), weights["input"], weights["input_bias"])
    layers = zip(
        *(weights[name] for name in ("dilated", "dilated_bias", "mixing", "mixing_bias")), strict=True
    )
    for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers):
        y_BWT = F.relu(F.conv1d(h_BWT, dilated, dilated_bias, padding=2**layer, dilation=2**layer))
        h_BWT = h_BWT + dropped(F.conv1d(y_BWT, mixing, mixing_bias))
    return F.conv1d(h_BWT, weights["output"], weights["output_bias"])


def _initial(inputs: int, shares_C: np.ndarray, random: np.random.Generator) -> dict[str, Tensor]:
    """Uniform weights as of torch's convolutions; the output starts at each class's share of the time."""
    import torch

    layers, width = constants.NETWORK_LAYERS, constants.NETWORK_WIDTH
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


def _windows(
    known_L: np.ndarray, ends_R: np.ndarray, random: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """The rows of a batch among those of all tracks, (B, T), and whether they lie in their window's track."""
    batch, length = constants.NETWORK_BATCH
    middles_B1 = random.choice(known_L, (batch, 1))
    speeds_B1 = constants.NETWORK_SPEED ** random.uniform(-1, 1, (batch, 1))
    rows_BT = np.rint(middles_B1 + speeds_B1 * (np.arange(length) - length // 2)).astype(int)
    track_B1 = np.searchsorted(ends_R, middles_B1, "right")
    clipped_BT = rows_BT.clip(ends_R[track_B1 - 1], ends_R[track_B1] - 1)
    return clipped_BT, clipped_BT == rows_BT
