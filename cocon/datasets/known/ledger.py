"""Reads and writes all that runs know about a data set's files: ``<results>/<data set>/known_files.json``."""

import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache
from pathlib import Path
from typing import Any, TypeGuard

from cocon.config.schema import Dataset, FolderDataset
from cocon.config.schema.datasets import KNOWN_FILES
from cocon.datasets.known.files import KnownFiles, training_digest
from cocon.datasets.known.migrations import from_results, has_notes, read_former_ledger, remove_notes
from cocon.datasets.known.notes import VideoNotes
from cocon.datasets.manifest import Video
from cocon.datasets.unlabelled import takes_any_table
from cocon.errors import CoConError
from cocon.files import write_text
from cocon.files.text import UNREADABLE_JSON

_VERSION = 2


@dataclass(frozen=True)
class Ledger:
    """The content of the file. Readers share it, so nobody changes it in place.

    Attributes:
        notes: the content of each video, by its id.
        files: what each file was used for; None unless they are a user's.
    """

    notes: VideoNotes = field(default_factory=VideoNotes)
    files: KnownFiles | None = None


def has_ledger(results: Path) -> bool:
    """Return whether a run has noted its videos in this folder of a data set's results."""
    return (results / KNOWN_FILES).is_file() or has_notes(results)


def read_ledger(path: Path) -> Ledger:
    """Read a ledger. A damaged one counts as empty."""
    with suppress(*UNREADABLE_JSON):
        if ledger := _parsed(path.read_bytes()):
            return ledger
    return Ledger(*read_former_ledger(path))


@lru_cache(maxsize=1)  # a run lists its videos several times
def _parsed(content: bytes) -> Ledger | None:
    stored = json.loads(content)
    if stored.get("version") != _VERSION:
        return None
    files = KnownFiles.from_json(stored["files"]) if stored["files"] else None
    return Ledger(VideoNotes.from_json(stored["notes"]), files)


def write_ledger(path: Path, ledger: Ledger) -> None:
    """Write a ledger."""
    files = ledger.files.as_json() if ledger.files else None
    stored = {"version": _VERSION, "notes": vars(ledger.notes), "files": files}
    write_text(path, json.dumps(stored) + "\n")  # indenting takes several times as long


def update_ledger(settings: Dataset, results: Path, **parts: Any) -> None:
    """Store what a run has seen, unless that is known already, or the results are read-only.

    Args:
        settings: the data set. If it keeps its ledger outside all results, that is written too.
        results: the folder of its results.
        parts: the attributes of the :class:`Ledger` that change.
    """
    paths = {results / KNOWN_FILES}
    given = getattr(settings, "known_files", None)
    # The notes of another data set must stay its own.
    if given and ("files" in parts or not given.resolve().is_relative_to(results.resolve().parent)):
        paths.add(given)
    for path in paths:
        stored = read_ledger(path)
        with suppress(CoConError, OSError):
            if (ledger := replace(stored, **parts)) != stored:
                write_ledger(path, ledger)
                if path.parent == results:
                    remove_notes(results)


def read_notes(results: Path) -> VideoNotes:
    """Return the notes in this folder of a data set's results; none before the first run."""
    return read_ledger(results / KNOWN_FILES).notes


def knows_its_files(settings: Dataset) -> TypeGuard[FolderDataset]:
    """Return whether runs compare the files of a data set with those of the last."""
    is_tracked = isinstance(settings, FolderDataset) and bool(settings.known_files) and settings.track_videos
    return is_tracked and takes_any_table(settings)


def read_known_files(settings: Dataset | None) -> KnownFiles:
    """Return the files of the last run; none before the first. If none are noted, the results tell them."""
    if not isinstance(settings, FolderDataset) or not settings.known_files:
        return KnownFiles()
    ledger = read_ledger(settings.known_files)
    return ledger.files or from_results(settings, settings.known_files.parent, ledger.notes)


def is_inherited(settings: Dataset, videos: Iterable[Video]) -> bool:
    """Return whether the training videos of a data set are still those that its results have told."""
    inherited = read_known_files(settings).inherited
    return bool(inherited) and inherited == training_digest(videos)
