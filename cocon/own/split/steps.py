"""The one way from a user's files to a split, for folders, tables, recordings, sensors and ``fit``."""

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import whole_id
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.own.known.set_aside import groups_that_waited
from cocon.own.split.clips import Clip, labels_of
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import Grade, grades, groups_to_test
from cocon.own.split.folds import with_folds
from cocon.own.split.grouping import CONTENT, find_groups, joined_groups
from cocon.own.split.scenes import Labels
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
    order = sorted(
        range(len(clips)),
        key=lambda clip: (natural_key(whole_id(clips[clip].video)), clips[clip].video.span or ()),
    )
    clips = [clips[clip] for clip in order]
    labels = labels_of(clips, several=several)
    contents = Contents(settings, [clip.video for clip in clips])
    videos = find_groups(settings, clips, labels, contents)
    groups = joined_groups(videos, contents)
    has_ranges = any(video.span for video in videos)
    if settings and settings.folds:
        is_named = any(clip.has_group for clip in clips) or any(
            set(video.grouped_by) - {CONTENT} for video in videos
        )
        videos = with_folds(settings, videos, groups, grouped=is_named or has_ranges)
    else:
        tested = groups_that_waited(settings, videos, groups) if settings else set()
        roles = _Dealing(clips, videos, groups, labels, contents).roles(tested)
        if has_ranges and not any(clip.has_group for clip in clips) and _tested_classes(labels, roles) < 2:
            roles = _roles_of_ranges(clips, labels)
        videos = [replace(video, splits={"1": role}) for video, role in zip(videos, roles, strict=True)]
    return [video for _, video in sorted(zip(order, videos, strict=True), key=lambda pair: pair[0])]


def group_clips(settings: FolderDataset, clips: Sequence[Clip], *, several: bool = False) -> list[Video]:
    """Return the videos with their groups, where their roles come from elsewhere.

    With ``several``, a label is a cell of :mod:`cocon.datasets.label_sets`.
    """
    labels = labels_of(clips, several=several)
    return find_groups(settings, clips, labels, Contents(settings, [clip.video for clip in clips]))


def in_given_split(clips: Sequence[Clip]) -> list[Video]:
    """Return the videos of clips whose test the user has given. Nothing is guessed about their groups."""
    roles = [_role_without_dealing(clip) for clip in clips]
    sides = {(clip.subfolder, role) for clip, role in zip(clips, roles, strict=True) if clip.subfolder}
    is_of_class = len(sides) > len(dict(sides))  # a name means another in each class
    videos = []
    for clip, role in zip(clips, roles, strict=True):
        video = clip.video
        named = f"{video.label}/{clip.subfolder}" if is_of_class and video.label else clip.subfolder
        has_stayed = clip.former and (clip.subfolder in clip.former.id or not clip.subfolder)
        group = (clip.former and has_stayed and clip.former.group) or (clip.subfolder and named)
        role = UNUSED if role == TEST and not video.label else role
        own_group = video.group if clip.has_group else group or whole_id(video)
        videos.append(replace(video, group=own_group, splits={"1": role}))
    return videos


def _role_without_dealing(clip: Clip) -> str:
    if clip.role is not None:
        return clip.role
    return clip.former.role if clip.former and clip.former.role is not None else TRAIN


