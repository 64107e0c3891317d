"""Gives the new clips of a folder their groups and splits as a first run does, and changes no other."""

import math
import os
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath

from cocon.config.schema import FolderDataset
from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.manifest import TEST, TRAIN, UNUSED, Video
from cocon.files.videos import video_id
from cocon.own.folder.levels import Place
from cocon.own.known.set_aside import groups_that_waited
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import TEST_ONE_IN, groups_unlike_the_others
from cocon.own.split.grouping import Clip, Known, find_groups
from cocon.text.words import natural_key


@dataclass(frozen=True)
class SplitClip:
    """A clip with the cells that it has in the table.

    Attributes:
        file: its file.
        place: what its folders say.
        label: its class, or "".
        role: "train", "test", "validation", or "" if it is not used.
        group: its group.
        has_given_group: whether the user has written that group.
    """

    file: SeenFile
    place: Place
    label: str
    role: str = TRAIN
    group: str = ""
    has_given_group: bool = False

    def as_clip(self, folder: Path, *, is_settled: bool) -> Clip:
        """Return it for the grouping, given the folder of the clips."""
        path = self.file.video
        video = Video(path, os.path.join(folder, path), self.label, self.group or path, {})
        known = Known.GIVEN if self.has_given_group else Known.NOTHING
        if self.place.group:
            known |= Known.IN_PATH
        return Clip(video, known | Known.SETTLED, video.group) if is_settled else Clip(video, known)


def place_new_clips(
    settings: FolderDataset, new: Sequence[SplitClip], settled: Sequence[SplitClip], gone: Sequence[SplitClip]
) -> list[SplitClip]:
    """Return the new clips with their groups and roles.

    A clip joins the group of its copy, the group that its path names, or that of its recording or its
    scene. Unless its folder names a role, it takes that of its group. Of the groups that are
    new, about a quarter is tested.

    Args:
        settings: their data set.
        new: the new clips with their labels, sorted by path.
        settled: the other clips of the folder.
        gone: the clips that have left it. They may return, so their groups keep their roles.
    """
    known = [*settled, *gone]
    new = _with_named_groups(settings.videos, new, known)
    are_split_by_folders = any(clip.place.role == TEST for clip in (*new, *settled))
    preferred: Collection[str] = ()
    if not are_split_by_folders:
        new, preferred = _joined_by_content(settings, new, settled, {clip.group for clip in known})

    role_by_group = _roles_of_groups(known)
    undecided = [clip for clip in new if clip.place.role is None and clip.group not in role_by_group]
    new = [_with_role(clip, role_by_group.get(clip.group, TRAIN)) for clip in new]
    tested: set[str] = set()
    if not are_split_by_folders:
        videos = [clip.as_clip(settings.videos, is_settled=False).video for clip in (*new, *settled)]
        tested = groups_that_waited(settings, videos) or groups_to_test(undecided, new, settled, preferred)
    new = [_with_role(clip, TEST) if clip.group in tested else clip for clip in new]
    held_out = _held_out_contents(known)
    return [_with_role(clip, held_out.get(clip.file.content, clip.role)) for clip in new]


def _held_out_contents(clips: Sequence[SplitClip]) -> dict[object, str]:
    """Return the role that a copy gets, for each content that is not trained on."""
    trained = {clip.file.content for clip in clips if clip.role == TRAIN}
    held_out = [clip for clip in clips if clip.role or _is_left_out(clip)]
    return {
        clip.file.content: clip.role
        for clip in held_out
        if clip.file.content and clip.file.content not in trained
    }


def _with_role(clip: SplitClip, role: str) -> SplitClip:
    """Give a clip the role of its folder, or else this one. Without a label it cannot be tested."""
    if clip.place.role is not None:
        role = clip.place.role
    return replace(clip, role=UNUSED if role == TEST and not clip.label else role)


def _with_named_groups(folder: Path, new: Sequence[SplitClip], known: Sequence[SplitClip]) -> list[SplitClip]:
    """Give each clip the group of its copy, the one that its path names, or else one of its own."""
    group_by_content = {clip.file.content: clip.group for clip in known}
    groups_by_name = groups_of_names(known)
    taken = {clip.group for clip in known}
    grouped = []
    for clip in new:
        if clip.file.content and clip.file.content in group_by_content:
            group = group_by_content[clip.file.content]
        elif clip.place.group:
            group = named_group(clip.place, groups_by_name)
        else:
            video = PurePosixPath(clip.file.video)
            group = video_id(video, folder / video)
            while group in taken:  # a clip that has moved away has kept this name as its group
                group += "+"
        group_by_content[clip.file.content] = group
        grouped.append(replace(clip, group=group))
    return grouped


