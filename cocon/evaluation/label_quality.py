"""Finds likely label errors and computes a learning curve, both from held-out predictions."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import compress
from statistics import mean
from typing import cast

import numpy as np

from cocon.classifiers.clips.balance import balanced_sample, balanced_targets, has_other_groups
from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.folds import folds_of
from cocon.classifiers.clips.ridge import kernel_scores
from cocon.config.schema import Linear
from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.labelled_split import Split
from cocon.evaluation.audit import Audit, CurvePoint, LabelIssue
from cocon.evaluation.by_class import answer_of
from cocon.evaluation.fusion import fit_classifier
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
#: The numbers of labelled videos per class at which the curve is measured.
_PER_CLASS = (1, 2, 5, 10, 20, 50, 100, 200)
#: Random draws of the labelled videos for each fold and point.
_DRAWS = 4
#: A curve without folds is fitted on at most this many videos, and measured on as many.
_CURVE_VIDEOS = 1000
#: On fewer videos than this, the steps of a curve are noise.
_ENOUGH = 50


def check_labels(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    settings: EnsembleSettings,
    unlabelled: Sequence[str] = (),
) -> Audit:
    """Return an audit of the labels alone: likely errors, the learning curve and the held-out answers.

    Args:
        split: the labelled videos.
        groups: the group of each video id.
        features: the features of each view.
        settings: how the views are combined.
        unlabelled: the ids of the split's other training videos, see :func:`learning_curve`.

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
    unlabelled = [video for video in unlabelled if video in known_ids]
    curve = learning_curve(split, groups, features, classifier, unlabelled)
    answers = {
        video: answer_of(probabilities[video], split.train[video], split.classes)
        for video in _truly_held_out(split, groups)
        if video in probabilities
    }
    return Audit({}, label_issues(split, probabilities), curve, (len(classifier.held_out), listed), answers)


def _truly_held_out(split: Split, groups: Mapping[str, str]) -> list[str]:
    """Return the training videos whose class can be learned without their group."""
    labels_N = np.array(list(split.train.values()))
    groups_N = np.unique([groups.get(video) or video for video in split.train], return_inverse=True)[1]
    return list(compress(split.train, has_other_groups(labels_N, groups_N)))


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
    tested_NC = classifier.probabilities({view: features[view].vectors(test) for view in classifier.weights})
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


def learning_curve(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    classifier: LinearEnsemble,
    unlabelled: Sequence[str] = (),
) -> list[CurvePoint]:
    """Return the mean accuracy per class with 1, 2, 5, ... labelled videos per class, up to all.

    Each point is ridge regression on the views as ``classifier`` weights them, on folds of the training
    videos; without folds there is no curve. Beside many ``unlabelled`` videos the labelled ones may have been
    chosen, and their folds estimate nothing. The curve is then measured on the test videos. With too few of
    these it is the agreement, on unlabelled videos, with the fit on all labels.

    Args:
        split: the labelled videos, which must have all views.
        groups: the group of each video id.
        features: the features of each view.
        classifier: supplies the weights and scalers of the views.
        unlabelled: the ids of the split's other training videos.
    """
    if len(unlabelled) < max(_ENOUGH, len(split.train) / 4):
        measured_on = "folds"
        folds = list(folds_of(split, groups, features))
    else:
        measured_on = "test" if len(split.test) >= _ENOUGH else "unlabelled"
        judged = split.test if measured_on == "test" else dict.fromkeys(unlabelled, 0)
        folds = [Split(split.name, split.classes, _curve_sample(split.train), _curve_sample(judged))]
    if not folds:
        return []
    labels = {**folds[0].train, **folds[0].test}
    ids = list(labels)
    labels_N = np.array(list(labels.values()))
    row_by_id = {video: row for row, video in enumerate(ids)}
    kernel_NN = np.zeros((len(ids), len(ids)))
    for view, probe in classifier.probes.items():
        x_ND = probe.scaler.unit(features[view].vectors(ids))
        kernel_NN += probe.share * (x_ND @ x_ND.T)

    def predicted(train_N: np.ndarray) -> np.ndarray:
        """Fit on these rows, and return the predicted class of every video."""
        classes_K, numbers_N = np.unique(labels_N[train_N], return_inverse=True)
        targets_NK = balanced_targets(np.eye(len(classes_K))[numbers_N])
        return np.asarray(classes_K[kernel_scores(kernel_NN, train_N, targets_NK, len(classes_K)).argmax(1)])

    if measured_on == "unlabelled":
        count = len(folds[0].train)
        labels_N[count:] = predicted(np.arange(count))[count:]
    largest = max(count for fold in folds for count in Counter(fold.train.values()).values())
    rng = np.random.default_rng(0)
    points = []
    for per_class in (*(count for count in _PER_CLASS if 1.2 * count < largest), largest):
        sizes = []
        tested = []
        hits = []
        for fold in folds * (_DRAWS if per_class < largest else 1):
            train_N = np.array([row_by_id[video] for video in fold.train])
            test_N = np.array([row_by_id[video] for video in fold.test])
            classes_K = np.unique(labels_N[train_N])
            drawn = [rng.permutation(train_N[labels_N[train_N] == label])[:per_class] for label in classes_K]
            train_N = np.concatenate(drawn)
            sizes.append(len(train_N))
            tested += labels_N[test_N].tolist()
            hits += (predicted(train_N) == labels_N)[test_N].tolist()
        accuracy = mean(np.bincount(tested, hits)[label] / count for label, count in Counter(tested).items())
        points.append(CurvePoint(per_class, round(mean(sizes)), float(accuracy), measured_on))
    return points


def _curve_sample(labels: Mapping[str, int]) -> dict[str, int]:
    """Return a reproducible sample of the labelled videos."""
    return {video: labels[video] for video in sorted_by_hash(labels, "curve")[:_CURVE_VIDEOS]}
