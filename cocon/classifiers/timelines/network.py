"""A temporal convolutional network on the components of time steps: 127 of them to either side.

It is one stage of MS-TCN (Abu Farha and Gall 2019, arXiv 1903.01945), with a sigmoid per class.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Self

import numpy as np

_PREFIX = "network."


@dataclass(frozen=True)
class TemporalNetwork:
    """The weights by name; their shapes say how many layers there are, with dilations of 1, 2, 4, ..."""

    weights: Mapping[str, np.ndarray]

    @property
    def reach(self) -> int:
        """Time steps to either side that count."""
        return (1 << len(self.weights["dilated"])) - 1

    def __call__(self, z_TD: np.ndarray) -> np.ndarray:
        """The scores of consecutive time steps, float32 (T, C), between 0 and 1."""
        h_TW = convolved(z_TD.astype(np.float32), self.weights["input"], self.weights["input_bias"])
        for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers_of(self.weights)):
            h_TW += convolved(convolved(h_TW, dilated, dilated_bias, 2**layer).clip(0), mixing, mixing_bias)
        return sigmoid(convolved(h_TW, self.weights["output"], self.weights["output_bias"]))

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        return {_PREFIX + name: array for name, array in self.weights.items()}

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self | None:
        """The inverse of :meth:`arrays`; None if they have no network."""
        weights = {name.removeprefix(_PREFIX): a for name, a in arrays.items() if name.startswith(_PREFIX)}
        return cls(weights) if weights else None


def layers_of(weights: Mapping[str, np.ndarray]) -> Iterator[tuple[np.ndarray, ...]]:
    """Of each residual layer: weight and bias of its dilated convolution, and of its mixing one."""
    return zip(*(weights[name] for name in ("dilated", "dilated_bias", "mixing", "mixing_bias")), strict=True)


def convolved(
    x_TD: np.ndarray, weight_WDK: np.ndarray, bias_W: np.ndarray | int, dilation: int = 1
) -> np.ndarray:
    """A convolution along time with one tap or three, padded with zeros, (T, W)."""
    taps_KDW = np.ascontiguousarray(weight_WDK.T)
    y_TW: np.ndarray = x_TD @ taps_KDW[len(taps_KDW) // 2]
    y_TW += bias_W
    if len(taps_KDW) > 1:
        y_TW[dilation:] += x_TD[:-dilation] @ taps_KDW[0]
        y_TW[:-dilation] += x_TD[dilation:] @ taps_KDW[2]
    return y_TW


def sigmoid(logits: np.ndarray) -> np.ndarray:
    """In a form that cannot overflow."""
    return np.asarray((1 + np.tanh(logits / 2)) / 2)
