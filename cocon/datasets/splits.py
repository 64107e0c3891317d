"""Chooses the videos of each split for pretraining and evaluation, and makes folds.

Throughout, ``settings`` is a data set's section of the configuration, and ``videos`` are its listed videos.
"""

import hashlib
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from cocon.config.schema import ALL, COMMON, EACH
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, splits_of, videos_of
from cocon.errors import DatasetError
from cocon.grouping import lists_by_key

#: A pseudo-split of the videos that are used in any split.
ANY = "any"

LEAVE_ONE_GROUP_OUT = "leave_one_group_out"
#: Every fold has its own jobs, and planning this many takes half a minute.
MAX_FOLDS = 300

#: Shown with ``evaluate_on: validation``, since manifests and tables call these videos test videos.
ON_VALIDATION = (
    'With evaluate_on: validation, "test" means your validation videos. Your test videos are set aside: they '
    "are not scored, and the model does not learn their labels."
)


def evaluated_splits(settings: Any, videos: Sequence[Video]) -> tuple[str, ...]:
    """Return the splits to evaluate on: the configured ones, or else all that the videos have."""
    chosen: tuple[str, ...] = settings.splits
    return chosen or tuple(splits_of(videos))


def stand_apart(settings: Any, listed: int) -> bool:
    """Return whether a change of one of the ``listed`` splits leaves the others' results valid.

    This holds for a user's own table, and if every split has its own encoders. The lists of public data sets
    do not change, and their results have always depended on all splits together.
    """
    return listed > 1 and (settings.own or settings.pretrain_split == EACH)


def pretraining_splits(settings: Any, videos: Sequence[Video]) -> tuple[str, ...]:
    """Return the distinct splits, or pseudo-splits, that encoders are pretrained on."""
    return tuple(dict.fromkeys(map(settings.pretrained_on, evaluated_splits(settings, videos))))


def role_in(video: Video, split: str) -> str:
    """Return the role of a video in a split or a pseudo-split.

    The pseudo-splits have only training videos. ``all`` has every video, ``common`` those that train in every
    split, and ``any`` those that train or test in some split.
    """
    if split == ANY:
        return UNUSED if {TRAIN, TEST}.isdisjoint(video.splits.values()) else TRAIN
    if split == ALL:
        return TRAIN
    if split == COMMON:
        return TRAIN if set(video.splits.values()) == {TRAIN} else UNUSED
    return video.splits.get(split, UNUSED)


def with_validation_tested(videos: Sequence[Video]) -> list[Video]:
    """Return copies of the videos in which validation videos are tested and test videos are unused.

    Raises:
        DatasetError: a split has no validation video.
    """
    for split in splits_of(videos):
        if not videos_of(videos, split, VALIDATION, labelled=True):
            raise DatasetError(
                f"split '{split}' has no labelled validation video, and evaluate_on is 'validation'",
                "write 'validation' into the column 'split' of some rows (for the demo, set "
                "validation_subjects), or leave evaluate_on out",
            )
    new_roles = {VALIDATION: TEST, TEST: UNUSED}
    return [
        replace(video, splits={name: new_roles.get(role, role) for name, role in video.splits.items()})
        for video in videos
    ]


def limited_to(videos: Sequence[Video], split: str) -> list[Video]:
    """Return copies of the videos that have only their role in one split; see :func:`role_in`.

    Raises:
        DatasetError: there is no such split.
    """
    if split not in (ALL, COMMON, ANY):
        videos_of(videos, split, TRAIN)  # raises if there is no such split
    return [replace(video, splits={split: role_in(video, split)}) for video in videos]


def with_labels_to_choose_by(settings: Any, videos: Sequence[Video]) -> list[Video]:
    """Return the videos with the labels of test videos removed.

    A pretraining that chooses its best epoch by labels must not see test labels. One that serves several
    splits must not see those of any of them. If every split has its own encoders, nothing is removed, since
    each pretraining's table marks its own test videos.
    """
    if settings.pretrain_split == EACH:
        return list(videos)
    return [replace(video, label="") if TEST in video.splits.values() else video for video in videos]


def pretraining_videos(videos: Sequence[Video], split: str) -> list[Video]:
    """Return the videos that encoders are pretrained on, with or without a label.

    Args:
        videos: the manifest.
        split: a split whose training videos are taken, or ``common`` or ``all``; see :func:`role_in`.

    Raises:
        DatasetError: there is no such split, or no such video.
    """
    if split not in (ALL, COMMON):
        chosen = videos_of(videos, split, TRAIN)
        if not chosen:
            raise DatasetError(f"split '{split}' has no training videos", "check the lists, or the table")
        return chosen
    chosen = [video for video in videos if role_in(video, split) == TRAIN]
    if not chosen:
        raise DatasetError(
            "no video is a training video in every split",
            "set pretrain_split to 'each' (encoders per split) or 'all' (pretrain on test videos too)",
        )
    return chosen


def sorted_by_hash(names: Iterable[str], key: str) -> list[str]:
    """Sort in a pseudo-random order; a new name does not change the order of the others.

    Args:
        names: what is ordered.
        key: decides the order.
    """

    def digest(name: str) -> bytes:
        return hashlib.sha256(f"{key}:{name}".encode(errors="surrogateescape")).digest()

    return sorted(names, key=digest)


def folds_of(rows: Sequence[tuple[str, str]], folds: int | str) -> dict[str, str]:
    """Divide groups into folds of about the same number of videos, and of videos of each class.

    The largest group is dealt first, each to the fold with the fewest videos; among several, to that with the
    fewest of the group's classes. Groups of one size are dealt class by class. The result depends on nothing
    but the names, classes and sizes of the groups. Folds are in the order of their first groups.

    Args:
        rows: group and class of every video that is tested.
        folds: how many, or :data:`LEAVE_ONE_GROUP_OUT`, which tests every group alone.

    Returns:
        The fold that tests each group, "1", "2", ...; none is empty.

    Raises:
        DatasetError: there are too few groups, or too many folds.
    """
    class_counts = {group: Counter(labels) for group, labels in lists_by_key(rows).items()}
    groups = len(class_counts)
    count = groups if folds == LEAVE_ONE_GROUP_OUT else int(folds)
    if groups < max(count, 2):
        hint = f"set folds to {groups} or less" if groups > 1 else "leave out the key 'folds'"
        if folds == LEAVE_ONE_GROUP_OUT:
            hint = "give the videos of each person, scene or recording a group of their own"
        raise DatasetError(
            f"folds: {folds}, but the labelled videos have {groups} group{'s' * (groups != 1)}", hint
        )
    if count > MAX_FOLDS:
        raise DatasetError(
            f"folds: {folds} makes {count:,} folds, each with its own training runs; the maximum is "
            f"{MAX_FOLDS}",
            "set folds to 10",
        )
    members: list[list[str]] = [[] for _ in range(count)]
    fold_classes: list[Counter[str]] = [Counter() for _ in range(count)]

    def largest_first(group: str) -> tuple[int, str, str]:
        return -class_counts[group].total(), min(class_counts[group]), group

    for group in sorted(class_counts, key=largest_first):
        loads = []
        for fold in fold_classes:
            class_overlap = sum(number * fold[label] for label, number in class_counts[group].items())
            loads.append((fold.total(), class_overlap))
        chosen = loads.index(min(loads))
        members[chosen].append(group)
        fold_classes[chosen] += class_counts[group]
    members.sort(key=min)
    return {group: str(number) for number, fold in enumerate(members, start=1) for group in fold}
