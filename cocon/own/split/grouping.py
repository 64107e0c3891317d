"""Finds the clips that belong together, and so must be on one side of every split that CoCon chooses.

The evidence counts in this order: what the user has said, copies and shared files, the paths, the scenes, and
running numbers. All but the first two are guesses, which must pass :mod:`one test
<cocon.own.split.readings>`. They are made for new clips only, and never join two groups that the user has
given.
"""

import os
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.files import whole_id
from cocon.datasets.manifest import Video
from cocon.own.split.clips import Clip
from cocon.own.split.contents import Contents
from cocon.own.split.dealing import TEST_ONE_IN, lopsided
from cocon.own.split.links import Sets, connected
from cocon.own.split.names import SAME_TAKE, SUBFOLDER, Rank, key_of
from cocon.own.split.readings import QuarterTest, Readings, joined_by
from cocon.own.split.scenes import Labels
from cocon.text.words import look_alike
from cocon.video import Footage

#: Stands in ``grouped_by`` for copies and scenes, by which every guessed group is found.
CONTENT = "content"


def find_groups(
    settings: FolderDataset | None, clips: Sequence[Clip], labels: Sequence[Labels], contents: Contents
) -> list[Video]:
    """Return the videos of all clips of a data set, with their ``group`` and its ``grouped_by``.

    Args:
        settings: the data set, if there is one.
        clips: its clips, ranges or recordings.
        labels: the labels of each.
        contents: those of their videos.

    Raises:
        DatasetError: two readings of the paths exclude each other.
    """
    named = settings.group_by if settings else None
    guessed = [clip for clip in clips if not clip.has_group]
    stored = {reading for clip in guessed if clip.former for reading in clip.former.grouped_by or ()}
    kept = ["" if clip.has_group or not clip.former else clip.former.group for clip in clips]
    has_other_key = named is not None and not _are_stored(named, stored)
    if not guessed or not (has_other_key or any(map(_is_news, guessed))):
        return _Groups(clips, kept).videos()

    readings = Readings(list(map(_path_to_read, clips)), [clip.subfolder for clip in clips], labels)
    relatives = list(_relatives([clip.video for clip in clips], contents))
    certain = _Groups(clips, [""] * len(clips), relatives).first
    chosen = readings.choose(certain, stored) if named is None else readings.completed(named, certain, stored)
    counters = [reading for reading, rank in readings.ranks.items() if rank == Rank.COUNTER]
    parts = {reading: readings.parts(reading) for reading in chosen if reading not in counters}
    in_force = [reading for reading in chosen if any(readings.parts(reading))]
    is_changed = bool(stored) and has_other_key and not _are_stored(in_force, stored)
    # Where no readings were noted, any other key may be CoCon's own account of the former groups.
    is_turned_off = not stored and named == ()
    kept = _without_outdated(kept, clips, labels, readings, parts, stored)
    if is_changed or is_turned_off or _cost_a_test(kept, clips, certain, labels):
        kept = [""] * len(clips)

    groups = _Groups(clips, kept, relatives)
    for reading in parts:
        groups.join_by(reading, parts[reading])
    if groups.has_open_ones() and not _are_recordings(settings, clips):
        for a, b in _scenes(groups, contents.scene_pairs(), readings.test):
            groups.join(a, b)
    may_count = named is None and set(chosen) <= {SAME_TAKE}
    for reading in counters if groups.has_open_ones() else ():
        if reading in chosen or (may_count and readings.may_number_persons(reading, groups.first)):
            groups.join_by(reading, readings.parts(reading))
    return groups.videos()


def joined_groups(videos: Sequence[Video], contents: Contents) -> list[str]:
    """Return one group for all that copies or shared files link: that of the first, among labelled ones."""
    keys: list[list[str | int]] = [[video.group or video.id] for video in videos]
    for first, relative in _relatives(videos, contents):
        keys[relative].append(first)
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


def _are_stored(readings: Collection[str], stored: set[str]) -> bool:
    """Return whether these are the readings of the last run, but for those that need no key."""
    return stored.symmetric_difference(readings) <= {SUBFOLDER, CONTENT}


def _are_recordings(settings: FolderDataset | None, clips: Sequence[Clip]) -> bool:
    """Return whether scenes tell nothing, since a lab's camera shows the same one in all recordings."""
    return any(clip.video.span for clip in clips) or bool(settings and settings.untrimmed)


