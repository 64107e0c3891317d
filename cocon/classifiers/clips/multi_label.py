"""The classifier of clips that may have several labels, or none.

It is one ridge regression on the weighted views. Its scores on held-out groups then give each label a sigmoid
(Platt 1999) and a threshold.

Axes: N videos, D features, C labels.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Self

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample
from cocon.classifiers.clips.constants import ACCURACY_SMOOTHING, WEIGHT_POWER
from cocon.classifiers.clips.fitted import ByView, LinearEnsemble, Probe
from cocon.classifiers.clips.pruning import without_negligible
from cocon.classifiers.clips.ridge import Ridge, fit_ridge
from cocon.classifiers.clips.scaling import Scaler, lazy_weighted
from cocon.classifiers.clips.weighting import MAX_VIDEOS, Shares, joined_by_place, usable_groups
from cocon.datasets.label_sets import indicators, rarest_labels
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.features.clips.rows import Rows
from cocon.features.clips.table import Features, in_all

#: A sigmoid always rises, even if the few held-out clips of a label suggest otherwise.
_MIN_SLOPE = 1.0


@dataclass(frozen=True)
class MultiLabelClassifier(LinearEnsemble):
    """Scores every label by itself, so that a clip's probabilities need not add up to 1.

    Attributes:
        thresholds_C: the probability from which a clip has each label.
    """

    thresholds_C: np.ndarray = field(default_factory=lambda: np.zeros(0))

    def probabilities(self, x: ByView) -> np.ndarray:
        """Return the probability of each label, float32 (N, C), given the features (N, D) of each view."""
        logits_NC = np.sum(list(self.contributions(x).values()), axis=0)
        return _sigmoid(logits_NC).astype(np.float32)

    def arrays(self) -> dict[str, np.ndarray]:
        """Return the named arrays that :meth:`from_arrays` restores the classifier from."""
        return super().arrays() | {"thresholds": self.thresholds_C}

    @classmethod
    def from_arrays(cls, arrays: Mapping[str, np.ndarray]) -> Self:
        """Restore a classifier from the result of :meth:`arrays`. Raise KeyError if one is missing."""
        return replace(super().from_arrays(arrays), thresholds_C=arrays["thresholds"])


def fit_multi_label(
    features: Mapping[str, Features], videos: Sequence[Video], classes: Sequence[str]
) -> MultiLabelClassifier:
    """Fit the classifier.

    Args:
        features: the features of each view.
        videos: the labelled training videos. One that lacks a view of its own is left out.
        classes: the labels, in the order of the scores. One that no video has is never given.

    Raises:
        DatasetError: all videos have the same labels, or features are not finite.
    """
    by_id = {video.id: video for video in videos}
    ids = in_all(features, list(by_id))
    cells = [by_id[video].label for video in ids]
    if len(set(cells)) < 2:
        raise DatasetError("all training clips have the same labels", "add clips with other labels, or none")
    y_NC = indicators(cells, classes)
    strata_N = np.unique(rarest_labels(cells), return_inverse=True)[1]
    groups_N = np.unique([by_id[video].group or video for video in ids], return_inverse=True)[1]
    groups_N = usable_groups(strata_N, groups_N, balanced=True)
    x = {view: table.lazy_vectors(ids) for view, table in features.items()}
    scalers = {view: Scaler.fit(x_ND) for view, x_ND in x.items()}
    z = {view: scalers[view].lazy_unit(x_ND) for view, x_ND in x.items()}

    shares = _shares(z, y_NC, strata_N, groups_N)
    ridge = _ridge(lazy_weighted(z, shares), y_NC, groups_N)
    slopes_C, offsets_C = np.transpose(list(map(_fit_sigmoid, ridge.held_out_NC.T, y_NC.T)))
    held_out_NC = _sigmoid(slopes_C * ridge.held_out_NC + offsets_C)
    thresholds_C = np.array(list(map(_threshold, held_out_NC.T, y_NC.sum(0))))

    ends = np.cumsum([z[view].shape[1] for view in shares])
    weights = np.split(slopes_C * ridge.weight_DC, ends[:-1])
    bias_C = slopes_C * ridge.bias_C + offsets_C
    probes = {
        view: Probe(share, scalers[view], share**0.5 * weight_DC, share * bias_C)
        for (view, share), weight_DC in zip(shares.items(), weights, strict=True)
    }
    return MultiLabelClassifier(probes, joint=True, thresholds_C=thresholds_C)


def average_precisions(y_NC: np.ndarray, scores_NC: np.ndarray) -> np.ndarray:
    """Return scikit-learn's average precision of each label, (C,); NaN for one that no video has."""
    from sklearn.metrics import average_precision_score  # not at the top: a prediction starts sooner

    columns = zip(y_NC.T, scores_NC.T, strict=True)
    return np.array([average_precision_score(y_N, s_N) if y_N.any() else np.nan for y_N, s_N in columns])


