"""Recognises videos by their content after a copy has given them new times.

Size and time only tell when a file has to be read again. If its content is one that the :mod:`notes
<cocon.datasets.known.notes>` have, it counts with the original time of that content.
"""

import logging
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cache, cached_property
from pathlib import Path

from cocon.config.schema import Dataset
from cocon.datasets.frame_folders import reading_of
from cocon.datasets.identity import digest_of_video, fingerprint_of
from cocon.datasets.known.ledger import read_notes
from cocon.datasets.known.notes import VideoNote, VideoNotes
from cocon.datasets.known.recall import place_of_videos
from cocon.datasets.manifest import Video
from cocon.files import measurements
from cocon.files.sampled_hash import is_sampled_whole, whole_hash
from cocon.files.videos import is_elsewhere
from cocon.grouping import grouped
from cocon.shards.format import UNKNOWN, FileState
from cocon.text.messages import report
from cocon.video.precomputed import pictures_of
from cocon.workflow.records.undated import have_lost_their_times, notes_from_results

log = logging.getLogger(__name__)

#: With the name of a view, the origin of its precomputed pictures.
PICTURES = "pictures of "
#: Matches the range at the end of an id, such as @12.000-15.500 or @f300-end.
RANGE = re.compile(r"@f?[0-9.]+-(?:f?[0-9.]+|end)$")
_SECOND = 10**9
#: A run says that it reads videos if they have more bytes than this.
_LONG_READ = 2 * 10**9


