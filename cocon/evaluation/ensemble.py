"""Late fusion: a weighted mean over views, and the choice of those views on training videos."""

import logging
import math
from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import chain, combinations
from typing import TypeVar

import numpy as np

from cocon.classifiers.clips.folds import folds_of
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.scaling import lacks_view
from cocon.config.schema import Section
from cocon.datasets.labelled_split import Split
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, Scores
from cocon.features.clips.table import Features, with_needed_views
from cocon.registry.parts import parts_of
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLE, view_named

VIEW = ENSEMBLE
ValueT = TypeVar("ValueT")

log = logging.getLogger(__name__)


def view_weights(views: Mapping[str, object], weights: Mapping[str, float]) -> dict[str, float]:
    """Select the weights of ``views``, and check them. Observed and plugins' views have 1 by default.

    Raises:
        ConfigError: A weight is missing, negative or not finite, or no weight is positive.
    """
    observed = [view for view in views if view_named(view).origin]
    weights = {**dict.fromkeys([*parts_of("view"), *observed], 1.0), **weights}
    missing = [view for view in views if view not in weights]
    if missing:
        raise ConfigError(
            f"evaluation.ensemble has no weight for: {', '.join(missing)}",
            "add the view there",
        )
    chosen = {view: weights[view] for view in views}
    wrong = [view for view, weight in chosen.items() if not 0 <= weight < math.inf]
    if wrong or not 0 < sum(chosen.values()) < math.inf:
        whose = f" (look at {', '.join(wrong)})" if wrong else ""
        raise ConfigError(
            f"evaluation.ensemble: the weights {chosen} are not usable{whose}",
            "weights must be finite and not negative, and at least one must be above 0",
        )
    return chosen


def fusion_of(
    protocol: str,
    task: Task,
    split: Split,
    features: Mapping[str, Features],
    weights: Mapping[str, float],
    settings: Section,
) -> Callable[[list[str]], Scores]:
    """Return a function that scores the ensemble of any subset of the views, fitting no view twice.

    It joins their features if the protocol can, and else averages their probabilities.

    Args:
        protocol: The name of a protocol that reads features.
        task: Identifies the result.
        split: The training and test videos.
        features: The features of each view.
        weights: The weight of each view.
        settings: The protocol's settings.

    Raises:
        DatasetError: Too few videos have all views.
    """
    entry = PROTOCOLS[protocol]
    if entry.joined:
        join = entry.load_joined()
        return lambda views: join(task, split, {view: features[view] for view in views}, weights, settings)
    evaluate = entry.load()
    scores = {
        name: evaluate(replace(task, view=name), split, table, settings) for name, table in features.items()
    }
    return lambda views: fuse_probabilities({view: scores[view] for view in views}, weights)


def mean_of_views(
    probabilities: Mapping[str, np.ndarray], weights: Mapping[str, float], *, geometric: bool = False
) -> np.ndarray:
    """Return the weighted mean of the views' class probabilities, which are (N, C) each.

    The geometric mean is normalised again. It averages logits, as a linear layer on joined features does, so
    that a view can rule a class out. A video that lacks a view has NaN in it, and gets the others' mean.
    """
    p_VNC = np.array(list(probabilities.values()))
    weights_VN1 = np.array([weights[view] * ~lacks_view(p_NC) for view, p_NC in probabilities.items()])[
        ..., None
    ]
    terms_VNC = np.log(p_VNC + np.finfo(np.float32).tiny) if geometric else p_VNC
    mean_NC = np.asarray(np.nansum(weights_VN1 * terms_VNC, 0) / weights_VN1.sum(0), p_VNC.dtype)
    return softmax(mean_NC) if geometric else mean_NC


