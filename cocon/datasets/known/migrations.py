"""Reads what earlier releases have in the place of the ledger.

From 0.13.0 to 0.18.0, the notes on the videos were in ``fingerprints.json``. From 0.15.0 to 0.18.0,
``known_files.json`` held only the files. Before that, the files can only be recovered from the results.
"""

import os
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from cocon.config.schema import FolderDataset
from cocon.datasets.known.files import KnownFile, KnownFiles, Use, path_from, training_digest, whole_id
from cocon.datasets.known.notes import VideoNotes
from cocon.datasets.known.recognition import SeenFile
from cocon.datasets.manifest import Video, read_manifest
from cocon.errors import CoConError
from cocon.files.text import UNREADABLE_JSON, read_json
from cocon.grouping import lists_by_key
from cocon.shards import ShardSet
from cocon.shards.ranges import range_of
from cocon.video import Footage

_NOTES = "fingerprints.json"


def has_notes(results: Path) -> bool:
    """Return whether the folder of a data set's results has the separate file of notes."""
    return (results / _NOTES).is_file()


def read_former_ledger(path: Path) -> tuple[VideoNotes, KnownFiles | None]:
    """Return the notes and the files, given the path of a ledger that is not of today's format."""
    notes = _read_notes(path.parent)
    files = _read_files(path)
    return _without_videos_that_have_left(notes, files) if files else notes, files


def _read_notes(results: Path) -> VideoNotes:
    """Read the separate file of notes. They are empty if it is missing or damaged."""
    with suppress(*UNREADABLE_JSON):
        return VideoNotes.from_json(read_json(results / _NOTES))
    return VideoNotes()


def _without_videos_that_have_left(notes: VideoNotes, files: KnownFiles) -> VideoNotes:
    """Count the videos that have left as former ones. 0.15.0 kept them among those of the last run."""
    if not notes.place:
        return notes
    names = {known.file.video for known in files.gone} - {known.file.video for known in files.last}
    paths = {os.path.normpath(os.path.join(notes.place[-1], name)) for name in names}
    left = {key: note for key, note in notes.videos.items() if note.path in paths}
    stayed = {key: note for key, note in notes.videos.items() if key not in left}
    return replace(notes, videos=stayed, former={**notes.former, **left})


def remove_notes(results: Path) -> None:
    """Delete the separate file of notes, once the ledger holds them."""
    (results / _NOTES).unlink(missing_ok=True)


def _read_files(path: Path) -> KnownFiles | None:
    """Read a ``known_files.json`` that holds only the files; None if it is missing, damaged or a ledger."""
    with suppress(*UNREADABLE_JSON):
        stored = read_json(path)
        if "last" in stored:
            return KnownFiles.from_json(stored)
    return None


def from_results(settings: FolderDataset, results: Path, notes: VideoNotes) -> KnownFiles:
    """Return the files of the run that has made a data set's results.

    Of a recording's use, they only tell whether it was pretrained on.
    """
    try:
        videos = read_manifest(results / ("pretraining.csv" if settings.untrimmed else "manifest.csv"))
    except CoConError:
        return KnownFiles()
    fingerprints = _fingerprints(notes)
    partners = {
        name: _partners(results / "shards" / settings.stored_view(name)) for name in settings.observed
    }
    rows_by_path = lists_by_key((path, video) for video in videos for path in Footage.of(video.path).files)
    files = []
    missing = {}
    for path, rows in rows_by_path.items():
        name = whole_id(rows[0])
        file = _file(settings.videos, path, rows[0], fingerprints)
        own_partners = {view: by_id[name] for view, by_id in partners.items() if name in by_id}
        use = Use.of(rows)._replace(grouped_by=None)
        if rows[0].there is False:
            missing[file.video] = use
        else:
            files.append(KnownFile(file, name, name, use, own_partners))
    return KnownFiles(tuple(files), inherited=training_digest(videos), missing=missing)


def _file(folder: Path, path: Path, row: Video, fingerprints: Mapping[tuple[str, int], str]) -> SeenFile:
    name = path_from(folder, path)
    if name.startswith("../") and not row.id.startswith(("../", "/")):  # the whole folder has moved
        name = "/".join(path.parts[-1 - row.id.count("/") :])
    if path != row.path:  # the row has the state of a region, or of several files
        return SeenFile(name)
    size, modified, _ = row.source
    return SeenFile(name, size, modified, fingerprints.get((whole_id(row), size), ""))


def _fingerprints(notes: VideoNotes) -> dict[tuple[str, int], str]:
    """Return the fingerprints that releases from 0.13.0 on have noted, by the id and the size of a video."""
    fingerprints = {}
    for key, note in {**notes.former, **notes.videos}.items():
        if key.startswith(":"):  # the others are of second cameras
            fingerprints[range_of(key[1:])[0], note.size] = note.fingerprint
    return fingerprints


def _partners(shards: Path) -> dict[str, SeenFile]:
    """Return the files of an observed view by id. Shards have their sizes and times, but not their paths."""
    try:
        rows = ShardSet.of_folder(shards).videos.values()
    except (CoConError, OSError):
        return {}
    files = {range_of(row.id)[0]: SeenFile("", row.source.size, row.source.modified) for row in rows}
    counts = Counter(files.values())
    return {name: file if counts[file] == 1 else SeenFile("") for name, file in files.items()}
