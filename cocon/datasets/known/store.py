"""Reads and writes the known files of a data set."""

import json
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TypeGuard

from pydantic import TypeAdapter

from cocon.config.schema import Dataset, FolderDataset
from cocon.datasets.known.compat import from_results
from cocon.datasets.known.files import KnownFiles, training_digest
from cocon.datasets.manifest import Video
from cocon.errors import CoConError
from cocon.files import write_json

_FORMAT = TypeAdapter(KnownFiles)


def knows_its_files(settings: Dataset) -> TypeGuard[FolderDataset]:
    """Return whether runs note the files of a data set."""
    return isinstance(settings, FolderDataset) and bool(settings.known_files) and settings.track_videos


def read_known_files(settings: Dataset) -> KnownFiles:
    """Return the files of the last run; none before the first. Without notes, the results tell them."""
    if not knows_its_files(settings) or not settings.known_files:
        return KnownFiles()
    with suppress(OSError, ValueError):
        return _parsed(settings.known_files.read_bytes())
    return from_results(settings, settings.known_files.parent)


@lru_cache(maxsize=1)  # a run lists its videos several times
def _parsed(content: bytes) -> KnownFiles:
    return _FORMAT.validate_python(json.loads(content.decode("utf-8", "surrogateescape")))


def is_inherited(settings: Dataset, videos: Iterable[Video]) -> bool:
    """Return whether the training videos of a data set are still those that an earlier release has left."""
    inherited = read_known_files(settings).inherited
    return bool(inherited) and inherited == training_digest(videos)


def write_known_files(path: Path, known: KnownFiles) -> None:
    """Store the files of a run, unless its results are read-only."""
    with suppress(CoConError, OSError):
        write_json(path, _FORMAT.dump_python(known))