def _shares(z: Mapping[str, Rows], y_NC: np.ndarray, strata_N: np.ndarray, groups_N: np.ndarray) -> Shares:
    """Weight the views by how far each one's mAP on held-out places lies above chance."""
    rows = balanced_sample(strata_N, MAX_VIDEOS)
    sampled = {view: z_ND[rows] for view, z_ND in z.items()}
    y_NC = y_NC[rows]
    places_N = joined_by_place(sampled, strata_N[rows], groups_N[rows])
    noise = ACCURACY_SMOOTHING / np.sqrt(len(rows))
    weights = {}
    for view, z_ND in sampled.items():
        precisions_C = average_precisions(y_NC, _ridge(z_ND, y_NC, places_N).held_out_NC)
        above_chance = np.nanmean((precisions_C - y_NC.mean(0)).clip(0))
        weights[view] = float(above_chance + noise) ** WEIGHT_POWER
    return without_negligible({view: weight / sum(weights.values()) for view, weight in weights.items()})


def _ridge(x_ND: Rows, y_NC: np.ndarray, groups_N: np.ndarray) -> Ridge:
    """Regress on the indicators themselves."""
    # `fit_ridge` centres each row of its targets. An added label that no video has tells by how much.
    padded_NC = np.pad(y_NC.astype(float), [(0, 0), (0, 1)])
    centred = fit_ridge(x_ND, padded_NC, padded_NC.shape[1], groups_N)
    return Ridge(*(values[..., :-1] - values[..., -1:] for values in centred))


def _fit_sigmoid(scores_N: np.ndarray, y_N: np.ndarray) -> np.ndarray:
    """Return the slope and the offset of one label's logit. Platt's soft targets keep them finite."""
    from scipy.optimize import minimize

    positives = y_N.sum()
    targets_N = np.where(y_N, (positives + 1) / (positives + 2), 1 / (len(y_N) - positives + 2))
    inputs_N2 = np.column_stack([scores_N, np.ones(len(y_N))])

    def loss_and_gradient(parameters: np.ndarray) -> tuple[float, np.ndarray]:
        logits_N = inputs_N2 @ parameters
        loss = np.sum(np.logaddexp(0, logits_N) - targets_N * logits_N)
        return loss, (_sigmoid(logits_N) - targets_N) @ inputs_N2

    bounds = [(_MIN_SLOPE, None), (None, None)]
    return np.asarray(minimize(loss_and_gradient, [_MIN_SLOPE, 0.0], jac=True, bounds=bounds).x)


def _threshold(p_N: np.ndarray, positives: int) -> float:
    """Return the threshold that as many held-out videos reach as have the label.

    Precision and recall are then equal. The threshold of the best F1 would vary more with few videos.
    """
    descending = np.r_[1.0, np.sort(p_N)[::-1], 0.0]
    return float(descending[positives : positives + 2].mean())


def _sigmoid(logits: np.ndarray) -> np.ndarray:
    return np.asarray(np.exp(-np.logaddexp(0, -logits)))
