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
#: A label is disputed only if another class has at least this probability.
_CONFIDENT = 0.7
#: Its own probability must also be below this fraction of the mean in its class.
_DOUBTED = 0.2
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
    """Return the videos whose held-out probabilities clearly favour another class, the clearest first.

    As in confident learning (Northcutt et al. 2021, arXiv 1911.00068), a label's probability is compared with
    the mean of its class: the labels of a class that is rare or hard to recognise are not all suspected.
    """
    labels = {**split.train, **split.test}
    given = {video: float(row_C[labels[video]]) for video, row_C in probabilities.items()}
    labels_N = np.array([labels[video] for video in given], int)
    usual_C = np.bincount(labels_N, list(given.values())) / np.maximum(np.bincount(labels_N), 1)
    sizes = Counter(split.train.values())
    issues = []
    for video, row_C in probabilities.items():
        label = labels[video]
        if sizes[label] < min(_FEWEST_TO_DISPUTE, sizes[int(row_C.argmax())] / 2):
            continue
        if row_C.max() >= _CONFIDENT and given[video] < _DOUBTED * usual_C[label]:
            predicted = split.classes[row_C.argmax()]
            issues.append(
                LabelIssue(video, split.classes[label], given[video], predicted, float(row_C.max()))
            )
    return sorted(issues, key=lambda issue: issue.given_score - issue.predicted_score)
