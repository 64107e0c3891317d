"""Cross-validation folds within the training videos of a split."""

from collections.abc import Iterator, Mapping

import numpy as np

from cocon.classifiers.folds import held_out_rows
from cocon.datasets.labelled_split import Split
from cocon.datasets.splits import sorted_by_hash
from cocon.features.clips.table import Features, in_all

#: Larger training sets are subsampled to this size.
_MAX_VIDEOS = 1000


def folds_of(split: Split, groups: Mapping[str, str], features: Mapping[str, Features]) -> Iterator[Split]:
    """Yield each fold as a split of its own, unless it would train on a single class.

    Args:
        split: only its training videos are used.
        groups: the group of each video id. A group is never divided; a video without one stands alone.
        features: the features of each view. Videos that lack a view are left out.
    """
    videos = sorted_by_hash(in_all(features, split.train), "views")[:_MAX_VIDEOS]
    labels = [split.train[video] for video in videos]
    for test in held_out_rows(labels, [groups.get(video) or video for video in videos]):
        train = np.setdiff1d(np.arange(len(videos)), test)
        train_labels = {videos[row]: labels[row] for row in train}
        test_labels = {videos[row]: labels[row] for row in test}
        fold = Split(split.name, split.classes, train_labels, test_labels)
        if len(set(fold.train.values())) > 1:
            yield fold
