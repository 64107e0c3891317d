"""Reads the class, the split and the group of a video from the folders that it lies in."""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath
from typing import NamedTuple, Self

from cocon.datasets.manifest import TEST, TRAIN, UNUSED, VALIDATION, role_of
from cocon.own.tables.columns import EMPTY
from cocon.text.words import look_alike

#: Matches the group in a name like UCF101's v_Biking_g05_c02.
_GROUP = re.compile(r"(?:^|_)(g\d+)(?=_|$)")
#: Exporters put the clips that have no class into a folder of such a name, as FiftyOne's _unlabeled.
_WITHOUT_CLASS = ("unlabeled", "unlabelled", "unannotated", "nolabel", "nolabels")
#: Matches the words of a name such as ``01_myTrainClips``.
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[^\W\d_A-Z]+")

Folders = tuple[str, ...]
"""The names of the folders that a video is in, from the outermost on."""


class Place(NamedTuple):
    """What the path of a video says about it.

    Attributes:
        label: its class, or "" if it lies in no folder of a class.
        role: "train", "test", "validation", "" if it is not used, or None if no folder decides that.
        group: the folder below its class, or else ``g01`` in its name, or else "".
    """

    label: str = ""
    role: str | None = None
    group: str = ""


@dataclass(frozen=True)
class FolderLevels:
    """The meaning of each level of folders. A level that has one folder for all videos means nothing.

    Attributes:
        outermost: the folders that all videos are in.
        split_level: the level below these whose folders are named like train and test, if there is one.
        only_held_out: whether only the held-out videos have that level, as ``test/walk/`` beside ``walk/``.
        above_classes: further folders that all videos are in, above those of the classes.
        has_classes: whether the next level has at least two folders, which are the classes.
        above_groups: further folders that all videos are in, between their class and their group.
    """

    outermost: Folders = ()
    split_level: int | None = None
    only_held_out: bool = False
    above_classes: Folders = ()
    has_classes: bool = False
    above_groups: Folders = ()

    @classmethod
    def of(cls, videos: Sequence[PurePosixPath]) -> Self:
        """Infer the levels from the paths of all videos below their folder."""
        folders = [video.parts[:-1] for video in videos]
        outermost = _common_levels(folders)
        folders = [parts[len(outermost) :] for parts in folders]
        split_level = _split_level(folders)
        only_held_out = split_level is None and _has_only_held_out_folder(folders)
        levels = cls(outermost, 0 if only_held_out else split_level, only_held_out)

        folders, roles = levels.without_splits(folders)
        # A test folder may lack the levels of the others.
        folders = [parts for parts, role in zip(folders, roles, strict=True) if role in (TRAIN, None)]
        above_classes = _common_levels(folders)
        folders = [parts[len(above_classes) :] for parts in folders]
        return replace(
            levels,
            above_classes=above_classes,
            has_classes=len({parts[0] for parts in folders if parts}) > 1,
            above_groups=_common_levels([parts[1:] for parts in folders]),
        )

    def places(self, videos: Sequence[PurePosixPath]) -> list[Place]:
        """Return what the paths say about all videos of a folder, which may have changed since :meth:`of`."""
        folders = [_below(self.outermost, video.parts[:-1]) for video in videos]
        folders, roles = self.without_splits(folders)
        places = []
        for video, parts, role in zip(videos, folders, roles, strict=True):
            parts = _below(self.above_classes, parts)
            has_class = parts and self.has_classes and look_alike(parts[0]) not in _WITHOUT_CLASS
            label = parts[0] if has_class else ""
            subfolders = _below(self.above_groups, parts[1:])
            places.append(Place(label, role, subfolders[0] if subfolders else group_in_name(video)))
        if self.split_level is None:
            return places
        if self.has_classes:
            places = _without_unlabelled_folders(places)
        return _with_test_videos(places, may_hold_out=self.has_classes)

    def without_splits(self, folders: Sequence[Folders]) -> tuple[list[Folders], list[str | None]]:
        """Take out the level of the splits. Return the other folders, and the role of each video."""
        level = self.split_level
        if level is None:
            return list(folders), [None] * len(folders)
        role_by_name = _roles_of({_name_at(level, parts) for parts in folders})
        remaining: list[Folders] = []
        roles: list[str | None] = []
        for parts in folders:
            role = role_by_name.get(_name_at(level, parts))
            if role is None and self.only_held_out:
                remaining.append(parts)
                roles.append(None)
            else:
                remaining.append(parts[:level] + parts[level + 1 :])
                roles.append(role or UNUSED)
        return remaining, roles


def places_of(levels: FolderLevels, videos: Sequence[PurePosixPath]) -> list[Place]:
    """Return what the folders say about videos. A class needs a clip to learn from."""
    places = levels.places(videos)
    # The reader of a table would take some names for empty cells.
    classes = {place.label for place in places if place.role in (TRAIN, None)} - EMPTY - {""}
    return [place if place.label in classes else _without_label(place) for place in places]


def _without_label(place: Place) -> Place:
    return Place("", UNUSED if place.role == TEST else place.role, place.group)


def role_in_name(name: str) -> str | None:
    """Return the role that a folder such as ``01_train_clips`` is named after, or None if there is none."""
    if role := role_of(name):
        return role
    roles = {role for word in _WORD.findall(name) if (role := role_of(word))}
    if roles == {TRAIN, VALIDATION}:
        return TRAIN
    return roles.pop() if len(roles) == 1 else None


def group_in_name(video: PurePosixPath) -> str:
    """Return the group in a file name such as ``v_walking_g01_c02.avi``, or "" if there is none."""
    match = _GROUP.search(video.stem)
    return match[1] if match else ""


