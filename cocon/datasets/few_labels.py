"""Draws the few training videos that keep their label, to measure what a pretraining saves in labelling.

A draw depends only on the seed, the split and its labelled training videos. So all pretrainings, views and
protocols learn from the same videos, and a larger draw contains every smaller one.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from cocon.config.label_amounts import ALL
from cocon.datasets.labelled_split import Split, labelled_split
from cocon.datasets.manifest import TRAIN, Video
from cocon.datasets.splits import sorted_by_hash
from cocon.grouping import grouped


def with_labels(videos: Sequence[Video], name: str, labels: str, seed: int) -> tuple[list[Video], Split]:
    """Draw the training videos of a split that keep their label.

    Args:
        videos: the rows of a manifest.
        name: the name of the split.
        labels: how many videos of each class are drawn. A share is rounded, to one video at least. A class
            that has fewer videos than a number keeps all.
        seed: chooses the draw.

    Returns:
        The manifest, in which the other training videos have no label, and the split, which lacks these
        videos. Its classes and test videos are the same for all draws.

    Raises:
        DatasetError: see :func:`~cocon.datasets.labelled_split.labelled_split`.
    """
    split = labelled_split(videos, name)
    if labels == ALL:
        return list(videos), split
    by_class = grouped(sorted_by_hash(split.train, f"labels:{seed}:{name}"), lambda video: split.train[video])
    drawn = {video for members in by_class.values() for video in members[: _count(labels, len(members))]}
    rows = []
    for row in videos:
        is_hidden = row.splits.get(name) == TRAIN and row.id not in drawn
        rows.append(replace(row, label="") if is_hidden else row)
    train = {video: label for video, label in split.train.items() if video in drawn}
    return rows, replace(split, train=train)


def labels_if_fewer(videos: Sequence[Video], splits: Sequence[str], labels: str) -> tuple[int, int] | None:
    """Return the least and the most labels of a class, if any has fewer than a number of ``labels``."""
    trained = [
        (split, video.label) for video in videos for split in splits if video.splits.get(split) == TRAIN
    ]
    sizes = Counter(pair for pair in trained if pair[1]).values()
    if not labels.isdecimal() or not sizes or min(sizes) >= int(labels):
        return None
    return min(sizes), min(max(sizes), int(labels))


def _count(labels: str, available: int) -> int:
    if labels.endswith("%"):
        return max(1, round(available * float(labels.removesuffix("%")) / 100))
    return int(labels)
