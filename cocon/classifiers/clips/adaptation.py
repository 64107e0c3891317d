"""Adapts a fitted classifier to the clips of another camera, without the clips that it was trained on.

1. The features are centred on the new clips: :mod:`cocon.classifiers.clips.domain_shift`.
2. The farther they have moved, the more a pretrained video model counts, since it knows many cameras.
3. If some clips have labels, a ridge regression corrects the scores towards these.
4. Another one learns the resulting soft labels, so that similar clips get the same class.

All four fold into the scalers and the linear layers. The constants were chosen on twelve pairs of places,
from UR Fall, the FIR Image Action Dataset, UT-Interaction, JHMDB, the demo and Hockey Fights.

Axes: N clips, of which L are labelled; D features; C classes.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from cocon.classifiers.clips.domain_shift import (
    class_directions,
    largest_shift,
    matching_weights,
    recentred,
    relative_variance,
)
from cocon.classifiers.clips.fitted import ByView, LinearEnsemble, Probe
from cocon.classifiers.clips.novelty import Novelty
from cocon.classifiers.clips.scaling import lacks_view
from cocon.classifiers.clips.self_training import with_frequencies
from cocon.errors import DatasetError
from cocon.text.words import counted, listed

#: The class index of a clip without a label.
UNLABELLED = -1

#: Unless every class has a label, it takes so many clips in all, and so many per class.
_MIN_CLIPS = 8
_MIN_CLIPS_PER_CLASS = 2
#: If a larger share of the clips is unfamiliar, the place is new, even if a class could explain its shift.
_UNFAMILIAR_AT_HOME = 0.8
#: Clips that have less than this share of the training's variance all show the same.
_MIN_VARIANCE = 0.1
#: A view with less is constant, as the poses are if nobody is found.
_CONSTANT = 1e-3
#: After a shift of 1 or more, this view counts so many times. With a small shift that would do harm.
_ROBUST_VIEW = "xclip"
_ROBUST_FACTOR = 10.0
#: This share of the clips' mean score is put down to their classes, and survives the centring.
_KEPT_MEAN = 0.25
#: The weight of the former scores against a label, and the ridge penalty of the correction.
_PRIOR_WEIGHT = 0.7
_LABEL_PENALTY = 0.1
#: In a place that has not changed, a wrong answer's logits are corrected by so much.
_CORRECTION_AT_HOME = 4.0
_SELF_TRAINING_ROUNDS = 4
_SELF_TRAINING_PENALTY = 1.0
#: The weight of the self-trained scores against the former ones. So many clips per class give half of it.
_SELF_TRAINING_WEIGHT = 3.0
_CLIPS_FOR_HALF_WEIGHT = 6
#: The deviation of the adapted logits. With it, scores match the accuracy on average, but not in one place.
_LOGIT_DEVIATION = 1.5


class Adapted(NamedTuple):
    """The result of :func:`adapt_classifiers`.

    Attributes:
        classifiers: in the order of the given ones.
        is_new_place: if not, the classifiers have only been corrected by the labels, if there are any.
    """

    classifiers: list[LinearEnsemble]
    is_new_place: bool


def adapt_classifiers(
    classifiers: Sequence[LinearEnsemble],
    novelty: Novelty,
    x: ByView,
    labels_N: np.ndarray,
    classes: Sequence[str],
) -> Adapted:
    """Adapt the classifiers of one model to some clips.

    Args:
        classifiers: the main one first. It decides whether the place is new, and teaches the others.
        novelty: the main classifier's test for unfamiliar clips.
        x: the features (N, D) by view. An observed view may be left out, or have rows of NaN.
        labels_N: class indices, or :data:`UNLABELLED`.
        classes: the names of the classes.

    Raises:
        DatasetError: the clips are too few, or too much alike. The hint says what to film or label.
    """
    check_enough_clips(labels_N, classes)
    probes = _probes_for(classifiers[0], x)
    weights_N = matching_weights(probes, x)
    shift = largest_shift(probes, x, weights_N)
    if shift.excess <= 0 and novelty.is_unfamiliar(x).mean() <= _UNFAMILIAR_AT_HOME:
        corrected = [_corrected_at_home(classifier, x, labels_N) for classifier in classifiers]
        return Adapted(corrected, is_new_place=False)

    _check_variety(probes, x, labels_N, classes)
    adapted = []
    targets_NC = None
    for classifier in classifiers:
        layers = _recentred_layers(_probes_for(classifier, x), x, weights_N, shift.size)
        _learn_labels(layers, labels_N, weights_N)
        targets_NC = _self_train(layers, labels_N, weights_N, targets_NC)
        adapted.append(LinearEnsemble(layers.probes, joint=True))
    return Adapted(adapted, is_new_place=True)


def check_enough_clips(labels_N: np.ndarray, classes: Sequence[str]) -> None:
    """Raise DatasetError if clips with these labels cannot tell a camera's shift from their classes."""
    lacking = [name for index, name in enumerate(classes) if index not in labels_N]
    if UNLABELLED not in labels_N and 2 * len(lacking) >= len(classes):
        raise DatasetError(
            f"no clip shows {listed(lacking, 5)}, so the model could not tell the camera from the classes",
            "film each class there at least once, even if it is acted, and add these clips",
        )
    needed = max(_MIN_CLIPS, _MIN_CLIPS_PER_CLASS * len(classes))
    if lacking and len(labels_N) < needed:
        raise DatasetError(
            f"the footage gives only {counted(len(labels_N), 'clip')}, and adapting takes {needed} or more",
            "film more, with every class in it; or put a clip of each class into a folder of that name",
        )


