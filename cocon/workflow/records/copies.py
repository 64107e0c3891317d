"""Recognises videos by their content: in a copied project, which has lost their times, and after a move.

A run notes a fingerprint of each new video in ``<results>/<data set>/fingerprints.json``. In a copy, a video
with the same fingerprint counts with its :mod:`original time <cocon.files.original_times>`.
"""

import logging
import os
import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cocon.datasets.frame_folders import reading_of
from cocon.datasets.identity import fingerprint_of, tracked
from cocon.datasets.known.comparison import Comparison
from cocon.datasets.known.store import knows_its_files
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError
from cocon.files import original_times, write_json
from cocon.registry.views import SECOND_VIDEO
from cocon.shards import ShardSet
from cocon.shards.format import FileState, name_in_size
from cocon.video import Footage
from cocon.workflow.records.known import note_known_files
from cocon.workflow.records.lists import VideoLists
from cocon.workflow.records.store import read

log = logging.getLogger(__name__)

_FILE = "fingerprints.json"
#: Matches the range at the end of an id, such as @12.000-15.500 or @f300-end.
_RANGE = re.compile(r"@f?[0-9.]+-(?:f?[0-9.]+|end)$")


class _Note(NamedTuple):
    """A video's file as a run has seen it. ``original_time`` is the one that the results know it by."""

    path: str
    size: int
    time: int
    original_time: int
    fingerprint: str

    def describes(self, state: FileState) -> bool:
        """Return whether a file still has this size and time."""
        return state.same_state(FileState(self.size, self.time))


class Fingerprints:
    """The notes on the video files of one data set. Missing videos and read-only results are no errors."""

    def __init__(self, lists: VideoLists, dataset: str) -> None:
        self._lists = lists
        self._dataset = dataset
        self._settings = lists.config.datasets[dataset]
        self._folder = lists.config.results / dataset
        self._file = self._folder / _FILE

    def note_new_files(self) -> None:
        """Store the known files, and the fingerprints of those that are new or have changed."""
        if knows_its_files(self._settings):
            listing = self._lists.listing(self._dataset)
            comparison = self._lists.comparisons.get(self._dataset) or Comparison.of(self._settings, listing)
            note_known_files(self._folder, comparison, listing)
        stored = self._read()
        notes = dict(stored)
        for key, path, state in self._files():
            note = stored.get(key)
            if note is None or not note.fingerprint or not note.describes(state):
                time = FileState.of(Path(path)).modified
                notes[key] = _Note(path, state.size, state.modified, time, fingerprint_of(Path(path)))
        if notes != stored:
            self._write(notes)

    def recognise(self, *, was_copied: bool, save: bool) -> None:
        """Let unchanged videos count with their original times, in a new copy or in one that has moved.

        Args:
            was_copied: whether the results have lost their times since the last run.
            save: whether to store the times for jobs and later runs. A dry run does not.
        """
        if not tracked(self._settings) or not (was_copied or self._is_moved_copy()):
            return
        notes = self._read() or self._from_results()
        recognised = {}
        for key, path, state in self._files():
            note = notes.get(key)
            if note and (note.describes(state) or (was_copied and self._is_copy(note, path, state))):
                recognised[key] = note._replace(path=path, time=state.modified)
        if any(not note.fingerprint and note.time != notes[key].time for key, note in recognised.items()):
            log.warning(
                "%s was copied before its videos had fingerprints: only their sizes are compared",
                self._dataset,
            )
        original_times.in_use().update(_times_of(recognised))
        if save and recognised:
            self._write(notes | recognised)

    def _is_copy(self, note: _Note, path: str, state: FileState) -> bool:
        return state.size == note.size and (
            not note.fingerprint or note.fingerprint == fingerprint_of(Path(path))
        )

    def _is_moved_copy(self) -> bool:
        return (self._folder / original_times.FILE).exists() and read(self._file).get(
            "place"
        ) != self._place()

    def _place(self) -> list[str]:
        """Return the folders that the paths of the videos start from."""
        return [os.getcwd(), os.path.abspath(getattr(self._settings, "videos", ""))]

    def _files(self) -> Iterator[tuple[str, str, FileState]]:
        """Yield a key that survives a move, the absolute path and the state of each file."""
        try:
            listing = self._lists.listing(self._dataset)
        except CoConError:  # a target that needs the videos reports it
            return
        videos = {video.id: video for video in (*listing.stored, *listing.videos)}.values()
        for origin in ("", *listing.second_videos):
            with reading_of(self._settings, origin).applied():
                for video in listing.second_videos_of(origin, videos) if origin else videos:
                    if (state := FileState.on_disk(video.path)).known:
                        yield f"{origin}:{video.id}", os.path.abspath(video.path), state

    def _from_results(self) -> dict[str, _Note]:
        """Return notes without fingerprints, for the results of a release that has stored none."""
        notes = {}
        with suppress(CoConError, OSError):
            for video in read_manifest(self._folder / "manifest.csv"):
                size, time, _ = video.source
                notes[f":{video.id}"] = _Note("", size, time, time, "")
            # The manifest lacks the files of further cameras.
            for folder in self._folder.glob(f"shards/*{SECOND_VIDEO}"):
                for video_id, row in ShardSet.of_folder(folder).videos.items():
                    size, time, _ = row.source
                    notes[f"{folder.stem}:{video_id}"] = _Note("", size, time, time, "")
        return notes

    def _read(self) -> dict[str, _Note]:
        return _read_notes(self._folder)

    def _write(self, notes: dict[str, _Note]) -> None:
        with suppress(CoConError, OSError):
            if times := _times_of(notes):
                write_json(
                    self._folder / original_times.FILE, [[*file, time] for file, time in times.items()]
                )
            write_json(self._file, {"place": self._place(), "videos": notes})


