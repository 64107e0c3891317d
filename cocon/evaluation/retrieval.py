"""Retrieval of training videos of the same class by nearest neighbours (R@k of MemDPC and CoCLR)."""

from collections.abc import Mapping

import numpy as np

from cocon.config.schema import Retrieval
from cocon.evaluation.features import Features
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import NeighbourScores
from cocon.evaluation.splits import Split
from cocon.training.class_similarity import unit_rows

KEPT_NEIGHBOURS = 10
_QUERIES_AT_ONCE = 256
#: a smaller deviation of a feature is rounding, as in a view in which nobody was ever found
_CONSTANT = 1e-6


def evaluate(task: Task, split: Split, features: Features, settings: Retrieval) -> NeighbourScores:
    """Rank the training videos by cosine similarity to each test video.

    Raises:
        DatasetError: Too few videos or classes (see `Split.available`), or features that are not finite.
    """
    return evaluate_views(task, split, {features.view: features}, {features.view: 1.0}, settings)


def evaluate_views(
    task: Task,
    split: Split,
    features: Mapping[str, Features],
    weights: Mapping[str, float],
    settings: Retrieval,
) -> NeighbourScores:
    """Rank by the weighted mean of the views' cosine similarities, over the videos all views have.

    Args:
        task: What is evaluated.
        split: Gallery (training videos) and queries (test videos).
        features: Features by view.
        weights: Weight of each view; at least one is positive.
        settings: The ranks to report, and what is compared.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    common = set.intersection(*(set(view.rows) for view in features.values()))
    gallery, queries = split.available(common)
    pairs = {name: _vectors(view, queries, gallery, settings) for name, view in features.items()}
    total = sum(weights.values())
    # Side by side, the dot product of two rows is the weighted mean of the cosines.
    query_ND = np.hstack([query for query, _ in pairs.values()])
    gallery_MD = np.hstack([rows * (weights[name] / total) for name, (_, rows) in pairs.items()])
    neighbours, similarity = nearest(query_ND, gallery_MD, max(KEPT_NEIGHBOURS, *settings.ranks))
    return NeighbourScores(
        task=task,
        ids=queries,
        gallery_ids=gallery,
        classes=split.classes,
        labels=np.array([split.test[video] for video in queries]),
        gallery_labels=np.array([split.train[video] for video in gallery]),
        neighbours=neighbours,
        similarity=similarity,
        ranks=settings.ranks,
        listed=len(split.test),
        chance=split.chance,
    )


def _vectors(
    features: Features, queries: list[str], gallery: list[str], settings: Retrieval
) -> tuple[np.ndarray, np.ndarray]:
    """What is compared of queries (N, D) and gallery (M, D) in a view: rows of length 1, or 0.

    Plain cosines spread differently in each view, and the view with the widest spread decides for all.
    """
    names = ("encoder", "encoder_max") if settings.standardise else ("encoder",)
    query_ND, gallery_MD = (np.hstack([features.select(n, ids) for n in names]) for ids in (queries, gallery))
    if settings.standardise:
        mean_D, deviation_D = gallery_MD.mean(0, dtype=float), gallery_MD.std(0, dtype=float)
        deviation_D[deviation_D < _CONSTANT] = np.inf
        query_ND, gallery_MD = (((x - mean_D) / deviation_D).astype(x.dtype) for x in (query_ND, gallery_MD))
    return unit_rows(query_ND), unit_rows(gallery_MD)


def nearest(query_ND: np.ndarray, gallery_MD: np.ndarray, k: int) -> tuple[np.ndarray, np.ndarray]:
    """The k gallery rows of largest dot product with each query, best first, ties by index.

    A gallery of fewer than k rows is returned whole.

    Returns:
        Indices (N, k) int64 and dot products (N, k) float32.
    """
    k = min(k, len(gallery_MD))
    indices, values = [], []
    for start in range(0, len(query_ND), _QUERIES_AT_ONCE):
        similarity_QM = query_ND[start : start + _QUERIES_AT_ONCE] @ gallery_MD.T
        candidates_QK = np.sort(np.argpartition(-similarity_QM, k - 1, axis=1)[:, :k], axis=1)
        kept_QK = np.take_along_axis(similarity_QM, candidates_QK, axis=1)
        order_QK = np.argsort(-kept_QK, axis=1, kind="stable")
        indices.append(np.take_along_axis(candidates_QK, order_QK, axis=1))
        values.append(np.take_along_axis(kept_QK, order_QK, axis=1))
    return np.concatenate(indices).astype(np.int64), np.concatenate(values).astype(np.float32)
