"""Decides which file of a view belongs to which video.

Their names must be equal but for the words of the medium, as ``a1_color.avi`` and ``a1_depth.avi`` are, and
their folders must not contradict each other, as ``anna/day1`` and ``ben/day1`` do.

If ``a.csv`` could belong to ``anna/a.mp4`` and to ``ben/a.mp4``, the run stops and names both videos. It
belongs to both ``cam1/a.mp4`` and ``cam2/a.mp4``, and if one of these is trained on, the other is not scored.
The model remembers the words for media that its training has learned.
"""

import os
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import NamedTuple

from cocon.datasets.partner_names import (
    PLACES,
    Naming,
    Words,
    is_medium,
    key_of,
    learn_words,
    medium_words,
    plain,
    unnumbered,
    words_in,
    words_of,
)
from cocon.errors import DatasetError
from cocon.grouping import grouped, lists_by_key
from cocon.signals.finding import recording_name
from cocon.text.words import listed, look_alike


class Pairs(NamedTuple):
    """The file of each video that has one, and the naming by which they were found."""

    files: dict[Path, Path]
    naming: Naming


@dataclass(frozen=True, eq=False)
class _Entry:
    """A video, or a file of the view.

    Attributes:
        path: as it was given.
        name: the words of its name.
        root: the name of the folder that holds all its kind.
        folders: those between the root and itself.
        words: all words of its name and of these folders.
    """

    path: Path
    name: Words
    root: str
    folders: Words
    words: frozenset[str]

    @property
    def take(self) -> str:
        return key_of(self.name)

    @property
    def all_folders(self) -> set[str]:
        return {self.root, *self.folders}


_Owners = dict[_Entry, list[_Entry]]
"""The videos that each file may belong to."""


def pair_files(
    videos: Collection[Path],
    files: Collection[Path],
    folder: Path,
    view: str,
    *,
    home: Path | None = None,
    naming: Naming | None = None,
) -> Pairs:
    """Return the file of each video that has one. The cameras of one take may share a file.

    Args:
        videos: their paths, which need not exist.
        files: the files of the view, or its folders of frames.
        folder: where these lie.
        view: the name of the view.
        home: the folder of the videos. By default, it begins where their path and the view's part.
        naming: that of the training; None learns it from these names.

    Raises:
        DatasetError: a file fits the videos of several takes, or two files fit one video.
    """
    root = _absolute(folder)
    titles = tuple(plain(title) for title in (view, root.name) if title[:1].isalpha())
    video_entries = [_entry(path, _home_of(path, home, root), titles) for path in dict.fromkeys(videos)]
    file_entries = [_entry(path, root, titles) for path in files]
    is_training = naming is None
    if naming is None:
        video_names = [entry.name for entry in video_entries]
        naming = learn_words(video_names, [entry.name for entry in file_entries], titles)
    video_entries, file_entries = _without_media(video_entries, file_entries, naming, titles)

    if is_training:
        naming = naming.model_copy(update={"foreign_words": _foreign_words(file_entries, view)})
    file_entries = [
        file
        for file in file_entries
        if _is_named_after(file, view) or file.words.isdisjoint(naming.foreign_words)
    ]
    owners = _possible_owners(video_entries, file_entries)
    if is_training:
        naming = naming.model_copy(update={"own_folders": _have_own_folders(owners)})
    if not naming.own_folders:
        for file, candidates in owners.items():
            owners[file] = [video for video in candidates if not _lie_apart(video, file)]
    return Pairs(_best_pairs(owners, view), naming)


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path))


def _home_of(video: Path, home: Path | None, root: Path) -> Path:
    """Return the folder that is to a video what ``root`` is to the files of the view."""
    parent = _absolute(video).parent
    if home and parent.is_relative_to(_absolute(home)):
        return _absolute(home)
    common = Path(os.path.commonpath([parent, root]))
    return root if common == root else Path(*parent.parts[: len(common.parts) + 1])


def _entry(path: Path, root: Path, titles: Words) -> _Entry:
    folders = _absolute(path).parts[len(root.parts) : -1]
    name = words_of(path, titles)
    words = frozenset(words_in("/".join([*folders, *name])))
    return _Entry(path, name, root.name, folders, words)


def _without_media(
    videos: Sequence[_Entry], files: Sequence[_Entry], naming: Naming, titles: Words
) -> tuple[list[_Entry], list[_Entry]]:
    """Reduce the names and the folders of both sides to what tells the takes apart."""
    in_videos = {word for video in videos for word in video.name}
    in_files = {word for file in files for word in file.name}
    media = medium_words(naming, in_videos, in_files, titles)
    video_folders = {plain(folder) for video in videos for folder in video.folders}
    file_folders = {plain(folder) for file in files for folder in file.folders}
    # Where both have a folder cam1, each camera has files of its own.
    shared_kinds = set(map(unnumbered, video_folders & file_folders))
    # Beside anna/take1.mp4, the first word of anna_take1.csv stands for a folder.
    like_folders = media & ((video_folders - in_videos) | (file_folders - in_files))

    @cache
    def reduced_folder(folder: str) -> str:
        if unnumbered(plain(folder)) in shared_kinds:
            return key_of(words_in(folder))
        words = words_in(folder, titles)
        of_medium = {word for word in words if is_medium(word) or word == titles[0]}
        if not of_medium.issuperset(words):
            of_medium -= PLACES - {titles[0]}
        return key_of([word for word in words if word not in of_medium])

    # side_kick1.mp4 keeps its first word to find side_kick1/imu.csv.
    nameless = [entry for entry in (*videos, *files) if media.issuperset(entry.name) and entry.folders]
    for folder in {entry.folders[-1] for entry in nameless}:
        if reduced_folder(folder):
            media -= PLACES.intersection(words_in(folder)) - {titles[0]}

    def reduced(entry: _Entry) -> _Entry:
        root = reduced_folder(entry.root)
        named_folders = [word for word in entry.name if word in like_folders]
        folders = list(filter(None, map(reduced_folder, [*entry.folders, *named_folders])))
        name = [word for word in entry.name if word not in media]
        if not name:  # take3/depth.avi
            name = [folders.pop() if folders else root]
        return replace(entry, name=tuple(name), root=root, folders=tuple(folders))

    return list(map(reduced, videos)), list(map(reduced, files))