def _is_news(clip: Clip) -> bool:
    """Return whether a clip has no guessed group yet, or has got a new path or its first label since."""
    former = clip.former
    if not (former and former.group and former.grouped_by):
        return True
    return former.id != whole_id(clip.video) or (bool(clip.video.label) and not former.has_label)


def _path_to_read(clip: Clip) -> str:
    """Return the path of a clip without its suffix. The names in a layout are of places, and say nothing."""
    location = os.fspath(clip.video.location)
    is_file = "#" not in location or Footage.of(location).is_file  # parsing would take longer than all else
    return whole_id(clip.video) if is_file else ""


def _without_outdated(
    kept: Sequence[str],
    clips: Sequence[Clip],
    labels: Sequence[Labels],
    readings: Readings,
    parts: Mapping[str, Sequence[str]],
    stored: Collection[str],
) -> list[str]:
    """Return the ``kept`` groups that today's ``parts`` leave, given the ``stored`` readings."""
    # What recurs only within a class is too weak a sign to change what a run has already guessed.
    decisive = {name: parts[name] for name in parts if not stored or readings.crosses_classes(name)}
    named_anew = {name: parts[name] for name in parts if name in (*decisive, *stored, SUBFOLDER)}
    groups = _without_moved(kept, clips, labels, named_anew)
    return [""] * len(clips) if _are_outdated(groups, clips, decisive.values()) else groups


def _without_moved(
    kept: Sequence[str], clips: Sequence[Clip], labels: Sequence[Labels], parts: Mapping[str, Sequence[str]]
) -> list[str]:
    """Return the ``kept`` groups, but for the clips whose new paths have other ``parts``."""
    paths = [clip.former.id if clip.former and _path_to_read(clip) else "" for clip in clips]
    has_moved = [path != _path_to_read(clip) for path, clip in zip(paths, clips, strict=True)]
    groups = list(kept)
    if not any(has_moved):
        return groups
    former = Readings(paths, [clip.subfolder for clip in clips], labels)
    for reading in parts:
        for position, part in enumerate(former.parts(reading)):
            if has_moved[position] and parts[reading][position] not in ("", part):
                groups[position] = ""
    return groups


def _are_outdated(kept: Sequence[str], clips: Sequence[Clip], all_parts: Collection[Sequence[str]]) -> bool:
    """Return whether the paths join former groups of both sides; where none was tested, any two groups."""
    sides = [clip.former.is_tested if clip.former and clip.role is None else None for clip in clips]
    has_test = any(clip.former and clip.former.is_tested for clip in clips)
    for parts in all_parts:
        places_by_part = defaultdict(set)
        for part, group, side in zip(parts, kept, sides, strict=True):
            if part and group and not (has_test and side is None):
                places_by_part[key_of(part)].add(side if has_test else group)
        if any(len(places) > 1 for places in places_by_part.values()):
            return True
    return False


def _cost_a_test(
    kept: Sequence[str], clips: Sequence[Clip], certain: Sequence[int], labels: Sequence[Labels]
) -> bool:
    """Return whether groups that have never passed the test have left a class with a lopsided split."""
    if not any(clip.former and clip.former.grouped_by is None for clip in clips):
        return False
    failed = lopsided(labels, (bool(clip.former and clip.former.is_tested) for clip in clips))
    stated = joined_by(certain, [clip.subfolder for clip in clips])
    return bool(failed and failed & QuarterTest(labels).spoiled(stated, joined_by(stated, kept)))