class _Dealing:
    """Keeps the sides that groups have, and lets the dealer choose the others.

    Args:
        clips: all clips, sorted by name.
        videos: their videos, with their groups.
        groups: these groups after copies have joined them.
        labels: the labels of each.
        contents: their contents.
    """

    def __init__(
        self,
        clips: Sequence[Clip],
        videos: Sequence[Video],
        groups: Sequence[str],
        labels: Sequence[Labels],
        contents: Contents,
    ) -> None:
        self._clips = clips
        self._groups = groups
        self._contents = contents
        self._labels = [
            own if clip.role in (None, TRAIN, TEST) else () for clip, own in zip(clips, labels, strict=True)
        ]
        self._has_stayed = [
            bool(clip.former and clip.former.group == video.group)
            for clip, video in zip(clips, videos, strict=True)
        ]
        self._members = defaultdict(list)
        for position, group in enumerate(groups):
            self._members[group].append(position)
        #: The role of the new clips of each group in which the user has chosen one.
        self._pinned = {}
        for group, members in self._members.items():
            if any(clips[member].role for member in members) or _is_left_out([clips[m] for m in members]):
                known = (clips[member] for member in members)
                counts = Counter(_role_without_dealing(clip) for clip in known if clip.former or clip.role)
                self._pinned[group] = max(counts, key=lambda role: (counts[role], role == TEST, role))

    def roles(self, waiting: Collection[str]) -> list[str]:
        """Return the role of each clip. If any groups have been ``waiting`` for it, these are the test."""
        pinned = {group: role == TEST for group, role in self._pinned.items()}
        if waiting:
            return self._roles(waiting)
        sides = {group: side for group in self._members if (side := self._former_side(group)) is not None}
        roles = self._roles(self._tested(sides | pinned))
        if sides and (lopsided := self._lopsided(roles)) and self._may_start_anew(roles):
            anew = self._roles(self._tested(pinned))
            return anew if self._lopsided(anew) < lopsided else roles
        return roles

    def _former_side(self, group: str) -> bool | None:
        """Return whether a group was tested, if the clips that were in it first agree, or else all."""
        known = [
            (self._has_stayed[member], former.is_tested)
            for member in self._members[group]
            if (former := self._clips[member].former) and former.is_tested is not None
        ]
        sides = {side for has_stayed, side in known if has_stayed} or {side for _, side in known}
        return sides.pop() if len(sides) == 1 else None

    def _tested(self, sides: dict[str, bool]) -> set[str]:
        labels = self._labels
        colours_ND: np.ndarray | None = None
        is_open = any(own and group not in sides for own, group in zip(labels, self._groups, strict=True))
        if (
            is_open
            and not any(clip.video.span for clip in self._clips)
            and not all(clip.has_group for clip in self._clips)
        ):
            colours_ND = self._contents.colours()
            if colours_ND.any():  # a file that shows nothing can be neither learned nor tested
                labels = [own if row_D.any() else () for own, row_D in zip(labels, colours_ND, strict=True)]
        tested = {group for group, is_tested in sides.items() if is_tested}
        return tested | groups_to_test(self._groups, labels, sides=sides, colours_ND=colours_ND)

    def _roles(self, tested: Collection[str]) -> list[str]:
        roles = []
        for clip, group in zip(self._clips, self._groups, strict=True):
            role = TEST if group in tested else TRAIN
            if clip.role is not None or (group in self._pinned and clip.former):
                role = _role_without_dealing(clip)
            elif group in self._pinned:
                role = self._pinned[group]
            roles.append(UNUSED if role == TEST and not clip.video.label else role)
        return roles

    def _lopsided(self, roles: Sequence[str]) -> set[str]:
        graded = grades(self._labels, (role == TEST for role in roles))
        return {label for label, grade in graded.items() if grade == Grade.LOPSIDED}

    def _may_start_anew(self, roles: Sequence[str]) -> bool:
        """Return whether a test clip may become a training clip for the sake of a class.

        It may if there is no test, if several groups of a class are all tested, or if the groups are new.
        """
        groups_by_label = defaultdict(set)
        learned = set()
        for own, group, role in zip(self._labels, self._groups, roles, strict=True):
            for label in own:
                groups_by_label[label].add(group)
                learned.update([label] if role == TRAIN else [])
        is_unlearned = any(
            len(groups) > 1 and label not in learned for label, groups in groups_by_label.items()
        )
        guessed = [
            (clip.former, stayed)
            for clip, stayed in zip(self._clips, self._has_stayed, strict=True)
            if clip.former and clip.former.group
        ]
        is_corrected = any(former.grouped_by is None and not stayed for former, stayed in guessed)
        is_regrouped = 2 * sum(not stayed for _, stayed in guessed) > len(guessed)
        return TEST not in roles or is_unlearned or is_corrected or is_regrouped


def _is_left_out(clips: Sequence[Clip]) -> bool:
    """Return whether the user has left out all known clips of a group."""
    known = [clip for clip in clips if clip.former and clip.video.label]
    return bool(known) and all(clip.role == UNUSED for clip in known)


def _tested_classes(labels: Sequence[Labels], roles: Sequence[str]) -> int:
    return len({label for own, role in zip(labels, roles, strict=True) if role == TEST for label in own})


def _roles_of_ranges(clips: Sequence[Clip], labels: Sequence[Labels]) -> list[str]:
    """Test the last ranges of each class, where whole recordings leave no two classes to test."""
    counted = [own if clip.role is None else () for clip, own in zip(clips, labels, strict=True)]
    tested = groups_to_test(range(len(clips)), counted)
    dealt = (TEST if position in tested else TRAIN for position in range(len(clips)))
    return [role if clip.role is None else clip.role for clip, role in zip(clips, dealt, strict=True)]
