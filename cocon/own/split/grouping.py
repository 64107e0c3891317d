"""Finds the clips that belong together, and so must be on one side of every split that CoCon chooses.

The evidence counts in this order: what the user has said, copies and shared files, the names of files, and
scenes. Names and scenes are guesses, which never join two groups that the user has named.
"""

import os
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from enum import Flag, auto
from functools import partial
from typing import NamedTuple

from cocon.config.schema import Dataset
from cocon.datasets.manifest import Video
from cocon.errors import DatasetError
from cocon.files.absent_videos import measured
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import TEST_ONE_IN
from cocon.own.split.links import Sets, connected
from cocon.own.split.names import clips_of_recordings
from cocon.text.words import natural_key
from cocon.video import Footage


class Known(Flag):
    """Where the group of a clip is from. Without any of these, the clip is new and alone."""

    NOTHING = 0
    #: The user has written it into a table.
    GIVEN = auto()
    #: Its path names it, as a person's folder does.
    IN_PATH = auto()
    #: An earlier run has had the clip.
    SETTLED = auto()


class Clip(NamedTuple):
    """A clip, a range or a recording, with all that is known about its group.

    Attributes:
        video: its file and its label. Its ``group`` is the known one, or else a name of its own.
        known: where that group is from.
        former: the group that an earlier run has joined it to, if any.
    """

    video: Video
    known: Known = Known.NOTHING
    former: str = ""


def find_groups(clips: Sequence[Clip], contents: Contents, *, are_recordings: bool = False) -> list[str]:
    """Return the group of each clip, as tables show it. :func:`joined_groups` keeps further ones together.

    Args:
        clips: all clips of a data set.
        contents: those of their videos.
        are_recordings: whether they are ranges or whole recordings. Their labels then say nothing about their
            files, and their scenes do not count, since a lab's camera shows the same one in all.
    """
    groups = _Groups(clips, connected(filter(None, [clip.video.group, clip.former]) for clip in clips))
    if not all(Known.SETTLED in clip.known or Known.GIVEN in clip.known for clip in clips):
        for a, b in _relatives([clip.video for clip in clips], contents):
            groups.join_unless(a, b, both=Known.GIVEN | Known.IN_PATH | Known.SETTLED)
    for members in _recordings(clips, are_recordings):
        for member in members:
            groups.join_unless(members[0], member, both=Known.GIVEN | Known.IN_PATH)
    if not are_recordings and groups.has_open_ones():
        for a, b in _scenes(clips, groups, contents):
            groups.join_unless(a, b, both=Known.GIVEN | Known.SETTLED)
    return groups.names()


def joined_groups(
    videos: Sequence[Video], contents: Contents, names: Sequence[Iterable[Hashable]] | None = None
) -> list[str]:
    """Return one group for all that copies or shared files link: that of the first, among labelled ones.

    Args:
        videos: all clips, ranges or recordings of a data set, with their groups.
        contents: their contents.
        names: for each, what names its group besides ``group``, such as a person's folder.
    """
    keys: list[list[Hashable]] = [[video.group or video.id] for video in videos]
    for first, relative in _relatives(videos, contents):
        keys[relative].append(first)
    for keys_of_video, further in zip(keys, names or (), strict=bool(names)):
        keys_of_video += [(name,) for name in further]  # a folder is not a group of that name
    firsts = connected(keys)
    group_by_first: dict[int, str] = {}
    for video, first in sorted(zip(videos, firsts, strict=True), key=lambda pair: not pair[0].label):
        group_by_first.setdefault(first, video.group)
    return [group_by_first[first] for first in firsts]


def joining_files(settings: Dataset, videos: Sequence[Video]) -> list[tuple[Video, Video]]:
    """Return the pairs of videos that are copies or share a file, first those of different groups."""
    pairs = [(videos[a], videos[b]) for a, b in _relatives(videos, Contents(settings, videos))]
    distinct = [(a, b) for a, b in pairs if a.location != b.location]
    return sorted(distinct, key=lambda pair: pair[0].group == pair[1].group)


