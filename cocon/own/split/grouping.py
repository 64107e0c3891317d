"""Finds the clips that belong together, and so must be on one side of every split that CoCon chooses.

A *family* is a file with its links and copies, and with all clips that share a file of another modality with
any of them. Families whose clips name the same group, such as a person, are joined further.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.identity import fingerprint_of
from cocon.datasets.known.ledger import read_ledger
from cocon.datasets.manifest import TEST, TRAIN, Video
from cocon.files.absent_videos import is_absent
from cocon.shards.format import FileState
from cocon.video import Footage

#: So many bytes tell most files of one size apart, which spares reading them.
_GLIMPSE = 4096

_Part = tuple[str, Hashable]
"""A file, and the region of it that is used; None for all of it."""


def with_whole_groups(
    settings: Dataset | None, videos: Sequence[Video], deal: Callable[[Sequence[Video], bool], list[Video]]
) -> list[Video]:
    """Return the videos with the roles that they are dealt, so that none is apart from those it belongs to.

    They are dealt by their own groups first. If that divides nothing, the split stands, so that a copy which
    does no harm changes no result. The videos keep the names of their groups in any case.

    Args:
        settings: see :func:`families`.
        videos: all clips or ranges of the data set.
        deal: gives videos roles by their groups. It is told whether these have been joined.
    """
    dealt = deal(videos, False)
    groups = joined_groups(settings, videos)
    joined = {group for video, group in zip(videos, groups, strict=True) if group != video.group}
    sides = {
        (group, split, role)
        for video, group in zip(dealt, groups, strict=True)
        if group in joined
        for split, role in video.splits.items()
    }
    if not any(role == TEST and (group, split, TRAIN) in sides for group, split, role in sides):
        return dealt
    stand_ins = [replace(video, group=group) for video, group in zip(videos, groups, strict=True)]
    dealt = deal(stand_ins, True)
    return [replace(video, splits=stand_in.splits) for video, stand_in in zip(videos, dealt, strict=True)]


def joined_groups(
    settings: Dataset | None, videos: Sequence[Video], names: Sequence[Iterable[Hashable]] | None = None
) -> list[str]:
    """Return one group for all videos that belong together: that of the first, among labelled ones if any.

    The ranges of a file that has no relatives may be in different groups, such as the persons in it.

    Args:
        settings: see :func:`families`.
        videos: all clips, ranges or recordings of the data set.
        names: for each, what names its group besides ``group``, such as a person's folder.
    """
    firsts = families(settings, videos)
    shared = {
        first for video, first in zip(videos, firsts, strict=True) if video.location != videos[first].location
    }
    if not shared and not names:
        return [video.group for video in videos]
    keys: list[list[Hashable]] = [[video.group or video.id] for video in videos]
    for position, first in enumerate(firsts):
        if first in shared:
            keys[position].append(first)
        if names:
            keys[position] += [(name,) for name in names[position]]  # a folder is not a group of that name
    firsts = connected(keys)
    group_by_first: dict[int, str] = {}
    for video, first in sorted(zip(videos, firsts, strict=True), key=lambda pair: not pair[0].label):
        group_by_first.setdefault(first, video.group)
    return [group_by_first[first] for first in firsts]


def families(settings: Dataset | None, videos: Sequence[Video]) -> list[int]:
    """Return for each video the position of the first one that it is, copies or shares a file with.

    The relation is transitive. All ranges of a file are one family, but its regions are not.

    Args:
        settings: the data set, which tells the other modalities and the noted contents, if there is one.
        videos: all its clips or recordings, since a part of them may be paired with other files.
    """
    partners = _partners(settings, videos)
    parts_by_location = {}
    for video in videos:
        location = os.fspath(video.location)
        if location not in parts_by_location:
            parts_by_location[location] = _parts(location) + partners.get(location, [])
    files = {file for parts in parts_by_location.values() for file, _ in parts}
    originals = _originals(files, settings)
    return connected(
        [(originals.get(file, file), region) for file, region in parts_by_location[os.fspath(video.location)]]
        for video in videos
    )


def connected(keys: Iterable[Iterable[Hashable]]) -> list[int]:
    """Return for each item, given its keys, the position of the first one that shared keys lead to."""
    parents: list[int] = []
    first_by_key: dict[Hashable, int] = {}

    def root(item: int) -> int:
        while parents[item] != item:
            parents[item] = parents[parents[item]]
            item = parents[item]
        return item

    for item, own_keys in enumerate(keys):
        parents.append(item)
        for key in own_keys:
            other = first_by_key.setdefault(key, item)
            if other != item:
                first, later = sorted((root(other), root(item)))
                parents[later] = first
    return list(map(root, range(len(parents))))


def _parts(location: str) -> list[_Part]:
    if "#" not in location:  # parsing would take longer than all else
        return [(location, None)]
    footage = Footage.of(location)
    return [(str(file), footage.region) for file in footage.files]


def _partners(settings: Dataset | None, videos: Sequence[Video]) -> dict[str, list[_Part]]:
    """Return the files of other modalities, by the location of their video."""
    if not settings or not settings.observed:
        return {}
    from cocon.own.partners.observed import partner_paths  # it loads all readers

    paths = partner_paths(settings, videos)
    return {
        os.fspath(video.location): [part for path in paths[video.path] for part in _parts(str(path))]
        for video in videos
        if video.path in paths
    }


def _originals(files: Collection[str], settings: Dataset | None) -> dict[str, str]:
    """Return one path for all files of equal content. Only those are read that share their size."""
    states = {file: FileState.on_disk(file) for file in files}
    absent = [file for file, state in states.items() if not state.known and is_absent(Path(file))]
    of_one_size = _alike((file for file in files if states[file].size), lambda file: states[file].size)
    noted = _noted_fingerprints(settings) if of_one_size else {}

    def as_noted(file: str) -> str:
        return noted.get((os.path.abspath(file), states[file].size, states[file].modified), "")

    copies = _alike(absent, lambda file: fingerprint_of(Path(file)) or file)
    for same_size in of_one_size:
        fingerprints = {file: as_noted(file) for file in same_size}
        if all(fingerprints.values()):
            copies += _alike(same_size, fingerprints.get)
            continue
        for suspects in _alike(same_size, lambda file: _glimpse(os.path.abspath(file), states[file])):
            copies += _alike(suspects, lambda file: as_noted(file) or fingerprint_of(Path(file)))
    return {file: same[0] for same in copies for file in same}


def _alike(files: Iterable[str], key: Callable[[str], Hashable]) -> list[list[str]]:
    """Return the sets of two or more files that have the same key."""
    by_key = defaultdict(list)
    for file in files:
        by_key[key(file)].append(file)
    return [same for same in by_key.values() if len(same) > 1]


@cache  # a run lists its videos several times
def _glimpse(file: str, state: FileState) -> Hashable:
    """Return a hash of some bytes from the middle of a file. One that cannot be read is like no other."""
    if os.path.isdir(file):
        return None
    with suppress(OSError), open(file, "rb", buffering=0) as handle:
        handle.seek(state.size // 2)
        return hash(handle.read(_GLIMPSE))
    return file


def _noted_fingerprints(settings: Dataset | None) -> Mapping[tuple[str, int, int], str]:
    """Return the fingerprints that the last run has noted, by the path, size and time of their files."""
    if not isinstance(settings, FolderDataset) or not settings.known_files:
        return {}
    notes = read_ledger(settings.known_files).notes.videos.values()
    return {(note.path, note.size, note.time): note.fingerprint for note in notes}
