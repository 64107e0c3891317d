"""Splits: which are evaluated and whether they can be, what encoders are pretrained on, and folds."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from cocon.config.schema import ALL, COMMON, EACH
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, splits_of, videos_of
from cocon.datasets.own.ranges import by_file, overlapping
from cocon.datasets.own.unlabelled import has_classes, is_untrimmed, takes_any_table, why_no_accuracy
from cocon.errors import DatasetError

#: in place of a split: takes part in any of them
ANY = "any"

LEAVE_ONE_GROUP_OUT = "leave_one_group_out"
#: each has jobs of its own; to plan those of so many takes half a minute
MAX_FOLDS = 300


def evaluated_splits(settings: Any, videos: Sequence[Video]) -> tuple[str, ...]:
    """The splits that a data set is evaluated on: those of its section, or all that its videos have.

    Args:
        settings: section of the data set.
        videos: those of its lists.
    """
    chosen: tuple[str, ...] = settings.splits
    return chosen or tuple(splits_of(videos))


def stand_apart(settings: Any, listed: int) -> bool:
    """Whether a change of one split leaves the results of the others alone.

    It does in tables of one's own, and where every split has encoders of its own. The lists of public data
    sets do not change; their results have always depended on all splits together.

    Args:
        settings: section of the data set.
        listed: splits that its lists have.
    """
    return listed > 1 and (settings.own or settings.pretrain_split == EACH)


def pretraining_splits(settings: Any, videos: Sequence[Video]) -> tuple[str, ...]:
    """What the encoders of a data set are pretrained on, once each: see :func:`role_in`."""
    return tuple(dict.fromkeys(map(settings.pretrained_on, evaluated_splits(settings, videos))))


def role_in(video: Video, split: str) -> str:
    """The role of a video in a split, or in the pretraining that sees ``common`` or ``all`` videos.

    In ``any``, which features are made for, it is "train" for all that train or test in a split.
    """
    if split == ANY:
        return UNUSED if {TRAIN, TEST}.isdisjoint(video.splits.values()) else TRAIN
    if split == ALL:
        return TRAIN
    if split == COMMON:
        return TRAIN if set(video.splits.values()) == {TRAIN} else UNUSED
    return video.splits.get(split, UNUSED)


def with_validation_tested(videos: Sequence[Video]) -> list[Video]:
    """The same videos; the validation videos are tested, and the test videos have no role.

    Raises:
        DatasetError: a split has no validation video.
    """
    for split in splits_of(videos):
        if not videos_of(videos, split, VALIDATION, labelled=True):
            raise DatasetError(
                f"split '{split}' has no labelled validation video, and evaluate_on is 'validation'",
                "give some videos the role 'validation' (of the demo: set validation_subjects), or leave "
                "evaluate_on out",
            )
    new = {VALIDATION: TEST, TEST: UNUSED}
    return [
        replace(video, splits={name: new.get(own, own) for name, own in video.splits.items()})
        for video in videos
    ]


def limited_to(videos: Sequence[Video], split: str) -> list[Video]:
    """The same videos with their role in one split only, see :func:`role_in`.

    Raises:
        DatasetError: there is no such split.
    """
    if split not in (ALL, COMMON, ANY):
        videos_of(videos, split, TRAIN)
    return [replace(video, splits={split: role_in(video, split)}) for video in videos]


def with_labels_to_choose_by(settings: Any, videos: Sequence[Video]) -> list[Video]:
    """The same videos; those that an encoder is tested on have no label.

    So that a pretraining which chooses an epoch by labels does not read them. Where every split has encoders
    of its own, its table says which videos it tests; one pretraining for several splits tests the test videos
    of all of them.

    Args:
        settings: section of the data set.
        videos: those of its lists.
    """
    if settings.pretrain_split == EACH:
        return list(videos)
    return [replace(video, label="") if TEST in video.splits.values() else video for video in videos]


def pretraining_videos(videos: Sequence[Video], split: str) -> list[Video]:
    """The videos that encoders are pretrained on, with or without a label.

    Args:
        videos: the manifest.
        split: a split: its training videos; ``common``: those that train in every split; ``all``: all.

    Raises:
        DatasetError: there is no such split, or no such video.
    """
    if split not in (ALL, COMMON):
        found = videos_of(videos, split, TRAIN)
        if not found:
            raise DatasetError(f"split '{split}' has no training videos", "check the lists, or the table")
        return found
    found = [video for video in videos if role_in(video, split) == TRAIN]
    if not found:
        raise DatasetError(
            "no video is a training video in every split",
            "set pretrain_split to 'each' (encoders per split) or 'all' (pretrain on test videos too)",
        )
    return found


def seen_in_pretraining(
    videos: Sequence[Video], splits: Sequence[str], pretrained_on: Sequence[Sequence[Video]]
) -> dict[str, tuple[int, int]]:
    """How many labelled test videos the encoders have seen, and of how many, by split; only splits with any.

    Args:
        videos: the manifest.
        splits: that are evaluated.
        pretrained_on: the videos of the pretraining for each of them.
    """
    found = {}
    for split, learned in zip(splits, pretrained_on, strict=True):
        files = by_file(tested := videos_of(videos, split, TEST, labelled=True))
        shared = by_file(video for video in learned if str(video.location) in files)
        if seen := sum(1 for file, known in shared.items() for _ in overlapping(files[file], known)):
            found[split] = seen, len(tested)
    return found


def check_labels(settings: Any, videos: Sequence[Video]) -> None:
    """What an evaluation needs, and pretraining does not: labels in every split that is evaluated.

    Args:
        settings: section of the data set.
        videos: those of its lists.

    Raises:
        DatasetError: a split is not there, has no labelled training or test video, or one class lacks either,
            or is in some splits only. Of one's own videos, a class may lack test videos.
    """
    if why_no_accuracy(settings, videos) and (has_classes(videos) or is_untrimmed(settings)):
        return
    folds = bool(getattr(settings, "folds", None))
    splits = evaluated_splits(settings, videos)
    tested = {split: _tested_classes(videos, split, settings) for split in splits}
    # The accuracies of splits that test other classes cannot be averaged.
    for label in () if folds else sorted(set().union(*tested.values())):
        if lacking := [split for split in splits if label not in tested[split]]:
            raise DatasetError(
                f"class '{label}' is tested in split '{next(s for s in splits if s not in lacking)}' and not "
                f"in split '{lacking[0]}'",
                "give some of its videos the values 'train' and 'test' there, or leave the split out of "
                "'splits:'",
            )


def untested_classes(videos: Sequence[Video]) -> list[str]:
    """The classes that have training videos, and test videos in no split."""
    learned, tested = ({v.label for v in videos if role in v.splits.values()} for role in (TRAIN, TEST))
    return sorted(learned - tested - {""})


def _tested_classes(videos: Sequence[Video], split: str, settings: Any) -> set[str]:
    """The classes that a split tests. In a public data set, every class is learned and tested.

    Of one's own videos a rare or a new class need not be tested. With ``use_unlabelled`` a class need not be
    learned either: a video that is drawn at random may be its first.
    """
    folds, partial = bool(getattr(settings, "folds", None)), takes_any_table(settings)
    learned = Counter(video.label for video in videos_of(videos, split, TRAIN, labelled=True))
    tested = Counter(video.label for video in videos_of(videos, split, TEST, labelled=True))
    if not learned or not tested:
        role = TEST if learned else TRAIN
        hint = "give some videos a label and the split value 'train', and others 'test'"
        if role == TEST and videos_of(videos, split, VALIDATION, labelled=True):
            hint = "set 'evaluate_on: validation' of this data set, or write 'test' in place of 'validation'"
        raise DatasetError(f"split '{split}' has no labelled {role} video", hint)
    for label in sorted(learned.keys() | tested.keys()):
        if folds and tested[label] and not learned[label]:
            raise DatasetError(
                f"fold '{split}' tests all videos of the class '{label}' ({tested[label]}), none is left to "
                "train on",
                "a class needs videos of two groups at least: add some, or empty its label to use it for "
                "pretraining only",
            )
        if not folds and not partial and not (learned[label] and (tested[label] or settings.own)):
            have, lack = (TRAIN, TEST) if learned[label] else (TEST, TRAIN)
            count = learned[label] + tested[label]
            raise DatasetError(
                f"class '{label}' has {count} {have} video{'s' * (count > 1)} and no {lack} video "
                f"in split '{split}'",
                f"add a {lack} video of this class, or empty its label to use it for pretraining only",
            )
    return set(tested)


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
    classes_of: dict[str, Counter[str]] = defaultdict(Counter)
    for group, label in rows:
        classes_of[group][label] += 1
    groups = len(classes_of)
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
            f"folds: {folds} makes {count:,} folds, each with trainings of its own; {MAX_FOLDS} are the most",
            "set folds to 10",
        )
    members: list[list[str]] = [[] for _ in range(count)]
    dealt: list[Counter[str]] = [Counter() for _ in range(count)]
    for group, own in sorted(classes_of.items(), key=lambda item: (-item[1].total(), min(item[1]), item[0])):
        loads = [(fold.total(), sum(n * fold[label] for label, n in own.items())) for fold in dealt]
        chosen = loads.index(min(loads))
        members[chosen].append(group)
        dealt[chosen] += own
    return {group: str(n) for n, fold in enumerate(sorted(members, key=min), start=1) for group in fold}
