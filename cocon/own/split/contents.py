"""Tells by their content which files are copies, which show one scene, and which show nothing."""

import os
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path

import numpy as np

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.digests import Digests
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.identity import digest_of, fingerprint_of
from cocon.datasets.known.ledger import read_known_files
from cocon.datasets.manifest import Video
from cocon.datasets.scenes import distinct_scenes
from cocon.errors import DatasetError
from cocon.files import VIDEO_SUFFIXES
from cocon.own.split.comparing import Comparer
from cocon.own.split.links import connected
from cocon.own.split.looks import Look
from cocon.own.split.memory import memory_of
from cocon.shards.format import FileState
from cocon.signals.clock import SignalFile
from cocon.signals.outline import samples_of
from cocon.signals.recordings import signal_at
from cocon.video import Footage
from cocon.video.reading import current_reading

#: Comparing more videos would take too much time and memory. Only equal files are then recognised.
MAX_COMPARED = 20_000


class Contents:
    """The contents of the files of some clips or recordings, and of their other modalities.

    A file is read when the first question needs it, and only if no earlier listing has read it. The copies
    among known files are taken from the project's ledger.

    Args:
        settings: the data set, which tells the other modalities, if there is one.
        videos: all its clips or recordings, since a part of them may be paired with other files.
    """

    def __init__(self, settings: Dataset | None, videos: Sequence[Video]) -> None:
        self._settings = settings
        self._videos = videos
        self._files = [os.fspath(video.location) for video in videos]
        self._signals: dict[str, SignalFile] = {}
        self._reading = reading_of(settings) if settings else current_reading()
        self._folder = settings.videos if isinstance(settings, FolderDataset) else Path()
        self._memory = memory_of(self._folder, self._reading)
        self._comparer = Comparer(self._memory, self._reading)

    @cached_property
    def families(self) -> list[int]:
        """The position, for each video, of the first one that it is, copies or shares a file with.

        The relation is transitive. All ranges of a file are one family, but its regions are not.
        """
        return connected(
            [file, *(key for part in self._parts[file] for key in self._keys[part])] for file in self._files
        )

    @cached_property
    def originals(self) -> list[int]:
        """The position, for each video, of the first one whose own footage it is or copies."""
        return connected([file, *self._keys[file]] for file in self._files)

    def scene_pairs(self) -> list[tuple[int, int]]:
        """Return the positions of the videos that show one scene, the closest pairs first."""
        position_of = {self._content_of[self._files[position]]: position for position in self._pictured}
        names = sorted(position_of)
        if len(names) > 2 and self._memory.scenes[0] != digest_of(names):
            colours_ND = np.array([self._look(position_of[name]).colours_D for name in names], np.float32)
            self._memory.scenes = digest_of(names), distinct_scenes(colours_ND)
            self._memory.save()
        pairs = self._memory.scenes[1] if len(names) > 2 else []
        return [(position_of[names[a]], position_of[names[b]]) for a, b in pairs]

    def colours(self) -> np.ndarray:
        """Return the colour histogram of each video, (N, D); zeros for one that shows no scene."""
        rows = {position: self._look(position).colours_D for position in self._pictured}
        colours_ND = np.zeros((len(self._files), max(map(len, rows.values()), default=1)), np.float32)
        for position, colours_D in rows.items():
            colours_ND[position] = colours_D
        return colours_ND

    def digests(self) -> dict[str, np.ndarray]:
        """Return, by id, the digest of each video that has one. It outlasts the file."""
        looks = {self._videos[position].id: self._look(position) for position in self._pictured}
        return {name: look.digest_G for name, look in looks.items() if look.digest_G.any()}

    def copies_of(self, digests_ND: Sequence[np.ndarray], ids: Collection[str]) -> set[str]:
        """Return those of some ids whose video is a copy of one with any of these digests."""
        originals = Digests(digests_ND)
        asked = [position for position in self._pictured if self._videos[position].id in ids]
        return {
            self._videos[position].id
            for position in asked
            if originals.has_original_of(self._comparer.window(self._files[position], 0.0))
        }

    @cached_property
    def _pictured(self) -> list[int]:
        """The positions of the videos that have a look."""
        return [position for position, file in enumerate(self._files) if file in self._decoded]

    @cached_property
    def _parts(self) -> dict[str, list[str]]:
        """The footage of each video, the files that it is joined from, and those of its other modalities."""
        parts = {file: _with_pieces(file) for file in self._files}
        self._signals |= {file: signal for file in parts if (signal := signal_at(Path(file)))}
        if self._settings and self._settings.observed:
            from cocon.own.partners.observed import partner_files  # it loads all readers

            partners_by_path = partner_files(self._settings, self._videos)
            for location, pieces in parts.items():
                partners = partners_by_path.get(Path(location), {})
                self._signals |= {str(file): signal for file, signal in partners.items() if signal}
                pieces += [piece for file in partners for piece in _with_pieces(str(file))]
        return parts

    @cached_property
    def _content_of(self) -> dict[str, str]:
        """The content of each file that is on this machine, and is not empty."""
        contents = {}
        for file in dict.fromkeys(part for parts in self._parts.values() for part in parts):
            with self._reading.applied():
                size, modified, _ = FileState.on_disk(file)
            if not size:
                continue
            path = os.path.abspath(file)
            noted = self._memory.contents.get(path)
            if not noted or (noted[0], noted[1]) != (size, modified):
                if os.path.exists(file) and not os.access(file, os.R_OK):  # it may show something later
                    continue
                noted = self._memory.contents[path] = size, modified, _content_name(file, size)
                self._memory.has_news = True
            contents[file] = noted[2]
        return contents

    @cached_property
    def _decoded(self) -> dict[str, str]:
        """The content of each video that shows something. Those that no listing has seen are compared now."""
        videos = {file: content for file, content in self._content_of.items() if not self._is_signal(file)}
        if len(set(self._files)) > MAX_COMPARED:
            return {}
        memory = self._memory
        try:
            self._comparer.decode({content: file for file, content in videos.items()})
            decoded = {file: content for file, content in videos.items() if memory.shows_something[content]}
            self._comparer.compare({content: file for file, content in decoded.items()})
        finally:  # an interrupted listing goes on from here
            if memory.has_news:
                memory.save()
        return decoded

    def _look(self, position: int) -> Look:
        file = self._files[position]
        return self._comparer.look(self._content_of[file], file)

    @cached_property
    def _keys(self) -> dict[str, list[tuple[str]]]:
        """The key that each file shares with its copies. One that shows nothing has none."""
        uses = Counter(part for parts in self._parts.values() for part in parts)
        contents = Counter[str]()
        for file, content in self._content_of.items():
            contents[content] += uses[file]
        noted = self._noted_families()
        are_noted = all(file in noted or self._is_signal(file) for file in uses)
        decoded = {} if are_noted else self._decoded
        original_of = _originals(self._memory.copies, set(decoded.values()))
        keys = {}
        for file in uses:
            content = self._content_of.get(file, "")
            if file in noted and (are_noted or not content):
                content = noted[file]
            elif file in decoded:
                content = original_of[content]
            elif not content:
                content = "" if os.path.exists(file) else fingerprint_of(Path(file))
            elif contents[content] > 1 and self._shows_nothing(file):
                content = ""
            keys[file] = [(content,)] if content else []
        return keys

    def _noted_families(self) -> dict[str, str]:
        """Return the family of each video that the last run has had, unless its content has changed."""
        last = read_known_files(self._settings).last
        by_path = {os.path.abspath(self._folder / known.file.video): known for known in last}
        families = {}
        for file in self._parts:
            known = by_path.get(os.path.abspath(file))
            if known and known.family is not None and not self._is_signal(file):
                content = f"{known.file.fingerprint}-{known.file.size}"
                if self._content_of.get(file, content) == content:
                    families[file] = known.family or known.file.video
        return families

    def _is_signal(self, file: str) -> bool:
        suffix = os.path.splitext(file)[1].lower()
        if file in self._signals or suffix in VIDEO_SUFFIXES:
            return file in self._signals
        from cocon.signals.read import readable_suffixes  # it loads all readers

        return suffix in readable_suffixes()

    def _shows_nothing(self, file: str) -> bool:
        if self._is_signal(file):
            return file in self._signals and _is_constant(self._signals[file])
        content = self._content_of[file]
        if content not in self._memory.shows_something:
            self._comparer.decode({content: file})
        return not self._memory.shows_something[content]


