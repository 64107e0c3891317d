"""Gives the new clips of a folder their groups and splits as a first run does, and changes no other."""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path, PurePosixPath

from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.manifest import TEST, TRAIN, UNUSED
from cocon.files.videos import video_id
from cocon.own.folder.folder_table import MAX_COMPARED, TEST_ONE_IN, natural_key
from cocon.own.folder.levels import Place


@dataclass(frozen=True)
class SplitClip:
    """A clip with the cells that it has in the table.

    Attributes:
        file: its file.
        place: what its folders say.
        label: its class, or "".
        role: "train", "test", "validation", or "" if it is not used.
        group: its group.
    """

    file: SeenFile
    place: Place
    label: str
    role: str = TRAIN
    group: str = ""


def place_new_clips(
    folder: Path, new: Sequence[SplitClip], settled: Sequence[SplitClip], gone: Sequence[SplitClip]
) -> list[SplitClip]:
    """Return the new clips with their groups and roles.

    A clip joins the group of its copy, the group that its path names, or that of the clips of its class that
    show the same scene. Unless its folder names a role, it takes that of its group. Of the groups that are
    new, about a quarter is tested.

    Args:
        folder: the folder of the clips.
        new: the new clips with their labels, sorted by path.
        settled: the other clips of the folder.
        gone: the clips that have left it. They may return, so their groups keep their roles.
    """
    known = [*settled, *gone]
    new = _with_named_groups(folder, new, known)
    are_split_by_folders = any(clip.place.role == TEST for clip in (*new, *settled))
    preferred: Collection[str] = ()
    if not are_split_by_folders:
        new, preferred = _joined_by_content(folder, new, settled, {clip.group for clip in known})

    role_by_group = _roles_of_groups(known)
    undecided = [clip for clip in new if clip.place.role is None and clip.group not in role_by_group]
    new = [_with_role(clip, role_by_group.get(clip.group, TRAIN)) for clip in new]
    tested = set() if are_split_by_folders else groups_to_test(undecided, new, settled, preferred)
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
    folder: Path, new: Sequence[SplitClip], settled: Sequence[SplitClip], known_groups: Collection[str]
) -> tuple[list[SplitClip], set[str]]:
    """Join each new group with those of the same recording or scene. Known groups are never joined.

    Only the classes that have new clips are decoded: a scene gives away the label only within a class.

    Returns:
        The new clips, and the groups that resemble the others least and so are best to test.
    """
    classes = {clip.label for clip in new if clip.group not in known_groups} - {""}
    compared = [clip for clip in (*settled, *new) if clip.label in classes]
    if not 1 < len(compared) <= MAX_COMPARED:
        return list(new), set()
    compared.sort(key=lambda clip: natural_key(clip.file.video))
    scenes, tested = _compare(folder.absolute(), tuple(compared))
    groups_by_scene: dict[int, Counter[str]] = defaultdict(Counter)
    for clip, scene in zip(compared, scenes, strict=True):
        groups_by_scene[scene][clip.group] += 1
    joined: dict[str, str] = {}
    for groups in groups_by_scene.values():
        largest_known = [group for group, _ in groups.most_common() if group in known_groups]
        target = next(iter(largest_known or groups))
        joined |= {group: target for group in groups if group not in known_groups}
    preferred = {joined.get(compared[number].group, "") for number in tested}
    return [replace(clip, group=joined.get(clip.group, clip.group)) for clip in new], preferred


@lru_cache(maxsize=1)  # a run lists its videos several times before it writes the table
def _compare(folder: Path, clips: tuple[SplitClip, ...]) -> tuple[list[int], set[int]]:
    from cocon.own.split.recordings import split_by_recordings  # it loads OpenCV and PyAV

    paths = [folder / clip.file.video for clip in clips]
    labels = [clip.label for clip in clips]
    return split_by_recordings(paths, labels, [clip.group for clip in clips], 1 / TEST_ONE_IN)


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
