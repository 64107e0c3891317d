"""The one way from a user's files to a split, for folders, tables, recordings, sensors and ``fit``."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from cocon.config.schema import FolderDataset
from cocon.datasets.known.ledger import knows_its_files
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.own.known.kept import with_former_groups, with_kept_split, with_kept_split_of_sets
from cocon.own.known.set_aside import groups_that_waited, role_by_group
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import deal_by_scenes, deal_splits, on_both_sides
from cocon.own.split.folds import with_folds
from cocon.own.split.grouping import Clip, Known, find_groups, joined_groups

Dealer = Callable[[Sequence[Clip], Sequence[Video], Contents], list[Video]]
"""Takes the clips as they were listed, their videos in whole groups, and the contents; gives these roles."""


def split_clips(settings: FolderDataset | None, clips: Sequence[Clip], deal: Dealer) -> list[Video]:
    """Return the videos with their groups and roles.

    Args:
        settings: the data set, if there is one. It tells the other modalities and the earlier runs.
        clips: the first step: all files that an entrance has listed, with what the user has said about them.
        deal: the last step, which is one of the functions below.

    Raises:
        DatasetError: the clips cannot be divided into the folds.
    """
    contents = Contents(settings, [clip.video for clip in clips])
    videos = grouped_videos(settings, clips, contents)
    whole = _in_groups(videos, joined_groups(videos, contents))
    dealt = deal(clips, whole, contents)
    return [replace(video, splits=roles.splits) for video, roles in zip(videos, dealt, strict=True)]


def grouped_videos(settings: FolderDataset | None, clips: Sequence[Clip], contents: Contents) -> list[Video]:
    """Return the videos of some clips with their groups, for an entrance whose roles come from elsewhere."""
    videos = [clip.video for clip in clips]
    are_recordings = any(video.span for video in videos) or bool(settings and settings.untrimmed)
    if settings and not are_recordings:
        clips = with_former_groups(settings, clips)
    return _in_groups(videos, find_groups(clips, contents, are_recordings=are_recordings))


def deal_anew(clips: Sequence[Clip], videos: Sequence[Video], contents: Contents) -> list[Video]:
    """Choose a split that a table or the ledger will keep. Of given groups, the last are tested."""
    if any(Known.GIVEN in clip.known or clip.video.span for clip in clips):
        groups = [video.group for video in videos]
        return _with_roles(videos, deal_splits(groups, [video.label for video in videos], spare_rare=True))
    return _with_roles(videos, deal_by_scenes(videos, contents.colours()))


def deal_by_names(clips: Sequence[Clip], videos: Sequence[Video], contents: Contents) -> list[Video]:
    """Choose a split that nothing keeps, so that each run has to choose the same."""
    return _unless_divided(clips, videos, partial(_by_names, may_divide=not _are_named(clips)))


def deal_as_configured(
    settings: FolderDataset, clips: Sequence[Clip], videos: Sequence[Video], contents: Contents
) -> list[Video]:
    """Choose the folds, or the one split, of a table that has none. Known files keep their sides."""
    has_ranges = any(video.span for video in videos)
    if settings.folds:
        deal = partial(with_folds, settings, grouped=_are_named(clips) or has_ranges)
        return _unless_divided(clips, videos, deal)
    if settings.is_multi_label:
        deal = partial(with_kept_split_of_sets, settings, grouped=_are_named(clips) or not has_ranges)
        return _unless_divided(clips, videos, deal)
    if knows_its_files(settings) and not has_ranges:
        if waiting := groups_that_waited(settings, videos):
            return _with_roles(videos, [role_by_group(video, waiting) for video in videos])
        return with_kept_split(settings, videos) or deal_anew(clips, videos, contents)
    return deal_by_names(clips, videos, contents)


def _unless_divided(
    clips: Sequence[Clip], videos: Sequence[Video], deal: Callable[[Sequence[Video]], list[Video]]
) -> list[Video]:
    """Deal by the listed groups if that divides no whole one, so that a harmless copy changes no result."""
    listed = [clip.video for clip in clips]
    dealt = deal(listed)
    joined = {whole.group for video, whole in zip(listed, videos, strict=True) if whole.group != video.group}
    sides = {
        (whole.group, split, role)
        for video, whole in zip(dealt, videos, strict=True)
        if whole.group in joined
        for split, role in video.splits.items()
    }
    is_divided = any(role == TEST and (group, split, TRAIN) in sides for group, split, role in sides)
    return deal(videos) if is_divided else dealt


def _by_names(videos: Sequence[Video], *, may_divide: bool) -> list[Video]:
    """Test the last groups of each class; or the last ranges, if whole recordings leave no two classes."""
    labels = [video.label for video in videos]
    roles = deal_splits([video.group for video in videos], labels)
    if may_divide and any(video.span for video in videos) and len(on_both_sides(labels, roles)) < 2:
        roles = deal_splits([video.id for video in videos], labels)
    return _with_roles(videos, roles)


def _are_named(clips: Sequence[Clip]) -> bool:
    return any(clip.known & (Known.GIVEN | Known.IN_PATH) for clip in clips)


def _in_groups(videos: Sequence[Video], groups: Sequence[str]) -> list[Video]:
    return [replace(video, group=group) for video, group in zip(videos, groups, strict=True)]


def _with_roles(videos: Sequence[Video], roles: Sequence[str]) -> list[Video]:
    return [replace(video, splits={"1": role}) for video, role in zip(videos, roles, strict=True)]