class _Groups(Sets):
    """The groups of some ``clips`` while they are joined."""

    def __init__(self, clips: Sequence[Clip], firsts: Sequence[int]) -> None:
        super().__init__(firsts)
        self._clips = clips
        self._known: dict[int, Known] = defaultdict(lambda: Known.NOTHING)
        for clip, first in zip(clips, self.first, strict=True):
            self._known[first] |= clip.known

    def join_unless(self, a: int, b: int, *, both: Known) -> None:
        """Join the groups of two clips, unless both are known in one of these ways.

        A group that the user has given takes no settled one either: the user may just have parted them.
        """
        known_a = self._known[self.first[a]]
        known_b = self._known[self.first[b]]
        pairs = ((known_a, known_b), (known_b, known_a))
        is_parted = any(Known.GIVEN in one and Known.SETTLED in other for one, other in pairs)
        if not (is_parted or (known_a & both and known_b & both)):
            self.join(a, b)
            self._known[self.first[a]] = known_a | known_b

    def has_open_ones(self) -> bool:
        """Return whether any group is neither given nor settled."""
        return not all(self._known[first] & (Known.GIVEN | Known.SETTLED) for first in self.members)

    def names(self) -> list[str]:
        """Return the group of each clip. It keeps the best known name of any of its clips."""
        name_by_first = {}
        for first, members in self.members.items():
            clips = [self._clips[member] for member in members]
            sizes = Counter(clip.video.group for clip in clips)
            best = min(clips, key=partial(_rank_of_name, sizes)) if len(sizes) > 1 else clips[0]
            name_by_first[first] = best.video.group
        return [name_by_first[first] for first in self.first]


def _rank_of_name(sizes: Counter[str], clip: Clip) -> tuple[object, ...]:
    group = clip.video.group
    is_given = Known.GIVEN in clip.known
    is_in_path = Known.IN_PATH in clip.known
    return not is_given, group != clip.former, not is_in_path, -sizes[group], natural_key(group)


def _relatives(videos: Sequence[Video], contents: Contents) -> Iterator[tuple[int, int]]:
    """Yield the first of its family with each video, for the families of several files.

    The ranges of a file that has no relatives may be in different groups, such as the persons in it.
    """
    pairs = list(zip(contents.families, range(len(videos)), strict=True))
    shared = {first for first, video in pairs if str(videos[video].location) != str(videos[first].location)}
    return ((first, video) for first, video in pairs if first in shared)


def _recordings(clips: Sequence[Clip], are_recordings: bool) -> Iterator[list[int]]:
    """Yield the positions of the clips that are named after one recording. A layout names none."""
    if all(Known.GIVEN in clip.known for clip in clips):
        return
    positions = defaultdict(list)
    for position, clip in enumerate(clips):
        location = os.fspath(clip.video.location)
        if "#" not in location or Footage.of(location).is_file:  # parsing would take longer than all else
            positions[clip.video.path].append(position)
    paths = sorted(positions)
    labels = ["" if are_recordings else clips[positions[path][0]].video.label for path in paths]
    for members in clips_of_recordings(paths, labels):
        yield [position for member in members for position in positions[paths[member]]]


def _scenes(clips: Sequence[Clip], groups: _Groups, contents: Contents) -> list[tuple[int, int]]:
    """Return the pairs of clips that their scenes join. No scene has more than half of all clips."""
    scenes = _Groups(clips, groups.first)
    for a, b in contents.scene_pairs():
        if 2 * (scenes.size(a) + scenes.size(b)) <= len(clips):
            scenes.join_unless(a, b, both=Known.GIVEN | Known.SETTLED)
    labels = [clip.video.label for clip in clips]
    dissolved = _scenes_of_whole_classes(labels, groups.first, scenes.first)
    if not any(labels) and len(scenes.members) < TEST_ONE_IN:  # none could be set aside; they may be classes
        dissolved = set(scenes.members)
    firsts = [old if new in dissolved else new for old, new in zip(groups.first, scenes.first, strict=True)]
    noted = [_noted_scene(clip.video, clips[first].video) for clip, first in zip(clips, firsts, strict=True)]
    return list(enumerate(connected([scene] for scene in noted)))


def _scenes_of_whole_classes(labels: Sequence[str], groups: Sequence[int], scenes: Sequence[int]) -> set[int]:
    """Return the scenes that would cost a class its test, as where each class has a fixed camera.

    A scene stays if it also has a class that occurs elsewhere, and two classes are still tested.
    """
    groups_of: dict[str, set[int]] = defaultdict(set)
    scenes_of: dict[str, set[int]] = defaultdict(set)
    for label, group, scene in zip(labels, groups, scenes, strict=True):
        if label:
            groups_of[label].add(group)
            scenes_of[label].add(scene)
    testable = [of_class for of_class in scenes_of.values() if len(of_class) > 1]
    lost = [scenes_of[label] for label in scenes_of if len(scenes_of[label]) == 1 < len(groups_of[label])]
    proven = set().union(*testable) if len(testable) > 1 else set()
    return set().union(*lost) - proven


def _noted_scene(video: Video, first: Video) -> str:
    """Let the ledger note the scene of a video, or recall it where the videos are on another machine."""
    with suppress(DatasetError):  # the last run has not noted it
        return measured(video.path, "scene", lambda: first.id)
    return first.id
