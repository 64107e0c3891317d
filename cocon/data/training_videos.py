"""Selects the training videos and those held out for validation."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cocon.config.schema import Pretraining
from cocon.datasets.manifest import TEST, Video
from cocon.datasets.splits import pretraining_videos, sorted_by_hash
from cocon.errors import DatasetError
from cocon.registry.views import view_named
from cocon.shards import ShardSet

#: of the videos that select an epoch, at most one in this many is a held-out query
_QUERY_SHARE = 4
#: with videos for more batches than this, :func:`check_batches` skips the slow search for held-out groups
_ENOUGH_BATCHES = 100


@dataclass(frozen=True)
class Selection:
    """Ids of the videos of a run, and the reasons why others are left out (reason to number of videos)."""

    train: list[str]
    validation: list[str]
    left_out: dict[str, int]


def select_videos(
    videos: Sequence[Video], split: str, shards: dict[str, ShardSet], validation_fraction: float, seed: int
) -> Selection:
    """Choose the training videos of a split that have frames, and hold out some of their groups.

    A video needs all of its own views; where only observed views are trained, any of these. Unlabelled videos
    count. Test videos of the split are never touched.

    Args:
        videos: the manifest.
        split: name of the split, or ``common`` or ``all``: see :mod:`cocon.datasets.splits`.
        shards: the shards of every view that is trained.
        validation_fraction: part of the videos to hold out, as whole groups; 0: none.
        seed: decides which groups are held out.

    Raises:
        DatasetError: when no training video is left, or there is only one group and it is to be divided.
    """
    candidates = pretraining_videos(videos, split)
    left_out: Counter[str] = Counter()
    tables = {view: shard_set.videos for view, shard_set in shards.items() if not view_named(view).origin}
    chosen = []
    for video in candidates:
        missing = [view for view, table in tables.items() if video.id not in table]
        skipped = [view for view, table in tables.items() if video.id in table and not table[video.id].usable]
        if missing:
            left_out[f"not in the shards of {', '.join(missing)}"] += 1
        elif skipped:
            left_out[f"skipped by the extraction of {', '.join(skipped)}"] += 1
        elif shards and not tables and not any(shard_set.has(video.id) for shard_set in shards.values()):
            left_out[f"without {', '.join(shards)}"] += 1
        else:
            chosen.append(video)
    if not chosen:
        reasons = "; ".join(f"{count} {reason}" for reason, count in left_out.items())
        raise DatasetError(
            f"split '{split}' has no training videos to learn from" + (f": {reasons}" if reasons else ""),
            "check the column of this split in the manifest, and `cocon shards show --status`",
        )
    held_out = _held_out_groups(chosen, validation_fraction, seed)
    return Selection(
        train=sorted(video.id for video in chosen if group_of(video) not in held_out),
        validation=sorted_by_hash([video.id for video in chosen if group_of(video) in held_out], str(seed)),
        left_out=dict(left_out),
    )


@dataclass(frozen=True)
class BestEpochVideos:
    """Labelled training videos that select the best epoch by their neighbours.

    Attributes:
        labels: class number by id.
        groups: group number by id.
        queries: ids whose neighbours are looked for, each among all videos of other groups.
    """

    labels: dict[str, int]
    groups: dict[str, int]
    queries: list[str]


def choosing_videos(videos: Sequence[Video], selection: Selection, count: int, seed: int) -> BestEpochVideos:
    """Pick at most ``count`` labelled videos for selecting the best epoch, by a hash of their ids.

    No label of a video that is a test video in any split of the manifest is used. Queries are the videos
    held out for validation, at most a quarter of all; if none of them is usable, all videos. A video whose
    class is in no other group is no query: it has nothing to find.

    Args:
        videos: the manifest.
        selection: what is trained on and what is held out.
        count: largest number of videos to pick.
        seed: decides which videos are picked.

    Raises:
        DatasetError: there are fewer than two classes, or every class is in one group only.
    """
    usable = {*selection.train, *selection.validation}
    labelled = {
        video.id: video
        for video in videos
        if video.id in usable and video.label and TEST not in video.splits.values()
    }
    ids = sorted_by_hash(labelled, str(seed))
    held_out = set(selection.validation)
    held_out_ids = [name for name in ids if name in held_out]
    training_ids = [name for name in ids if name not in held_out]
    queries = held_out_ids[: max(1, count // _QUERY_SHARE)]
    chosen = queries + training_ids[: count - len(queries)]
    groups_by_label: dict[str, set[str]] = {}
    for name in chosen:
        groups_by_label.setdefault(labelled[name].label, set()).add(group_of(labelled[name]))
    possible_queries = {name for name in chosen if len(groups_by_label[labelled[name].label]) > 1}
    groups = sorted(set().union(*groups_by_label.values()))
    if len(groups_by_label) < 2 or not possible_queries:
        raise DatasetError(
            "best_by: probe needs labelled training videos of two classes or more, and a class with videos "
            f"of two groups; there are {len(chosen)} labelled ones, of {len(groups_by_label)} classes and "
            f"{len(groups)} groups (videos that are tested in any split do not count)",
            "set pretraining.best_by to validation_loss, or result to last, or label training videos",
        )
    class_numbers = {label: number for number, label in enumerate(sorted(groups_by_label))}
    group_numbers = {name: number for number, name in enumerate(groups)}
    queries = [name for name in queries if name in possible_queries]
    if not queries:
        queries = [name for name in chosen if name in possible_queries]
    return BestEpochVideos(
        labels={name: class_numbers[labelled[name].label] for name in chosen},
        groups={name: group_numbers[group_of(labelled[name])] for name in chosen},
        queries=queries,
    )


def check_batches(
    videos: Sequence[Video],
    split: str,
    pretraining: Pretraining,
    seed: int,
    processes: Mapping[str, int],
) -> None:
    """Check before anything runs that the training videos fill a batch and have labels to select by.

    Unusable videos are not known yet, so this finds only certain failures.

    Args:
        videos: all videos, from the data set's lists or from the manifest.
        split: the split that is pretrained on.
        pretraining: batches, and the part of the videos that is held out.
        seed: decides which groups are held out.
        processes: how many train together, by stage ("stage1", "stage2").

    Raises:
        DatasetError: there is no training video, or only one group that is to be divided, or too few for a
            batch, or too few labels.
    """
    candidates = pretraining_videos(videos, split)
    if pretraining.reads_labels:
        selection = Selection(train=[video.id for video in candidates], validation=[], left_out={})
        choosing_videos(videos, selection, pretraining.best_videos, seed)
    batch_sizes = {
        stage: getattr(pretraining, stage).contrasted_clips(count) for stage, count in processes.items()
    }
    if len(candidates) > _ENOUGH_BATCHES * max(batch_sizes.values()):
        return
    remaining = count_trained(candidates, pretraining.validation_fraction, seed)
    held_out = len(candidates) - remaining
    for stage, batch_size in batch_sizes.items():
        if remaining < batch_size:
            held_out_note = f", {held_out} held out," if held_out else ""
            remedies = ["add videos"]
            if getattr(pretraining, stage).global_batch_on(processes[stage]):
                remedies.append(f"set pretraining.{stage}.global_batch_size of the recipe to null")
            elif processes[stage] > 1:
                remedies.append(f"lower gpus or nodes in jobs.pretrain_{stage}")
            raise DatasetError(
                f"{remaining} training videos{held_out_note} do not fill one batch of {batch_size} clips",
                ", or ".join(remedies),
            )


def steps_per_epoch(videos: int, batch_size: int, *, accumulate: int = 1, size: int = 1) -> int:
    """Return the number of optimiser steps in an epoch.

    Only full batches count; the last step takes what is left of ``accumulate`` batches.

    Args:
        videos: number of training videos.
        batch_size: clips per process.
        accumulate: batches per step.
        size: number of processes.

    Raises:
        DatasetError: when there are too few videos for one batch.
    """
    if videos < batch_size * size:
        raise DatasetError(
            f"{videos} training videos do not fill one batch of {batch_size * size} clips",
            "add videos, use fewer processes, or leave out global_batch_size",
        )
    return math.ceil(videos // (batch_size * size) / accumulate)


def count_trained(videos: list[Video], validation_fraction: float, seed: int) -> int:
    """Return how many of a pretraining's videos are not held out for its validation."""
    held_out = _held_out_groups(videos, validation_fraction, seed)
    return sum(group_of(video) not in held_out for video in videos)


def group_of(video: Video) -> str:
    """Return the group of a video; one that has none is a group of its own."""
    return video.group or video.id


def _held_out_groups(videos: list[Video], fraction: float, seed: int) -> set[str]:
    """Pick whole groups until they hold ``fraction`` of the videos, leaving at least one for training."""
    if fraction == 0:
        return set()
    sizes = Counter(group_of(video) for video in videos)
    if len(sizes) < 2:
        raise DatasetError(
            f"all {len(videos)} training videos belong to one group, so none can be held out for validation",
            "set pretraining.validation_fraction to 0, or give the videos groups in the manifest",
        )
    held_out: set[str] = set()
    held_videos = 0
    for group in sorted_by_hash(sizes, str(seed))[:-1]:
        if held_videos >= fraction * len(videos):
            break
        held_out.add(group)
        held_videos += sizes[group]
    return held_out
