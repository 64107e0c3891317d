"""Names videos by their content, so that moved files and copies are told from new ones."""

from pathlib import Path

from cocon.datasets.identity import digest_of_video, fingerprint_of
from cocon.datasets.known.ledger import read_notes
from cocon.datasets.known.notes import VideoNote
from cocon.datasets.manifest import Video
from cocon.files.videos import is_elsewhere
from cocon.shards.format import FileState, name_in_size
from cocon.video import Footage
from cocon.workflow.records.fingerprints import (
    RANGE,
    describes,
    noted_digest,
    notes_by_file,
    state_in_results,
)


class Contents:
    """Names videos by their content, which a move or a new name does not change.

    It reads the notes in the ``folder`` of a data set's results once. ``origin`` is the name of a second
    camera, or "" for the videos themselves.
    """

    def __init__(self, folder: Path) -> None:
        notes = read_notes(folder)
        # The stretches of a recording have no notes of their own.
        self._notes_by_file = notes_by_file([notes.videos, notes.former])

    def today(self, video: Video, origin: str = "") -> str:
        """Return the content of a video. Its file is read only if it is new or has changed."""
        notes = self._notes_of(video.id, origin)
        if notes and is_elsewhere(video.path):
            return content_of_note(video.id, notes[0])
        state = FileState.on_disk(video.path)
        noted = next((note.fingerprint for note in notes if describes(note, state)), "")
        return content_name(
            video.id, _size_by_content(video.path, state.size), noted or fingerprint_of(video.path)
        )

    def as_stored(self, video_id: str, source: FileState, origin: str = "") -> str:
        """Return the content of a video in a shard or a manifest, or "" if no run has noted it."""
        note = self._note_as_stored(video_id, source, origin)
        return content_of_note(video_id, note) if note else ""

    def differs_between_samples(self, video: Video, stored_id: str, source: FileState, origin: str) -> bool:
        """Return whether a video may differ from a stored one that has the same name by content.

        Where no hash of all content tells, it does if it has taken the other's place.
        """
        note = self._note_as_stored(stored_id, source, origin)
        digest = noted_digest(note, video.path) if note else ""
        return digest != digest_of_video(video.path) if digest else stored_id == video.id

    def _note_as_stored(self, video_id: str, source: FileState, origin: str) -> VideoNote | None:
        notes = self._notes_of(video_id, origin)
        return next((note for note in notes if source.same_state(state_in_results(note))), None)

    def _notes_of(self, video_id: str, origin: str) -> list[VideoNote]:
        notes = self._notes_by_file.get(RANGE.sub("", f"{origin}:{video_id}"), [])
        return [note for note in notes if note.fingerprint]


def _size_by_content(path: Path, size: int) -> int:
    """Take the names of the files out of the size in a ``FileState``; a region and an offset stay in it."""
    footage = Footage.of(path)
    if footage.is_file or not size:
        return size
    nameless = footage._replace(files=(Path("video"),))
    return size - name_in_size(path) + name_in_size(nameless.path)


def content_of_note(video_id: str, note: VideoNote) -> str:
    """Return the name of the content that a note describes."""
    return content_name(video_id, _size_by_content(Path(note.path), note.size), note.fingerprint)


def content_name(video_id: str, size: int, fingerprint: str) -> str:
    """Return the name of a content, which has the range of time that the video's id ends with."""
    if not size:  # empty and missing files are not copies of each other
        return video_id
    time_range = RANGE.search(video_id)
    return f"{fingerprint}-{size}{time_range[0] if time_range else ''}"


def noted_fingerprints(folder: Path) -> dict[str, str]:
    """Return the fingerprints that runs have noted in a data set's results, by the id of the video.

    They include videos that have left the data set since.
    """
    notes = read_notes(folder)
    every = {**notes.former, **notes.videos}
    return {key[1:]: note.fingerprint for key, note in every.items() if key[0] == ":" and note.fingerprint}