def _is_named_after(file: _Entry, view: str) -> bool:
    return file.words.issuperset(words_in(view))


def _foreign_words(files: Iterable[_Entry], view: str) -> Words:
    """Return the words of the files that lie beside one of the same take with the view's name."""
    by_take = grouped(files, lambda file: (file.take, file.folders))
    foreign = set[str]()
    for siblings in by_take.values():
        if named := [file.words for file in siblings if _is_named_after(file, view)]:
            foreign.update(*(file.words.difference(*named) for file in siblings))
    return tuple(sorted(foreign))


def _possible_owners(videos: Sequence[_Entry], files: Sequence[_Entry]) -> _Owners:
    """Return the videos that have a file's name, and agree with it in all folders that both sides have."""
    video_folders = {folder for video in videos for folder in video.all_folders}
    file_folders = {folder for file in files for folder in file.all_folders}
    subfolders = {folder for entry in (*videos, *files) for folder in entry.folders}
    telling = frozenset(video_folders & file_folders & subfolders)
    by_key = grouped(videos, lambda video: (video.take, telling & video.all_folders))
    kinds = _by_kind(tuple(video_folders)).keys() & _by_kind(tuple(file_folders)).keys()
    owners = {}
    for file in files:
        candidates = by_key.get((file.take, telling & file.all_folders), [])
        owners[file] = [video for video in candidates if _count_alike(video, file)]
        if len(owners[file]) < len(candidates):  # run2/0.csv, which misses run1/0.mp4, is not walk1/0.mp4's
            own_kinds = kinds.intersection(_by_kind(file.folders))
            owners[file] = [
                video
                for video in owners[file]
                if not own_kinds.isdisjoint(_by_kind(tuple(video.all_folders)))
            ]
    return owners


def _count_alike(video: _Entry, file: _Entry) -> bool:
    """Return whether numbered folders agree, unlike ``day1`` and ``day2``, or ``1/2`` and ``2/1``."""
    of_video = _by_kind((video.root, *video.folders))
    for kind, of_file in _by_kind(file.folders).items():
        fewer, more = sorted([of_file, of_video.get(kind, [])], key=len)
        remaining = iter(more)
        if not all(folder in remaining for folder in fewer):  # each is looked for after the one before
            return False
    return True


def _by_kind(folders: Words) -> dict[str, list[str]]:
    return grouped(folders, lambda folder: re.sub(r"\d+", "0", folder))


def _has_other_folder(entry: _Entry, partner: _Entry) -> bool:
    """Return whether an entry lies in a folder of which neither its partner's folders nor its name speak."""
    named = {entry.take, *map(look_alike, entry.name)}
    return bool(set(entry.folders) - partner.all_folders - named)


def _lie_apart(video: _Entry, file: _Entry) -> bool:
    return _has_other_folder(video, file) and _has_other_folder(file, video)


def _have_own_folders(owners: _Owners) -> bool:
    """Return whether most videos and their files are sorted differently, as by class and by day."""
    pairs = [(video, file) for file, videos in owners.items() for video in videos]
    paired = {video for video, _ in pairs}
    mirrored = {video for video, file in pairs if not _lie_apart(video, file)}
    return 2 * len(mirrored) < len(paired)


def _best_pairs(owners: _Owners, view: str) -> dict[Path, Path]:
    """Offer each file to the videos that it fits best, and let each video take the best of its offers."""
    offers = lists_by_key((video, file) for file in owners for video in _best_videos(file, owners[file]))
    return {video.path: _best_file(video, files, view).path for video, files in offers.items()}


def _best_videos(file: _Entry, videos: list[_Entry]) -> list[_Entry]:
    best = _best(videos, lambda video: (_closeness(video, file), _has_same_name(video, file)))
    takes = {(video.root, video.folders, video.name) for video in best}
    if len(takes) > 1:
        raise DatasetError(
            f"{file.path} may belong to several videos: {listed((str(video.path) for video in best), 3)}",
            "give it the name and the folders of its video; cameras that share it are called cam1, cam2",
        )
    return best


def _best_file(video: _Entry, files: list[_Entry], view: str) -> _Entry:
    first, *others = _best(
        files,
        lambda file: (_closeness(video, file), _is_named_after(file, view), _has_same_name(video, file)),
    )
    if others:
        raise DatasetError(
            f"{first.path} and {others[0].path} both belong to {video.path}",
            f"move one of them out of the folder of the view '{view}'",
        )
    return first


def _best(entries: list[_Entry], rank: Callable[[_Entry], tuple[object, ...]]) -> list[_Entry]:
    if len(entries) < 2:
        return entries
    highest = max(map(rank, entries))
    return [entry for entry in entries if rank(entry) == highest]


def _closeness(video: _Entry, file: _Entry) -> tuple[int, bool]:
    """Return how many of a video's folders are anywhere above a file, and whether both have the same."""
    above = {*file.folders, *map(look_alike, _absolute(file.path).parent.parts)}
    return len(video.all_folders & above), video.folders == file.folders


def _has_same_name(video: _Entry, file: _Entry) -> bool:
    return video.path.stem == file.path.stem or recording_name(video.path) == recording_name(file.path)
