"""Audits the labels by held-out predictions: likely errors, and whether more labels would help."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import cast

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.config.schema import Linear
from cocon.datasets.labelled_split import Split
from cocon.evaluation.audit import Audit, LabelIssue
from cocon.evaluation.fusion import fit_classifier
from cocon.evaluation.learning_curve import learning_curve
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features, in_all

#: The classifier is fitted on at most this many videos.
_MOST_VIDEOS = 5000
#: Labels are doubted only if wrong ones raise the log-likelihood of all labels by this much.
_EVIDENCE = 1.0
#: Or if a label's margin lies this many robust standard deviations below the median one.
_OUTLIER = 5
#: The candidates for the share of wrong labels, and for the power that sharpens the probabilities.
_SHARES = np.r_[0, np.geomspace(0.002, 0.3, 20)]
_POWERS = np.geomspace(0.5, 8, 25)
#: Fewer training videos do not show a class's variety, so one of twice its size cannot dispute its labels.
_FEWEST_TO_DISPUTE = 10
#: A classifier stands in for the model only if it is fitted on this share of the model's training videos.
_NEARLY_ALL = 0.8


def check_labels(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    settings: EnsembleSettings,
    unlabelled: Sequence[str] = (),
) -> Audit:
    """Return an audit of the labels alone: likely errors and the learning curve.

    The curve is left out if the model learns from many more videos, labelled or not. It would describe
    a weaker classifier, and labels that were chosen among many videos are no random sample either.

    Args:
        split: the labelled videos.
        groups: the group of each video id.
        features: the features of each view.
        settings: how the views are combined.
        unlabelled: the ids of the split's other training videos.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    known_ids = set(in_all(features, [*split.train, *split.test, *unlabelled]))
    train, test = split.available(known_ids)
    listed = len(split.train)
    kept = balanced_sample(np.array([split.train[video] for video in train]), _MOST_VIDEOS)
    split = replace(
        split,
        train={train[row]: split.train[train[row]] for row in kept},
        test={video: split.test[video] for video in test},
    )
    probabilities, classifier = held_out_probabilities(split, groups, features, settings)
    audit = Audit({}, label_issues(split, probabilities), training_videos=(len(classifier.held_out), listed))
    learned = len(train) + len(known_ids.intersection(unlabelled))
    if len(classifier.held_out) < _NEARLY_ALL * learned:
        return audit
    if not classifier.joint:  # the curve is that of a ridge regression
        return audit
    curve = learning_curve(split, groups, features, classifier)
    return replace(audit, learning_curve=curve.points, more_labels_help=curve.is_rising)


def held_out_probabilities(
    split: Split, groups: Mapping[str, str], features: Mapping[str, Features], settings: EnsembleSettings
) -> tuple[dict[str, np.ndarray], LinearEnsemble]:
    """Return the held-out probabilities (C,) of a split's videos by id, and the fitted classifier.

    Training videos are judged by fits without their group, test videos by the fit on the training videos.
    The arguments are those of :func:`check_labels`, but every video must have all views.
    """
    test = list(split.test)
    classifier = fit_classifier(
        features,
        split.train,
        len(split.classes),
        groups,
        settings.ensemble_views,
        settings.ensemble,
        cast(Linear, settings.of("linear")),
        settings,
    )
    tested_NC = classifier.probabilities_of(features, test)
    known = set(split.train.values())  # a class without training videos is never predicted
    tested = {video: row for video, row in zip(test, tested_NC, strict=True) if split.test[video] in known}
    return {**classifier.held_out, **tested}, classifier


def label_issues(split: Split, probabilities: Mapping[str, np.ndarray]) -> list[LabelIssue]:
    """Return the videos whose label is probably wrong, the clearest first.

    ``probabilities`` are the held-out ones (C,) of each video.
    """
    labels = {**split.train, **split.test}
    sizes = Counter(split.train.values())
    videos = [
        video
        for video, row_C in probabilities.items()
        if sizes[labels[video]] >= min(_FEWEST_TO_DISPUTE, sizes[int(row_C.argmax())] / 2)
    ]
    if not videos:
        return []
    p_NC = np.array([probabilities[video] for video in videos], float)
    labels_N = np.array([labels[video] for video in videos])
    issues = []
    for row in np.flatnonzero(_are_swapped(p_NC, labels_N) | _are_outliers(p_NC, labels_N)):
        label, predicted = labels_N[row], p_NC[row].argmax()
        given = (split.classes[label], float(p_NC[row, label]))
        issues.append(LabelIssue(videos[row], *given, split.classes[predicted], float(p_NC[row, predicted])))
    return sorted(issues, key=lambda issue: issue.given_score - issue.predicted_score)


def _are_swapped(p_NC: np.ndarray, labels_N: np.ndarray) -> np.ndarray:
    """Return whether each label is more likely wrong than right, (N,), if there is evidence of several.

    A classifier's own mistakes look like wrong labels one by one, but it mostly gives the true class some
    probability. So the labels are modelled as drawn from the probabilities, with a share of them then swapped
    for any other class, and a likelihood-ratio test compares the best share with none. The probabilities are
    sharpened along with it, since wrong labels have flattened their calibration.
    """
    relative_NC = p_NC / p_NC.max(1, keepdims=True)
    given_N = relative_NC[np.arange(len(labels_N)), labels_N]
    given_PN = np.array([given_N**power / (relative_NC**power).sum(1) for power in _POWERS]).clip(1e-300)
    shares_S11 = _SHARES[:, None, None]
    swapped_SPN = shares_S11 * (1 - given_PN) / (p_NC.shape[1] - 1)
    likelihoods_SPN = swapped_SPN + (1 - shares_S11) * given_PN
    fits_SP = np.log(likelihoods_SPN).sum(2)
    best = np.unravel_index(fits_SP.argmax(), fits_SP.shape)
    swapped_N = swapped_SPN[best] > likelihoods_SPN[best] / 2
    # Most sets have one clip that the classifier gets badly wrong.
    is_evident = fits_SP[best] - fits_SP[0].max() > _EVIDENCE and swapped_N.sum() > 1
    return np.asarray(swapped_N & is_evident)


def _are_outliers(p_NC: np.ndarray, labels_N: np.ndarray) -> np.ndarray:
    """Return whether each label is contradicted although nearly all others are clear, (N,)."""
    log_NC = np.log(p_NC.clip(1e-30))
    is_label_NC = labels_N[:, None] == np.arange(p_NC.shape[1])
    margins_N = log_NC[is_label_NC] - np.where(is_label_NC, -np.inf, log_NC).max(1)
    below_N = np.median(margins_N) - margins_N
    deviation = 1.4826 * np.median(np.abs(below_N))  # that of a normal distribution with this median
    return np.asarray((margins_N < 0) & (below_N > _OUTLIER * deviation))
