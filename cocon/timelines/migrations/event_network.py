"""The temporal network in classifiers of 0.7.0 and 0.8.0, whose scores are averaged with the regression's.

It is one stage of MS-TCN (Abu Farha and Gall 2019, arXiv 1903.01945), with a sigmoid per class.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from cocon.timelines.classifier.classifier import Head
from cocon.timelines.features.tracks import Track

_PREFIX = "network."
#: The names of the weights of each residual layer. The dilations of the layers are 1, 2, 4, ...
_LAYER_WEIGHTS = "dilated", "dilated_bias", "mixing", "mixing_bias"


@dataclass(frozen=True)
class HeadWithNetwork(Head):
    """A head whose class scores are averaged with those of a network with these named weights."""

    weights: Mapping[str, np.ndarray]

    @property
    def reach(self) -> int:
        """The number of pooled time steps to either side that a score depends on."""
        network_reach = (1 << len(self.weights["dilated"])) - 1
        return max(super().reach, self.inputs.centred // 2 + network_reach)

    def _scores(self, track: Track, rows: np.ndarray) -> np.ndarray:
        z_TD = np.hstack([track.components[view] for view in self.kernel.scales], dtype=np.float32)
        h_TW = _convolved(z_TD, self.weights["input"], self.weights["input_bias"])
        layers = zip(*(self.weights[name] for name in _LAYER_WEIGHTS), strict=True)
        for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers):
            h_TW += _convolved(_convolved(h_TW, dilated, dilated_bias, 2**layer).clip(0), mixing, mixing_bias)
        logits_BC = _convolved(h_TW, self.weights["output"], self.weights["output_bias"])[rows]
        p_BO = super()._scores(track, rows)
        p_BC = p_BO[:, : len(self.shares_C)]
        p_BC[:] = (p_BC + (1 + np.tanh(logits_BC / 2)) / 2) / 2  # a sigmoid that cannot overflow
        return p_BO

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :func:`read_head` restores the head from."""
        return super().arrays() | {_PREFIX + name: array for name, array in self.weights.items()}


def read_head(arrays: Mapping[str, np.ndarray]) -> Head:
    """Restore a head of any release from its arrays, with its network if it has one."""
    head = Head.from_arrays(arrays)
    weights = {
        name.removeprefix(_PREFIX): array for name, array in arrays.items() if name.startswith(_PREFIX)
    }
    return HeadWithNetwork(**vars(head), weights=weights) if weights else head


def _convolved(x_TD: np.ndarray, weight_WDK: np.ndarray, bias_W: np.ndarray, dilation: int = 1) -> np.ndarray:
    """Convolve along time with a kernel of size 1 or 3 and zero padding, and return (T, W)."""
    taps_KDW = np.ascontiguousarray(weight_WDK.T)
    y_TW: np.ndarray = x_TD @ taps_KDW[len(taps_KDW) // 2]
    y_TW += bias_W
    if len(taps_KDW) > 1:
        y_TW[dilation:] += x_TD[:-dilation] @ taps_KDW[0]
        y_TW[:-dilation] += x_TD[dilation:] @ taps_KDW[2]
    return y_TW
