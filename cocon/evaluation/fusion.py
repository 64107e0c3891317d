"""The fitted ensemble of views: a classifier and a similarity, as evaluations and models use them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple, Self

import numpy as np

from cocon.classifiers.clips.logistic import IMPOSSIBLE, fit_logistic, softmax
from cocon.classifiers.clips.ridge import fit_ridge
from cocon.classifiers.clips.scaling import Scaler, concatenate_weighted
from cocon.classifiers.clips.self_training import pseudo_labels, sample_of
from cocon.classifiers.clips.weighting import HeldOut, usable_groups
from cocon.config.schema import Linear, Retrieval, Section
from cocon.datasets.labelled_split import Split
from cocon.evaluation.ensemble import best_views, folds_of
from cocon.evaluation.metrics import Task
from cocon.evaluation.retrieval import fit_scaler, ranked
from cocon.evaluation.scores import ClassScores, Scores
from cocon.features.clips.table import Features
from cocon.registry.views import ENSEMBLE

ByView = Mapping[str, np.ndarray]
#: that calibration chooses from; scores of ridge regression lie between about 0 and 1
_INVERSE_TEMPERATURES = np.geomspace(0.5, 60, 97)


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


def fit_classifier(
    features: Mapping[str, Features],
    labels: Mapping[str, int],
    classes: int,
    groups: Mapping[str, str],
    method: str,
    weights: Mapping[str, float],
    settings: Linear,
) -> LinearEnsemble:
    """Fit the ensemble of the linear probe on the labelled videos that every view has.

    Args:
        features: by view.
        labels: class number by id; of two classes or more.
        classes: number of classes; one without a video gets the probability 0.
        groups: by id; without one, a video is a group of its own.
        method: ``evaluation.ensemble_views``. ``weighted`` is ridge regression on the joined views, with a
            softmax that is calibrated on held-out groups; else a logistic regression per view.
        weights: by view; a view that is not named has 1. Not read with ``weighted``.
        settings: of the logistic regressions.

    Raises:
        DatasetError: features are not finite.
    """
    if method == "weighted":
        return TrainingSet(features, labels, groups).classifier(classes)
    split = Split("", tuple(map(str, range(classes))), labels, {})
    shares = _fixed_shares("linear", split, groups, features, method, weights, settings)

    def fitted(train: Mapping[str, int]) -> LinearEnsemble:
        probes = {}
        for view, share in shares.items():
            ids = [video for video in train if video in features[view].rows]
            x_ND, labels_N = features[view].vectors(ids), [train[video] for video in ids]
            probes[view] = Probe(share, *fit_logistic(x_ND, labels_N, classes, settings))
        return LinearEnsemble(probes, joint=False)

    held_out: dict[str, np.ndarray] = {}
    for fold in folds_of(split, groups, features):
        x = {view: features[view].vectors(list(fold.test)) for view in shares}
        held_out |= zip(fold.test, fitted(fold.train).probabilities(x), strict=True)
    return LinearEnsemble(fitted(labels).probes, False, held_out)


def fit_similarity(
    features: Mapping[str, Features],
    ids: Sequence[str],
    labels: Mapping[str, int],
    groups: Mapping[str, str],
    method: str,
    weights: Mapping[str, float],
    settings: Retrieval,
) -> Similarity:
    """Fit the ensemble of retrieval; arguments and errors as of :func:`fit_classifier`.

    ``ids`` are the gallery, on which features are standardised. ``labels`` may be empty: then no weights are
    learned.
    """
    ids = _in_all(features, ids)
    if method == "weighted":
        shares = training_weights(features, labels, groups)
    else:
        split = Split("", tuple(map(str, range(max(labels.values(), default=0) + 1))), labels, {})
        shares = _fixed_shares("retrieval", split, groups, features, method, weights, settings)
    return Similarity(
        {view: (share, fit_scaler(features[view], ids, settings)) for view, share in shares.items()}
    )


def fuse_weighted(
    task: Task,
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    settings: Section,
    unlabelled: Sequence[str] = (),
    keep_views: bool = False,
) -> tuple[Scores, dict[str, float]]:
    """The scores of a split's test videos with weights that are learned on its training videos, and these.

    The classifier learns from the ``unlabelled`` videos too, and can ``keep_views``; retrieval does neither.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    if not isinstance(settings, Retrieval):
        training = TrainingSet.of(split, groups, features, unlabelled, keep_views)
        return training.tested(task, split), training.shares
    train, test = split.available(set(_in_all(features, [*split.train, *split.test])))
    x_train, x_test = (
        {view: table.vectors(ids) for view, table in features.items()} for ids in (train, test)
    )
    similarity = fit_similarity(features, train, split.train, groups, "weighted", {}, settings)
    rows = similarity.embed(x_test), similarity.embed(x_train)
    return ranked(task, split, test, train, *rows, settings), similarity.weights


