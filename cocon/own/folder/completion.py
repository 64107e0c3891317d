"""Fills in the groups and the split that a user's table leaves out: by the paths, or else by a guess."""

import logging
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.label_sets import class_named
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, Video, role_of
from cocon.datasets.unlabelled import uses_unlabelled
from cocon.own.folder.folder_table import is_split_by_folders
from cocon.own.folder.levels import FolderLevels, groups_in_paths, roles_in_paths
from cocon.own.folder.unlisted import NEARLY_ALL
from cocon.own.known.file_table import with_last_run
from cocon.own.split.clips import Clip
from cocon.own.split.steps import group_clips, in_given_split, split_clips
from cocon.own.tables.columns import PROJECT, split_number
from cocon.text.messages import log_once
from cocon.text.terminal import printable
from cocon.text.words import listed

log = logging.getLogger(__name__)


def completed(
    settings: FolderDataset,
    videos: list[Video],
    columns: Sequence[str],
    with_group: Collection[str],
    with_role: Mapping[str, str],
) -> list[Video]:
    """Return the videos of a table, all with their groups and roles.

    Args:
        settings: the data set.
        videos: one for each row, and for each file that has none if these are used.
        columns: the columns of the table.
        with_group: the places of the rows that name a group.
        with_role: the cells that the user has filled in the column ``split``, by their places.
    """
    if settings.folds:
        return split_known(settings, _as_clips(videos, with_group))
    has_split = any(map(split_number, columns)) or any(map(role_of, with_role.values()))
    if has_split or PROJECT in columns:
        _leave_out_unlisted_tests(videos)
        has_test = any(TEST in video.splits.values() for video in videos)
        return videos if has_test and PROJECT not in columns else _in_rounds(settings, videos, with_group)

    clips = _with_roles_of_folders(_as_clips(videos, with_group), left_out=with_role)
    if is_split_by_folders(clip.role for clip in clips):
        return in_given_split(clips)
    is_labelled = sum(bool(video.label) for video in videos) >= NEARLY_ALL * len(videos)
    if "split" not in columns or (settings.auto_split and is_labelled):
        return split_known(settings, clips)
    _leave_out_unlisted_tests(videos)
    return _in_rounds(settings, videos, with_group)


def split_known(settings: FolderDataset, clips: Sequence[Clip]) -> list[Video]:
    """Group and split the clips of a project. Those that its table of files has keep what they have."""
    return split_clips(settings, with_last_run(settings, clips), several=settings.is_multi_label)


def _paths(videos: Sequence[Video]) -> list[PurePosixPath]:
    return [PurePosixPath(video.path.as_posix()) for video in videos]


def _as_clips(videos: Sequence[Video], with_group: Collection[str]) -> list[Clip]:
    subfolders = groups_in_paths(_paths(videos), (video.label for video in videos))
    pairs = zip(videos, subfolders, strict=True)
    return [Clip(video, video.origin in with_group, subfolder) for video, subfolder in pairs]


def _with_roles_of_folders(clips: Sequence[Clip], left_out: Collection[str]) -> list[Clip]:
    """Give the clips the roles of their folders, and those that are held out their classes too."""
    videos = [clip.video for clip in clips]
    paths = _paths(videos)
    classes = {video.label for video in videos} - {""}
    for video, place in zip(videos, FolderLevels.of(paths).places(paths), strict=True):
        if place.role in (TEST, VALIDATION) and not video.label:
            video.label = class_named(place.label, classes) or ""
    pairs = zip(clips, roles_in_paths(paths, [video.label for video in videos]), strict=True)
    return [clip._replace(role=UNUSED if clip.video.origin in left_out else role) for clip, role in pairs]


def _leave_out_unlisted_tests(videos: Sequence[Video]) -> None:
    """Keep the files without a row that lie in a folder such as ``test`` out of the training, in place."""
    if any(video.origin == str(video.location) for video in videos):
        for video, role in zip(videos, roles_in_paths(_paths(videos)), strict=True):
            if role in (TEST, VALIDATION) and video.origin == str(video.location):
                video.splits = dict.fromkeys(video.splits, UNUSED)


def _in_rounds(settings: FolderDataset, videos: list[Video], with_group: Collection[str]) -> list[Video]:
    """Return the videos with their groups, if CoCon draws their test clips in rounds of labelling."""
    if not uses_unlabelled(settings):
        return videos
    clips = with_last_run(settings, _as_clips(videos, with_group))
    # No label may change the groups that the test is drawn from.
    unlabelled = [clip._replace(video=replace(clip.video, label="")) for clip in clips]
    grouped = zip(videos, group_clips(settings, unlabelled), strict=True)
    return _with_whole_recordings(
        settings, clips, [replace(video, label=given.label) for given, video in grouped]
    )


def _with_whole_recordings(
    settings: FolderDataset, clips: Sequence[Clip], videos: list[Video]
) -> list[Video]:
    """Learn from the test clips that were drawn from a labelled recording before its clips were grouped."""
    learned = {video.group: video.id for video in videos if video.label and video.splits.get("1") == TRAIN}
    pairs = []
    for clip, video in zip(clips, videos, strict=True):
        if video.splits == {"1": TEST} and video.group in learned and not clip.has_group:
            video.splits = {"1": TRAIN}
            pairs.append(f"{video.id} with {learned[video.group]}")
    if pairs:
        sentence = (
            f"{settings.table}: a test clip is trained on if its copy or its recording is: "
            f"{listed(pairs, 3, quoted=False)}. If they are unrelated, give each a cell in the column 'group'"
        )
        log_once(log, logging.WARNING, settings.videos.absolute(), printable(sentence))
    return videos