class Fingerprints:
    """The notes on the videos of one data set, and what today's files make of them.

    An ``origin`` is "" for the videos themselves, the name of a second camera, or begins with
    :data:`PICTURES`.

    Args:
        settings: the data set.
        folder: the folder of its results.
        folder_of_shards: that of the data set whose shards it reads, with whose times it has to agree.
    """

    def __init__(self, settings: Dataset, folder: Path, folder_of_shards: Path) -> None:
        self._settings = settings
        self._folder = folder
        self._folder_of_shards = folder_of_shards
        self._today: dict[str, dict[str, VideoNote]] = {}
        self._paths: dict[str, Mapping[str, str]] = {}
        self._digest_of_pictures = cache(_digest_of_pictures)

    @cached_property
    def stored(self) -> VideoNotes:
        """The notes of the last run."""
        notes = read_notes(self._folder)
        return notes if notes.videos else notes_from_results(self._folder)

    def knows(self, video: Video) -> bool:
        """Return whether an earlier run has seen the file of a video."""
        return any(f":{video.id}" in source for source in self._sources)

    def was_gone(self, video: Video) -> bool:
        """Return whether a video has counted with its stored frames when the notes were saved."""
        note = self.stored.videos.get(f":{video.id}")
        return bool(note and note.is_gone)

    def recognise(self, origin: str, paths: Mapping[str, str]) -> dict[str, FileState]:
        """Return the size and the original time of all files of an origin, by their paths.

        A video of a public data set that is gone keeps both, and so does a folder that is elsewhere.

        Args:
            origin: where the files are from.
            paths: the path of each, by the id of its video.
        """
        stored = self.stored.videos
        notes = {}
        doubtful = {}
        with reading_of(self._settings, "" if origin.startswith(PICTURES) else origin).applied():
            on_disk = {path: _state_on_disk(origin, path) for path in set(paths.values())}
            for video_id, path in paths.items():
                note = stored.get(f"{origin}:{video_id}")
                state = on_disk[path]
                if note and note.time == state.modified and note.size == state.size and not note.is_gone:
                    notes[video_id] = note
                else:
                    doubtful[video_id] = path
            notes |= self._examine(origin, doubtful, on_disk, are_all=not notes)
        self._today[origin] = notes
        self._paths[origin] = paths
        states = dict.fromkeys(on_disk, UNKNOWN)
        for video_id, note in notes.items():
            states[paths[video_id]] = state_in_results(note)
        return states

    def _examine(
        self, origin: str, paths: Mapping[str, str], on_disk: Mapping[str, FileState], *, are_all: bool
    ) -> dict[str, VideoNote]:
        """Return today's notes on the files that do not have their noted size and time, by id."""
        if not paths:
            return {}
        ids_by_path = grouped(paths, lambda video_id: paths[video_id])
        versions = {path: self._versions(origin, ids) for path, ids in ids_by_path.items()}
        _say_if_long(on_disk[path].size for path, noted in versions.items() if noted)
        # An edit that keeps their sizes does not come to all files at once, as a copy does.
        is_copy = cache(lambda: (are_all and len(versions) > 1) or have_lost_their_times(self._folder))

        notes: dict[str, VideoNote] = {}
        is_unproven = False
        for path, noted in versions.items():
            state = on_disk[path]
            if not state.known:
                is_kept = noted and (self._settings.published or is_elsewhere(path))
                note = noted[0]._replace(is_gone=True) if is_kept else None
            elif same := next((note for note in noted if self._has_content(origin, path, state, note)), None):
                note = same._replace(time=state.modified, is_gone=False)
            elif (alike := _unproven_match(path, state, noted)) and is_copy():
                note = alike._replace(time=state.modified, is_gone=False)
                is_unproven |= not alike.fingerprint
            else:
                note = VideoNote(path, state.size, state.modified, _unused_time(state, noted))
            if note:
                notes |= dict.fromkeys(ids_by_path[path], note)
        if is_unproven:
            log.warning(
                "%s was copied before its videos had fingerprints: only their sizes are compared",
                self._folder.name,
            )
        return notes

    def _versions(self, origin: str, video_ids: Sequence[str]) -> list[VideoNote]:
        """Return all notes on a file, the most recent first, given the ids of its videos."""
        keys = [f"{origin}:{video_id}" for video_id in video_ids]
        notes = [source[key] for source in self._sources for key in keys if key in source]
        if not notes and RANGE.search(keys[0]):  # its ranges have been edited
            notes = self._notes_by_file.get(RANGE.sub("", keys[0]), [])
        return list(dict.fromkeys(notes))

    @cached_property
    def _sources(self) -> list[Mapping[str, VideoNote]]:
        of_results = [self.stored.videos, self.stored.former]
        if self._folder_of_shards == self._folder:
            return of_results
        of_shards = read_notes(self._folder_of_shards)
        return [of_shards.videos, of_shards.former, *of_results]

    @cached_property
    def _notes_by_file(self) -> dict[str, list[VideoNote]]:
        return notes_by_file(self._sources)

    def _has_content(self, origin: str, path: str, state: FileState, note: VideoNote) -> bool:
        """Return whether a file is certain to have the content of a note."""
        if state.size != note.size:
            return False
        if describes(note, state):
            return True
        digest = noted_digest(note, Path(path))
        return bool(digest) and digest == self._digest(origin, path)

    def _digest(self, origin: str, path: str) -> str:
        if origin.startswith(PICTURES):
            return self._digest_of_pictures(origin.removeprefix(PICTURES), path)
        return digest_of_video(Path(path))

    def notes_of_today(self) -> VideoNotes:
        """Return the notes that the next run needs. New files are read for them."""
        videos = {key: note for key, note in self.stored.videos.items() if _origin(key) not in self._today}
        unread = (note for notes in self._today.values() for note in set(notes.values()) if not note.digest)
        _say_if_long(note.size for note in unread if not note.is_gone)
        for origin, notes in self._today.items():
            with reading_of(self._settings, "" if origin.startswith(PICTURES) else origin).applied():
                for video_id, note in notes.items():
                    notes[video_id] = self._completed(origin, self._paths[origin][video_id], note)
                    videos[f"{origin}:{video_id}"] = notes[video_id]

        former = dict(self.stored.former)
        for key, note in self.stored.videos.items():
            if key not in videos or state_in_results(videos[key]) != state_in_results(note):
                former[key] = note
        return VideoNotes(place_of_videos(self._settings), videos, former, self._measured())

    def _completed(self, origin: str, path: str, note: VideoNote) -> VideoNote:
        """Return a note with today's path, and with the hashes that it lacks."""
        if (absolute := os.path.abspath(path)) != note.path:
            note = note._replace(path=absolute)
        if note.digest or note.is_gone:
            return note
        digest = noted_digest(note, Path(path)) or self._digest(origin, path)
        is_one_hash = origin.startswith(PICTURES) or is_sampled_whole(Path(path), note.size)
        fingerprint = note.fingerprint or (digest if is_one_hash else fingerprint_of(Path(path)))
        return note._replace(fingerprint=fingerprint, digest=digest)

    def _measured(self) -> dict[str, dict[str, object]]:
        """Return what this run and earlier ones have measured of today's files and their folders."""
        if not self._settings.own:
            return {}
        files = {_file_of(os.path.abspath(path)) for paths in self._paths.values() for path in paths.values()}
        files |= set(map(os.path.dirname, files))
        measured: dict[str, dict[str, object]] = defaultdict(dict)
        for source in (self.stored.measured, measurements.answers):
            for path, values in source.items():
                for name, value in values.items():
                    if _file_of(path) in files:
                        measured[path][name] = list(value) if isinstance(value, tuple) else value
        return dict(measured)


