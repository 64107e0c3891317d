"""The two fitted ensembles of views that a model stores: a classifier, and a similarity for retrieval.

Axes: N videos, D features of a view, C classes.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.clips.calibration import sharpened
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.scaling import Scaler, lacks_view, lazy_weighted
from cocon.features.clips.rows import Rows, blocks_of
from cocon.features.clips.table import Features

ByView = Mapping[str, np.ndarray]


class Probe(NamedTuple):
    """One view's part of a classifier: its weight in the ensemble, its scaler and its linear layer.

    ``factors_C`` calibrates each predicted label. The views of one regression have the same, or all None.
    """

    share: float
    scaler: Scaler
    weight_DC: np.ndarray
    bias_C: np.ndarray
    factors_C: np.ndarray | None = None


@dataclass(frozen=True)
class LinearEnsemble:
    """A linear classifier on the features of several views.

    Attributes:
        probes: the linear layer of each view.
        joint: if true, features are scaled to length 1, and one softmax is taken of the summed logits.
            Otherwise the result is the weighted mean of one softmax per view.
        held_out: the cross-validated probabilities (C,) of the training videos, by id. They are not stored.
        separate: the layers for videos that lack an observed view. Those of each camera, tracker or sensor
            were fitted without the others, because a joint fit relies on all of them. May be empty.
    """

    probes: Mapping[str, Probe]
    joint: bool
    held_out: Mapping[str, np.ndarray] = field(default_factory=dict)
    separate: Mapping[str, Probe] = field(default_factory=dict)

    @property
    def weights(self) -> dict[str, float]:
        """The weight of each view that the classifier reads. The weights add up to 1."""
        return {view: probe.share for view, probe in self.probes.items()}

    def probabilities(self, x: ByView) -> np.ndarray:
        """Return the class probabilities, float32 (N, C), given the features (N, D) of each view.

        An observed view may be left out, or have rows of NaN. The other views then share its weight.
        """
        p_NC, is_incomplete_N = self._apply(self.probes, x)
        if self.separate and is_incomplete_N.any():
            separate_NC, _ = self._apply(self.separate, x)
            p_NC[is_incomplete_N] = separate_NC[is_incomplete_N]
        return p_NC

    def probabilities_of(self, features: Mapping[str, Features], ids: Sequence[str]) -> np.ndarray:
        """Return the :meth:`probabilities` of any number of videos, given the features of each view.

        Raises:
            DatasetError: features are not finite.
        """
        x = {view: features[view].lazy_vectors(ids) for view in self.probes}
        class_count = len(next(iter(self.probes.values())).bias_C)
        p_NC = np.empty((len(ids), class_count), np.float32)
        for block in blocks_of(len(ids)):
            p_NC[block] = self.probabilities({view: x_ND[block] for view, x_ND in x.items()})
        return p_NC

    def contributions(self, x: ByView) -> dict[str, np.ndarray]:
        """Return what each view adds to the logits, (N, C), or unless ``joint`` to the probabilities.

        If one of the videos lacks an observed view, all get the ``separate`` layers.
        """
        parts, factors, lacking_N1 = self._parts(self.probes, x)
        if self.separate and lacking_N1.any():
            parts, factors, lacking_N1 = self._parts(self.separate, x)
        present_N1 = (1 - lacking_N1).clip(1e-6)
        scale_N1 = 1 / present_N1
        if factors:
            likeliest_N1 = np.sum(list(parts.values()), axis=0).argmax(1)[:, None]
            scale_N1 *= np.take_along_axis(sum(factors) / present_N1, likeliest_N1, 1)
        return {view: scale_N1 * part_NC for view, part_NC in parts.items()}

    def _apply(self, probes: Mapping[str, Probe], x: ByView) -> tuple[np.ndarray, np.ndarray]:
        """Return the probabilities by these layers, (N, C), and which videos lack a view, (N,)."""
        parts, factors, lacking_N1 = self._parts(probes, x)
        present_N1 = (1 - lacking_N1).clip(1e-6)
        total_NC = np.sum(list(parts.values()), axis=0) / present_N1
        if factors:
            total_NC = sharpened(total_NC, sum(factors) / present_N1)
        p_NC = np.asarray(softmax(total_NC) if self.joint else total_NC, np.float32)
        return p_NC, lacking_N1[:, 0] > 0

    def _parts(
        self, probes: Mapping[str, Probe], x: ByView
    ) -> tuple[dict[str, np.ndarray], list[np.ndarray], np.ndarray]:
        """Return the views' outputs and weighted factors, (N, C), and the weight that is lacking, (N, 1)."""
        parts = {}
        factors = []
        lacking_N1 = np.zeros((len(next(iter(x.values()))), 1))
        for view, (share, scaler, weight_DC, bias_C, factors_C) in probes.items():
            if view not in x:
                lacking_N1 += share
                continue
            if self.joint:
                part_NC = scaler.unit(x[view]) @ weight_DC + bias_C
            else:
                part_NC = share * softmax(scaler.standard(x[view]) @ weight_DC + bias_C)
            lacks_N = lacks_view(x[view])
            part_NC[lacks_N] = 0
            lacking_N1[lacks_N] += share
            parts[view] = part_NC
            if factors_C is not None:
                factors.append(np.outer(share * ~lacks_N, factors_C))
        return parts, factors, lacking_N1

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :meth:`from_arrays` restores the classifier from."""
        arrays = {"joint": np.array([self.joint])}
        for view, probe in self.probes.items():
            arrays |= _scaler_arrays(view, probe.share, probe.scaler)
            arrays |= {f"{view}.weight": np.ascontiguousarray(probe.weight_DC), f"{view}.bias": probe.bias_C}
            if probe.factors_C is not None:
                arrays[f"{view}.factors"] = probe.factors_C
        for view, probe in self.separate.items():
            arrays[f"{view}.separate_weight"] = np.ascontiguousarray(probe.weight_DC)
            arrays[f"{view}.separate_bias"] = probe.bias_C
            if probe.factors_C is not None:
                arrays[f"{view}.separate_factors"] = probe.factors_C
        return arrays

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """Restore a classifier from the result of :meth:`arrays`. Raise KeyError if one is missing."""
        probes = {}
        separate = {}
        for view, (share, scaler) in _scalers_in(arrays).items():
            probes[view] = Probe(share, scaler, *_layer_in(arrays, f"{view}."))
            if f"{view}.separate_weight" in arrays:
                separate[view] = Probe(share, scaler, *_layer_in(arrays, f"{view}.separate_"))
        return cls(probes, bool(arrays["joint"][0]), separate=separate)


@dataclass(frozen=True)
class Similarity:
    """The similarity of retrieval: the weighted mean of the views' cosines.

    Attributes:
        views: the weight and the scaler of each view.
    """

    views: Mapping[str, tuple[float, Scaler]]

    @property
    def weights(self) -> dict[str, float]:
        """The weight of each view that is compared. The weights add up to 1."""
        return {view: share for view, (share, _) in self.views.items()}

    def embed(self, x: ByView) -> np.ndarray:
        """Return embeddings, float32 (N, E), whose dot products are the similarities of the videos."""
        parts = [scaler.unit(x[view]) * share**0.5 for view, (share, scaler) in sorted(self.views.items())]
        return np.hstack(parts).astype(np.float32)

    def embeddings_of(self, features: Mapping[str, Features], ids: Sequence[str]) -> Rows:
        """Return :meth:`embed` of any number of videos. That of many is computed on demand."""
        z = {}
        for view, (_, scaler) in self.views.items():
            z[view] = scaler.lazy_unit(features[view].lazy_vectors(ids))
        return lazy_weighted(z, dict(sorted(self.weights.items())))

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :meth:`from_arrays` restores the similarity from."""
        arrays: dict[str, np.ndarray] = {}
        for view, (share, scaler) in self.views.items():
            arrays |= _scaler_arrays(view, share, scaler)
        return arrays

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """Restore a similarity from the result of :meth:`arrays`. Raise KeyError if one is missing."""
        return cls(_scalers_in(arrays))


def _layer_in(
    arrays: Mapping[str, np.ndarray], prefix: str
) -> tuple[np.ndarray, np.ndarray, np.ndarray | None]:
    return arrays[f"{prefix}weight"], arrays[f"{prefix}bias"], arrays.get(f"{prefix}factors")


def _scaler_arrays(view: str, share: float, scaler: Scaler) -> dict[str, np.ndarray]:
    arrays = {
        f"{view}.share": np.array([share]),
        f"{view}.mean": scaler.mean_D,
        f"{view}.scale": scaler.scale_D,
    }
    if scaler.head_DE is not None:
        arrays[f"{view}.head"] = scaler.head_DE
    return arrays


def _scalers_in(arrays: Mapping[str, np.ndarray]) -> dict[str, tuple[float, Scaler]]:
    """Read the weight and the scaler of each view from stored arrays."""
    views = [name.removesuffix(".share") for name in arrays if name.endswith(".share")]
    scalers = {}
    for view in views:
        share = float(arrays[f"{view}.share"][0])
        scaler = Scaler(arrays[f"{view}.mean"], arrays[f"{view}.scale"], arrays.get(f"{view}.head"))
        scalers[view] = (share, scaler)
    return scalers
