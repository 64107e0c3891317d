"""The candidate pool for active learning: its videos as vectors, and what its classifier makes of them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from cocon.classifiers.clips.balance import balanced_targets
from cocon.classifiers.clips.logistic import softmax
from cocon.classifiers.clips.ridge import fit_ridge
from cocon.classifiers.clips.scaling import Scaler, concatenate_weighted
from cocon.classifiers.clips.self_training import unlabelled_ids
from cocon.classifiers.clips.training_set import TrainingSet
from cocon.classifiers.clips.weighting import unlabelled_weights
from cocon.datasets.manifest import TEST, TRAIN, Video, splits_of
from cocon.datasets.splits import sorted_by_hash
from cocon.errors import DatasetError
from cocon.features.clips.table import Features, in_all, read_features
from cocon.inference.saved_model.config import read_config

#: candidates, and labelled videos beside them, at most: time and memory grow with the square
_MAX_VIDEOS = 3000
_MISSING_FEATURES_HINT = "run `cocon run` again, with 'use_unlabelled: true' in the settings of the dataset"


@dataclass(frozen=True)
class Pool:
    """Candidates, which have no label, and the videos with a label or a part in the test.

    Attributes:
        videos: N of them; their roles are those of the first split.
        candidates_N: whether each may be suggested, bool.
        vectors_ND: rows whose dot products are similarities.
        probabilities_NC: of the classes, not calibrated; None before two classes have labels.
    """

    videos: Sequence[Video]
    candidates_N: np.ndarray
    vectors_ND: np.ndarray
    probabilities_NC: np.ndarray | None


def read_views(results: Path) -> dict[str, Features]:
    """Return the features of the views of a project's model.

    Raises:
        CoConError: the model or a file of features is missing or damaged.
    """
    config = read_config(results / "model")
    files = {view: results / "features" / config.pretraining / f"{view}.h5" for view in config.views}
    if missing := [path for path in files.values() if not path.exists()]:
        raise DatasetError(f"there are no features in {missing[0]}", _MISSING_FEATURES_HINT)
    tables = {view: read_features(path) for view, path in files.items()}
    return tables if config.mirror else {view: table.without_mirror() for view, table in tables.items()}


def pool_of(videos: Sequence[Video], features: Mapping[str, Features]) -> Pool:
    """Return the pool of these videos; of very many, a sample that changes with the number of labels.

    Raises:
        DatasetError: no training video is without a label, or none of these has features.
    """
    split = next(iter(splits_of(videos)), "1")
    usable = set(in_all(features, [video.id for video in videos]))
    by_id = {video.id: video for video in videos if video.id in usable}
    tested = {video.id for video in videos if TEST in video.splits.values()}
    wanted = [video for video in unlabelled_ids(videos, split) if video not in tested]
    if not wanted:
        raise DatasetError(
            "all training data is labelled, so there is nothing to suggest",
            "add videos without a label, and run `cocon run` again",
        )
    unlabelled = [video for video in wanted if video in by_id]
    if not unlabelled:
        raise DatasetError(
            f"none of the {len(wanted):,} videos without a label has features", _MISSING_FEATURES_HINT
        )
    names = {v.id: v.label for v in by_id.values() if v.label and v.splits.get(split) == TRAIN}
    others = [video.id for video in by_id.values() if video.label or video.id in tested]
    candidates = sorted_by_hash(unlabelled, str(len(names)))[:_MAX_VIDEOS]
    others = sorted_by_hash(others, str(len(names)))[:_MAX_VIDEOS]
    ids = candidates + others
    vectors = {view: table.vectors(ids) for view, table in features.items()}
    scaled = {view: Scaler.fit(x_ND).unit(x_ND) for view, x_ND in vectors.items()}
    _, numbers = np.unique(list(names.values()), return_inverse=True)
    labels = dict(zip(names, numbers.tolist(), strict=True))
    classes = len(set(labels.values()))
    shares = unlabelled_weights(features)
    if classes > 1:
        shares = TrainingSet(features, labels, {v.id: v.group for v in videos}, unlabelled).strong_shares()
    x_ND = concatenate_weighted(scaled, shares)
    probabilities_NC = None
    if classes > 1:
        # Without self-training, which would be sure even of a group of videos that it got wrong.
        rows = [row for row, video in enumerate(ids) if video in labels]
        targets_LC = balanced_targets(np.eye(classes)[[labels[ids[row]] for row in rows]])
        ridge = fit_ridge(x_ND[rows], targets_LC, classes, np.arange(len(rows)))
        probabilities_NC = softmax(x_ND @ ridge.weight_DC + ridge.bias_C)
    return Pool(
        [by_id[video] for video in ids], np.arange(len(ids)) < len(candidates), x_ND, probabilities_NC
    )