def _origin(key: str) -> str:
    return key.partition(":")[0]


def _file_of(path: str) -> str:
    """Return a video's path without its region or offset."""
    return path.partition("#")[0]


def state_in_results(note: VideoNote) -> FileState:
    """Return the size and the time by which shards, tables and records name the content of a note."""
    return FileState(note.size, note.original_time)


def _state_on_disk(origin: str, path: str) -> FileState:
    if origin.startswith(PICTURES):
        return FileState.of_pictures(origin.removeprefix(PICTURES), Path(path))
    return FileState.on_disk(path)


def _digest_of_pictures(view: str, folder: str) -> str:
    return whole_hash(picture for frame in pictures_of(view, Path(folder)) for picture in frame)


def describes(note: VideoNote, state: FileState) -> bool:
    """Return whether a file still has the size and the time of a note."""
    return state.same_state(FileState(note.size, note.time))


def noted_digest(note: VideoNote, path: Path) -> str:
    """Return the hash of all content that a note has, or "". A small file's fingerprint is one."""
    return note.digest or (note.fingerprint if is_sampled_whole(path, note.size) else "")


def _unproven_match(path: str, state: FileState, notes: Sequence[VideoNote]) -> VideoNote | None:
    """Return a note without a hash of all content that agrees with a file in the little that it says."""
    for note in notes:
        may_fit = note.size == state.size and not note.digest
        if may_fit and (not note.fingerprint or note.fingerprint == fingerprint_of(Path(path))):
            return note
    return None


def _unused_time(state: FileState, notes: Sequence[VideoNote]) -> int:
    """Return the original time of new content: that of its file, unless other content goes by it."""
    taken = {note.original_time // _SECOND for note in notes if note.size == state.size}
    time = state.modified
    while time // _SECOND in taken:
        time += _SECOND
    return time


def _say_if_long(sizes: Iterable[int]) -> None:
    if (size := sum(sizes)) > _LONG_READ:
        report(log, f"reading {size / 1e9:,.0f} GB of videos, to know them by their content")


def notes_by_file(sources: Iterable[Mapping[str, VideoNote]]) -> dict[str, list[VideoNote]]:
    """Group notes by their keys without a range."""
    by_file: dict[str, dict[VideoNote, None]] = defaultdict(dict)
    for source in sources:
        for key, note in source.items():
            by_file[RANGE.sub("", key)][note] = None
    return {key: list(notes) for key, notes in by_file.items()}
