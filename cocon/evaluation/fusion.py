"""Fits the ensemble of views that ``evaluation.ensemble_views`` asks for, and scores test videos with it.

With ``weighted``, the weights of the views are learned. Otherwise they are given, and ``best`` also selects a
subset of the views by cross-validation. The classifiers themselves are in :mod:`cocon.classifiers.clips`.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path

from cocon.classifiers.clips.direction import oriented
from cocon.classifiers.clips.fitted import LinearEnsemble, Similarity
from cocon.classifiers.clips.per_view import fit_per_view
from cocon.classifiers.clips.scaling import with_heads
from cocon.classifiers.clips.self_training import sample_of
from cocon.classifiers.clips.training_set import TrainingSet, training_weights
from cocon.classifiers.clips.view_choice import fast_shares
from cocon.classifiers.clips.weighting import Shares
from cocon.classifiers.costs import ALL_VIEWS, DELIVERED, FAST, cost_of
from cocon.config.schema import Linear, Retrieval, Section
from cocon.config.schema.evaluation import NO_HEADS, ClassifierSwitches
from cocon.datasets.labelled_split import Split
from cocon.datasets.manifest import Video
from cocon.evaluation.ensemble import best_views
from cocon.evaluation.metrics import Task, Tradeoff
from cocon.evaluation.retrieval import fit_scaler, ranked
from cocon.evaluation.scores import ClassScores, Scores
from cocon.features.clips.table import Features, check_view, in_all, read_features
from cocon.registry.views import ENSEMBLE


def fit_classifier(
    features: Mapping[str, Features],
    labels: Mapping[str, int],
    classes: int,
    groups: Mapping[str, str],
    method: str,
    weights: Mapping[str, float],
    settings: Linear,
    switches: ClassifierSwitches | None = None,
) -> LinearEnsemble:
    """Fit the ensemble of the linear probe on the labelled videos that every view has.

    Args:
        features: the features of each view.
        labels: the class index of each video id, with at least two classes.
        classes: number of classes; one without a video gets the probability 0.
        groups: the group of each video id; a video without one stands alone.
        method: ``evaluation.ensemble_views``. ``weighted`` is ridge regression on the joined views, with a
            softmax that is calibrated on held-out groups; else a logistic regression per view.
        weights: the weight of each view, by default 1. They are ignored with ``weighted``.
        settings: the settings of the logistic regressions.
        switches: those of the weighted classifier.

    Raises:
        DatasetError: features are not finite.
    """
    if method == "weighted":
        return TrainingSet(features, labels, groups, switches=switches).classifier(classes)
    split = Split("", tuple(map(str, range(classes))), labels, {})
    shares = _fixed_shares("linear", split, groups, features, method, weights, settings)
    return fit_per_view(split, groups, features, shares, settings)


def fit_similarity(
    features: Mapping[str, Features],
    ids: Sequence[str],
    labels: Mapping[str, int],
    groups: Mapping[str, str],
    method: str,
    weights: Mapping[str, float],
    settings: Retrieval,
    unlabelled: Sequence[str] = (),
    switches: ClassifierSwitches | None = None,
) -> Similarity:
    """Fit the similarity for retrieval. Arguments and errors are those of :func:`fit_classifier`.

    ``ids`` are the gallery, on which features are standardised. ``labels`` may be empty: then no weights are
    learned. If ``switches`` ask for heads, these learn from the gallery and the ``unlabelled`` videos.
    """
    ids = in_all(features, ids)
    if method == "weighted":
        shares = training_weights(features, labels, groups)
    else:
        split = Split("", tuple(map(str, range(max(labels.values(), default=0) + 1))), labels, {})
        shares = _fixed_shares("retrieval", split, groups, features, method, weights, settings)
    scalers = {view: fit_scaler(table, ids, settings) for view, table in features.items()}
    if switches and switches.heads != NO_HEADS:
        videos = [*ids, *in_all(features, sample_of(unlabelled, len(ids)))]
        x = {view: table.lazy_vectors(videos) for view, table in features.items()}
        scalers = with_heads(scalers, x, switches.heads, switches.heads_seed)
    return Similarity({view: (share, scalers[view]) for view, share in shares.items()})


def read_teachers(files: Mapping[str, Path], videos: Sequence[Video], split: str) -> dict[str, Features]:
    """Read the features of the views that only give pseudo-labels, mirrored or not as the labels favour.

    Raises:
        DatasetError: a file is missing, damaged or of another view.
    """
    teachers = {view: read_features(path) for view, path in files.items()}
    for view, table in teachers.items():
        check_view(view, table.view)
    return oriented(teachers, videos, split)


def fuse_weighted(
    task: Task,
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    settings: Section,
    unlabelled: Sequence[str] = (),
    switches: ClassifierSwitches | None = None,
    teachers: Mapping[str, Features] | None = None,
) -> tuple[Scores, dict[str, float]]:
    """Learn the views' weights on the training videos, and return the test scores and these weights.

    Args:
        task: identifies the result.
        split: the training and test videos.
        groups: the group of each video id.
        features: the features of each view.
        settings: the protocol's settings, which decide between retrieval and classification.
        unlabelled: ids of videos for self-training and for heads.
        switches: say whether views get heads.
        teachers: the features of further views, which help to give a classifier its pseudo-labels.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    if not isinstance(settings, Retrieval):
        training = TrainingSet.of(split, groups, features, unlabelled, switches, teachers)
        return scores_of(task, split, training), training.shares
    train, test = split.available(set(in_all(features, [*split.train, *split.test])))
    similarity = fit_similarity(
        features, train, split.train, groups, "weighted", {}, settings, unlabelled, switches
    )
    query_ND = similarity.embeddings_of(features, test)
    gallery_MD = similarity.embeddings_of(features, train)
    return ranked(task, split, test, train, query_ND, gallery_MD, settings), similarity.weights


