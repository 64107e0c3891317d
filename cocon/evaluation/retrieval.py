"""Retrieval of training videos of the same class by nearest neighbours (R@k of MemDPC and CoCLR)."""

from collections.abc import Mapping

import numpy as np

from cocon.classifiers.clips.scaling import Scaler, lazy_weighted
from cocon.config.schema import Retrieval
from cocon.datasets.labelled_split import Split
from cocon.evaluation.metrics import Task
from cocon.evaluation.scores import NeighbourScores
from cocon.features.clips.rows import Rows, blocks_of
from cocon.features.clips.table import Features, in_all

KEPT_NEIGHBOURS = 10
_QUERIES_AT_ONCE = 256


def evaluate(task: Task, split: Split, features: Features, settings: Retrieval) -> NeighbourScores:
    """Rank the training videos by cosine similarity to each test video.

    Args:
        task: Identifies the result.
        split: Gallery (training videos) and queries (test videos).
        features: The features of one view.
        settings: The ranks to report, and what is compared.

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
    """Rank by the weighted mean of the views' cosine similarities.

    Args:
        task: What is evaluated.
        split: Gallery (training videos) and queries (test videos).
        features: Features by view.
        weights: Weight of each view; at least one is positive.
        settings: The ranks to report, and what is compared.

    Raises:
        DatasetError: Too few videos or classes are in all views, or features are not finite.
    """
    gallery, queries = split.available(set(in_all(features, [*split.train, *split.test])))
    query_z = {}
    gallery_z = {}
    for view, table in features.items():
        # Plain cosines spread differently in each view, and the view with the widest spread decides for all.
        scaler = fit_scaler(table, gallery, settings)
        query_z[view] = scaler.lazy_unit(table.lazy_vectors(queries))
        gallery_z[view] = scaler.lazy_unit(table.lazy_vectors(gallery))
    total = sum(weights.values())
    shares = {view: weights[view] / total for view in features}
    # Side by side, the dot product of two rows is the weighted mean of the cosines.
    query_ND = lazy_weighted(query_z, shares)
    gallery_MD = lazy_weighted(gallery_z, shares)
    return ranked(task, split, queries, gallery, query_ND, gallery_MD, settings)


def ranked(
    task: Task,
    split: Split,
    queries: list[str],
    gallery: list[str],
    query_ND: Rows,
    gallery_MD: Rows,
    settings: Retrieval,
) -> NeighbourScores:
    """Return the nearest training videos of each test video, by the dot products of their vectors.

    Args:
        task: Identifies the result.
        split: Supplies the labels.
        queries: The ids of the N test videos.
        gallery: The ids of the M training videos.
        query_ND: The vectors of the test videos.
        gallery_MD: The vectors of the training videos.
        settings: The ranks to report.
    """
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


def fit_scaler(features: Features, gallery: list[str], settings: Retrieval) -> Scaler:
    """Return the scaler that selects and standardises the features that retrieval compares.

    Args:
        features: The features of one view.
        gallery: The ids of the videos to fit on.
        settings: Without ``standardise``, only the encoder's mean features are kept, unchanged.
    """
    if not settings.standardise:
        return Scaler.identity(features.encoder.shape[1])
    names = ("encoder", "encoder_max") if features.temporal is None else features.arrays
    return Scaler.fit(features.lazy_vectors(gallery, names))


def nearest(query_ND: Rows, gallery_MD: Rows, k: int) -> tuple[np.ndarray, np.ndarray]:
    """Find the k gallery rows with the largest dot product for each query, best first, ties by index.

    A gallery of fewer than k rows is returned whole. The gallery is held in memory, and the queries are not.

    Returns:
        Indices (N, k) int64 and dot products (N, k) float32.
    """
    k = min(k, len(gallery_MD))
    gallery_MD = gallery_MD[:]
    indices = []
    values = []
    for block in blocks_of(len(query_ND), _QUERIES_AT_ONCE):
        similarity_QM = query_ND[block] @ gallery_MD.T
        candidates_QK = np.sort(np.argpartition(-similarity_QM, k - 1, axis=1)[:, :k], axis=1)
        kept_QK = np.take_along_axis(similarity_QM, candidates_QK, axis=1)
        order_QK = np.argsort(-kept_QK, axis=1, kind="stable")
        indices.append(np.take_along_axis(candidates_QK, order_QK, axis=1))
        values.append(np.take_along_axis(kept_QK, order_QK, axis=1))
    return np.concatenate(indices).astype(np.int64), np.concatenate(values).astype(np.float32)
