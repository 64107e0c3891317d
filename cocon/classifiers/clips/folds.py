"""Folds of the training videos of a split, which keep groups together."""

import warnings
from collections import Counter
from collections.abc import Iterator, Mapping

from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.labelled_split import Split
from cocon.features.clips.table import Features, in_all

_FOLDS = 5
_VIDEOS = 1000  # that are classified, at most


def folds_of(split: Split, groups: Mapping[str, str], features: Mapping[str, Features]) -> Iterator[Split]:
    """Parts of the training videos as test videos, and the others to learn from."""
    from sklearn.model_selection import StratifiedGroupKFold  # not at the top: most commands need no extra

    videos = sorted_by_hash(in_all(features, split.train), "views")[:_VIDEOS]
    labels = [split.train[video] for video in videos]
    group_of = [groups.get(video) or video for video in videos]
    folds = min(_FOLDS, len(set(group_of)), max(Counter(labels).values(), default=0))
    if folds < 2 or len(set(labels)) < 2:
        return
    folder = StratifiedGroupKFold(folds)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # of classes in fewer groups than folds
        parts = list(folder.split(videos, labels, group_of))
    for train, test in parts:
        roles = ({videos[row]: labels[row] for row in rows} for rows in (train, test))
        fold = Split(split.name, split.classes, *roles)
        if fold.test and len(set(fold.train.values())) > 1:
            yield fold
