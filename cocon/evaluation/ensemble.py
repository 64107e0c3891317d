"""Late fusion: a weighted mean over views, and the choice of those views on training videos."""

import logging
import math
from collections.abc import Callable, Mapping
from dataclasses import replace
from itertools import combinations
from typing import TypeVar

import numpy as np

from cocon.classifiers.clips.folds import folds_of
from cocon.config.schema import Section
from cocon.datasets.labelled_split import Split
from cocon.errors import ConfigError, DatasetError
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import ClassScores, Scores
from cocon.features.clips.table import Features
from cocon.registry.protocols import PROTOCOLS
from cocon.registry.views import ENSEMBLE

VIEW = ENSEMBLE
ValueT = TypeVar("ValueT")

log = logging.getLogger(__name__)


def view_weights(views: Mapping[str, object], weights: Mapping[str, float]) -> dict[str, float]:
    """The weights of ``views``, checked.

    Raises:
        ConfigError: A weight is missing, negative or not finite, or no weight is positive.
    """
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


def fuse_features(
    protocol: str,
    task: Task,
    split: Split,
    features: Mapping[str, Features],
    weights: Mapping[str, float],
    settings: Section,
) -> Scores:
    """Evaluate all views together: their features joined, if the protocol can, else their probabilities.

    Raises:
        DatasetError: Too few videos have all views.
    """
    chosen = {view: weights[view] for view in features}
    return _fusion(protocol, task, split, features, chosen, settings)(list(features))


def _fusion(
    protocol: str,
    task: Task,
    split: Split,
    features: Mapping[str, Features],
    weights: Mapping[str, float],
    settings: Section,
) -> Callable[[list[str]], Scores]:
    """A function from some of the views to the scores of their ensemble; no view is fitted twice."""
    entry = PROTOCOLS[protocol]
    if entry.joined:
        join = entry.load_joined()
        return lambda views: join(task, split, {view: features[view] for view in views}, weights, settings)
    evaluate = entry.load()
    scores = {v: evaluate(replace(task, view=v), split, table, settings) for v, table in features.items()}
    return lambda views: fuse_probabilities({view: scores[view] for view in views}, weights)


def fuse_probabilities(scores: Mapping[str, ClassScores], weights: Mapping[str, float]) -> ClassScores:
    """Weighted mean of class probabilities.

    Args:
        scores: Scores by view, of one pretraining and protocol.
        weights: Weight by view, see `view_weights`.

    Raises:
        DatasetError: The scores are of different tasks, classes or labels, or share no video.
    """
    task = _common("task", {v: replace(s.task, view=VIEW) for v, s in scores.items()})
    _common("classes", {v: s.classes for v, s in scores.items()})
    _common("test list", {v: s.listed for v, s in scores.items()})
    first = next(iter(scores.values()))
    row_of = {view: {video: row for row, video in enumerate(s.ids)} for view, s in scores.items()}
    ids = [video for video in first.ids if all(video in found for found in row_of.values())]
    if not ids:
        raise DatasetError(
            f"no test video has scores in all of: {', '.join(scores)}",
            "leave out the view with the most missing videos (see `cocon shards show --status`)",
        )
    rows = {view: [found[video] for video in ids] for view, found in row_of.items()}
    labels = _common("labels", {view: tuple(s.labels[rows[view]]) for view, s in scores.items()})
    weighted_VNC = np.stack([weights[view] * s.probabilities[rows[view]] for view, s in scores.items()])
    mean_NC = (weighted_VNC.sum(0) / sum(weights[view] for view in scores)).astype(np.float32)
    return replace(first, task=task, ids=ids, labels=np.array(labels), probabilities=mean_NC)


def _common(what: str, values: Mapping[str, ValueT]) -> ValueT:
    (view, value), *others = values.items()
    for other_view, other in others:
        if other != value:
            raise DatasetError(
                f"the {what} of the views {view} and {other_view} differ, so they cannot be fused",
                "pass files of the same data set, split, pretraining, protocol and seed",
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
    """The views whose ensemble is right about most training videos, each evaluated from other groups.

    Of the sets within half a standard error of the best one the largest is taken. If there are too few groups
    to compare, all views are.

    Args:
        protocol: that reads features.
        task: what is evaluated.
        split: whose training videos are used, and no others.
        groups: by video; without one, a video is a group of its own.
        features: by view.
        weights: of the views in the ensemble.
        settings: the protocol's section.
    """
    views = [view for view in features if weights[view] > 0]
    sets = [list(chosen) for size in range(len(views), 0, -1) for chosen in combinations(views, size)]
    hits: list[list[bool]] = [[] for _ in sets]
    for fold in folds_of(split, groups, features):
        fuse = _fusion(protocol, task, fold, features, weights, settings)
        for of_set, chosen in zip(hits, sets, strict=True):
            of_set += fuse(chosen).hits().tolist()
    if not hits[0]:
        log.warning("the training videos are of too few groups to choose views: all are in the ensemble")
        return views
    right_S = np.mean(hits, axis=1)
    best = right_S.max()
    near = best - 0.5 * np.sqrt(best * (1 - best) / len(hits[0]))
    found = max(np.flatnonzero(right_S >= near), key=lambda place: (len(sets[place]), right_S[place]))
    log.info(
        "%s of %s, on training videos: %.1f %% with %s, %.1f %% with all views",
        *(protocol, task.pretraining, 100 * right_S[found], ", ".join(sets[found]), 100 * right_S[0]),
    )
    return sets[found]
