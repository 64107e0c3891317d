"""Folds of the training videos of a split, which keep groups together."""

from collections.abc import Iterator, Mapping

import numpy as np

from cocon.classifiers.folds import held_out_rows
from cocon.data.training_videos import sorted_by_hash
from cocon.datasets.labelled_split import Split
from cocon.features.clips.table import Features, in_all

_VIDEOS = 1000  # that are classified, at most


def folds_of(split: Split, groups: Mapping[str, str], features: Mapping[str, Features]) -> Iterator[Split]:
    """Parts of the training videos as test videos, and the others to learn from."""
    videos = sorted_by_hash(in_all(features, split.train), "views")[:_VIDEOS]
    labels = [split.train[video] for video in videos]
    for test in held_out_rows(labels, [groups.get(video) or video for video in videos]):
        train = np.setdiff1d(np.arange(len(videos)), test)
        roles = ({videos[row]: labels[row] for row in rows} for rows in (train, test))
        fold = Split(split.name, split.classes, *roles)
        if len(set(fold.train.values())) > 1:
            yield fold