class Contents:
    """Names videos by their content, which a move or a new name does not change.

    It reads the notes in the ``folder`` of a data set's results once. ``origin`` is the name of a second
    camera, or "" for the videos themselves.
    """

    def __init__(self, folder: Path) -> None:
        self._notes = _read_notes(folder)
        # The stretches of a recording have no notes of their own.
        self._notes_of_files: dict[str, set[_Note]] = defaultdict(set)
        for key, note in self._notes.items():
            if note.fingerprint:
                self._notes_of_files[_RANGE.sub("", key)].add(note)

    def today(self, video: Video, origin: str = "") -> str:
        """Return the content of a video. Its file is read only if it is new or has changed."""
        state = FileState.on_disk(video.path)
        notes = self._notes_of(video.id, origin)
        noted = next((note.fingerprint for note in notes if note.describes(state)), "")
        return _content(
            video.id, _size_by_content(video.path, state.size), noted or fingerprint_of(video.path)
        )

    def as_stored(self, video_id: str, source: FileState, origin: str = "") -> str:
        """Return the content of a video in a shard or a manifest, or "" if no run has noted it."""
        for note in self._notes_of(video_id, origin):
            if source.same_state(FileState(note.size, note.original_time)):
                return _content(video_id, _size_by_content(Path(note.path), note.size), note.fingerprint)
        return ""

    def renamed(self) -> dict[str, str]:
        """Return today's names of the contents that release 0.14.0 has named after their paths too."""
        names = {}
        for key, note in self._notes.items():
            if (size := _size_by_content(Path(note.path), note.size)) != note.size:
                names[_content(key, note.size, note.fingerprint)] = _content(key, size, note.fingerprint)
        return names

    def _notes_of(self, video_id: str, origin: str) -> set[_Note]:
        return self._notes_of_files[_RANGE.sub("", f"{origin}:{video_id}")]


def _size_by_content(path: Path, size: int) -> int:
    """Take the names of the files out of the size in a ``FileState``; a region and an offset stay in it."""
    footage = Footage.of(path)
    if footage.is_file or not size:
        return size
    nameless = footage._replace(files=(Path("video"),))
    return size - name_in_size(path) + name_in_size(nameless.path)


def _content(video_id: str, size: int, fingerprint: str) -> str:
    if not size:  # empty and missing files are not copies of each other
        return video_id
    time_range = _RANGE.search(video_id)
    return f"{fingerprint}-{size}{time_range[0] if time_range else ''}"


def _read_notes(folder: Path) -> dict[str, _Note]:
    return {key: _Note(*row) for key, row in read(folder / _FILE).get("videos", {}).items()}


def noted_fingerprints(folder: Path) -> dict[str, str]:
    """Return the fingerprints that runs have noted in a data set's results, by the id of the video.

    They include videos that have left the data set since.
    """
    notes = _read_notes(folder)
    return {key[1:]: note.fingerprint for key, note in notes.items() if key[0] == ":" and note.fingerprint}


def _times_of(notes: dict[str, _Note]) -> original_times.Times:
    copies = (note for note in notes.values() if note.time != note.original_time)
    return {(note.path, note.size, note.time): note.original_time for note in copies}
