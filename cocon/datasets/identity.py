"""Fingerprints of lists of videos, which show when these have changed.

Records hold them, so the way in which they are computed must not change. The times of files count in whole
seconds, since archives keep no more.
"""

import hashlib
import os
from collections.abc import Iterable, Mapping
from functools import cache
from operator import lt
from pathlib import Path
from typing import Any

from cocon.config.schema import Dataset
from cocon.datasets.manifest import TRAIN, Video, read_manifest
from cocon.datasets.splits import (
    role_in,
)
from cocon.files.sampled_hash import files_of_video, sampled_hash, whole_hash
from cocon.shards.format import FileState
from cocon.video.reading import Reading

Identity = dict[str, Any]
"""What identifies some videos: their number, and fingerprints of their rows and of their files."""

#: The fingerprints of videos on another machine, by absolute path; see :mod:`cocon.datasets.known.recall`.
recorded_fingerprints: dict[str, str] = {}


def tracked(settings: Dataset) -> bool:
    """Return whether the sizes and times of a data set's files count; a demo's follow from its settings."""
    return settings.track_videos and not settings.rendered


def states_of(videos: Iterable[Video], reading: Reading) -> dict[str, FileState]:
    """Return the size and time of each video's file, by its id."""
    with reading.applied():
        return {video.id: FileState.of(video.path) for video in videos}


def fingerprint_of(path: Path) -> str:
    """Return a video's :func:`~cocon.files.sampled_hash.sampled_hash`, read once; "" if it has no bytes."""
    state = FileState.on_disk(path)
    absolute = os.path.abspath(path)
    return _sampled_hash(absolute, state) if state.size else recorded_fingerprints.get(absolute, "")


def digest_of_video(path: Path) -> str:
    """Return a hash of all of a video's content. A process reads each once."""
    return _whole_hash(os.path.abspath(path), FileState.on_disk(path))


@cache
def _sampled_hash(path: str, state: FileState) -> str:
    return sampled_hash(path)


@cache
def _whole_hash(path: str, state: FileState) -> str:
    return whole_hash(files_of_video(Path(path)))


def members_of(videos: Iterable[Video], files: Mapping[str, FileState] | None) -> Identity:
    """Return the identity of a shard's videos: their ids and, if tracked, their files."""
    return members_named([video.id for video in videos], files)


def members_named(ids: Iterable[str], files: Mapping[str, FileState] | None) -> Identity:
    """Return :func:`members_of` for the videos with these ids."""
    ids = sorted(dict.fromkeys(ids))
    return _identity(ids, [f"{name}\t" for name in ids], files)


def table_of(
    videos: Iterable[Video], files: Mapping[str, FileState] | None, *, labels: bool, split: str = ""
) -> Identity:
    """Return the identity of a table of videos.

    Args:
        videos: its rows.
        files: the size and time of each video's file by id, or None if these do not count.
        labels: whether the labels count.
        split: the only split whose roles count, or "" for all. Without labels, only the role train counts.
    """
    text_by_roles: dict[tuple[tuple[str, str], ...], str] = {}  # a table has few combinations of roles

    def roles(video: Video) -> str:
        if (key := tuple(video.splits.items())) not in text_by_roles:
            role_by_split = video.splits if not split else {split: role_in(video, split)}
            all_roles_count = labels or not split
            counted = [(name, role) for name, role in role_by_split.items() if role]
            if not all_roles_count:
                counted = [(name, role) for name, role in counted if role == TRAIN]
            text_by_roles[key] = str(sorted(counted))
        return text_by_roles[key]

    ids, videos = _by_id(videos)
    rows = []
    splits = None
    text = ""
    for video in videos:
        if video.splits != splits:  # most have the roles of the one before
            splits = video.splits
            text = roles(video)
        rows.append(f"{video.id}\t{video.group}\t{text}\t{video.label if labels else ''}")
    return _identity(ids, rows, files)


def identity_of_table(path: Path | str, *, labels: bool, split: str = "") -> Identity:
    """Return :func:`table_of` for a manifest file, or {} if it is missing."""
    if not Path(path).is_file():
        return {}
    videos = read_manifest(Path(path))
    files = {video.id: video.source for video in videos}
    return table_of(videos, if_known(files), labels=labels, split=split)


def training_of(videos: Iterable[Video], files: Mapping[str, FileState] | None, split: str) -> Identity:
    """Return the identity of a split's training videos: ids, groups and, if tracked, files."""
    ids, trained = _by_id(video for video in videos if role_in(video, split) == TRAIN)
    return _identity(ids, [f"{video.id}\t{video.group}" for video in trained], files)


def identity_of_training(path: Path | str, split: str) -> Identity:
    """Return :func:`training_of` for a manifest file, or {} if it is missing."""
    if not Path(path).is_file():
        return {}
    videos = read_manifest(Path(path))
    return training_of(videos, if_known({video.id: video.source for video in videos}), split)


def if_known(files: Mapping[str, FileState]) -> Mapping[str, FileState] | None:
    """Return the states of files, or None if none was noted."""
    return files if any(state.known for state in files.values()) else None


def _by_id(videos: Iterable[Video]) -> tuple[list[str], list[Video]]:
    """Return the sorted distinct ids of some videos, and the videos in that order."""
    videos = list(videos)
    ids = [video.id for video in videos]
    # Listings are sorted already, and looking up 240,000 ids would take longer than their fingerprint.
    if all(map(lt, ids, ids[1:])):
        return ids, videos
    named = dict(zip(ids, videos, strict=True))
    ids = sorted(named)
    return ids, [named[name] for name in ids]


def _identity(ids: list[str], rows: list[str], files: Mapping[str, FileState] | None) -> Identity:
    """Return the number of videos, and fingerprints of their sorted rows and of their files."""
    identity: Identity = {"number": len(ids), "rows": digest_of(rows)}
    if files is not None:
        states = ((name, files[name]) for name in ids)
        identity["files"] = digest_of(f"{n}\t{state.size}\t{state.modified // 10**9}" for n, state in states)
    return identity


def as_text(identity: Identity) -> str:
    """Return an identity as one word, for a command line."""
    return "-".join(str(part) for part in identity.values())


def digest_of(lines: Iterable[str]) -> str:
    """Return 16 hexadecimal digits that identify some lines."""
    text = "\n".join([*lines, ""])
    return hashlib.sha256(text.encode("utf-8", "surrogateescape")).hexdigest()[:16]
