"""Labels that are likely wrong, and what more labels would give; both from held-out predictions."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from statistics import mean
from typing import cast

import numpy as np

from cocon.classifiers.clips.fitted import LinearEnsemble
from cocon.classifiers.clips.folds import folds_of
from cocon.classifiers.clips.ridge import kernel_scores
from cocon.config.schema import Linear
from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.labelled_split import Split
from cocon.evaluation.audit import CurvePoint, LabelIssue
from cocon.evaluation.fusion import fit_classifier
from cocon.evaluation.settings import EnsembleSettings
from cocon.features.clips.table import Features

_MOST_VIDEOS = 5000  # that the classifier is fitted on
_CONFIDENT = 0.7  # probability of the predicted class
_DOUBTED = 0.2  # probability of the given label, as a share of what is usual in its class
_PER_CLASS = (1, 2, 5, 10, 20, 50, 100, 200)
_DRAWS = 4  # of the labelled videos, for each fold and number
_CURVE_VIDEOS = 1000  # labelled ones, and those that a curve without folds is measured on, at most
_ENOUGH = 50  # videos for a curve whose steps are more than noise


def check_labels(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    settings: EnsembleSettings,
    unlabelled: Sequence[str] = (),
) -> tuple[list[LabelIssue], list[CurvePoint], int]:
    """Likely label errors, the learning curve, and the number of training videos that were examined.

    ``unlabelled`` are the split's other training videos, see :func:`learning_curve`.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    known_ids = set.intersection(*(set(table.rows) for table in features.values()))
    train, test = split.available(known_ids)
    kept = np.sort(np.random.default_rng(0).permutation(len(train))[:_MOST_VIDEOS])
    split = replace(
        split,
        train={train[row]: split.train[train[row]] for row in kept},
        test={video: split.test[video] for video in test},
    )
    probabilities, classifier = held_out_probabilities(split, groups, features, settings)
    curve = learning_curve(split, groups, features, classifier, [v for v in unlabelled if v in known_ids])
    return label_issues(split, probabilities), curve, len(classifier.held_out)


def held_out_probabilities(
    split: Split, groups: Mapping[str, str], features: Mapping[str, Features], settings: EnsembleSettings
) -> tuple[dict[str, np.ndarray], LinearEnsemble]:
    """The probabilities (C,) of the videos of a split, which all views must have, and its classifier.

    Training videos are judged by fits without their group, test videos by the fit on the training videos.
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
    )
    tested_NC = classifier.probabilities({view: features[view].vectors(test) for view in classifier.weights})
    known = set(split.train.values())  # a class without training videos is never predicted
    tested = {video: row for video, row in zip(test, tested_NC, strict=True) if split.test[video] in known}
    return {**classifier.held_out, **tested}, classifier


def label_issues(split: Split, probabilities: Mapping[str, np.ndarray]) -> list[LabelIssue]:
    """The videos whose held-out probabilities (C,) clearly favour another class, the clearest first.

    As in confident learning (Northcutt et al. 2021, arXiv 1911.00068), a label's probability is compared with
    the mean of its class: the labels of a class that is rare or hard to recognise are not all suspected.
    """
    labels = {**split.train, **split.test}
    given = {video: float(row_C[labels[video]]) for video, row_C in probabilities.items()}
    labels_N = np.array([labels[video] for video in given], int)
    usual_C = np.bincount(labels_N, list(given.values())) / np.maximum(np.bincount(labels_N), 1)
    issues = [
        LabelIssue(
            video,
            split.classes[labels[video]],
            given[video],
            split.classes[row_C.argmax()],
            float(row_C.max()),
        )
        for video, row_C in probabilities.items()
        if row_C.max() >= _CONFIDENT and given[video] < _DOUBTED * usual_C[labels[video]]
    ]
    return sorted(issues, key=lambda issue: issue.given_score - issue.predicted_score)


def learning_curve(
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    classifier: LinearEnsemble,
    unlabelled: Sequence[str] = (),
) -> list[CurvePoint]:
    """The mean accuracy per class from 1, 2, 5, ... labelled videos a class to all.

    Each point is ridge regression on the views as ``classifier`` weights them, on folds of the training
    videos; without folds there is no curve. Beside many ``unlabelled`` videos the labelled ones may have been
    chosen, and their folds estimate nothing. The curve is then measured on the test videos. With too few of
    these it is the agreement, on unlabelled videos, with the fit on all labels.
    """
    if len(unlabelled) < max(_ENOUGH, len(split.train) / 4):
        on, folds = "folds", list(folds_of(split, groups, features))
    else:
        on = "test" if len(split.test) >= _ENOUGH else "unlabelled"
        judged = split.test if on == "test" else dict.fromkeys(unlabelled, 0)
        parts = (
            {v: part[v] for v in sorted_by_hash(part, "curve")[:_CURVE_VIDEOS]}
            for part in (split.train, judged)
        )
        folds = [Split(split.name, split.classes, *parts)]
    if not folds:
        return []
    labels = {**folds[0].train, **folds[0].test}
    ids, labels_N = list(labels), np.array(list(labels.values()))
    row_of = {video: row for row, video in enumerate(ids)}
    kernel_NN = np.zeros((len(ids), len(ids)))
    for view, probe in classifier.probes.items():
        x_ND = probe.scaler.unit(features[view].vectors(ids))
        kernel_NN += probe.share * (x_ND @ x_ND.T)

    def predicted(train_N: np.ndarray) -> np.ndarray:
        classes_K, numbers_N = np.unique(labels_N[train_N], return_inverse=True)
        return np.asarray(classes_K[kernel_scores(kernel_NN, train_N, numbers_N, len(classes_K)).argmax(1)])

    if on == "unlabelled":
        count = len(folds[0].train)
        labels_N[count:] = predicted(np.arange(count))[count:]
    largest = max(count for fold in folds for count in Counter(fold.train.values()).values())
    rng, points = np.random.default_rng(0), []
    for per_class in (*(count for count in _PER_CLASS if 1.2 * count < largest), largest):
        sizes, tested, hits = [], [], []
        for fold in folds * (_DRAWS if per_class < largest else 1):
            train_N, test_N = (np.array([row_of[v] for v in part]) for part in (fold.train, fold.test))
            classes_K = np.unique(labels_N[train_N])
            drawn = [rng.permutation(train_N[labels_N[train_N] == one])[:per_class] for one in classes_K]
            train_N = np.concatenate(drawn)
            sizes.append(len(train_N))
            tested += labels_N[test_N].tolist()
            hits += (predicted(train_N) == labels_N)[test_N].tolist()
        accuracy = mean(np.bincount(tested, hits)[one] / count for one, count in Counter(tested).items())
        points.append(CurvePoint(per_class, round(mean(sizes)), float(accuracy), on))
    return points
