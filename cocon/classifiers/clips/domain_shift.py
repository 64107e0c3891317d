"""Measures how the features of a new camera have moved from those of the training, and undoes that.

The mean of the new clips holds both the camera's shift and their mix of classes. So the clips are first
weighted to resemble the training's mix.

Axes: N clips, K of them that keep a weight, D features, C classes.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.fitted import ByView, Probe
from cocon.classifiers.clips.novelty import MAX_Z_SCORE, scene_views
from cocon.classifiers.clips.scaling import Scaler, concatenate_weighted, lacks_view
from cocon.registry.views import by_origin
from cocon.training.class_similarity import unit_rows

#: Draws the weights of the clips towards equal ones, relative to the variance of the features.
_WEIGHT_PENALTY = 0.1
#: New persons in the same place cause a shift of up to this size.
_SHIFT_AT_HOME = 0.15
#: Clips of one class cause a shift of up to so many times its squared cosine with that class's direction.
_SHIFT_OF_CLASS = 14.0
#: A feature's squared shift counts as so much variance, which damps the features that show the place.
_DAMPING = 2.0


class Shift(NamedTuple):
    """How far the features of a camera or a sensor have moved.

    Attributes:
        size: the mean squared shift of a feature, in the training's variances. A new room gives about 1.
        size_at_home: the size that new persons and the mix of classes would explain.
    """

    size: float
    size_at_home: float

    @property
    def excess(self) -> float:
        """The part of the size that only another camera or place explains; negative if there is none."""
        return self.size - self.size_at_home


def matching_weights(probes: Mapping[str, Probe], x: ByView) -> np.ndarray:
    """Return weights of the clips, (N,) with the sum 1, whose mean lies nearest to the training's.

    This is kernel mean matching with a linear kernel. No weights can undo what all clips share, but they can
    undo the excess of a class, whose clips therefore get less.
    """
    z = {view: probe.scaler.unit(x[view]) for view, probe in probes.items()}
    z_ND = concatenate_weighted(z, {view: probe.share for view, probe in probes.items()})
    kernel_NN = (z_ND @ z_ND.T).astype(float)
    clip_count = len(kernel_NN)
    variance = max(kernel_NN.diagonal().mean() - kernel_NN.mean(), 1e-3)
    kernel_NN[np.diag_indices(clip_count)] += _WEIGHT_PENALTY * clip_count * variance

    rows_K = np.arange(clip_count)
    while True:  # clips with a negative weight drop out
        weights_K = np.linalg.solve(kernel_NN[np.ix_(rows_K, rows_K)], np.ones(len(rows_K)))
        if (weights_K > 0).all():
            break
        rows_K = rows_K[weights_K > 0]
    weights_N = np.full(clip_count, 1e-9)  # not 0, since only these clips may have an observed view
    weights_N[rows_K] = weights_K / weights_K.sum()
    return weights_N


def largest_shift(probes: Mapping[str, Probe], x: ByView, weights_N: np.ndarray) -> Shift:
    """Return the shift of the camera or the sensor that has changed most clearly."""
    shifts = []
    for views in by_origin(probes).values():
        of_views = [_shift_of(probes[view], x[view], weights_N) for view in scene_views(views)]
        shifts.append(Shift(*np.mean(of_views, axis=0).tolist()))
    return max(shifts, key=lambda shift: shift.excess)


def _shift_of(probe: Probe, x_ND: np.ndarray, weights_N: np.ndarray) -> Shift:
    x_ND, weights_N = _present(x_ND, weights_N)
    z_ND = probe.scaler.standard(x_ND).clip(-MAX_Z_SCORE, MAX_Z_SCORE)
    sampling_error = z_ND.var(0, ddof=1).mean() * (weights_N @ weights_N)
    size = np.square(weights_N @ z_ND).mean() - sampling_error

    direction_1D = unit_rows(unit_rows(z_ND).mean(0, keepdims=True))
    classes_CD = unit_rows(class_directions(probe)[: z_ND.shape[1]].T)
    cosine = (direction_1D @ classes_CD.T).max()
    return Shift(size, max(_SHIFT_AT_HOME, _SHIFT_OF_CLASS * cosine**2))


def class_directions(probe: Probe) -> np.ndarray:
    """Return a view's weights without what all classes share, which no softmax sees: float32 (D, C)."""
    return np.asarray(probe.weight_DC - probe.weight_DC.mean(1, keepdims=True), np.float32)


def relative_variance(scaler: Scaler, x_ND: np.ndarray) -> float:
    """Return how much the clips differ from each other in a view; the training clips have about 1."""
    z_ND = scaler.standard(x_ND[~lacks_view(x_ND)])
    return float(z_ND.var(0).clip(max=MAX_Z_SCORE).mean())


def recentred(scaler: Scaler, x_ND: np.ndarray, weights_N: np.ndarray) -> Scaler:
    """Return a scaler with the new clips' mean, and a variance half way between theirs and the training's.

    AdaBN does the like for batch normalisation (Li et al. 2016, arXiv 1603.04779).
    """
    x_ND, weights_N = _present(x_ND, weights_N)
    z_ND = scaler.standard(x_ND)
    shift_D = weights_N @ z_ND
    new_variance_D = weights_N @ np.square(z_ND - shift_D)
    variance_D = (1 + new_variance_D) / 2 + _DAMPING * np.square(shift_D)
    mean_D = weights_N @ x_ND[:, : len(shift_D)]
    return scaler._replace(mean_D=mean_D, scale_D=scaler.scale_D / np.sqrt(variance_D))


def _present(x_ND: np.ndarray, weights_N: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the features of the clips that have a view, and their weights with the sum 1."""
    has_view_N = ~lacks_view(x_ND)
    return x_ND[has_view_N], weights_N[has_view_N] / weights_N[has_view_N].sum()