def fuse_cheapest(
    task: Task, split: Split, training: TrainingSet, framing: str
) -> tuple[ClassScores, Shares, Mapping[str, Tradeoff]]:
    """Evaluate the default classifier of a saved model, and the fast one if cheap views qualify for it.

    Args:
        task: identifies the result.
        split: holds the test videos.
        training: the training videos of that split.
        framing: the value of ``clip.framing``, which affects what views cost.

    Returns:
        The test scores of the default classifier, its weights, and the accuracy and cost of every classifier.

    Raises:
        DatasetError: No test video is in all views, or features are not finite.
    """
    scores = scores_of(task, split, training)
    tradeoffs = dict.fromkeys((ALL_VIEWS, DELIVERED), tradeoff_of(scores, training.shares, framing))
    if fast := fast_shares(training, framing):
        tradeoffs[FAST] = tradeoff_of(scores_of(task, split, training, fast), fast, framing)
    return scores, training.shares, tradeoffs


def tradeoff_of(scores: Scores, shares: Shares, framing: str) -> Tradeoff:
    """Return the cost of a classifier's views under a ``clip.framing``, and the accuracy of its scores."""
    hits_N = scores.hits()
    answers = dict(zip(scores.ids, hits_N.tolist(), strict=True))
    return Tradeoff(tuple(shares), cost_of(shares, framing), float(hits_N.mean()), answers)


def scores_of(task: Task, split: Split, training: TrainingSet, shares: Shares | None = None) -> ClassScores:
    """Fit a classifier, and return its scores of the test videos.

    Args:
        task: identifies the result.
        split: holds the test videos.
        training: the training videos of that split.
        shares: the weights of the views to use; by default the learned ones.
    """
    classifier = training.classifier(len(split.classes), shares)
    test = in_all(training.features, split.test)
    return ClassScores.of(task, split, test, classifier.probabilities_of(training.features, test))


def _fixed_shares(
    protocol: str,
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    method: str,
    weights: Mapping[str, float],
    settings: Linear | Retrieval,
) -> dict[str, float]:
    """Return the given weights of all views, or of the best subset, scaled to add up to 1."""
    weights = {view: weights.get(view, 1.0) for view in features}
    views = [view for view in features if weights[view] > 0]
    if method == "best" and len(features) > 1 and split.train:
        task = Task("", next(iter(features.values())).pretraining, ENSEMBLE, protocol, "", 0)
        views = best_views(protocol, task, split, groups, features, weights, settings)
    total = sum(weights[view] for view in views)
    return {view: weights[view] / total for view in views}