def _check_variety(
    probes: Mapping[str, Probe], x: ByView, labels_N: np.ndarray, classes: Sequence[str]
) -> None:
    """Raise DatasetError if the clips all show the same, unless their labels say otherwise."""
    variances = [relative_variance(probe.scaler, x[view]) for view, probe in probes.items()]
    has_all_labels = np.isin(np.arange(len(classes)), labels_N).all()
    if max(variances) < _CONSTANT or (np.median(variances) < _MIN_VARIANCE and not has_all_labels):
        raise DatasetError(
            "the clips hardly differ from each other, as if they showed an empty room or a single class",
            f"film each of {listed(classes, 5)} there, and put these clips into folders of those names",
        )


def _probes_for(classifier: LinearEnsemble, x: ByView) -> dict[str, Probe]:
    """Return the layers of the views that at least two clips have, with shares that add up to 1."""
    views = [view for view in classifier.probes if view in x and (~lacks_view(x[view])).sum() > 1]
    if not views:
        raise DatasetError(f"the clips lack the views {listed(classifier.probes)}", "give them with --view")
    is_complete = len(views) == len(classifier.probes)
    probes = classifier.probes if is_complete else classifier.separate or classifier.probes
    total = sum(probes[view].share for view in views)
    return {view: probes[view]._replace(share=probes[view].share / total) for view in views}


class _Layers:
    """The linear layers of a joint classifier while they change, with the new clips as they see them."""

    def __init__(self, probes: Mapping[str, Probe], x: ByView) -> None:
        self.probes = dict(probes)
        self._z = {view: probe.scaler.unit(x[view]) for view, probe in probes.items() if view in x}
        self.kernel_NN = np.asarray(
            sum(probes[view].share * (z_ND @ z_ND.T) for view, z_ND in self._z.items())
        )

    def scores(self) -> np.ndarray:
        """Return the logits of the clips without the bias, (N, C)."""
        return np.asarray(sum(z_ND @ self.probes[view].weight_DC for view, z_ND in self._z.items()))

    def multiply(self, factor: float) -> None:
        """Multiply all logits."""
        for view, probe in self.probes.items():
            self.probes[view] = probe._replace(
                weight_DC=factor * probe.weight_DC, bias_C=factor * probe.bias_C
            )

    def add_regression(self, rows_L: np.ndarray, targets_LC: np.ndarray, penalties_L: np.ndarray) -> None:
        """Fit a ridge regression without a bias on some clips, and add it to the layers."""
        kernel_LL = self.kernel_NN[np.ix_(rows_L, rows_L)] + np.diag(penalties_L)
        dual_LC = np.linalg.solve(kernel_LL, targets_LC).astype(np.float32)
        for view, z_ND in self._z.items():
            probe = self.probes[view]
            change_DC = probe.share * (z_ND[rows_L].T @ dual_LC)
            self.probes[view] = probe._replace(weight_DC=probe.weight_DC + change_DC)


def _recentred_layers(probes: Mapping[str, Probe], x: ByView, weights_N: np.ndarray, shift: float) -> _Layers:
    """Return layers that are centred on the new clips, and whose scores have a deviation of 1."""
    new_probes = {}
    for view, probe in probes.items():
        scaler = recentred(probe.scaler, x[view], weights_N)
        if relative_variance(probe.scaler, x[view]) < _CONSTANT:
            scaler = scaler._replace(scale_D=np.zeros_like(scaler.scale_D))
        importance = probe.share
        if view == _ROBUST_VIEW:
            importance *= 1 + (_ROBUST_FACTOR - 1) * float(np.clip(shift, 0, 1)) ** 2
        weight_DC = class_directions(probe)
        weight_DC *= importance / _deviation(scaler.unit(x[view]) @ weight_DC, weights_N)
        uncentred_ND = scaler._replace(mean_D=probe.scaler.mean_D).unit(x[view])
        bias_C = _KEPT_MEAN * weights_N @ (uncentred_ND @ weight_DC)
        new_probes[view] = Probe(probe.share, scaler, weight_DC, bias_C)
    layers = _Layers(new_probes, x)
    layers.multiply(1 / _deviation(layers.scores(), weights_N))
    return layers