def training_weights(
    features: Mapping[str, Features], labels: Mapping[str, int], groups: Mapping[str, str]
) -> dict[str, float]:
    """The shares of the views that ``weighted`` learns; equal ones without videos of two classes."""
    if len({labels[video] for video in _in_all(features, list(labels))}) < 2:
        return dict.fromkeys(features, 1 / len(features))
    return TrainingSet(features, labels, groups).shares


class TrainingSet:
    """The videos that ``weighted`` learns from: those of them that every view has.

    Args:
        features: by view.
        labels: class number by id; of two classes or more.
        groups: by id; without one, a video is a group of its own.
        unlabelled: ids of videos to learn from by self-training; never test videos.
        keep_views: whether weak views stay.

    Attributes:
        ids: the labelled videos.
        unlabelled: the others, or a sample of them.
        held_out: cross-validates on the labelled videos.
        shares: of the views in the ensemble of all.

    Raises:
        DatasetError: features are not finite.
    """

    def __init__(
        self,
        features: Mapping[str, Features],
        labels: Mapping[str, int],
        groups: Mapping[str, str],
        unlabelled: Sequence[str] = (),
        keep_views: bool = False,
    ) -> None:
        self.features, self.ids = features, _in_all(features, list(labels))
        self.unlabelled = sample_of(_in_all(features, unlabelled), len(self.ids))
        x = {view: table.vectors([*self.ids, *self.unlabelled]) for view, table in features.items()}
        self._scalers = {view: Scaler.fit(x_ND) for view, x_ND in x.items()}
        self._z = {view: self._scalers[view].unit(x_ND) for view, x_ND in x.items()}
        self._labels_L = np.array([labels[video] for video in self.ids])
        groups_L = np.unique([groups.get(video) or video for video in self.ids], return_inverse=True)[1]
        self._groups_L = usable_groups(self._labels_L, groups_L)
        z = {view: z_ND[: len(self.ids)] for view, z_ND in self._z.items()}
        few = len(self.unlabelled) > len(self.ids)
        self.held_out = HeldOut(z, self._labels_L, self._groups_L, few, keep_views)
        self.shares = self.held_out.shares(z)

    @classmethod
    def of(
        cls,
        split: Split,
        groups: Mapping[str, str],
        features: Mapping[str, Features],
        unlabelled: Sequence[str],
        keep_views: bool = False,
    ) -> Self:
        """That of a split; raises DatasetError if too few of its videos or classes are in all views."""
        split.available(set(_in_all(features, [*split.train, *split.test])))
        return cls(features, split.train, groups, unlabelled, keep_views)

    @cached_property
    def _pseudo_labels(self) -> np.ndarray:
        """The soft labels that all views together give the unlabelled videos."""
        x_ND = concatenate_weighted(self._z, self.shares)
        return pseudo_labels(x_ND @ x_ND.T, self._labels_L)

    def classifier(self, classes: int, shares: Mapping[str, float] | None = None) -> LinearEnsemble:
        """Ridge regression on labels and pseudo-labels, with a softmax calibrated on held-out groups.

        Args:
            classes: number of classes; one without a video gets the probability 0.
            shares: of the views that it reads; None: :attr:`shares`.
        """
        shares, labels_L, count = shares or self.shares, self._labels_L, len(self.ids)
        targets_NC = np.zeros((count + len(self.unlabelled), classes))
        targets_NC[np.arange(count), labels_L] = 1
        if self.unlabelled:
            targets_NC[count:, np.unique(labels_L)] = self._pseudo_labels
        groups_N = np.r_[self._groups_L, np.full(len(self.unlabelled), self._groups_L.max() + 1)]
        ridge = fit_ridge(concatenate_weighted(self._z, shares), targets_NC, classes, groups_N)
        absent_C = np.where(np.bincount(labels_L, minlength=classes), 0, IMPOSSIBLE)
        scores_LC = ridge.held_out_NC[:count] + absent_C
        scale = _calibrated(scores_LC, labels_L)
        ends = np.cumsum([self._z[view].shape[1] for view in shares])
        weights, bias_C = np.split(ridge.weight_DC, ends[:-1]), scale * (ridge.bias_C + absent_C)
        probes = {
            view: Probe(share, self._scalers[view], scale * share**0.5 * weight_DC, share * bias_C)
            for (view, share), weight_DC in zip(shares.items(), weights, strict=True)
        }
        held_out_LC = softmax(scale * scores_LC).astype(np.float32)
        return LinearEnsemble(probes, True, dict(zip(self.ids, held_out_LC, strict=True)))

    def tested(self, task: Task, split: Split, shares: Mapping[str, float] | None = None) -> ClassScores:
        """The scores of a split's test videos by :meth:`classifier`."""
        classifier, test = (
            self.classifier(len(split.classes), shares),
            _in_all(self.features, list(split.test)),
        )
        x = {view: self.features[view].vectors(test) for view in classifier.weights}
        return ClassScores.of(task, split, test, classifier.probabilities(x))


