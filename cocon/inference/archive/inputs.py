"""Identifies the input of a kept result: all bytes of a video's files, and how they are read.

As in the ledger of a project, the state of a file only tells whether it has to be read again. Its hash is
noted under that state, in one list for all computations of an output.
"""

import contextlib
import os
from collections.abc import Mapping
from dataclasses import MISSING, fields, is_dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from cocon import system
from cocon.datasets.manifest import Video
from cocon.files import fingerprint
from cocon.files.sampled_hash import hash_of_files
from cocon.signals.formats.landmarks import frame_files
from cocon.video import Footage
from cocon.video.precomputed import pictures_of
from cocon.video.series import PICTURE_SUFFIXES

#: The fields of a video that change no result. All others count, so a new one cannot be forgotten.
_OF_ITS_LISTING = frozenset(
    {"id", "label", "group", "splits", "source", "there", "origin", "cells", "copy_of", "found_in"}
)
_NOTES = "hashes.txt"


class _Source(NamedTuple):
    """A file or a folder of frames; with a ``view``, a folder of that view's precomputed pictures."""

    path: Path
    view: str = ""

    def files(self) -> list[Path]:
        """Return its files. Of a folder, these are all pictures, since a model may read any series."""
        if self.view:
            return [picture for frame in pictures_of(self.view, self.path) for picture in frame]
        if not self.path.is_dir():
            return [self.path]
        visible = (path for path in self.path.iterdir() if not path.name.startswith("."))
        pictures = sorted(path for path in visible if path.suffix.lower() in PICTURE_SUFFIXES)
        return pictures + frame_files(self.path)


class _Glance(NamedTuple):
    """What is known of a source without reading it. Both are empty if it is out of reach.

    Attributes:
        sizes: a fingerprint of the sizes of its files and, in a folder, of their names, which may be times.
        state: a fingerprint that changes whenever one of them is written or replaced.
    """

    sizes: str = ""
    state: str = ""


class Inputs:
    """The identities of videos. Each file counts as it was when it was first looked at.

    Args:
        root: the hidden folder of an output, which has the noted hashes.
    """

    def __init__(self, root: Path) -> None:
        self._root = root.absolute()
        self._glances: dict[_Source, _Glance] = {}

    def outline(self, video: Video) -> str:
        """Return a fingerprint of all but the bytes of a video. It tells that one is new, without reading."""
        sizes = [self._first_glance(source).sizes for source in _sources_of(video)]
        further_names = [path.name for path in video.files[1:]]  # a reason may have them
        return fingerprint([_described(video), sizes, further_names])

    def content(self, video: Video) -> str | None:
        """Return a fingerprint of all bytes of a video's files; None if one cannot be read or has changed."""
        hashes = list(map(self._hash, _sources_of(video)))
        return fingerprint(hashes) if all(hashes) else None

    def hash_of(self, file: Path) -> str | None:
        """Return the hash that a ledger has of a file; None if it cannot be read or has changed."""
        return self._hash(_Source(file))

    def are_noted(self, video: Video) -> bool:
        """Return whether the :meth:`content` of a video is known without reading it."""
        return all(self._first_glance(source).state in self._hashes for source in _sources_of(video))

    def are_unchanged(self, video: Video) -> bool:
        """Return whether a video's files are still as at the first look, unlike one that is being copied."""
        return all(self._glance(source) == self._first_glance(source) for source in _sources_of(video))

    def _first_glance(self, source: _Source) -> _Glance:
        if source not in self._glances:
            self._glances[source] = self._glance(source)
        return self._glances[source]

    def _glance(self, source: _Source) -> _Glance:
        try:
            files = source.files()
            states = list(map(os.stat, files))
        except OSError:
            return _Glance()
        names = [file.name for file in files if file != source.path]
        sizes = fingerprint([names, [state.st_size for state in states]])
        # A program can restore the time of modification, but not the time of change or the file's number.
        stamps = [[state.st_mtime_ns, state.st_ctime_ns, state.st_ino] for state in states]
        # Some file systems have neither. Seen from the output, the place stays when both are moved.
        place = system.relative_path(source.path, self._root)
        return _Glance(sizes, fingerprint([sizes, stamps, place, source.view]))

    def _hash(self, source: _Source) -> str | None:
        glance = self._first_glance(source)
        if glance.state and glance.state not in self._hashes:
            with contextlib.suppress(OSError):
                digest = hash_of_files(source.files())
                if self._glance(source) == glance:
                    self._note(glance.state, digest)
        return self._hashes.get(glance.state)

    @cached_property
    def _hashes(self) -> dict[str, str]:
        """The noted hashes by the state of their source."""
        try:
            lines = (self._root / _NOTES).read_text(encoding="ascii", errors="replace").splitlines()
        except OSError:
            return {}
        # Jobs append without a lock, and a shared file system may mix their lines. Hence the checksum.
        rows = (line.split() for line in lines)
        return {row[0]: row[1] for row in rows if len(row) == 3 and row[2] == fingerprint(row[:2])}

    def _note(self, state: str, digest: str) -> None:
        self._hashes[state] = digest
        with contextlib.suppress(OSError):  # without the note, the next run only reads the file again
            self._root.mkdir(parents=True, exist_ok=True)
            with (self._root / _NOTES).open("a", encoding="ascii") as notes:
                notes.write(f"\n{state} {digest} {fingerprint([state, digest])}")


def _sources_of(video: Video) -> list[_Source]:
    """Return what is read for a video. The ranges and regions of a file share their sources."""
    files = [_Source(file) for path in video.files for file in Footage.of(path).files]
    return files + [_Source(folder, view) for view, folder in video.precomputed.items() if folder]


def _described(value: Any) -> Any:
    """Describe a video, or one of its fields, as JSON: what is read and how, wherever the files lie.

    A field with its default is left out, so that a new field changes no description until it is used.
    """
    if isinstance(value, Path):
        footage = Footage.of(value)
        return [[file.suffix.lower() for file in footage.files], footage.region, footage.offset]
    if is_dataclass(value):
        items = {field.name: getattr(value, field.name) for field in fields(value)}
        defaults = {field.name: field.default for field in fields(value)}
        if isinstance(value, Video):
            items = {name: item for name, item in items.items() if name not in _OF_ITS_LISTING}
            items["location"] = value.path
        return _without_defaults(items, defaults)
    if hasattr(value, "_asdict"):
        return _without_defaults(value._asdict(), value._field_defaults)
    if isinstance(value, Mapping):
        return {key: _described(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_described, value))
    return value


def _without_defaults(items: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    given = {name: item for name, item in items.items() if item not in (defaults.get(name, MISSING), {})}
    return {name: _described(item) for name, item in given.items()}