def _learn_labels(layers: _Layers, labels_N: np.ndarray, weights_N: np.ndarray) -> None:
    """Correct the scores towards the labels. They keep their deviation of 1."""
    rows_L = np.flatnonzero(labels_N != UNLABELLED)
    if not len(rows_L):
        return
    layers.multiply(_PRIOR_WEIGHT)
    scores_LC = layers.scores()[rows_L]
    class_count = scores_LC.shape[1]
    targets_LC = np.eye(class_count)[labels_N[rows_L]] - 1 / class_count
    errors_LC = targets_LC / targets_LC.std() - scores_LC
    layers.add_regression(rows_L, errors_LC, _penalties(_LABEL_PENALTY, labels_N[rows_L]))
    layers.multiply(1 / _deviation(layers.scores(), weights_N))


def _self_train(
    layers: _Layers, labels_N: np.ndarray, weights_N: np.ndarray, taught_NC: np.ndarray | None
) -> np.ndarray:
    """Add a regression on soft labels to the layers, and return its targets, (N, C).

    The targets are those that another classifier has found, ``taught_NC``, or else come from these layers.
    """
    first_NC = layers.scores()
    clip_count, class_count = first_NC.shape
    weight = _SELF_TRAINING_WEIGHT * clip_count / (clip_count + _CLIPS_FOR_HALF_WEIGHT * class_count)
    penalties_N = _penalties(_SELF_TRAINING_PENALTY, labels_N)
    inverse_NN = np.linalg.inv(layers.kernel_NN + np.diag(penalties_N))
    scores_NC = first_NC
    for _ in range(_SELF_TRAINING_ROUNDS):
        targets_NC = (
            weight * _soft_targets(scores_NC, labels_N, weights_N) if taught_NC is None else taught_NC
        )
        # No clip is scored with its own soft label, so a wrong one can be taken back.
        leave_one_out_NC = targets_NC - inverse_NN @ targets_NC / inverse_NN.diagonal()[:, None]
        scores_NC = first_NC + leave_one_out_NC
    layers.add_regression(np.arange(clip_count), targets_NC, penalties_N)
    layers.multiply(_LOGIT_DEVIATION / _deviation(scores_NC, weights_N))
    return targets_NC


def _soft_targets(scores_NC: np.ndarray, labels_N: np.ndarray, weights_N: np.ndarray) -> np.ndarray:
    """Return the clips' labels, and soft ones for the others, centred and with a deviation of 1."""
    class_count = scores_NC.shape[1]
    equal_C = np.full(class_count, 1 / class_count)
    soft_NC = with_frequencies(scores_NC, equal_C, weights_N)
    is_labelled_N = labels_N != UNLABELLED
    soft_NC[is_labelled_N] = np.eye(class_count)[labels_N[is_labelled_N]]
    targets_NC = soft_NC - equal_C
    return np.asarray(targets_NC / _deviation(targets_NC, weights_N))


def _corrected_at_home(classifier: LinearEnsemble, x: ByView, labels_N: np.ndarray) -> LinearEnsemble:
    """Return a classifier that has learned from its errors on the labelled clips, and nothing else."""
    rows_L = np.flatnonzero(labels_N != UNLABELLED)
    if not len(rows_L) or not classifier.joint:
        return classifier
    p_LC = classifier.probabilities(x)[rows_L]
    errors_LC = np.eye(p_LC.shape[1])[labels_N[rows_L]] - p_LC
    layers = _Layers(classifier.probes, x)
    layers.add_regression(
        rows_L, _CORRECTION_AT_HOME * errors_LC, _penalties(_LABEL_PENALTY, labels_N[rows_L])
    )
    return replace(classifier, probes=layers.probes)


def _penalties(penalty: float, labels_N: np.ndarray) -> np.ndarray:
    """Return a ridge penalty for each clip, (N,), under which the labels of every class count the same."""
    penalties_N = np.full(len(labels_N), penalty)
    is_labelled_N = labels_N != UNLABELLED
    if is_labelled_N.any():
        labels_L = labels_N[is_labelled_N]
        class_sizes_L = np.bincount(labels_L)[labels_L]
        penalties_N[is_labelled_N] *= class_sizes_L / class_sizes_L.min()
    return penalties_N


def _deviation(scores_NC: np.ndarray, weights_N: np.ndarray) -> float:
    """Return the weighted root mean square of some scores, or 1 if they are all 0."""
    return float(np.sqrt(weights_N @ np.square(scores_NC).mean(1))) or 1.0
