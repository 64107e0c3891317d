"""Checks whether the splits allow a fair evaluation: their labels, their groups, and what pretraining saw.

Throughout, ``settings`` is a data set's section of the configuration, and ``videos`` are its listed videos.
"""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video, videos_of
from cocon.datasets.ranges import by_file, overlapping
from cocon.datasets.splits import evaluated_splits
from cocon.datasets.unlabelled import has_classes, is_untrimmed, takes_any_table, why_no_accuracy
from cocon.errors import DatasetError


def seen_in_pretraining(
    videos: Sequence[Video], splits: Sequence[str], pretrained_on: Sequence[Sequence[Video]]
) -> dict[str, tuple[int, int]]:
    """Count the labelled test videos that the encoders have seen during pretraining.

    Args:
        videos: the manifest.
        splits: the evaluated splits.
        pretrained_on: the pretraining videos of each of these splits.

    Returns:
        The numbers of seen and of all test videos, for each split in which any was seen.
    """
    counts = {}
    for split, pretrained in zip(splits, pretrained_on, strict=True):
        tested = videos_of(videos, split, TEST, labelled=True)
        tested_by_file = by_file(tested)
        pretrained_by_file = by_file(video for video in pretrained if str(video.location) in tested_by_file)
        seen = 0
        for file, pretrained_ranges in pretrained_by_file.items():
            seen += len(list(overlapping(tested_by_file[file], pretrained_ranges)))
        if seen:
            counts[split] = seen, len(tested)
    return counts


def check_labels(settings: Any, videos: Sequence[Video]) -> None:
    """Check that every evaluated split has the labels that an evaluation needs.

    Raises:
        DatasetError: a split is missing, or a split or class lacks training or test videos, or a class is
            tested in only some splits. In a user's own data set, a class may lack test videos. Or the key
            ``classes`` leaves a single class.
    """
    if len(settings.chosen_classes) == 1:
        raise DatasetError(
            "the key 'classes' names one class, so there is nothing to classify", "name two or more"
        )
    if why_no_accuracy(settings, videos) and (has_classes(videos) or is_untrimmed(settings)):
        return
    splits = evaluated_splits(settings, videos)
    tested = {split: _tested_classes(videos, split, settings) for split in splits}
    if getattr(settings, "folds", None):
        return
    # The accuracies of splits that test different classes cannot be averaged.
    for label in sorted(set().union(*tested.values())):
        if lacking := [split for split in splits if label not in tested[split]]:
            testing = next(split for split in splits if split not in lacking)
            raise DatasetError(
                f"class '{label}' is tested in split '{testing}' and not in split '{lacking[0]}'",
                "give some of its videos the values 'train' and 'test' there, or leave the split out of "
                "'splits:'",
            )


def divided_groups(videos: Sequence[Video], split: str) -> dict[str, tuple[int, int]]:
    """Return the numbers of training and of test videos of each group that has both, in order.

    The ranges of one recording do not count as a group here.
    """
    trained = Counter(video.group for video in videos if video.splits.get(split) == TRAIN)
    tested = Counter(video.group for video in videos if video.splits.get(split) == TEST)
    recordings = {video.id.rpartition("@")[0] for video in videos if video.span}
    both = (trained.keys() & tested.keys()) - recordings - {""}
    return {group: (trained[group], tested[group]) for group in sorted(both)}


def untested_classes(videos: Sequence[Video]) -> list[str]:
    """Return the classes that have training videos, but no test video in any split."""
    learned = {video.label for video in videos if TRAIN in video.splits.values()}
    tested = {video.label for video in videos if TEST in video.splits.values()}
    return sorted(learned - tested - {""})


def _tested_classes(videos: Sequence[Video], split: str, settings: Any) -> set[str]:
    """Check the classes of a split, and return those that it tests.

    In a public data set, every class must have training and test videos. In a user's own, a rare or new class
    need not be tested. With ``use_unlabelled`` it need not be trained either, since its first video may be a
    randomly drawn test video.
    """
    has_folds = bool(getattr(settings, "folds", None))
    is_partly_labelled = takes_any_table(settings)
    learned = Counter(video.label for video in videos_of(videos, split, TRAIN, labelled=True))
    tested = Counter(video.label for video in videos_of(videos, split, TEST, labelled=True))
    if not learned or not tested:
        role = TEST if learned else TRAIN
        hint = "give some videos a label and the split value 'train', and others 'test'"
        if role == TEST and videos_of(videos, split, VALIDATION, labelled=True):
            hint = "set 'evaluate_on: validation' of this dataset, or write 'test' in place of 'validation'"
        raise DatasetError(f"split '{split}' has no labelled {role} video", hint)
    if settings.is_multi_label:  # a combination of labels need not be on both sides
        return set()
    for label in sorted(learned.keys() | tested.keys()):
        if has_folds and tested[label] and not learned[label]:
            raise DatasetError(
                f"fold '{split}' tests all videos of the class '{label}' ({tested[label]}), none is left to "
                "train on",
                "a class needs videos of two groups at least: add some, or empty its label to use it for "
                "pretraining only",
            )
        is_complete = learned[label] and (tested[label] or settings.own)
        if not (has_folds or is_partly_labelled or is_complete):
            have, lack = (TRAIN, TEST) if learned[label] else (TEST, TRAIN)
            count = learned[label] + tested[label]
            raise DatasetError(
                f"class '{label}' has {count} {have} video{'s' * (count > 1)} and no {lack} video "
                f"in split '{split}'",
                f"add a {lack} video of this class, or empty its label to use it for pretraining only",
            )
    return set(tested)