def groups_in_paths(videos: Sequence[PurePosixPath], labels: Iterable[str]) -> list[str]:
    """Return the group that each video's path names, or "", where the labels do not come from the folders.

    A folder is a group only below a folder that is named after a class, since others may mean anything.
    """
    classes = {look_alike(label) for label in set(labels) if label}
    places = FolderLevels.of(videos).places(videos)
    return [
        place.group if look_alike(place.label) in classes else group_in_name(video)
        for video, place in zip(videos, places, strict=True)
    ]


def roles_in_paths(videos: Sequence[PurePosixPath], labels: Sequence[str] = ()) -> list[str | None]:
    """Return the role that each video's folders give it, given the labels in a table if these count.

    If the folders leave no labelled video to test, the training videos get None: a quarter is then held out.
    """
    levels = FolderLevels.of(videos)
    _, roles = levels.without_splits([_below(levels.outermost, video.parts[:-1]) for video in videos])
    classes = set(map(look_alike, labels))
    folders = {folder for video in videos for folder in video.parts[:-1]}
    if any(role_in_name(folder) and look_alike(folder) in classes for folder in folders):
        return [None] * len(videos)
    places = list(map(Place, labels or [""] * len(videos), roles))
    if labels:
        places = _without_unlabelled_folders(places)
    return [place.role for place in _with_test_videos(places, may_hold_out=True)]


def _name_at(level: int, parts: Folders) -> str:
    return parts[level] if len(parts) > level else ""


def _common_levels(folders: Sequence[Folders]) -> Folders:
    """Return the leading folders that all videos are in."""
    common = []
    for names in zip(*folders, strict=False):
        if len(set(names)) > 1:
            break
        common.append(names[0])
    return tuple(common)


def _below(skipped: Folders, parts: Folders) -> Folders:
    """Leave out the levels that mean nothing. A later video may have other names there, or lack them."""
    for name in skipped:
        if parts[:1] == (name,) or len(parts) > 1:
            parts = parts[1:]
    return parts


def _roles_of(names: Collection[str]) -> dict[str, str]:
    """Return the roles of the folders of one level. Beside ``train``, ``train_old`` has none."""
    exact_roles = {name: role for name in names if (role := role_of(name))}
    roles = {name: role for name in names if (role := role_in_name(name))}
    return {name: role for name, role in roles.items() if role not in exact_roles.values()} | exact_roles


def _are_splits(roles: Iterable[str]) -> bool:
    """Return whether roles have training and held-out videos. A lone "train", beside "bus", is a class."""
    distinct = set(roles)
    return TRAIN in distinct and len(distinct) > 1


def _split_level(folders: Sequence[Folders]) -> int | None:
    """Return the level, of the first two, whose folders are the splits."""
    for level in (0, 1):
        names = {_name_at(level, parts) for parts in folders}
        if _are_splits(filter(None, map(role_of, names))):
            return level
        roles = _roles_of(names)
        if _are_splits(roles.values()) and (_differ_only_in_role(roles) or _share_classes(folders, level)):
            return level
    return None


def _differ_only_in_role(names: Iterable[str]) -> bool:
    """Tell ``my_train_clips`` and ``my_test_clips`` from the classes ``train_station`` and ``test_drive``."""
    other_words = {tuple(word.lower() for word in _WORD.findall(name) if not role_of(word)) for name in names}
    return len(other_words) == 1


def _share_classes(folders: Sequence[Folders], level: int) -> bool:
    """Return whether the folders of roles have the same classes, and no folder beside them has these too.

    Beside ``walking/anna``, the folders ``strength training/anna`` and ``balance test/anna`` are classes.
    """
    role_by_name = _roles_of({_name_at(level, parts) for parts in folders})
    trained: set[str] = set()
    held_out: set[str] = set()
    beside: set[str] = set()
    for parts in folders:
        name = _name_at(level, parts)
        if role := role_by_name.get(name):
            (trained if role == TRAIN else held_out).add(_name_at(1 - level, parts))
        elif not role_in_name(name):
            beside.add(_name_at(1 - level, parts))
    shared = trained & held_out - {""}
    return len(shared) > 1 and len(shared & beside) < 2


def _has_only_held_out_folder(folders: Sequence[Folders]) -> bool:
    """Return whether a folder such as ``test`` lies among the classes, and has some of them again."""
    names = {_name_at(0, parts) for parts in folders} - {""}
    held_out = {name for name in names if role_in_name(name) in (TEST, VALIDATION)}
    return any(_name_at(0, parts) in held_out and _name_at(1, parts) in names - held_out for parts in folders)


def _without_unlabelled_folders(places: Sequence[Place]) -> list[Place]:
    """Set aside a held-out folder that has none of the classes, as the test folder of a competition."""
    classes = {place.label for place in places if place.role in (TRAIN, None)} - {""}
    unlabelled = {TEST, VALIDATION} - {place.role for place in places if place.label in classes}
    return [Place("", UNUSED, place.group) if place.role in unlabelled else place for place in places]


def _with_test_videos(places: Sequence[Place], *, may_hold_out: bool) -> list[Place]:
    """Without test videos, test the validation videos. Without these too, leave the split undecided."""
    roles = {place.role for place in places}
    new_roles: dict[str | None, str | None] = {}
    if TEST not in roles and VALIDATION in roles:
        new_roles = {VALIDATION: TEST}
    elif TEST not in roles and may_hold_out:
        new_roles = {TRAIN: None}
    return [place._replace(role=new_roles.get(place.role, place.role)) for place in places]
