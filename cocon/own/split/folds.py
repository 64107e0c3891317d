"""Divides a user's videos into the folds of a cross-validation."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import rarest_labels
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.datasets.splits import LEAVE_ONE_GROUP_OUT, folds_of
from cocon.errors import DatasetError
from cocon.grouping import sets_by_key

#: The temporary role of a video with an empty split cell, until it is assigned to a fold.
UNASSIGNED = "divided"


def with_folds(
    settings: FolderDataset, videos: Sequence[Video], joined: Sequence[str], grouped: bool
) -> list[Video]:
    """Return the videos with a role in each fold, given the groups that copies have ``joined``.

    A video with an empty split cell is tested in the fold of its group, and trained on in all others. The
    other videos of that group are left out of the fold, and so is a class that it would leave nothing of.
    """
    assert settings.folds is not None
    source = settings.table or f"the table of {settings.videos}"
    if settings.folds == LEAVE_ONE_GROUP_OUT and not grouped:
        raise DatasetError(
            f"{source} has no column 'group', and the dataset has 'folds: {LEAVE_ONE_GROUP_OUT}'",
            "add the column, or give a number of folds: without it every video is a group of its own",
        )
    tested = [video for video in videos if video.label and video.splits["1"] == UNASSIGNED]
    if not tested:
        raise DatasetError(
            f"{source} has no video with a label to divide into folds",
            "give videos a label and leave their cell in the column 'split' empty, or leave out the folds",
        )
    strata = [video.label for video in videos]
    is_single_label = not (settings.is_multi_label or settings.untrimmed)
    if settings.is_multi_label:
        strata = rarest_labels(strata)
    stratum_of = {video.id: stratum for video, stratum in zip(videos, strata, strict=True)}
    fold_by_group = folds_of([(video.group, stratum_of[video.id]) for video in tested], settings.folds)
    joined_of = {video.group: group for video, group in zip(videos, joined, strict=True)}
    if len({(joined_of[group], fold_by_group.get(group)) for group in joined_of}) > len(set(joined)):
        # Only now, so that a harmless copy changes no result.
        folds_of_joined = folds_of(
            [(joined_of[video.group], stratum_of[video.id]) for video in tested], settings.folds
        )
        fold_by_group = {
            group: folds_of_joined[whole] for group, whole in joined_of.items() if whole in folds_of_joined
        }
    untested = _classes_of_one_fold(videos, fold_by_group) if is_single_label else set()
    testing = {fold_by_group[video.group] for video in tested if video.label not in untested}
    folds = {fold: str(number) for number, fold in enumerate(sorted(testing, key=int), start=1)}

    def role(video: Video, fold: str) -> str:
        fixed = video.splits["1"]
        if fixed not in (UNASSIGNED, TRAIN):
            return fixed
        if fold_by_group.get(video.group) != fold:
            return TRAIN
        return TEST if fixed == UNASSIGNED and video.label and video.label not in untested else UNUSED

    return [replace(video, splits={folds[fold]: role(video, fold) for fold in folds}) for video in videos]


def _classes_of_one_fold(videos: Sequence[Video], fold_by_group: Mapping[str, str]) -> set[str]:
    """Return the classes whose groups are all in one fold, if two others are left to test."""
    dealt = [video for video in videos if video.label and video.splits["1"] in (UNASSIGNED, TRAIN)]
    folds_by_class = sets_by_key((video.label, fold_by_group.get(video.group)) for video in dealt)
    rare = {label for label, folds in folds_by_class.items() if len(folds) == 1}
    return rare if len(folds_by_class) - len(rare) >= 2 else set()
