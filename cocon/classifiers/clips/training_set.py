"""Fits the default clip classifier: a calibrated ridge regression on the weighted views.

Every class counts the same in it, see :mod:`cocon.classifiers.clips.balance`.

Axes: N videos, of which the first L are labelled; D features; C classes.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Self

import numpy as np

from cocon.classifiers.clips.balance import at_full_size, balanced_targets
from cocon.classifiers.clips.calibration import inverse_temperature, label_factors, sharpened
from cocon.classifiers.clips.fitted import LinearEnsemble, Probe
from cocon.classifiers.clips.logistic import IMPOSSIBLE, softmax
from cocon.classifiers.clips.pruning import without_negligible, without_weak
from cocon.classifiers.clips.ridge import Ridge, fit_ridge, kernel_scores
from cocon.classifiers.clips.scaling import Scaler, lazy_weighted, with_heads
from cocon.classifiers.clips.self_training import (
    SelfTrainedFold,
    pseudo_labels,
    sample_of,
    self_trained_folds,
)
from cocon.classifiers.clips.weighting import HeldOut, Shares, spread_of, usable_groups
from cocon.config.schema.evaluation import ClassifierSwitches
from cocon.datasets.labelled_split import Split
from cocon.features.clips.rows import Rows
from cocon.features.clips.table import Features, in_all
from cocon.registry.views import by_origin


class TrainingSet:
    """The standardised training features of the ensemble ``weighted``.

    A video that lacks one of its own views is dropped. One that only lacks an observed view is kept.

    Args:
        features: the features of each view.
        labels: the class index of each video id, with at least two classes.
        groups: the group of each video id; a video without one stands alone.
        unlabelled: ids of videos to learn from by self-training; never test videos.
        switches: can ask for heads.
        scalers: those of the views, if they have been fitted on these videos already.
        teachers: the features of further views, which only help to give the pseudo-labels.

    Attributes:
        ids: the labelled videos.
        unlabelled: the unlabelled videos, or a sample of them.
        held_out: cross-validates on the labelled videos.
        shares: the weight of each view in the ensemble.

    Raises:
        DatasetError: features are not finite.
    """

    def __init__(
        self,
        features: Mapping[str, Features],
        labels: Mapping[str, int],
        groups: Mapping[str, str],
        unlabelled: Sequence[str] = (),
        switches: ClassifierSwitches | None = None,
        scalers: Mapping[str, Scaler] | None = None,
        teachers: Mapping[str, Features] | None = None,
    ) -> None:
        switches = switches or ClassifierSwitches()
        self.features = features
        self.ids = in_all(features, list(labels))
        self._teacher = None
        all_features = {**features, **(teachers or {})}
        taught_classes = {labels[video] for video in in_all(all_features, self.ids)}
        # Teachers that lack a class would give its videos to the others.
        if teachers and unlabelled and taught_classes == {labels[video] for video in self.ids}:
            self._teacher = TrainingSet(
                all_features,
                {video: labels[video] for video in self.ids},
                groups,
                in_all(features, unlabelled),
                switches,
            )
            self.unlabelled: list[str] = self._teacher.unlabelled
        else:
            self.unlabelled = sample_of(in_all(features, unlabelled), len(self.ids))
        x = {view: table.lazy_vectors([*self.ids, *self.unlabelled]) for view, table in features.items()}
        if scalers is None:
            plain = {view: Scaler.fit(x_ND) for view, x_ND in x.items()}
            scalers = with_heads(plain, x, switches.heads, switches.heads_seed)
        self._scalers = scalers
        self._z = {view: self._scalers[view].lazy_unit(x_ND) for view, x_ND in x.items()}
        self._labels_L = np.array([labels[video] for video in self.ids])
        names = [groups.get(video) or video for video in self.ids]
        groups_L = np.unique(names, return_inverse=True)[1]
        self._groups_L = usable_groups(self._labels_L, groups_L, balanced=True)
        # Unlabelled videos are held out with the labelled ones of their group. All others form one more.
        numbers = dict(zip(names, groups_L, strict=True))
        rest = self._groups_L.max() + 1
        self._groups_U = np.array(
            [numbers.get(groups.get(video, ""), rest) for video in self.unlabelled], int
        )
        self._has_few_labels = len(self.unlabelled) > len(self.ids)
        spreads = None
        if self._has_few_labels:
            spreads = {view: spread_of(z_ND[:]) for view, z_ND in self._z.items()}
        self.held_out = HeldOut(self._z, self._labels_L, self._groups_L, spreads, balanced=True)
        self.shares = self.shares_of(list(features))

    @classmethod
    def of(
        cls,
        split: Split,
        groups: Mapping[str, str],
        features: Mapping[str, Features],
        unlabelled: Sequence[str],
        switches: ClassifierSwitches | None = None,
        teachers: Mapping[str, Features] | None = None,
    ) -> Self:
        """Build the training set of a split. The other arguments are those of the class.

        Raises:
            DatasetError: too few of the split's videos or classes have all views.
        """
        split.available(set(in_all(features, [*split.train, *split.test])))
        return cls(features, split.train, groups, unlabelled, switches, teachers=teachers)

    def shares_of(self, views: Sequence[str]) -> Shares:
        """Return the weights in an ensemble of only these views."""
        return without_negligible(self.held_out.shares(views))

    def strong_shares(self) -> Shares:
        """Return the weights without the weak views, which would blur the distances between videos."""
        # Few labels cannot show that a view is useless; nor can suggested ones, which are no random sample.
        if self._has_few_labels:
            return self.shares
        return without_negligible(without_weak(self.held_out, list(self.features)))

    @cached_property
    def _teaching_kernel(self) -> np.ndarray:
        """The dot products of all videos in all views, those of the teachers included, (N, N)."""
        teacher = self._teacher or self
        known_MD = lazy_weighted(teacher._z, teacher.shares)[:]
        is_known_N = np.r_[np.isin(self.ids, teacher.ids), np.ones(len(self.unlabelled), bool)]
        x_ND = np.zeros((len(is_known_N), known_MD.shape[1]), known_MD.dtype)
        x_ND[is_known_N] = known_MD
        return x_ND @ x_ND.T

    @cached_property
    def _pseudo_labels(self) -> np.ndarray:
        """The soft labels that all views together give the unlabelled videos."""
        return pseudo_labels(self._teaching_kernel, self._labels_L)

    @cached_property
    def _self_trained_folds(self) -> list[SelfTrainedFold]:
        """The folds to calibrate on, if there are enough pseudo-labels to give a held-out label away."""
        if 2 * len(self.unlabelled) < len(self.ids):
            return []
        groups_N = np.r_[self._groups_L, self._groups_U]
        return list(self_trained_folds(self._teaching_kernel, self._labels_L, groups_N))

    def classifier(self, classes: int, shares: Mapping[str, float] | None = None) -> LinearEnsemble:
        """Fit a ridge regression on labels and pseudo-labels, and calibrate it on held-out groups.

        Args:
            classes: number of classes; one without a video gets the probability 0.
            shares: the weights of the views to use; by default :attr:`shares`.
        """
        shares = shares or self.shares
        probes, held_out_LC = self._fit(classes, shares)
        held_out = dict(zip(self.ids, held_out_LC, strict=True))
        return LinearEnsemble(probes, joint=True, held_out=held_out, separate=self._separate(classes, shares))

    def _separate(self, classes: int, shares: Mapping[str, float]) -> dict[str, Probe]:
        """Fit the views of each camera, tracker or sensor alone. Their logits add up to a weighted mean."""
        origins = by_origin(shares)
        if len(origins) == 1:
            return {}
        separate = {}
        for views in origins.values():
            total = sum(shares[view] for view in views)
            probes, _ = self._fit(classes, {view: shares[view] / total for view in views})
            for view, (_, scaler, weight_DC, bias_C, factors_C) in probes.items():
                separate[view] = Probe(shares[view], scaler, total * weight_DC, total * bias_C, factors_C)
        return separate

    def _fit(self, classes: int, shares: Mapping[str, float]) -> tuple[dict[str, Probe], np.ndarray]:
        """Return the layers of one regression on these views, and its held-out probabilities, (L, C)."""
        labels_L = self._labels_L
        labelled_count = len(self.ids)
        targets_NC = np.zeros((labelled_count + len(self.unlabelled), classes))
        targets_NC[np.arange(labelled_count), labels_L] = 1
        if self.unlabelled:
            targets_NC[labelled_count:, np.unique(labels_L)] = self._pseudo_labels
        targets_NC = balanced_targets(targets_NC)
        x_ND = lazy_weighted(self._z, shares)
        ridge = self._ridge(x_ND, targets_NC)

        absent_C = np.where(np.bincount(labels_L, minlength=classes), 0, IMPOSSIBLE)
        scores_LC = ridge.held_out_NC + absent_C
        scale = inverse_temperature(scores_LC, labels_L)
        factors_C = label_factors(scale * scores_LC, labels_L)
        logits_LC = sharpened(scale * scores_LC, factors_C[None])

        # Split the regression into one linear layer per view.
        ends = np.cumsum([self._z[view].shape[1] for view in shares])
        weights = np.split(ridge.weight_DC, ends[:-1])
        bias_C = scale * (ridge.bias_C + absent_C)
        probes = {
            view: Probe(share, self._scalers[view], scale * share**0.5 * weight_DC, share * bias_C, factors_C)
            for (view, share), weight_DC in zip(shares.items(), weights, strict=True)
        }
        return probes, softmax(logits_LC).astype(np.float32)

    def _ridge(self, x_ND: Rows, targets_NC: np.ndarray) -> Ridge:
        """Fit the regression, with held-out scores of the labelled videos alone."""
        classes = targets_NC.shape[1]
        labelled_count = len(self.ids)
        groups_N = np.r_[self._groups_L, self._groups_U]
        # The regression centres its targets. The score of an added class without videos tells by how much.
        ridge = fit_ridge(x_ND, np.pad(targets_NC, [(0, 0), (0, 1)]), classes + 1, groups_N)
        scores_LC = ridge.held_out_NC[:labelled_count, :-1] - ridge.held_out_NC[:labelled_count, -1:]
        if self._self_trained_folds:
            x_ND = x_ND[:]  # self-training is limited to a few thousand videos
            kernel_NN = x_ND @ x_ND.T
            for held_out, fitted, targets_RK in self._self_trained_folds:
                scores_NK = kernel_scores(kernel_NN, fitted, targets_RK, targets_RK.shape[1])
                scores_LC[np.ix_(held_out, np.unique(self._labels_L))] = scores_NK[held_out]
        else:
            scores_LC = at_full_size(scores_LC, self._labels_L, self._groups_L)
        return Ridge(ridge.weight_DC[:, :-1], ridge.bias_C[:-1], scores_LC)


def training_weights(
    features: Mapping[str, Features], labels: Mapping[str, int], groups: Mapping[str, str]
) -> dict[str, float]:
    """Return the weights of the views for retrieval, or equal ones if there are fewer than two classes.

    Every clip counts the same, and weak views are left out. The arguments are those of :class:`TrainingSet`.
    """
    ids = in_all(features, list(labels))
    labels_N = np.array([labels[video] for video in ids])
    if len(set(labels_N)) < 2:
        return dict.fromkeys(features, 1 / len(features))
    groups_N = np.unique([groups.get(video) or video for video in ids], return_inverse=True)[1]
    x = {view: table.lazy_vectors(ids) for view, table in features.items()}
    z = {view: Scaler.fit(x_ND).lazy_unit(x_ND) for view, x_ND in x.items()}
    return without_weak(HeldOut(z, labels_N, usable_groups(labels_N, groups_N)), list(features))