def fuse_probabilities(
    scores: Mapping[str, ClassScores], weights: Mapping[str, float], *, geometric: bool = False
) -> ClassScores:
    """Return the weighted mean of the views' class probabilities. A video may lack observed views.

    Args:
        scores: Scores by view, of one pretraining and protocol.
        weights: Weight by view, see `view_weights`.
        geometric: The kind of mean, see `mean_of_views`.

    Raises:
        DatasetError: The scores are of different tasks, classes or labels, or share no video.
    """
    task = _common("task", {view: replace(scores[view].task, view=VIEW) for view in scores})
    _common("classes", {view: scores[view].classes for view in scores})
    _common("test list", {view: scores[view].listed for view in scores})
    first = next(iter(scores.values()))
    rows_by_view = {
        view: {video: row for row, video in enumerate(view_scores.ids)}
        for view, view_scores in scores.items()
    }
    ids = with_needed_views(rows_by_view, dict.fromkeys(chain.from_iterable(rows_by_view.values())))
    if not ids:
        raise DatasetError(
            f"no test video has scores in all of: {', '.join(scores)}",
            "leave out the view with the most missing videos (see `cocon shards show --status`)",
        )
    labels = []
    by_view = {view: np.full((len(ids), len(first.classes)), np.nan, np.float32) for view in scores}
    for place, video in enumerate(ids):
        rows = {view: row_by_id[video] for view, row_by_id in rows_by_view.items() if video in row_by_id}
        labels.append(_common("labels", {view: scores[view].labels[row] for view, row in rows.items()}))
        for view, row in rows.items():
            by_view[view][place] = scores[view].probabilities[row]
    mean_NC = mean_of_views(by_view, weights, geometric=geometric).astype(np.float32)
    return replace(first, task=task, ids=ids, labels=np.array(labels), probabilities=mean_NC)


def _common(what: str, values: Mapping[str, ValueT]) -> ValueT:
    """Return the value that all views share, or raise DatasetError if they differ."""
    (view, value), *others = values.items()
    for other_view, other in others:
        if other != value:
            raise DatasetError(
                f"the {what} of the views {view} and {other_view} differ, so they cannot be fused",
                "pass files of the same dataset, split, pretraining, protocol and seed",
            )
    return value


def best_views(
    protocol: str,
    task: Task,
    split: Split,
    groups: Mapping[str, str],
    features: Mapping[str, Features],
    weights: Mapping[str, float],
    settings: Section,
) -> list[str]:
    """Return the subset of the views whose ensemble has the best cross-validated accuracy.

    Among the subsets within half a standard error of the best, the largest is taken. With too few groups to
    cross-validate, all views are returned.

    Args:
        protocol: the name of a protocol that reads features.
        task: identifies the result.
        split: only its training videos are used.
        groups: the group of each video id; a video without one stands alone.
        features: the features of each view.
        weights: the weight of each view in the ensemble.
        settings: the protocol's settings.
    """
    views = [view for view in features if weights[view] > 0]
    subsets = [list(subset) for size in range(len(views), 0, -1) for subset in combinations(views, size)]
    hits: list[list[bool]] = [[] for _ in subsets]
    for fold in folds_of(split, groups, features):
        fuse = fusion_of(protocol, task, fold, features, weights, settings)
        for subset_hits, subset in zip(hits, subsets, strict=True):
            subset_hits += fuse(subset).hits().tolist()
    if not hits[0]:
        log.info("the training videos come from too few groups to choose views: all are in the ensemble")
        return views
    accuracies_S = np.mean(hits, axis=1)
    best = accuracies_S.max()
    min_accuracy = best - 0.5 * np.sqrt(best * (1 - best) / len(hits[0]))
    winner = max(
        np.flatnonzero(accuracies_S >= min_accuracy),
        key=lambda index: (len(subsets[index]), accuracies_S[index]),
    )
    log.info(
        "%s of %s, on training videos: %.1f %% with %s, %.1f %% with all views",
        protocol,
        task.pretraining,
        100 * accuracies_S[winner],
        ", ".join(subsets[winner]),
        100 * accuracies_S[0],
    )
    return subsets[winner]