def groups_of_names(clips: Iterable[SplitClip]) -> dict[tuple[str, ...], set[str]]:
    """Return the groups that the table has for each name in the paths: in each class, and in all."""
    groups: dict[tuple[str, ...], set[str]] = defaultdict(set)
    for clip in clips:
        groups[clip.place.group, clip.place.label].add(clip.group)
        groups[clip.place.group,].add(clip.group)
    return groups


def named_group(place: Place, groups_by_name: dict[tuple[str, ...], set[str]]) -> str:
    """Return the group that a path names, as the table spells it; see :func:`groups_of_names`."""
    groups = groups_by_name.get((place.group, place.label)) or groups_by_name.get((place.group,), set())
    return next(iter(groups)) if len(groups) == 1 else place.group


def _joined_by_content(
    settings: FolderDataset,
    new: Sequence[SplitClip],
    settled: Sequence[SplitClip],
    known_groups: Collection[str],
) -> tuple[list[SplitClip], set[str]]:
    """Join each new group with those of the same recording or scene.

    Returns:
        The new clips, and the groups that resemble the others least and so are best to test.
    """
    if all(clip.group in known_groups for clip in new):
        return list(new), set()
    clips = [
        clip.as_clip(settings.videos, is_settled=clip.group in known_groups) for clip in (*new, *settled)
    ]
    contents = Contents(settings, [clip.video for clip in clips])
    groups = find_groups(clips, contents)
    videos = [replace(clip.video, group=group) for clip, group in zip(clips, groups, strict=True)]
    preferred = groups_unlike_the_others(videos, contents.colours())
    return [replace(clip, group=group) for clip, group in zip(new, groups, strict=False)], preferred


def _roles_of_groups(clips: Iterable[SplitClip]) -> dict[str, str]:
    """Return the role of most clips of each group, which one stray clip does not change."""
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    for clip in clips:
        if clip.role or _is_left_out(clip):
            counts[clip.group][clip.role] += 1
    # In a tie, the group is tested, or else used.
    return {
        group: max(roles, key=lambda role: (roles[role], role == TEST, role != UNUSED))
        for group, roles in counts.items()
    }


def _is_left_out(clip: SplitClip) -> bool:
    """Return whether the user has left a clip out. One in an unused folder or without a label waits."""
    return not clip.role and bool(clip.label) and clip.place.role != UNUSED


def groups_to_test(
    undecided: Sequence[SplitClip],
    new: Sequence[SplitClip],
    settled: Sequence[SplitClip],
    preferred: Collection[str],
) -> set[str]:
    """Choose the new groups that bring each class nearer to its share of test clips.

    Args:
        undecided: the clips of the groups that may be tested.
        new: all new clips, among which the undecided ones count as training clips.
        settled: the other clips of the folder.
        preferred: the groups to take first. Among equals, the last names come first.
    """
    trained = Counter(clip.label for clip in (*settled, *new) if clip.role == TRAIN)
    tested = Counter(clip.label for clip in (*settled, *new) if clip.role == TEST)
    wanted = {}
    for label, count in Counter(clip.label for clip in new).items():
        lacking = max(1, round((trained[label] + tested[label]) / TEST_ONE_IN)) - tested[label]
        # Clips that are added to improve a class must not all fill up its test.
        wanted[label] = min(lacking, math.ceil(count / TEST_ONE_IN))
    sizes_by_group: dict[str, Counter[str]] = defaultdict(Counter)
    for clip in undecided:
        if clip.label:
            sizes_by_group[clip.group][clip.label] += 1

    chosen = set()
    for group in sorted(
        sizes_by_group, key=lambda name: (name in preferred, natural_key(name)), reverse=True
    ):
        sizes = sizes_by_group[group]
        is_wanted = any(size <= 2 * wanted[label] or not tested[label] for label, size in sizes.items())
        # A group that a frequent class wants must not take most clips of a rare one.
        leaves_enough = all(
            trained[label] - size >= (tested[label] + size if tested[label] else 1)
            for label, size in sizes.items()
        )
        if is_wanted and leaves_enough:
            chosen.add(group)
            trained.subtract(sizes)
            tested.update(sizes)
            for label, size in sizes.items():
                wanted[label] -= size
    return chosen
