"""Trains the temporal network, on the CPU: it is small, and the same table must give the same model.

Every corrected table trains six of them. At this size torch spends most of its time between the operations,
so the gradients are written out in numpy, and the tests compare them and the optimiser with torch's.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from cocon.classifiers.timelines import constants
from cocon.classifiers.timelines.network import TemporalNetwork, convolved, layers_of, sigmoid
from cocon.features.steps.tracks import Track

Weights = Mapping[str, np.ndarray]

_BETAS, _EPSILON = (0.9, 0.95), 1e-8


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
    random, length = np.random.default_rng(constants.SEED), constants.NETWORK_WINDOW // stride
    z_ND = np.concatenate([track.joined(views) for track in tracks])
    ends_R = np.cumsum([0, *(len(track.times_T) for track in tracks)])
    widths_V = [tracks[0].components[view].shape[1] for view in views]
    known_L = np.flatnonzero(weights_N)
    batches = len(known_L) / (constants.NETWORK_BATCH * length)
    steps = int(np.clip(constants.NETWORK_EPOCHS * batches, *constants.NETWORK_STEPS))
    scale = 1 / max(float(z_ND[random.choice(known_L, 4096)].std(dtype=float, ddof=1)), 1e-3)
    layers = int(np.log2(length))
    weights = _initial(z_ND.shape[1], layers, targets_NC[known_L].mean(0), random)
    optimiser = AdamW(weights)
    rates_S = (
        np.interp(np.arange(steps), [-1, steps / 10, steps / 2, steps], [0, 1, 1, 0]) * constants.NETWORK_RATE
    )
    middles_SB1 = random.choice(
        len(weights_N), (steps, constants.NETWORK_BATCH, 1), p=weights_N / weights_N.sum()
    )
    for rate, middles_B1 in zip(rates_S.tolist(), middles_SB1, strict=True):
        rows_TB, inside_TB = (each_BT.T for each_BT in _windows(middles_B1, length, ends_R, random))
        views_BD = np.repeat(_kept_views(len(widths_V), random), widths_V, axis=1)
        x_TBD = z_ND.take(rows_TB, 0) * (scale * views_BD * _kept_channels(views_BD.shape, random))
        x_TBD[~inside_TB] = 0
        kept_LBW = _kept_channels((layers, constants.NETWORK_BATCH, constants.NETWORK_WIDTH), random)
        weights_TB = (weights_N[rows_TB] * inside_TB).astype(np.float32)
        optimiser.step(gradients(weights, x_TBD, targets_NC[rows_TB], weights_TB, kept_LBW), rate)
    return TemporalNetwork(weights | {"input": scale * weights["input"]})


def gradients(
    weights: Weights, x_TBD: np.ndarray, targets_TBC: np.ndarray, weights_TB: np.ndarray, kept_LBW: np.ndarray
) -> Weights:
    """Of the binary cross-entropy, which is summed over the classes and averaged over the time steps.

    Args:
        weights: of the network.
        x_TBD: B windows of T time steps. Time comes first, so that a shift in time is a slice of rows.
        targets_TBC: from 0 to 1.
        weights_TB: of the time steps in that average.
        kept_LBW: the factors of dropout after each residual layer.
    """
    length, batch = weights_TB.shape

    def dropped(y_NW: np.ndarray, layer: int) -> np.ndarray:
        return np.reshape(y_NW.reshape(length, batch, -1) * kept_LBW[layer], y_NW.shape)

    x_ND, saved = x_TBD.reshape(length * batch, -1), []
    h_NW = convolved(x_ND, weights["input"], weights["input_bias"])
    for layer, (dilated, dilated_bias, mixing, mixing_bias) in enumerate(layers_of(weights)):
        y_NW = convolved(h_NW, dilated, dilated_bias, batch << layer)
        y_NW *= y_NW > 0
        saved.append((h_NW, y_NW))
        h_NW = h_NW + dropped(convolved(y_NW, mixing, mixing_bias), layer)
    p_NC = sigmoid(convolved(h_NW, weights["output"], weights["output_bias"]))

    found = {name: np.empty_like(weight) for name, weight in weights.items()}

    def backward(
        name: str, at: int | slice, x_ND: np.ndarray, d_NW: np.ndarray, dilation: int = 1
    ) -> np.ndarray:
        """Note the gradients of a convolution, from that of its output; returns that of its input."""
        weight_WDK = weights[name][at]
        found[name][at], found[f"{name}_bias"][at] = _of_weights(x_ND, d_NW, weight_WDK.shape[2], dilation)
        return convolved(d_NW, weight_WDK.swapaxes(0, 1)[..., ::-1], 0, dilation)

    d_NC = (p_NC - targets_TBC.reshape(p_NC.shape)) * (weights_TB.reshape(-1, 1) / weights_TB.sum())
    d_NW = backward("output", slice(None), h_NW, d_NC)
    for layer, (h_NW, y_NW) in reversed(list(enumerate(saved))):
        inner_NW = backward("mixing", layer, y_NW, dropped(d_NW, layer)) * (y_NW > 0)
        d_NW += backward("dilated", layer, h_NW, inner_NW, batch << layer)
    found["input"], found["input_bias"] = _of_weights(x_ND, d_NW, 1, 1)
    return found


def _of_weights(
    x_ND: np.ndarray, d_NW: np.ndarray, taps: int, dilation: int
) -> tuple[np.ndarray, np.ndarray]:
    """The gradients of a convolution's weight, (W, D, K), and of its bias, from that of its output."""
    parts = [d_NW.T @ x_ND]
    if taps > 1:
        parts = [d_NW[dilation:].T @ x_ND[:-dilation], *parts, d_NW[:-dilation].T @ x_ND[dilation:]]
    return np.array(parts).transpose(1, 2, 0), np.ones(len(d_NW), d_NW.dtype) @ d_NW


class AdamW:
    """Adam with decoupled weight decay (Loshchilov and Hutter 2019); it changes ``weights`` in place."""

    def __init__(self, weights: Weights) -> None:
        self._state = {name: (own, np.zeros_like(own), np.zeros_like(own)) for name, own in weights.items()}
        self._steps = 0

    def step(self, gradients: Weights, rate: float) -> None:
        """Take one step at this learning rate."""
        self._steps += 1
        of_mean, of_square = (1 - beta**self._steps for beta in _BETAS)
        for name, (weight, mean, square) in self._state.items():
            mean += (1 - _BETAS[0]) * (gradients[name] - mean)
            square += (1 - _BETAS[1]) * (gradients[name] ** 2 - square)
            weight *= 1 - rate * constants.NETWORK_DECAY
            weight -= rate / of_mean * mean / (np.sqrt(square / of_square) + _EPSILON)


def _initial(
    inputs: int, layers: int, shares_C: np.ndarray, random: np.random.Generator
) -> dict[str, np.ndarray]:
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
    return {name: array.astype(np.float32) for name, array in arrays.items()}


def _kept_channels(shape: tuple[int, ...], random: np.random.Generator) -> np.ndarray:
    """Factors of dropout, float32; their expectation is 1."""
    return (random.random(shape) > constants.NETWORK_DROPOUT) / np.float32(1 - constants.NETWORK_DROPOUT)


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