class _Groups(Sets):
    """The groups of some ``clips`` while they are joined.

    Args:
        clips: all clips.
        kept: the former group that each keeps, or "".
        relatives: the pairs of clips that are copies or share a file.
    """

    def __init__(
        self, clips: Sequence[Clip], kept: Sequence[str], relatives: Sequence[tuple[int, int]] = ()
    ) -> None:
        self._clips = clips
        self._kept = kept
        self._names = [
            clip.video.group if clip.has_group else name for clip, name in zip(clips, kept, strict=True)
        ]
        pairs = zip(clips, self._names, strict=True)
        super().__init__(connected([name or (whole_id(clip.video),)] for clip, name in pairs))
        self._settled = {first for first, name in zip(self.first, self._names, strict=True) if name}
        self._parts: dict[str, Sequence[str]] = {}
        for a, b in relatives:
            self.join(a, b)

    def join(self, a: int, b: int) -> None:
        """Join the groups of two clips, unless the user or an earlier run has settled both."""
        settled = self._settled & {self.first[a], self.first[b]}
        if len(settled) < 2:
            super().join(a, b)
            self._settled |= {self.first[a]} if settled else set()

    def join_by(self, reading: str, parts: Sequence[str]) -> None:
        """Join the clips with equal parts. One that the user has put into a group takes only new ones."""
        self._parts[reading] = parts
        first_by_key: dict[str, int] = {}
        order = sorted(
            range(len(parts)), key=lambda clip: (not self._kept[clip], not self._clips[clip].has_group)
        )
        for clip in (clip for clip in order if parts[clip]):
            first = first_by_key.setdefault(key_of(parts[clip]), clip)
            if self._clips[first].has_group and self._clips[clip].former and not self._clips[clip].has_group:
                first_by_key[key_of(parts[clip])] = clip
            elif not self._clips[clip].has_group:
                self.join(first, clip)

    def has_open_ones(self) -> bool:
        """Return whether any clip is neither given a group nor keeps one."""
        return not all(self._names)

    def videos(self) -> list[Video]:
        """Return the videos. A group has its settled name, or else a part of its paths, or else an id."""
        taken = set(self._names)
        spellings = set(map(look_alike, taken)) if self.has_open_ones() else set()
        name_by_first = {}
        for first, members in self.members.items():
            name = max(self._names[member] for member in members)
            if not name:
                free = (part for part in self._shared_parts(members) if look_alike(part) not in spellings)
                name = next(free, whole_id(self._clips[min(members)].video))
                while name in taken:  # a clip that has moved away has kept this name as its group
                    name += "+"
                taken.add(name)
                spellings.add(look_alike(name))
            name_by_first[first] = name
        return [
            replace(clip.video, group=name_by_first[first], grouped_by=self._grouped_by(position))
            for position, (clip, first) in enumerate(zip(self._clips, self.first, strict=True))
        ]

    def _shared_parts(self, members: Sequence[int]) -> list[str]:
        """Return the parts of some clips' paths that can name their group, the most frequent first."""
        counts = Counter((reading, parts[clip]) for reading, parts in self._parts.items() for clip in members)
        return [
            part
            for (reading, part), count in counts.most_common()
            if part and (count > 1 or reading == SUBFOLDER or "#" in reading)
        ]

    def _grouped_by(self, position: int) -> tuple[str, ...]:
        clip = self._clips[position]
        if clip.has_group:
            return ()
        if self._kept[position] and clip.former and clip.former.grouped_by:
            return clip.former.grouped_by
        return *(reading for reading, parts in self._parts.items() if parts[position]), CONTENT


def _relatives(videos: Sequence[Video], contents: Contents) -> Iterator[tuple[int, int]]:
    """Yield the first of its family with each video, for the families of several files.

    The ranges of a file that has no relatives may be in different groups, such as the persons in it.
    """
    pairs = list(zip(contents.families, range(len(videos)), strict=True))
    shared = {first for first, video in pairs if str(videos[video].location) != str(videos[first].location)}
    return ((first, video) for first, video in pairs if first in shared)


def _scenes(groups: _Groups, pairs: Sequence[tuple[int, int]], test: QuarterTest) -> list[tuple[int, int]]:
    """Return those pairs of clips of one scene that pass the test. No scene has over half of all clips."""
    scenes = Sets(groups.first)
    for a, b in pairs:
        if 2 * (scenes.size(a) + scenes.size(b)) <= len(scenes.first):
            scenes.join(a, b)
    if len(scenes.members) == len(groups.members):
        return []
    if not test.has_classes and len(scenes.members) < TEST_ONE_IN:  # they may be the classes
        return []
    names = test.without_classes(list(map(str, scenes.first)))
    joined = joined_by(groups.first, names)
    if not test.passes(groups.first, joined):
        spoiled = test.spoiled(groups.first, joined)
        large = {
            name
            for (name, label), count in test.clips_per_class(names).items()
            if label in spoiled and TEST_ONE_IN * count > test.sizes[label]
        }
        names = ["" if name in large else name for name in names]
        if not test.passes(groups.first, joined_by(groups.first, names)):
            return []
    return [(a, b) for a, b in pairs if names[a] and names[a] == names[b]]
