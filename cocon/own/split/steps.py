"""The one way from a user's files to a split, for folders, tables, recordings, sensors and ``fit``."""

from collections.abc import Sequence
from dataclasses import replace

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import whole_id
from cocon.datasets.manifest import TEST, Video
from cocon.own.known.set_aside import groups_that_waited
from cocon.own.split.clips import Clip, labels_of
from cocon.own.split.contents import Contents
from cocon.own.split.folds import with_folds
from cocon.own.split.grouping import CONTENT, find_groups, joined_groups
from cocon.own.split.sides import Sides
from cocon.text.words import natural_key


def split_clips(
    settings: FolderDataset | None, clips: Sequence[Clip], *, several: bool = False
) -> list[Video]:
    """Return the videos with their groups, and with their roles in one split or in folds.

    Args:
        settings: the data set, if there is one.
        clips: all clips or ranges that an entrance has listed, in any order.
        several: whether a label is a cell of :mod:`cocon.datasets.label_sets`.

    Raises:
        DatasetError: the paths have two readings, or the clips cannot be divided into the folds.
    """
    places = [(natural_key(whole_id(clip.video)), clip.video.span or ()) for clip in clips]
    order = sorted(range(len(clips)), key=places.__getitem__)
    videos = dict(zip(order, _split(settings, [clips[position] for position in order], several), strict=True))
    return [videos[position] for position in range(len(clips))]


def _split(settings: FolderDataset | None, clips: Sequence[Clip], several: bool) -> list[Video]:
    labels = labels_of(clips, several=several)
    contents = Contents(settings, [clip.video for clip in clips])
    videos = find_groups(settings, clips, labels, contents)
    groups = joined_groups(videos, contents)
    has_ranges = any(video.span for video in videos)
    has_groups = any(clip.has_group for clip in clips)
    if settings and settings.folds:
        are_named = any(reading != CONTENT for video in videos for reading in video.grouped_by)
        return with_folds(settings, videos, groups, grouped=has_groups or are_named or has_ranges)

    sides = Sides(clips, videos, groups, labels, contents)
    waiting = groups_that_waited(settings, videos, groups) if settings else set()
    roles = sides.roles(waiting) if waiting else sides.deal()
    tested = {label for classes, role in zip(labels, roles, strict=True) if role == TEST for label in classes}
    if has_ranges and not has_groups and len(tested) < 2:  # each range is then a group of its own
        clips = [clip._replace(former=None) for clip in clips]
        roles = Sides(clips, videos, list(map(str, range(len(clips)))), labels, contents).deal()
    return [
        replace(video, splits={"1": role}, is_dealt=True) for video, role in zip(videos, roles, strict=True)
    ]


def group_clips(settings: FolderDataset, clips: Sequence[Clip], *, several: bool = False) -> list[Video]:
    """Return the videos with their groups, where their roles come from elsewhere.

    With ``several``, a label is a cell of :mod:`cocon.datasets.label_sets`.
    """
    labels = labels_of(clips, several=several)
    return find_groups(settings, clips, labels, Contents(settings, [clip.video for clip in clips]))


def in_given_split(clips: Sequence[Clip]) -> list[Video]:
    """Return the videos of clips whose test the user has given. Nothing is guessed about their groups."""
    sides = {(clip.subfolder, clip.standing_role) for clip in clips if clip.subfolder}
    is_of_class = len(sides) > len(dict(sides))  # a name means another in each class
    videos = []
    for clip in clips:
        video = clip.video
        group = video.group
        if not clip.has_group and clip.former and clip.former.group and clip.subfolder in clip.former.id:
            group = clip.former.group
        elif not clip.has_group and clip.subfolder:
            group = f"{video.label}/{clip.subfolder}" if is_of_class and video.label else clip.subfolder
        videos.append(replace(video, group=group, splits={"1": clip.possible(clip.standing_role)}))
    return videos
