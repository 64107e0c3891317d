"""The fitted ensemble of views as a model stores it: a classifier and a similarity."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.scaling import Scaler

ByView = Mapping[str, np.ndarray]


class Probe(NamedTuple):
    """The share of a view in a classifier, and its linear layer."""

    share: float
    scaler: Scaler
    weight_DC: np.ndarray
    bias_C: np.ndarray


@dataclass(frozen=True)
class LinearEnsemble:
    """A linear classifier on the features of several views.

    Attributes:
        probes: by view.
        joint: True: one softmax of the sum of the views' logits, on features of length 1. False: the
            weighted mean of a softmax per view.
        held_out: by id, the probabilities (C,) of training videos from fits without their groups; empty in
            a loaded classifier.
    """

    probes: Mapping[str, Probe]
    joint: bool
    held_out: Mapping[str, np.ndarray] = field(default_factory=dict)

    @property
    def weights(self) -> dict[str, float]:
        """The share of each view that it needs; they add up to 1."""
        return {view: probe.share for view, probe in self.probes.items()}

    def probabilities(self, x: ByView) -> np.ndarray:
        """The probabilities of the classes, float32 (N, C), from features (N, D) by view."""
        parts = []
        for view, (share, scaler, weight_DC, bias_C) in self.probes.items():
            z_ND = scaler.unit(x[view]) if self.joint else scaler.standard(x[view])
            logits_NC = z_ND @ weight_DC + bias_C
            parts.append(logits_NC if self.joint else share * softmax(logits_NC))
        total_NC = np.sum(parts, axis=0)
        return np.asarray(softmax(total_NC) if self.joint else total_NC, np.float32)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        arrays = {"joint": np.array([self.joint])}
        for view, probe in self.probes.items():
            arrays |= _scaler_arrays(view, probe.share, probe.scaler)
            arrays |= {f"{view}.weight": np.ascontiguousarray(probe.weight_DC), f"{view}.bias": probe.bias_C}
        return arrays

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """The inverse of :meth:`arrays`; raises KeyError if one is missing."""
        probes = {
            view: Probe(share, scaler, arrays[f"{view}.weight"], arrays[f"{view}.bias"])
            for view, (share, scaler) in _scalers_in(arrays).items()
        }
        return cls(probes, bool(arrays["joint"][0]))


@dataclass(frozen=True)
class Similarity:
    """The similarity of retrieval: the weighted mean of the views' cosines.

    Attributes:
        views: the share and the scaler of each.
    """

    views: Mapping[str, tuple[float, Scaler]]

    @property
    def weights(self) -> dict[str, float]:
        """The share of each view that it needs; they add up to 1."""
        return {view: share for view, (share, _) in self.views.items()}

    def embed(self, x: ByView) -> np.ndarray:
        """Rows float32 (N, E) whose dot products are the similarities, from features (N, D) by view."""
        parts = [scaler.unit(x[view]) * share**0.5 for view, (share, scaler) in sorted(self.views.items())]
        return np.hstack(parts).astype(np.float32)

    def arrays(self) -> dict[str, np.ndarray]:
        """All that :meth:`from_arrays` needs, by name."""
        parts = (_scaler_arrays(view, *fitted) for view, fitted in self.views.items())
        return {name: array for part in parts for name, array in part.items()}

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """The inverse of :meth:`arrays`; raises KeyError if one is missing."""
        return cls(_scalers_in(arrays))


def _scaler_arrays(view: str, share: float, scaler: Scaler) -> dict[str, np.ndarray]:
    return {
        f"{view}.share": np.array([share]),
        f"{view}.mean": scaler.mean_D,
        f"{view}.scale": scaler.scale_D,
    }


def _scalers_in(arrays: Mapping[str, np.ndarray]) -> dict[str, tuple[float, Scaler]]:
    views = [name.removesuffix(".share") for name in arrays if name.endswith(".share")]
    return {
        v: (float(arrays[f"{v}.share"][0]), Scaler(arrays[f"{v}.mean"], arrays[f"{v}.scale"])) for v in views
    }