def _calibrated(scores_NC: np.ndarray, labels_N: np.ndarray) -> float:
    """The inverse temperature of least cross-entropy (Guo et al. 2017, arXiv 1706.04599).

    Targets are smoothed as by Platt (1999): a few videos that are all right do not justify certainty.
    """
    step = -(-len(labels_N) // 5000)
    scores_NC, labels_N = scores_NC[::step], labels_N[::step]
    rows, smoothing = np.arange(len(labels_N)), 1 / (len(labels_N) + 2)
    rival_N = np.where(np.arange(scores_NC.shape[1]) == labels_N[:, None], -np.inf, scores_NC).argmax(1)

    def cross_entropy(scale: float) -> float:
        log_NC = np.log(np.maximum(softmax(scale * scores_NC), 1e-30))
        return -float(((1 - smoothing) * log_NC[rows, labels_N] + smoothing * log_NC[rows, rival_N]).mean())

    return float(min(_INVERSE_TEMPERATURES, key=cross_entropy))


def _fixed_shares(
    protocol: str,
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    method: str,
    weights: Mapping[str, float],
    settings: Linear | Retrieval,
) -> dict[str, float]:
    """The given weights, of all views or of the best subset, as shares."""
    weights = {view: weights.get(view, 1.0) for view in features}
    views = [view for view in features if weights[view] > 0]
    if method == "best" and len(features) > 1 and split.train:
        task = Task("", next(iter(features.values())).pretraining, ENSEMBLE, protocol, "", 0)
        views = best_views(protocol, task, split, groups, features, weights, settings)
    return {view: weights[view] / sum(weights[each] for each in views) for view in views}


def _in_all(features: Mapping[str, Features], ids: Sequence[str]) -> list[str]:
    return [video for video in ids if all(video in table.rows for table in features.values())]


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