def _with_pieces(file: str) -> list[str]:
    """Return some footage and, if it is joined from several files, each of these with its region."""
    if "#" not in file:  # parsing would take longer than all else
        return [file]
    footage = Footage.of(file)
    pieces = (str(Footage((piece,), footage.region).path) for piece in footage.files)
    return list(dict.fromkeys([file, *pieces]))


def _content_name(file: str, size: int) -> str:
    """Return a name that all equal files have, and no other region of them."""
    if "#" in file:
        footage = Footage.of(file)
        size = sum(FileState.on_disk(piece).size for piece in footage.files)
        return f"{fingerprint_of(Path(file))}-{size}{footage.region or ''}"
    return f"{fingerprint_of(Path(file))}-{size}"


def _originals(copies: Mapping[str, Collection[str]], present: Collection[str]) -> dict[str, str]:
    """Return one content for all of the ``present`` ones that are copies of each other."""
    contents = sorted(present)
    firsts = connected([content, *(one for one in copies[content] if one in present)] for content in contents)
    return {content: contents[first] for content, first in zip(contents, firsts, strict=True)}


def _is_constant(file: SignalFile) -> bool:
    """Return whether no value of a tracker or a sensor ever changes, as when it was not switched on."""
    with suppress(DatasetError):
        values_NPD = np.nan_to_num(samples_of(file.path, file.options, keep=False).values_NPD)
        return bool((values_NPD == values_NPD[:1]).all())
    return False
