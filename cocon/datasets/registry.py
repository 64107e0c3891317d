"""Every kind of data set by name, and the checks that its list of videos must pass.

A new kind is a module with its ``SOURCE``, a line here, and a class in the schema.
"""

from collections import Counter
from collections.abc import Sequence
from pkgutil import resolve_name
from typing import Any

from cocon.datasets.manifest import TEST, TRAIN, VALIDATION, Video, no_collection, videos_of
from cocon.datasets.source import Source
from cocon.datasets.splits import evaluated_splits, tested_instead
from cocon.errors import DatasetError

SOURCES = {
    "demo": "cocon.datasets.demo",
    "ucf101": "cocon.datasets.ucf101",
    "hmdb51": "cocon.datasets.hmdb51",
    "kinetics400": "cocon.datasets.kinetics400",
    "folder": "cocon.datasets.folder",
}

#: so many may be more than the videos: a short list of a large data set, to try it
FEW_SHARDS = 100


def source(kind: str) -> Source:
    """What is known of a kind of data set; its module is imported on first use."""
    found: Source = resolve_name(f"{SOURCES[kind]}:SOURCE")
    return found


def list_videos(settings: Any) -> list[Video]:
    """The videos of a data set in the order of their ids, after a check of the ids.

    With ``evaluate_on: validation`` the validation videos have the role of test videos, which have none.

    Raises:
        DatasetError: when lists are missing or contradict themselves, there are far more shards than videos,
            or no validation videos to evaluate on, with what to do about it.
    """
    with no_collection():
        videos: Sequence[Video] = source(settings.kind).list_videos(settings)
    _check_ids(videos)
    if settings.shards > max(len(videos), FEW_SHARDS):
        raise DatasetError(
            f"{settings.shards:,} shards for {len(videos):,} video{'s' * (len(videos) > 1)}: most are empty",
            f"set shards to {1 + len(videos) // 300}",
        )
    if settings.evaluate_on == VALIDATION:
        videos = tested_instead(videos, VALIDATION)
    return sorted(videos, key=lambda video: video.id)


def check_labels(settings: Any, videos: Sequence[Video]) -> None:
    """What an evaluation needs, and pretraining does not: labels in every split that is evaluated.

    Args:
        settings: section of the data set.
        videos: those of its lists.

    Raises:
        DatasetError: a split is not there, has no labelled training or test video, or one class lacks either,
            or is in some splits only. In a fold, a class may lack test videos.
    """
    folds = bool(getattr(settings, "folds", None))
    splits = evaluated_splits(settings, videos)
    for split in splits:
        _check_classes(videos, split, folds=folds)
    if not folds:
        _check_same_classes(videos, splits)


def _check_ids(videos: Sequence[Video]) -> None:
    """Two videos must not have the same id (``a.mp4`` and ``a.avi`` do)."""
    if not videos:
        raise DatasetError("the data set has no videos", "add rows to its table, or files to its folder")
    for video_id, count in Counter(video.id for video in videos).items():
        if count > 1:
            paths = ", ".join(str(video.path) for video in videos if video.id == video_id)
            raise DatasetError(
                f"{count} videos have the id '{video_id}': {paths}", "rename or remove all but one of them"
            )


def _check_classes(videos: Sequence[Video], split: str, *, folds: bool) -> None:
    """Every class must have a video to learn from and one to be tested on.

    Args:
        videos: those of the lists.
        split: name of the split.
        folds: it is one fold of several: it need not test every class, another one does.
    """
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
        if not folds and not (learned[label] and tested[label]):
            have, lack = (TRAIN, TEST) if learned[label] else (TEST, TRAIN)
            count = learned[label] + tested[label]
            raise DatasetError(
                f"class '{label}' has {count} {have} video{'s' * (count > 1)} and no {lack} video "
                f"in split '{split}'",
                f"add a {lack} video of this class, or empty its label to use it for pretraining only",
            )


def _check_same_classes(videos: Sequence[Video], splits: Sequence[str]) -> None:
    """Every split must test the same classes: otherwise their accuracies cannot be averaged."""
    tested = {
        split: {video.label for video in videos_of(videos, split, TEST, labelled=True)} for split in splits
    }
    for label in sorted(set().union(*tested.values())):
        lacking = [split for split in splits if label not in tested[split]]
        if lacking:
            raise DatasetError(
                f"class '{label}' is tested in split '{next(s for s in splits if s not in lacking)}' and not "
                f"in split '{lacking[0]}'",
                "give some of its videos the values 'train' and 'test' there, or leave the split out of "
                "'splits:'",
            )
